package server

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/resp"
)

// This file is the path from a session's bytes to its replies, from top to bottom.

const (
	// A pass ends after flushAt bytes of replies or turnCommands commands, so that one client
	// cannot hold up the others on its event loop.
	flushAt      = 64 << 10
	turnCommands = 1024
	// promptArgs is the most arguments of a command that runs on an event loop.
	promptArgs = 4096
	// maxUnpaid bounds the bytes of replies to a session that has not authenticated.
	maxUnpaid = 64 << 10
	// previewKeys is how many keys are prefetched together.
	previewKeys = 16
)

// verdict is what a turn leaves for the transport to do, after it has flushed
// the replies.
type verdict uint8

const (
	needBytes  verdict = iota // read more
	runAgain                  // the rest of the bytes waits for another turn
	endSession                // close
	handOff                   // a command may have to wait: call turn on another goroutine
)

// turn parses and executes the commands in in, which holds everything read and
// not consumed yet. It returns how many bytes it consumed; the transport moves
// the rest to the front for the next turn. Replies are appended to s.w.Buf, which
// the transport flushes and empties.
//
// If it returns handOff, one command was read and not executed. Its arguments are
// borrowed from in, which must stay as it is until the next turn, called with
// mayWait set, has executed it.
func (s *Session) turn(in []byte) (n int, v verdict) {
	s.now = s.srv.now()
	s.enterTurn()
	s.srv.counters.largest[0].note(len(in))
	s.watch.since = s.now.Sub(s.srv.made)
	s.stale = int64(s.watch.since) > s.srv.holdAfter.Load()
	var args [][]byte // of the last command
	defer s.settle(&v, &args)
	if s.later != nil {
		s.takePushes()
		s.resume()
		if s.closing {
			return 0, endSession
		}
		if len(in) > 0 && len(s.w.Buf) >= flushAt {
			return 0, runAgain
		}
	}
	shown := 1 // the first command is executed at once
	for n < len(in) {
		if n >= shown {
			shown = n + max(1, s.srv.preview(in[n:]))
		}
		next, size, err := s.parser.Next(in[n:], s.limits)
		n += size
		switch {
		case err != nil:
			s.unreadable(err, size)
		case size == 0:
			return n, needBytes
		case len(next) > 0:
			args = next
			s.most = max(s.most, int32(len(args)))
			if s.outbox.Load() != nil {
				s.takePushes()
			}
			s.execute(args, size)
		}
		if s.closing {
			return n, endSession
		}
		if s.later != nil {
			return n, handOff
		}
		if n < len(in) && (s.tight || len(s.w.Buf) >= flushAt || s.commands >= turnCommands) {
			return n, runAgain
		}
	}
	return n, needBytes
}

// execute runs one command of size bytes and settles its reply.
func (s *Session) execute(args [][]byte, size int) {
	s.begin()
	cmd := s.dispatch(args)
	if s.later == nil {
		s.finish(cmd, args, size)
		return
	}
	if s.watch.calls > 0 {
		s.took(nil, nil)
	}
}

// begin notes where the reply of the next command starts and whether CLIENT
// REPLY SKIP drops it.
func (s *Session) begin() {
	s.mark, s.watch.ran = len(s.w.Buf), false
	s.skip, s.skipNext = s.skipNext, false
}

// dispatch finds the command, checks what may be checked without executing it
// in Redis's order, and executes it. It returns the command, nil if unknown.
func (s *Session) dispatch(args [][]byte) *command.Command {
	cmd := command.Lookup(args[0])
	if cmd == nil || cmd.Flags.Has(command.Internal) && !s.mayUse(cmd) {
		s.unknown(args)
		return nil
	}
	if cmd.Subs != nil && len(args) > 1 {
		sub := cmd.Sub(args[1])
		if sub == nil {
			s.w.Error(fmt.Sprintf("ERR unknown subcommand '%.128s'. Try %s HELP.", args[1], strings.ToUpper(cmd.Name)))
			return cmd
		}
		cmd = sub
	}
	s.lastSeen = cmd
	switch {
	case !cmd.ArityOK(len(args)):
		s.wrongArity(cmd)
	case s.surplus && cmd.ID != command.RCHello && cmd.ID != command.RCAuth:
		s.w.Error(errMaxClients)
		s.srv.counters.rejected.Add(1)
		s.closing = true
	case !s.authed && !s.peer && !cmd.Flags.Has(command.NoAuth):
		s.w.Error("NOAUTH Authentication required.")
	case s.Restricted() && !s.permit(cmd, args):
	case s.confined() && !mayListen(cmd.ID):
		s.refuseConfined(cmd)
	case s.srv.pause.active.Load() && s.paused(cmd):
		s.later, s.laterArgs, s.postponed = cmd, args, true
	default:
		s.perform(cmd, args)
	}
	return cmd
}

