package server

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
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

// brief marks the commands that take little longer than reading the clock: PING and those with one
// key. In a pipeline, up to maxRun of them are timed together and share the time equally.
var brief = func() (set [command.NumCommands]bool) {
	for _, c := range command.All() {
		set[c.ID] = c.OneKey()
	}
	set[command.Ping] = true
	return set
}()

// takesAnyKeys marks the commands that may have many keys, but mostly have one.
var takesAnyKeys = [command.NumCommands]bool{command.Del: true, command.Unlink: true, command.Exists: true, command.Touch: true}

// hasLoneKey reports whether such a command has one, which makes it as brief as the others.
func hasLoneKey(cmd *command.Command, args [][]byte) bool {
	return takesAnyKeys[cmd.ID] && len(args) == 2
}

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

// charge charges a command that was executed to its account.
func (s *Session) charge(cmd *command.Command, args [][]byte, size int, d time.Duration) {
	var account int32
	if cmd.ID == command.Exec {
		account, s.timer.paying = s.timer.paying-1, 0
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

// chargeQueued charges the request of a queued command. The first account in a transaction also
// pays for EXEC.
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
