package server

import (
	"crypto/tls"
	"net"
	"net/netip"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// Local lets code of this process log users in and run RING commands for them. It needs no
// connection, so it works when MaxClients is reached. Any goroutine may call it.
type Local struct{ srv *Server }

// Local returns the server's entrance for code of this process.
func (s *Server) Local() Local { return Local{s} }

// localEnds are the addresses of a session that has no connection.
type localEnds struct{ remote, local net.Addr }

func (e localEnds) RemoteAddr() net.Addr { return e.remote }
func (e localEnds) LocalAddr() net.Addr  { return e.local }

func (l Local) session(from netip.AddrPort) *Session {
	s := newSession(l.srv, localEnds{net.TCPAddrFromAddrPort(from), l.srv.Addr()})
	newStdTransport(l.srv, s, nil)
	s.prepare()
	s.change(func(p *profile) { p.name, p.proto = "console", 3 })
	return s
}

// Rules returns a user's rules, or nil if there is no such user.
func (l Local) Rules(user string) *acl.Rules {
	if u := l.srv.users.Get(user); u != nil {
		return u.Rules()
	}
	return nil
}

// Open reports whether the data port needs neither a password nor a client certificate.
func (l Local) Open() bool {
	t := l.srv.o.TLS
	return l.srv.openDefault() && (t == nil || !t.AsksClients())
}

// Login is AUTH, with its delays and its log, except that a user without a password fails.
func (l Local) Login(from netip.AddrPort, user, password string) bool {
	s := l.session(from)
	s.throttleLogin(nil, nil)
	if r := l.Rules(user); password == "" || r != nil && r.NoPass() {
		s.loginFailed([]byte("AUTH"), []byte(user))
		return false
	}
	return s.login([]byte("AUTH"), []byte(user), []byte(password))
}

// ringCommand resolves RING with these arguments; nil if they are no valid subcommand.
func ringCommand(words []string) (*command.Command, [][]byte) {
	args := [][]byte{[]byte("RING")}
	for _, w := range words {
		args = append(args, []byte(w))
	}
	if cmd := resolve(args); cmd != nil && cmd.ArityOK(len(args)) {
		return cmd, args
	}
	return nil, nil
}

// May is ACL DRYRUN for RING with these arguments.
func (l Local) May(user string, words ...string) bool {
	cmd, args := ringCommand(words)
	r := l.Rules(user)
	return cmd != nil && !l.srv.disables(cmd) && r != nil && r.On() && r.Check(cmd, args).Reason == acl.Allowed
}

// Ring runs RING as a user whom the caller has authenticated. An error reply is returned
// as a resp.ReplyError.
func (l Local) Ring(from netip.AddrPort, user string, words ...string) (resp.Value, error) {
	cmd, args := ringCommand(words)
	u := l.srv.users.Get(user)
	switch {
	case u == nil || !u.Rules().On():
		return resp.Value{}, resp.ReplyError(errWrongPass)
	case cmd == nil:
		return resp.Value{}, resp.ReplyError(errSyntax)
	case l.srv.disables(cmd):
		return resp.Value{}, resp.ReplyError("NOPERM rename-command has disabled '" + cmd.FullName() + "'")
	}
	s := l.session(from)
	s.user.Store(u)
	s.setAuthed(true)
	if s.permit(cmd, args) {
		l.srv.o.Handler.Exec(s, cmd, args, &s.w, true)
	}
	v, _, err := new(resp.ReplyParser).Next(s.w.Buf, nil)
	if err == nil {
		err = v.Err()
	}
	return v, err
}

// Certificate returns the data port's current certificate, or nil without TLS.
func (l Local) Certificate() *tls.Certificate {
	if l.srv.o.TLS == nil {
		return nil
	}
	return l.srv.o.TLS.Certificate()
}
