package server

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// This file is the path from a session's bytes to its replies, from top to bottom.

const (
	// A pass ends after flushAt bytes of replies or maxPassCommands commands, so that one client
	// cannot hold up the others on its event loop.
	flushAt         = 64 << 10
	maxPassCommands = 1024
	// maxLoopArgs is the most arguments of a command that runs on an event loop.
	maxLoopArgs = 4096
	// maxPreAuthOutput bounds the bytes of replies to a session that has not authenticated.
	maxPreAuthOutput = 64 << 10
)

// verdict tells the transport what to do after a pass, once it has flushed the replies.
type verdict uint8

const (
	needBytes  verdict = iota // read more
	runAgain                  // the rest of the bytes waits for another pass
	endSession                // close
	needWorker                // a command may have to wait: call process on another goroutine
)

// Pass tells the passes of a session apart. All commands of one had arrived before the first of them ran.
type Pass struct {
	began   time.Time
	earlier uint16 // a coarse clock gives several passes one time
}

// Pass returns the current one.
func (s *Session) Pass() Pass { return Pass{s.now, s.earlier} }

// process makes one pass over in, the bytes that were read and not yet consumed: it executes their
// commands, appends the replies to s.w.Buf and returns how many bytes it consumed.
//
// After needWorker one command is parsed but not executed. Its arguments point into in, which must
// not change until the next pass, with mayWait set, has executed it.
func (s *Session) process(in []byte) (n int, v verdict) {
	s.now = s.srv.now()
	s.deferWakeups()
	s.srv.counters.largest[0].note(len(in))
	s.timer.since = s.now.Sub(s.srv.started)
	s.stale = int64(s.timer.since) > s.srv.holdAfter.Load()
	var args [][]byte // of the last command
	defer s.endPass(&v, &args)
	s.lone.begin(len(in), s.suspended != nil)
	if s.suspended != nil {
		s.takePushes()
		s.resume()
		if s.closing {
			return 0, endSession
		}
		if len(in) > 0 && len(s.w.Buf) >= flushAt {
			return 0, runAgain
		}
	}
	if len(in) > 0 && len(s.w.Buf) > largeSize { // it is sent first: a reply behind it would double the buffer
		return 0, runAgain
	}
	if s.Translated() {
		return s.processDialect(in)
	}
	for n < len(in) {
		size := s.executeBatch(in[n:])
		if size == 0 {
			next, taken, err := s.parser.Next(in[n:], s.limits.Load())
			size = taken
			switch {
			case (err != nil) && (s.confined == asStranger):
				s.beginCommand()
				s.deny()
			case err != nil:
				s.parseError(err, size)
			case size == 0:
				return n, needBytes
			case len(next) > 0:
				args = next
				s.peakArgs = max(s.peakArgs, int32(len(args)))
				s.execute(args, size)
			}
		}
		n += size
		if s.closing {
			return n, endSession
		}
		if s.suspended != nil {
			return n, needWorker
		}
		if n < len(in) && (s.passIsFull() || s.inFlightFull()) {
			return n, runAgain
		}
	}
	s.lone.drained()
	return n, needBytes
}

func (s *Session) passIsFull() bool {
	return s.overBudget || len(s.w.Buf) >= flushAt || s.commands >= maxPassCommands || s.scriptsHadTheirTurn()
}

// execute runs one command, whose request has size bytes.
func (s *Session) execute(args [][]byte, size int) {
	if s.outbox.Load() != nil {
		s.takePushes()
	}
	s.beginCommand()
	s.lone.command(size)
	cmd := s.dispatch(args)
	if s.suspended == nil {
		s.endCommand(cmd, args, size)
		return
	}
	if s.timer.calls > 0 {
		s.stopTimer(nil, nil)
	}
}

// beginCommand notes where the reply of the next command starts and whether CLIENT
// REPLY SKIP drops it.
func (s *Session) beginCommand() {
	s.mark, s.timer.ran = len(s.w.Buf), false
	s.skip, s.skipNext = s.skipNext, false
}

