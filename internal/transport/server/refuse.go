package server

import (
	"bytes"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	errSyntax     = "ERR syntax error"
	errNotInteger = "ERR value is not an integer or out of range"
)

// parseError answers a parser's error about a command of n bytes.
func (s *Session) parseError(err error, n int) {
	s.beginCommand()
	var large *resp.TooLargeError
	if errors.As(err, &large) {
		if s.busy != nil {
			s.w.Error(*s.busy)
			s.busy = nil
		} else {
			s.refuse(large)
		}
		s.endCommand(nil, nil, n)
		return
	}
	s.w.Error("ERR " + err.Error())
	s.queueBehind()
	s.srv.log.Debug("protocol error", "session", s.id, "remote", addrText(s.remote), "err", err)
	s.closing = true
}

// refuse answers a command that was too large to be kept.
func (s *Session) refuse(e *resp.TooLargeError) {
	if e.Query {
		s.w.Error(replycode.TooLarge + " " + e.Error() + "; send fewer or shorter arguments in one command")
		return
	}
	limit := e.Limit
	if !s.peer {
		limit = int(s.srv.maxValue.Load())
	}
	how := "(ringcache cluster max-value SIZE)"
	if s.srv.o.Relay != nil && !s.srv.followsNode.Load() {
		how = "in the proxy's configuration"
	}
	s.w.Error(fmt.Sprintf(replycode.TooLarge+" value is %d bytes, limit %d; raise max-value %s or store the value in parts", e.Size, limit, how))
	if cmd := command.Lookup([]byte(e.Command)); cmd != nil && s.relayed && s.authed { // no node learns of this value
		s.NoteRefusal(cmd.Name, event.ReasonTooLarge, true)
	}
	if key, ok := refusedKey(e); ok {
		s.srv.o.Handler.ValueRefused(s, key, e.Size)
	}
}

// refusedKey returns the key that an oversized argument was meant for. Arguments of other
// commands may be secrets, and must stay out of the log.
func refusedKey(e *resp.TooLargeError) (key string, ok bool) {
	switch cmd := command.Lookup([]byte(e.Command)); {
	case cmd == nil || len(e.Head) == 0:
	case cmd.ID == command.MSet || cmd.ID == command.MSetNX || cmd.ID == command.MSetEx:
		return e.Previous, true
	case cmd.ID.Is(command.Script) && len(e.Head) == 3 && e.Head[1] != "0":
		return e.Head[2], true
	case cmd.FirstKey == 1 && cmd.Flags.Has(command.Write):
		return e.Head[0], true
	}
	return "", false
}

// isDisabled reports whether Options.Disabled keeps the session from a command.
func (s *Session) isDisabled(cmd *command.Command) bool { return s.srv.disables(cmd) && !s.peer }

// disables reports whether Options.Disabled has a command.
func (s *Server) disables(cmd *command.Command) bool {
	for _, id := range s.o.Disabled {
		if id == cmd.ID || (cmd.Parent != nil && id == cmd.Parent.ID) {
			return true
		}
	}
	return false
}

// answersWithoutFeature answers the forms of omitted commands that ask for nothing which is missing.
// Launchers and installers send them, and give up at an error. The commands get no row in the table,
// since COMMAND would then offer them.
func (s *Session) answersWithoutFeature(args [][]byte) bool {
	if !s.authed || s.multi != nil || s.inSubscribeMode() {
		return false
	}

	is := func(words ...string) bool {
		return slices.EqualFunc(args, words, func(arg []byte, word string) bool { return bytes.EqualFold(arg, []byte(word)) })
	}
	switch {
	case is("module", "list"):
		s.w.Array(0)
	case s.srv.o.Single && (is("slaveof", "no", "one") || is("replicaof", "no", "one")):
		s.w.Simple("OK")
	default:
		return false
	}
	return true
}

// unknown answers a command that does not exist. A browser that was tricked
// into speaking to this port is cut off without an answer, as Redis does.
func (s *Session) unknown(args [][]byte) {
	if bytes.EqualFold(args[0], []byte("post")) || bytes.EqualFold(args[0], []byte("host:")) {
		s.srv.log.Warn("possible cross protocol attack: POST or Host: sent to the data port; session closed",
			"session", s.id, "remote", addrText(s.remote))
		s.closing = true
		return
	}
	const most = 128
	b := fmt.Appendf(nil, "ERR unknown command '%s', with args beginning with: ", args[0][:min(len(args[0]), most)])
	start := len(b)
	for _, a := range args[1:] {
		used := len(b) - start
		if used >= most {
			break
		}
		a, _, _ = bytes.Cut(a, []byte{0}) // as C prints it
		b = fmt.Appendf(b, "'%s' ", a[:min(len(a), most-used)])
	}
	if why := command.WhyOmitted(args[0]); why != "" { // at the end, since clients match Redis's words
		b = append(append(b, "- "...), why...)
		s.noteUnknown(args)
	}
	s.w.Error(string(b))
}

// wrongArity answers a wrong number of arguments. Redis ends a transaction with
// an EXEC that has some.
func (s *Session) wrongArity(cmd *command.Command) {
	if cmd.ID == command.Exec {
		s.w.Error("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command")
		s.discardMulti()
		return
	}
	s.w.Error("ERR wrong number of arguments for '" + cmd.FullName() + "' command")
	if s.multi != nil {
		s.multi.fail()
	}
}

// subcommandSyntax answers a number of arguments that the arity allows and the
// subcommand does not.
func (s *Session) subcommandSyntax(name string, args [][]byte) {
	s.w.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1][:min(len(args[1]), 128)]) + "'. Try " + name + " HELP.")
}

// tooLong replaces the current reply by an error if it exceeds the output limit. A short request
// can ask for a huge reply.
func (s *Session) tooLong() bool {
	if !s.w.Over(s.mark) {
		return false
	}
	s.w.Buf = s.w.Buf[:s.mark]
	s.w.Error(fmt.Sprintf(replycode.TooLarge+" the reply is above %d bytes, the output limit of a session; ask for fewer names at once", s.w.Limit))
	return true
}

// panicked replaces the reply of a command that has panicked, and ends the session.
func (s *Session) panicked(cause any) {
	s.suspended, s.suspendedArgs = nil, nil
	s.timer = stopwatch{}
	s.srv.log.Error("command panicked; session closed", "session", s.id, "remote", addrText(s.remote),
		"command", commandName(s.lastSeen), "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
	s.w.Buf = s.w.Buf[:s.mark]
	s.w.Error("ERR internal error, see the log of the node")
	s.queueBehind()
	s.commands++
	s.closing = true
}

func commandName(c *command.Command) string {
	if c == nil {
		return "NULL"
	}
	return c.FullName()
}
