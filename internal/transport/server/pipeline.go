package server

import (
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// This file is the short path for complete commands: they are parsed and hashed once, their keys
// are prefetched together, and the checks of the session's state are made once for all.

// Store is a Handler that holds the data itself.
type Store interface {
	// Prefetch announces what are probably the keys of the next commands, and whether they probably write.
	Prefetch(db dbkey.DB, slots []uint16, keys [][]byte, writes bool)
	// ExecIn is Exec, without mayWait, for a command whose only key is in the slot. It may decline
	// any command, which then goes to Exec.
	ExecIn(slot uint16, c Client, cmd *command.Command, args [][]byte, w *resp.Writer) (done bool)
}

// batch is the scratch space of executeBatch.
type batch struct {
	slots [resp.MaxBatch]uint16
	resp.Batch
	keys [resp.MaxBatch][]byte
}

var batches = sync.Pool{New: func() any { return new(batch) }}

// prefetch announces the first n keys.
func (b *batch) prefetch(to Store, sharding ring.Sharding, db dbkey.DB, n int) {
	for i, key := range b.keys[:n] {
		b.slots[i] = sharding.Slot(key)
	}
	if n > 1 {
		to.Prefetch(db, b.slots[:n], b.keys[:n], b.endsWithWrite())
	}
	clear(b.keys[:n])
}

// endsWithWrite lets one command stand for all, since those of a pipeline are mostly alike.
func (b *batch) endsWithWrite() bool {
	if b.Len() == 0 {
		return false
	}

	args, _ := b.Command(b.Len() - 1)
	cmd := command.Lookup(args[0])
	return cmd != nil && !cmd.Flags.Has(command.ReadOnly)
}

// executeBatch executes complete commands at the start of in, and returns their size.
func (s *Session) executeBatch(in []byte) (n int) {
	if s.srv.store == nil {
		return 0
	}
	b := s.batch
	if b == nil {
		b = batches.Get().(*batch)
		defer batches.Put(b)
	}
	defer b.Reset()
	limits, keys := s.limits.Load(), 0
	s.parser.Batch(&b.Batch, in, limits)
	if b.Len() == 0 {
		return 0
	}
	for i := range b.Len() {
		if key := b.Key(i); key != nil {
			b.keys[keys] = key
			keys++
		}
	}
	b.prefetch(s.srv.store, s.srv.sharding, s.DB(), keys)
	slots, ordinary := b.slots[:], s.ordinary()
	for i := 0; ; {
		args, size := b.Command(i)
		done := false
		if b.Key(i) != nil {
			done, slots = ordinary && s.executeIn(slots[0], args, size), slots[1:]
		}
		if !done {
			s.execute(args, size)
			ordinary = s.ordinary()
			if s.suspended == nil && s.inFlightFull() {
				limits = nil // ends the batch
			}
		}
		if s.suspended != nil { // its arguments must outlive the batch
			s.suspendedArgs, _, _ = s.parser.Next(in[n:], limits)
			s.peakArgs = max(s.peakArgs, int32(len(args)))
			return n + size
		}
		i, n = i+1, n+size
		if i == b.Len() || s.closing || s.limits.Load() != limits || s.passIsFull() {
			if s.timer.calls > 0 {
				s.stopTimer(s.lastSeen, args)
			}
			return n
		}
	}
}

// ordinary reports whether nothing in the session's state makes dispatch refuse, queue or delay a
// command on a key, or gives endCommand more to do than counting it.
func (s *Session) ordinary() bool {
	return s.trusted() && s.confined == unconfined && !s.Restricted() && !s.stale && s.multi == nil && s.subs == nil && len(s.refused) == 0 &&
		!s.replyOff && !s.skipNext && !s.caching && s.nextReading == 0 && s.replicaAge == 0 && s.outbox.Load() == nil && s.doubt.Load() == nil &&
		!s.srv.pause.active.Load() && s.srv.monitors.n.Load() == 0
}

// executeIn is execute for an ordinary session. It declines all but commands on one key.
func (s *Session) executeIn(slot uint16, args [][]byte, size int) bool {
	cmd, w := command.Lookup(args[0]), &s.w
	if cmd == nil || (!oneKey[cmd.ID] && !hasLoneKey(cmd, args)) || !cmd.ArityOK(len(args)) || s.hasDeferred() || s.isDisabled(cmd) {
		return false
	}
	if guard := s.srv.o.KeyGuard; guard != nil && !guard.AdmitKeys() {
		return false
	}
	s.mark, s.lastSeen, s.skip, s.timer.ran, w.Deferrable = len(w.Buf), cmd, false, true, !s.peer
	s.lone.command(size)
	if !s.srv.store.ExecIn(slot, s, cmd, args, w) {
		return false
	}
	if w.Wanted > 0 {
		s.suspend(cmd, args)
		return true
	}
	s.commands++
	s.observe(cmd, args, size)
	s.bookReply(size)
	return true
}

// oneKey marks the commands whose first argument is their only key, and that any client may send.
var oneKey = func() (set [command.NumCommands]bool) {
	for _, c := range command.All() {
		set[c.ID] = brief[c.ID] && c.FirstKey == 1 && c.TakesKeys() && !c.Conn && c.Subs == nil && !c.Flags.Has(command.Internal)
	}
	return set
}()