// dispatch looks the command up, checks it in the same order as Redis, and performs it. It returns
// nil for an unknown command.
func (s *Session) dispatch(args [][]byte) *command.Command {
	cmd := command.Lookup(args[0])
	if (s.confined == asStranger) && ((cmd == nil) || ((cmd.ID != command.RCHello) && (cmd.ID != command.RCAuth))) {
		s.deny()
		return nil
	}
	if cmd == nil && s.relayed {
		cmd = s.srv.o.Relay.Lookup(args[0])
	}
	if cmd == nil || cmd.Flags.Has(command.Internal) && !s.mayUse(cmd) {
		if !s.answersWithoutFeature(args) {
			s.unknown(args)
		}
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
	if s.isDisabled(cmd) {
		s.unknown(args)
		return nil
	}
	s.lastSeen = cmd
	switch {
	case !cmd.ArityOK(len(args)):
		s.wrongArity(cmd)
	case s.surplus && cmd.ID != command.RCHello && cmd.ID != command.RCAuth:
		s.w.Error(errMaxClients)
		s.srv.counters.rejected.Add(1)
		s.closing = true
	case s.confined == asTwin && cmd.ID != command.RCLink && cmd.ID != command.Ping:
		s.w.Error("NOPERM the link secret opens nothing but the cluster link")
	case !s.authed && !s.peer && !cmd.Flags.Has(command.NoAuth):
		s.w.Error("NOAUTH Authentication required.")
	case s.srv.loading && !cmd.Flags.Has(command.NoAuth):
		s.w.Error(errLoading)
	case s.Restricted() && !s.permit(cmd, args):
	case s.inSubscribeMode() && !allowedInSubscribeMode(cmd.ID):
		s.refuseInSubscribeMode(cmd)
	case len(s.refused) > 0 && s.overtakes(cmd, args):
	case s.srv.pause.active.Load() && s.paused(cmd):
		s.suspended, s.suspendedArgs, s.awaitsUnpause = cmd, args, true
	default:
		s.perform(cmd, args)
	}
	return cmd
}

// mayUse reports whether the session may use an internal command. Only the handshake is open to
// everybody.
func (s *Session) mayUse(cmd *command.Command) bool {
	return s.peer || !s.relayed && (cmd.ID == command.RCHello || cmd.ID == command.RCAuth)
}

// perform executes a command that has passed all checks, or queues it after MULTI.
func (s *Session) perform(cmd *command.Command, args [][]byte) {
	if s.multi != nil && queues(cmd.ID) {
		s.enqueue(cmd, args)
		return
	}
	if s.timer.calls > 0 && !brief[cmd.ID] && !hasLoneKey(cmd, args) { // it is timed by itself
		s.stopTimer(nil, nil)
	}
	s.timer.ran = true
	if cmd.Conn && !s.relays(cmd) {
		s.connection(cmd, args)
	} else {
		s.handle(cmd, args)
	}
}

// relays reports whether a command about the connection goes to the Handler.
func (s *Session) relays(cmd *command.Command) bool {
	return s.relayed && s.srv.o.Relay.Takes(cmd)
}

// handle passes a command, or the transaction of an EXEC, to the Handler. It suspends the command
// if it would block an event loop or needs a buffer for a large reply.
func (s *Session) handle(cmd *command.Command, args [][]byte) {
	w, done := &s.w, true
	w.Deferrable = !s.peer && w.Wanted == 0
	w.Wanted = 0
	if len(args) > maxLoopArgs && s.mayWait {
		s.srv.MakeRoom(len(args) * argWork)
	}
	switch {
	case s.holdsKeys(cmd, args):
		done = s.mayWait
	case s.stale && !s.fresh(cmd, args), len(args) > maxLoopArgs && !s.mayWait:
		done = false
	case s.holdsLate(cmd, args):
		done = s.mayWait
	case cmd.ID == command.Exec:
		done = s.multi.execute()
	case !s.mayWait && cmd.ID.Is(command.Script) && !s.mayTryScript():
		done = false
	case s.mayWait && cmd.ID.Is(command.Script) && !s.startScript(cmd, args):
	default:
		done = s.srv.o.Handler.Exec(s, cmd, args, w, s.mayWait)
	}
	switch {
	case !done || w.Wanted > 0:
		s.suspend(cmd, args)
	case cmd.ID == command.Exec:
		s.timer.paying = s.multi.account
		s.endMulti()
	case len(w.Buf) == s.mark && !s.closing && !s.hasDeferred() && cmd.ID != command.RCCopies:
		w.Error("ERR internal error, the command gave no reply")
	}
}

// fresh calls Handler.AwaitFresh, once per pass, or returns false if the session may not wait.
// Peers skip it, but for their clients' writes: the Handler may be waiting for them.
func (s *Session) fresh(cmd *command.Command, args [][]byte) bool {
	if (s.peer || cmd.Flags.Has(command.Internal)) && !mayUndo(cmd, args) {
		return true
	}
	if !s.mayWait {
		return false
	}
	s.srv.o.Handler.AwaitFresh()
	s.stale = false
	return true
}

// suspend ends the pass. The next one, which may wait, starts with this command.
func (s *Session) suspend(cmd *command.Command, args [][]byte) {
	s.suspended, s.suspendedArgs = cmd, args
}

// resume executes the suspended command.
func (s *Session) resume() {
	cmd, args := s.suspended, s.suspendedArgs
	s.suspended, s.suspendedArgs = nil, nil
	s.mark, s.timer.ran = len(s.w.Buf), true
	switch {
	case s.w.Wanted > 0:
	case s.awaitsUnpause:
		s.awaitsUnpause = false
		if s.awaitUnpause(cmd) {
			s.stale = s.srv.isHeld()
			s.perform(cmd, args)
		} else {
			s.closing = true
		}
	case cmd.Conn && !s.relays(cmd):
		s.connection(cmd, args)
	default:
		s.handle(cmd, args)
	}
	if s.w.Wanted > 0 {
		s.suspended, s.suspendedArgs = nil, nil
		s.retryLarge(cmd, args)
	}
	s.endCommand(cmd, args, wireSize(args))
}

// endCommand does the bookkeeping after every command. cmd is nil for an unknown one.
func (s *Session) endCommand(cmd *command.Command, args [][]byte, size int) {
	s.commands++
	s.observe(cmd, args, size)
	if s.srv.monitors.n.Load() != 0 && s.timer.ran && cmd != nil {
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
	if (s.nextReading != 0 || s.replicaAge != 0) && (cmd == nil || cmd.ID != command.ClientCapa) {
		s.nextReading = 0
		s.replicaAge = 0
	}
	if s.relayed {
		s.noteDatabase(cmd, args)
	}
	if s.deferred != nil {
		s.queueBehind()
	}
	s.bookReply(size)
	if s.trusted() {
		return
	}
	s.preAuthOutput += int32(len(s.w.Buf) - s.mark)
	if s.preAuthOutput > maxPreAuthOutput {
		s.srv.counters.outputLimit.Add(1)
		s.closing = true
	}
}

// bookReply accounts for the reply to a request of size bytes.
func (s *Session) bookReply(size int) {
	s.amplifies = len(s.w.Buf)-s.mark > amplification*size
	if cap(s.w.Buf) > s.bookedCap {
		s.replyGrew()
	}
}

// observe reports a command to the Handler's statistics.
func (s *Session) observe(cmd *command.Command, args [][]byte, size int) {
	if len(s.w.Buf) > s.mark && s.w.Buf[s.mark] == '-' {
		if s.refused != nil {
			s.refused.note(cmd, s.w.Buf[s.mark:])
		}
		s.noteCrossSlot(cmd, args)
		refused := s.srv.o.Handler.Failed(cmd, s.timer.ran, s.w.Buf[s.mark:])
		s.timer.ran = s.timer.ran && !refused
	}
	if !s.timer.ran || cmd == nil {
		return
	}
	l := s.srv.notable.Load()
	if l.request >= 0 && int64(size) >= l.request {
		s.srv.o.Handler.Large(s, cmd, args, int64(size), false)
	}
	if reply := int64(len(s.w.Buf) - s.mark); l.reply >= 0 && reply >= l.reply {
		s.srv.o.Handler.Large(s, cmd, args, reply, true)
	}
	d := s.countCall(l, cmd, args)
	if l.each {
		s.charge(cmd, args, size, d)
	}
}

// countCall adds a command to the group that is being timed. If that ends the group, it returns the
// time per command.
func (s *Session) countCall(l *thresholds, cmd *command.Command, args [][]byte) (d time.Duration) {
	w := &s.timer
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
	if w.calls == maxRun || w.kinds == runKinds || (!brief[cmd.ID] && !hasLoneKey(cmd, args)) || l.slow >= 0 && l.slow < exactBelow || l.each {
		calls := w.calls // above 1 if l.each has just been set
		d = s.stopTimer(cmd, args) / time.Duration(calls)
	}
	return d
}

// stopTimer reports the group of commands that was being timed and returns its duration. cmd is the
// last of them, or nil if its arguments are gone.
func (s *Session) stopTimer(cmd *command.Command, args [][]byte) (d time.Duration) {
	w := &s.timer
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

// endPass recovers from a panic, and publishes the session's state and counters. args are those of
// the last command.
func (s *Session) endPass(v *verdict, args *[][]byte) {
	if cause := recover(); cause != nil {
		s.panicked(cause)
		*v = endSession
	}
	if s.timer.calls > 0 {
		s.stopTimer(s.lastSeen, *args)
	}
	s.resumeWakeups()
	if s.deferred != nil {
		s.endDeferredPass()
	}
	if s.closing {
		s.srv.retire(s)
		s.endTracking()
	}
	s.srv.counters.largest[1].note(len(s.w.Buf))
	s.active.Store(s.Age().Milliseconds())
	s.last.Store(s.lastSeen)
	s.srv.counters.addCommands(s.traffic(), s.now, int64(s.commands))
	s.sent.Add(s.commands)
	s.earlier += uint16(s.commands)
	s.commands = 0
}