// mayUse tells whether the session may use an internal command: a peer may use
// all, anybody the two that prove a peer.
func (s *Session) mayUse(cmd *command.Command) bool {
	return s.peer || cmd.ID == command.RCHello || cmd.ID == command.RCAuth
}

// perform executes a command that has passed all checks, or queues it after MULTI.
func (s *Session) perform(cmd *command.Command, args [][]byte) {
	if s.multi != nil && queues(cmd.ID) {
		s.enqueue(cmd, args)
		return
	}
	if s.watch.calls > 0 && !brief[cmd.ID] { // it is timed by itself
		s.took(nil, nil)
	}
	s.watch.ran = true
	if cmd.Conn {
		s.connection(cmd, args)
	} else {
		s.handle(cmd, args)
	}
}

// handle passes a command, or the transaction of an EXEC, to the Handler. It suspends the command
// if it would block an event loop or needs a buffer for a large reply.
func (s *Session) handle(cmd *command.Command, args [][]byte) {
	w, done := &s.w, true
	w.Deferrable = (cmd.ID == command.MGet || cmd.ID == command.Exec) && !s.peer && w.Wanted == 0
	w.Wanted = 0
	switch {
	case s.stale && !s.fresh(cmd), len(args) > promptArgs && !s.mayWait:
		done = false
	case cmd.ID == command.Exec:
		done = s.srv.o.Handler.Transact(s, s.multi, w, s.mayWait)
	case s.mayWait && isScript(cmd) && !s.startScript(cmd, args):
	default:
		done = s.srv.o.Handler.Exec(s, cmd, args, w, s.mayWait)
	}
	switch {
	case !done || w.Wanted > 0:
		s.suspend(cmd, args)
	case cmd.ID == command.Exec:
		s.watch.paying = s.multi.account
		s.endMulti()
	case len(w.Buf) == s.mark && !s.closing:
		w.Error("ERR internal error, the command gave no reply")
	}
}

// fresh lets the Gate look around, once in a turn. It reports false if the session
// may not wait here: the command has to be put off. Peers do not wait: what they
// ask may be what they wait for.
func (s *Session) fresh(cmd *command.Command) bool {
	if s.peer || cmd.Flags.Has(command.Internal) {
		return true
	}
	if !s.mayWait {
		return false
	}
	s.srv.o.Handler.AwaitFresh()
	s.stale = false
	return true
}

// suspend ends the turn. The next one, which may wait, starts with this command.
func (s *Session) suspend(cmd *command.Command, args [][]byte) { s.later, s.laterArgs = cmd, args }

// resume executes the command that was put off.
func (s *Session) resume() {
	cmd, args := s.later, s.laterArgs
	s.later, s.laterArgs = nil, nil
	s.mark, s.watch.ran = len(s.w.Buf), true
	switch {
	case s.w.Wanted > 0:
	case s.postponed:
		s.postponed = false
		if s.outwait(cmd) {
			s.perform(cmd, args)
		} else {
			s.closing = true
		}
	case cmd.Conn: // EXEC
		s.connection(cmd, args)
	default:
		s.handle(cmd, args)
	}
	if s.w.Wanted > 0 {
		s.later, s.laterArgs = nil, nil
		s.deferred(cmd, args)
	}
	s.finish(cmd, args, wireSize(args))
}

// finish does what follows every command, known (cmd) or not (nil), of size bytes.
func (s *Session) finish(cmd *command.Command, args [][]byte, size int) {
	s.commands++
	s.observe(cmd, args, size)
	if s.srv.monitors.n.Load() != 0 && s.watch.ran && cmd != nil {
		s.show(cmd, args)
	}
	if s.multi != nil && len(s.w.Buf) > s.mark && s.w.Buf[s.mark] == '-' {
		s.multiFailed(cmd)
	}
	if s.caching && s.multi == nil && !keepsCaching(cmd) {
		s.caching = false
	}
	if (s.replyOff || s.skip) && !s.confirms(cmd) {
		s.w.Buf = s.w.Buf[:s.mark]
	}
	s.amplifies = len(s.w.Buf)-s.mark > amplification*size
	if cap(s.w.Buf) > s.paid {
		s.replyGrew()
	}
	if s.trusted() {
		return
	}
	if s.unpaid += int32(len(s.w.Buf) - s.mark); s.unpaid > maxUnpaid {
		s.srv.counters.outputLimit.Add(1)
		s.closing = true
	}
}

