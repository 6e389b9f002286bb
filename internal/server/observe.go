package server

import (
	"time"

	"github.com/ringcache/ringcache/internal/command"
)

// tally is a number of calls of one command.
type tally struct {
	ID    command.ID
	Calls uint8
}

// thresholds are the arguments of SetNotable.
type thresholds struct {
	slow           time.Duration
	request, reply int64
	each           bool
}

const (
	// maxRun is how many brief commands are timed together at most.
	maxRun = 32
	// runKinds is how many different commands are.
	runKinds = 4
	// exactBelow is the limit of slow commands below which each command is timed
	// by itself.
	exactBelow = time.Millisecond
)

// brief are the commands that take little longer than reading a clock: those on
// one key, and PING. In a pipeline up to maxRun of them are timed together and
// count as equally long. All others are timed by themselves.
var brief = func() (set [command.NumCommands]bool) {
	for _, c := range command.All() {
		set[c.ID] = c.FirstKey == 1 && c.LastKey == 1 && !c.Flags.Has(command.MovableKeys)
	}
	set[command.Ping] = true
	return set
}()

// stopwatch measures a session's commands. It belongs to the goroutine that
// drives the session.
type stopwatch struct {
	since time.Duration // of the server's clock
	runs  [runKinds]tally
	calls uint8 // since then
	kinds uint8

	ran    bool // the current command was executed, not refused by the server
	inExec bool // it is one of a transaction

	paying int32 // the account of the transaction that the current EXEC has ended, and one more; 0: none
}

// SetNotable sets the duration, and the sizes of request and reply, from which a command is
// reported to Handler.Slow or Handler.Large; negative means never. With each, every command is
// timed by itself and charged to its account.
func (s *Server) SetNotable(slow time.Duration, request, reply int64, each bool) {
	s.notable.Store(&thresholds{slow, request, reply, each})
}

// elapsed is the time since the server was made. It costs one reading of the
// monotonic clock, half of time.Now.
func (s *Server) elapsed() time.Duration {
	if s.steady {
		return time.Since(s.made)
	}
	return s.o.Now().Sub(s.made)
}

// now is the time, from one reading of the monotonic clock where time.Now takes
// two. Steps of the wall clock since the server was made do not show in it.
func (s *Server) now() time.Time {
	if s.steady {
		return s.made.Add(time.Since(s.made))
	}
	return s.o.Now()
}

// lap ends a run of brief commands before a command that is timed by itself.
func (s *Session) lap(cmd *command.Command) {
	if s.watch.calls > 0 && !brief[cmd.ID] {
		s.took(nil, nil)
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

// charge charges a command that was executed to its account.
func (s *Session) charge(cmd *command.Command, args [][]byte, size int, d time.Duration) {
	var account int32
	if cmd.ID == command.Exec {
		account, s.watch.paying = s.watch.paying-1, 0
		size += multiSize
	} else {
		account = s.srv.o.Handler.Account(cmd, args)
	}
	if account < 0 {
		return
	}
	reply := len(s.w.Buf) - s.mark
	if s.replyOff || s.skip {
		reply = 0
	}
	s.srv.o.Handler.Spent(account, size, reply, d)
}

// multiSize is how many bytes MULTI takes.
const multiSize = len("*1\r\n$5\r\nMULTI\r\n")

// chargeQueued charges the request of a command that was queued. The account of the
// first of a transaction pays for EXEC, with its time and its reply.
func (s *Session) chargeQueued(cmd *command.Command, args [][]byte) {
	account := s.srv.o.Handler.Account(cmd, args)
	if account < 0 {
		return
	}
	if s.multi.account == 0 {
		s.multi.account = account + 1
	}
	s.srv.o.Handler.Spent(account, wireSize(args), 0, 0)
}

// wireSize is how many bytes a command takes as RESP.
func wireSize(args [][]byte) int {
	digits := func(n int) int {
		d := 1
		for ; n >= 10; n /= 10 {
			d++
		}
		return d
	}
	size := 3 + digits(len(args))
	for _, a := range args {
		size += 5 + digits(len(a)) + len(a)
	}
	return size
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
