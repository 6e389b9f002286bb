package client

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// writeMargin is how long after a write a replica must have heard from the owner to count as having it.
// It covers the error with which a replica dates the owner's heartbeats by its own clock.
const writeMargin = 100 * time.Millisecond

// ownWrites keeps a Client from reading at a replica what it has since replaced or deleted at the owner.
//
// An owner confirms a write before it sends it to the replica, and may stop in between. But a replica knows
// up to which moment it has all writes, and refuses a read that allows less lag. So it is enough to remember when
// each slot was last written, and to allow no more lag than has passed since.
type ownWrites struct {
	born time.Time

	// These are nanoseconds since born; 0 means never.
	all   atomic.Int64 // of a command that does not name its keys
	slots [ring.Slots]atomic.Int64
}

func newOwnWrites() *ownWrites { return &ownWrites{born: time.Now()} }

// note follows a write, before its caller learns of it.
func (w *ownWrites) note(slot uint16) { w.advance(&w.slots[slot]) }

func (w *ownWrites) noteAll() { w.advance(&w.all) }

// noteCommand is note for whatever a command may have written.
func (w *ownWrites) noteCommand(args [][]byte) {
	isIt := func(name string) bool { return bytes.EqualFold(args[0], []byte(name)) }
	if slices.ContainsFunc([]string{"flushall", "flushdb", "swapdb", "delprefix"}, isIt) {
		w.noteAll()
		return
	}

	cmd := command.Lookup(args[0])
	if (cmd == nil) || cmd.Flags.Has(command.ReadOnly) || !cmd.ArityOK(len(args)) {
		return
	}

	var room [16]int
	for _, i := range cmd.AppendKeys(room[:0], args) {
		w.note(ring.Slot(args[i]))
	}
}

// advance never sets a time back, as a writer would that was interrupted after its look at the clock.
func (w *ownWrites) advance(last *atomic.Int64) {
	now := int64(time.Since(w.born)) + 1
	for {
		known := last.Load()
		if (known >= now) || last.CompareAndSwap(known, now) {
			return
		}
	}
}

// narrow lowers the lag that a read of a slot allows a replica, so that only one with this Client's writes answers.
func (w *ownWrites) narrow(slot uint16, lag time.Duration, now time.Time) time.Duration {
	if lag == 0 {
		return 0
	}

	last := time.Duration(max(w.all.Load(), w.slots[slot].Load()))
	if last == 0 {
		return lag
	}

	since := now.Sub(w.born) - last - writeMargin

	return max(min(lag, since), 0).Truncate(time.Millisecond)
}
