package server

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// connection executes a command that concerns the connection itself.
func (s *Session) connection(cmd *command.Command, args [][]byte) {
	w := &s.w
	switch cmp.Or(cmd.Parent, cmd).ID {
	case command.Ping:
		s.ping(args)
	case command.Echo:
		w.Bulk(args[1])
	case command.Hello:
		if len(args) < 4 || s.throttleLogin(cmd, args) {
			s.hello(args)
		}
	case command.Auth:
		if s.throttleLogin(cmd, args) {
			s.auth(args)
		}
	case command.Select:
		s.selectDB(args)
	case command.Quit:
		w.Simple("OK")
		s.closing = true
	case command.Reset:
		s.endSubscriptions(cmd, args, func() {
			s.reset()
			w.Simple("RESET")
		})
	case command.ReadOnlyCmd, command.ReadWrite:
		s.change(func(p *profile) { p.readOnly = cmd.ID == command.ReadOnlyCmd })
		w.Simple("OK")
	case command.Asking: // this server never answers ASK
		w.Simple("OK")
	case command.Multi, command.Exec, command.Discard:
		s.transaction(cmd, args)
	case command.ACL:
		s.acl(cmd, args)
	case command.CommandCmd:
		s.command(cmd, args)
	case command.Subscribe, command.Unsubscribe, command.PSubscribe, command.PUnsubscribe, command.SSubscribe, command.SUnsubscribe:
		s.subscription(cmd, args)
	case command.PubSubCmd:
		s.pubSub(cmd, args)
	case command.Monitor:
		s.monitor()
	default:
		s.client(cmd, args)
	}
}

func (s *Session) ping(args [][]byte) {
	switch {
	case len(args) > 2:
		s.w.Error("ERR wrong number of arguments for 'ping' command")
	case s.inSubscribeMode(): // the reply looks like a message
		s.put([]string{"pong", string(bytes.Join(args[1:], nil))})
	case len(args) == 2:
		s.w.Bulk(args[1])
	default:
		s.w.Simple("PONG")
	}
}

// reset is RESET: the session must authenticate again if there is a password. It does not renew the
// limits of a session that never authenticated.
func (s *Session) reset() {
	s.discardMulti()
	s.srv.hub.forget(s)
	s.endMonitor()
	s.change(func(p *profile) {
		*p = profile{proto: emptyProfile.proto, libName: p.libName, libVersion: p.libVersion}
	})
	s.db.Store(0)
	s.refused = nil
	s.noTouch.Store(false)
	s.endTracking()
	s.replyOff, s.skip, s.skipNext = false, false, false
	if s.trusted() {
		s.prepare()
	}
}

// isWord compares an argument with a word in upper case, in any case.
func isWord(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}