// observe does what follows a command for the Observer: size is that of the
// request on the wire.
func (s *Session) observe(cmd *command.Command, args [][]byte, size int) {
	if len(s.w.Buf) > s.mark && s.w.Buf[s.mark] == '-' {
		refused := s.srv.o.Handler.Failed(cmd, s.watch.ran, s.w.Buf[s.mark:])
		s.watch.ran = s.watch.ran && !refused
	}
	if !s.watch.ran || cmd == nil {
		return
	}
	l := s.srv.notable.Load()
	if l.request >= 0 && int64(size) >= l.request {
		s.srv.o.Handler.Large(s, cmd, args, int64(size), false)
	}
	if reply := int64(len(s.w.Buf) - s.mark); l.reply >= 0 && reply >= l.reply {
		s.srv.o.Handler.Large(s, cmd, args, reply, true)
	}
	d := s.count(l, cmd, args)
	if l.each {
		s.charge(cmd, args, size, d)
	}
}

// count notes a command that was executed, and ends the run if it must. It returns
// how long the command took, if each is timed by itself.
func (s *Session) count(l *thresholds, cmd *command.Command, args [][]byte) (d time.Duration) {
	w := &s.watch
	i := int(w.kinds) - 1
	for ; i >= 0 && w.runs[i].ID != cmd.ID; i-- {
	}
	if i < 0 {
		i = int(w.kinds)
		w.runs[i] = tally{ID: cmd.ID}
		w.kinds++
	}
	w.runs[i].Calls++
	w.calls++
	if w.calls == maxRun || w.kinds == runKinds || !brief[cmd.ID] || l.slow >= 0 && l.slow < exactBelow || l.each {
		calls := w.calls // above 1 if Each has just been set
		d = s.took(cmd, args) / time.Duration(calls)
	}
	return d
}

// took ends a run and returns its time; cmd is its last command, nil if its arguments
// are gone.
func (s *Session) took(cmd *command.Command, args [][]byte) (d time.Duration) {
	w := &s.watch
	now := s.srv.elapsed()
	d = now - w.since
	w.since = now
	each := d / time.Duration(w.calls)
	for _, r := range w.runs[:w.kinds] {
		s.srv.o.Handler.Took(s, r.ID, int(r.Calls), each)
	}
	if slow := s.srv.notable.Load().slow; slow >= 0 && d >= slow {
		last := cmd
		if last == nil {
			last = command.ByID(w.runs[w.kinds-1].ID)
		}
		if !last.Flags.Has(command.SkipSlowLog) {
			s.srv.o.Handler.Slow(s, last, args, d, int(w.calls)-1)
		}
	}
	w.calls, w.kinds = 0, 0
	return d
}

// settle ends a turn: it turns a panic of the Handler into an error reply and
// the end of the session, and publishes what others may see of it. args are those
// of the last command.
func (s *Session) settle(v *verdict, args *[][]byte) {
	if cause := recover(); cause != nil {
		s.panicked(cause)
		*v = endSession
	}
	if s.watch.calls > 0 {
		s.took(s.lastSeen, *args)
	}
	s.leaveTurn()
	if s.closing {
		s.srv.retire(s)
		s.endTracking()
	}
	s.srv.counters.largest[1].note(len(s.w.Buf))
	s.active.Store(s.now.Sub(s.created).Milliseconds())
	s.last.Store(s.lastSeen)
	s.srv.counters.turn(s.now, int64(s.commands))
	s.commands = 0
}

// preview passes the keys of the commands at the start of in to Handler.Prefetch, and returns the
// length of those commands.
func (s *Server) preview(in []byte) int {
	keys := s.keyLists.Get().(*[previewKeys][]byte)
	found, n := resp.Ahead(keys[:0], in)
	if len(found) > 1 {
		s.o.Handler.Prefetch(found)
	}
	clear(found)
	s.keyLists.Put(keys)
	return n
}
