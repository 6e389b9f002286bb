package handoff

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// A node that hears no majority serves on, and takes over the slots of all silent members. Of many it has no copy.
// Their keys are most likely alive on the other side of a cut, so a miss there proves nothing: the session may be
// valid, and the lock held. Such a slot is blind.
//
// Nothing here decides what is served or merged. It only tells the node, which refuses some commands meanwhile.

// blindFor is for how long a branch that was opened without the entries of a vanished holder stays blind at its next owners.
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

// noteMerge takes the branches of a slot. own is the one that this node has had already, or -1.
func (w *minorityWatch) noteMerge(slot uint16, parts []reported, own int, now int64) {
	if w.blind == nil {
		return
	}

	blind := w.inMinority
	for i := range parts {
		if i == own {
			blind = blind && (w.blind.Since(slot) != 0)
		} else {
			blind = blind && knowsNoKeys(&parts[i].Branch, now)
		}
	}

	w.blind.set(slot, blind, now)
}

// knowsNoKeys tells whether a branch has nothing of what its slot had before the present owners.
func knowsNoKeys(b *reconcile.Branch, now int64) bool {
	beganEmpty := func(g reconcile.Gap) bool {
		return (g.Holder.Process != 0) && (b.Born >= g.At) && (now-g.At < blindFor.Milliseconds())
	}

	switch {
	case b.HasCopies():
		return false
	case b.Live || b.Stored || (b.Entries > 0):
		return slices.ContainsFunc(b.Gaps, beganEmpty)
	}

	return true
}

// review ends the blindness once there is a majority again, or the others are forgotten. settled says that
// all members have agreed, and taken their slots back.
func (w *minorityWatch) review(settled bool) {
	if (w.blind != nil) && w.blind.Any() && settled && !w.lacksMajority() {
		w.blind.end()
	}
}
