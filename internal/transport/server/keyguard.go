package server

import (
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// KeyGuard hears of each command on keys before it runs, and may hold it. All other commands pass it by, so that
// whoever only watches a node neither waits nor passes for its user.
type KeyGuard interface {
	// AdmitKeys tells whether such a command may run at once. It is on the path of every request.
	AdmitKeys() bool
	// AwaitKeys follows a no, and tells in bounded time whether the command may run after all. Without patient, it does
	// not wait for a node that is known to be catching up.
	AwaitKeys(patient bool) bool
}

// OnKeys tells whether a command reads or changes entries. DBSIZE does not count: monitors send it.
func OnKeys(cmd *command.Command, args [][]byte) bool {
	if cmd.TakesKeys() {
		return true // scripts too that declare none
	}

	switch cmd.ID {
	case command.Scan, command.Keys, command.RandomKey, command.FlushAll, command.FlushDB, command.SwapDB, command.DelPrefix:
		return true
	}

	return cmd.Flags.Has(command.Internal) && mayUndo(cmd, args) // a member forwards it for a client
}

// firstOnKeys returns the command itself if it is on keys, or the first such one in the transaction of an EXEC; else nil.
func (s *Session) firstOnKeys(cmd *command.Command, args [][]byte) (*command.Command, [][]byte) {
	if OnKeys(cmd, args) {
		return cmd, args
	}
	if cmd.ID != command.Exec || s.multi.Failed() {
		return nil, nil
	}

	for i := range s.multi.Len() {
		if queued, words := s.multi.Command(i); OnKeys(queued, words) {
			return queued, words
		}
	}

	return nil, nil
}

// holdsKeys keeps a command on keys from running while the KeyGuard objects. Then it has either answered the command,
// or needs to be called again with mayWait.
func (s *Session) holdsKeys(cmd *command.Command, args [][]byte) bool {
	guard := s.srv.o.KeyGuard
	if guard == nil {
		return false
	}

	first, words := s.firstOnKeys(cmd, args)
	if first == nil || guard.AdmitKeys() {
		return false
	}
	if !s.mayWait {
		return true
	}

	// Others share the connection of a member, or of a client that repeats by itself what is refused for a slot.
	keys := first.AppendKeys(nil, words)
	forwarded := cmd.Flags.Has(command.Internal)
	repeats := forwarded || (len(keys) > 0 && s.TriesAgain())
	if guard.AwaitKeys(!repeats) {
		s.stale = s.srv.isHeld() // the process may have stood still meanwhile
		return false
	}

	switch {
	case forwarded:
		s.w.Error(replycode.NotServing + refusedLate) // words that every release takes for "not executed"
	case len(keys) == 0:
		s.w.Error("TRYAGAIN this node was cut off, and is still catching up with the others; repeat the command")
	default:
		s.w.Error("TRYAGAIN slot " + strconv.Itoa(int(s.srv.sharding.Slot(words[keys[0]]))) + " is changing its owner; repeat the command")
	}
	if cmd.ID == command.Exec {
		s.srv.o.Handler.Forget(s) // every EXEC ends the watches
	}

	return true
}
