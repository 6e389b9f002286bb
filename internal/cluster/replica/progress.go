package replica

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// Refill is the progress of a refill, in keys of the owner that it has to go through. The zero value says that there is none.
type Refill struct {
	Keys, LeftKeys int64
	Left           time.Duration // at its pace so far; 0: not known yet
}

// Syncs counts the refills of one receiver in which slots began from nothing, and those that only mended what it had.
func (s *Streams) Syncs() (full, partial uint64) { return s.fullSyncs.Load(), s.partialSyncs.Load() }

// progress follows one refill, from the first slot that is incomplete until there is none. target.mu guards it.
type progress struct {
	Refill
	slots handoff.Set // that have been incomplete
	began int64       // ms; 0: there is no refill
	anew  bool        // some of them have begun from nothing
}

// noteProgress follows the new state of a slot. mu is held.
func (t *target) noteProgress(slot uint16, to slotCopy) {
	p := &t.progress
	if to >= copyRefused && to < copyFull {
		p.slots.Add(slot)
		if p.began == 0 {
			p.began = t.s.eng.Now()
		}
		return
	}

	if p.began != 0 && t.slots[copyRefused].n == t.slots[copyFull].n {
		if !p.anew && to == copyFull {
			t.s.partialSyncs.Add(1)
		}
		*p = progress{}
	}
}

// measureRefill brings the figures up to date. It looks at each of its slots, so it is not for every Batch.
func (t *target) measureRefill() {
	t.mu.Lock()
	p := t.progress
	open := t.slots.between(copyRefused, copyFull)
	t.mu.Unlock()

	if p.began == 0 {
		return
	}

	var r Refill
	walk := &t.refill.all
	t.s.eng.EachSlotKeys(p.slots, func(slot uint16, keys int64) {
		r.Keys += keys

		switch {
		case !open.Has(slot):
		case walk.has(slot) && keys > smallSlot: // the walk for the keys in use has done its part
			r.LeftKeys += keys - keys/usedPart
		default:
			r.LeftKeys += keys
		}
	})
	if walk.large {
		r.LeftKeys = max(r.LeftKeys-(walk.seen-walk.seen/usedPart), 0)
	}

	if done := r.Keys - r.LeftKeys; done > 0 {
		passed := time.Duration(t.s.eng.Now()-p.began) * time.Millisecond
		r.Left = time.Duration(min(float64(passed)*float64(r.LeftKeys)/float64(done), float64(longestRefill)))
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	if t.progress.began == p.began {
		t.progress.Refill = r
	}
}

const (
	// usedPart is the part of a refill, as a divisor, that its first walk is taken to be.
	usedPart = 4
	// longestRefill bounds the estimate for one that hardly moves.
	longestRefill = 24 * time.Hour
)
