package handoff

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// A node that hears no majority serves on, and takes over the slots of all silent members. Of many it has no copy.
// Their keys are most likely alive on the other side of a cut, so a miss there proves nothing: the session may be
// valid, and the lock held. Such a slot is blind.
//
// Nothing here decides what is served or merged. It only tells the node, which refuses some commands meanwhile.

// blindFor is for how long a copy that was opened without the entries of a vanished holder stays blind at its next owners.
const blindFor = time.Hour

// Blindness says which slots are blind. Any goroutine may read it. The zero value has none.
type Blindness struct {
	since atomic.Int64 // ms: when the first slot became blind; 0: none is
	slots [MaxSlots / 64]atomic.Uint64
}

// Any tells whether a slot may be blind.
func (m *Blindness) Any() bool { return m.since.Load() != 0 }

// Since returns a time, in ms, from which a blind slot knows all that its clients have changed; 0 if it is not blind.
func (m *Blindness) Since(slot uint16) int64 {
	if m.slots[slot/64].Load()&(1<<(slot%64)) == 0 {
		return 0
	}

	return m.since.Load()
}

func (m *Blindness) set(slot uint16, blind bool, now int64) {
	bit := uint64(1) << (slot % 64)
	if blind {
		m.since.CompareAndSwap(0, now)
		m.slots[slot/64].Or(bit)
	} else if m.Any() {
		m.slots[slot/64].And(^bit)
	}
}

func (m *Blindness) end() {
	m.since.Store(0)
	for i := range m.slots {
		m.slots[i].Store(0)
	}
}

// minorityWatch keeps the Blindness of a Barrier.
type minorityWatch struct {
	blind         *Blindness // nil: nothing is watched
	lacksMajority func() bool
	inMinority    bool // at the last look
}

// WatchMinority has blind kept up to date, before any slot that it concerns is served. lacksMajority is asked under
// the Runner's lock. Call WatchMinority before the first Adopt.
func (r *Runner) WatchMinority(blind *Blindness, lacksMajority func() bool) {
	r.With(func(b *Barrier) { b.minority = minorityWatch{blind: blind, lacksMajority: lacksMajority} })
}

// look precedes the merges of some slots.
func (w *minorityWatch) look() { w.inMinority = (w.blind != nil) && w.lacksMajority() }

// since is Blindness.Since.
func (w *minorityWatch) since(slot uint16) int64 {
	if w.blind == nil {
		return 0
	}
	return w.blind.Since(slot)
}

// noteMerge takes the copies of a slot. stamp and now are the present.
func (w *minorityWatch) noteMerge(slot uint16, copies []reported, stamp Stamp, now int64) {
	if w.blind == nil {
		return
	}

	blind := w.inMinority
	for _, r := range copies {
		if (r.from == Export{}) && r.Has(reconcile.Served|reconcile.Stored) {
			blind = blind && (w.blind.Since(slot) != 0)
		} else {
			blind = blind && knowsNoKeys(&r.Copy, stamp)
		}
	}
	w.blind.set(slot, blind, now)
}

// knowsNoKeys tells whether a copy has nothing of what its slot had before the present owners.
func knowsNoKeys(c *reconcile.Copy, now Stamp) bool {
	loss := c.History.Loss
	return (loss.Process != 0) && !loss.Copied && (c.History.Born >= loss.At) && (now-loss.At < reconcile.Span(blindFor))
}

// review ends the blindness once there is a majority again, or the others are forgotten. settled says that
// all members have agreed, and taken their slots back.
func (w *minorityWatch) review(settled bool) {
	if (w.blind != nil) && w.blind.Any() && settled && !w.lacksMajority() {
		w.blind.end()
	}
}
