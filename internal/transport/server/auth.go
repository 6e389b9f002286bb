package server

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

const (
	errWrongPass   = "WRONGPASS invalid username-password pair or user is disabled."
	errNoPassword  = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
	errHelloNoAuth = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time"
	errNoProto     = "NOPROTO unsupported protocol version"
	errBadName     = "ERR Client names cannot contain spaces, newlines or special characters."
	errLongName    = "ERR Client names cannot be longer than 1024 bytes."

	// maxName bounds what a client may say about itself.
	maxName = 1024
)

// login authenticates the session, or appends the error. word is the command's name as sent.
func (s *Session) login(word, user, password []byte) bool {
	u, refusal := s.checkPassword(string(user), password)
	if refusal == errWrongPass {
		s.loginFailed(word, user)
	}
	if refusal != "" {
		s.w.Error(refusal)
		return false
	}
	s.srv.failures.forget(host(s.remote))
	s.user.Store(u)
	s.setAuthed(true)
	return true
}

// checkPassword checks user and password in constant time.
func (s *Session) checkPassword(name string, password []byte) (u *acl.User, refusal string) {
	if s.srv.o.Login != nil {
		return s.loginElsewhere(name, string(password))
	}
	rules := nobody
	u = s.srv.users.Get(name)
	if u != nil {
		rules = u.Rules()
	}
	if !rules.Login(password) {
		return nil, errWrongPass
	}
	return u, ""
}

func (s *Session) loginFailed(word, user []byte) {
	s.srv.failures.note(host(s.remote), s.srv.o.Now())
	s.note(acl.DeniedAuth, s.context(), string(word), string(user))
	s.srv.log.Debug("authentication failed", "session", s.id, "remote", addrText(s.remote))
}

// nobody stands in for unknown users, so that checking their password takes as long as any other.
var nobody = acl.Nobody()

// auth is AUTH [user] password.
func (s *Session) auth(args [][]byte) {
	user, password := []byte("default"), args[len(args)-1]
	switch {
	case len(args) > 3:
		s.w.Error(errSyntax)
		return
	case len(args) == 3:
		user = args[1]
	case s.srv.users.Default().Rules().NoPass() && s.srv.o.Login == nil:
		s.w.Error(errNoPassword)
		return
	}
	if !s.login(args[0], user, password) {
		return
	}
	s.w.Simple("OK")
}

// hello is HELLO [protover [AUTH user password] [SETNAME name]].
func (s *Session) hello(args [][]byte) {
	proto := int64(0)
	if len(args) > 1 {
		var ok bool
		if proto, ok = resp.ParseInt(args[1]); !ok {
			s.w.Error("ERR Protocol version is not an integer or out of range")
			return
		}
		if proto != 2 && proto != 3 {
			s.w.Error(errNoProto)
			return
		}
	}
	var user, password, name []byte
	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch opt := args[i]; {
		case isWord(opt, "AUTH") && more >= 2:
			user, password = args[i+1], args[i+2]
			i += 2
		case isWord(opt, "SETNAME") && more >= 1:
			name = args[i+1]
			if fault := nameFault(name, errBadName); fault != "" {
				s.w.Error(fault)
				return
			}
			i++
		default:
			s.w.Error("ERR Syntax error in HELLO option '" + string(opt) + "'")
			return
		}
	}
	if user != nil && !s.login(args[0], user, password) {
		return
	}
	if !s.authed && !s.peer {
		s.w.Error(errHelloNoAuth)
		return
	}
	if name != nil || proto != 0 {
		s.change(func(p *profile) {
			if name != nil {
				p.name = string(name)
			}
			if proto != 0 {
				p.proto = int(proto)
			}
		})
	}
	s.put(fields{"server", "redis", "version", s.srv.o.Version, "proto", s.w.Proto, "id", int64(s.id),
		"mode", s.srv.mode(), "role", "master", "modules", []any{}}.text("availability_zone", s.srv.o.Zone))
}

// nameFault returns why a name is refused, or "". Names stay on one line of
// CLIENT LIST and hold no spaces.
func nameFault(name []byte, bad string) string {
	for _, c := range name {
		if c < '!' || c > '~' {
			return bad
		}
	}
	if len(name) > maxName {
		return errLongName
	}
	return ""
}

// authDeadline is when the session must have authenticated.
func (s *Session) authDeadline() time.Time {
	limit := s.srv.o.PreAuthTimeout
	if s.surplus {
		limit = min(limit, surplusTime)
	}
	return s.created().Add(s.since + limit)
}

// authTimedOut handles a session that has missed authDeadline. It reports whether there is a last
// reply to send.
func (s *Session) authTimedOut() bool {
	if (s.confined == asStranger) && !s.surplus {
		s.deny()
		return true
	}
	if s.surplus {
		s.srv.counters.rejected.Add(1)
		s.w.Error(errMaxClients)
	}
	return s.surplus
}

func (srv *Server) mode() string {
	if srv.o.Single {
		return "standalone"
	}
	return "cluster"
}
