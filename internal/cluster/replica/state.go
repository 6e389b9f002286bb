package replica

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/invariant"
)

// slotCopy is what the sender knows of one slot at one receiver. The states are ordered by how much the stream
// does for the slot, so most questions are whether it has reached one. DESIGN.md has the transitions.
type slotCopy uint8

const (
	// copyNone: the receiver is not to have copies.
	copyNone slotCopy = iota
	// copyPassing: the slot has gone to a third member. The changes that are logged already are still sent,
	// because the copies become that member's backup.
	copyPassing
	// copyInSync: the receiver takes the slot over with its copies, so nothing may end them. Logged changes are
	// still sent. See FinalSync.
	copyInSync
	// copyRefused: it is to have copies, but could not begin them, mostly because the Views differ.
	copyRefused
	// copyWaits: copies begin with one of the next Batches. Changes do not matter yet, since a refill follows.
	copyWaits
	// copyOpening: a reset or a claim is on its way. Nothing is taken from the logs until its answer, so no change
	// falls between the refill and the stream.
	copyOpening
	// copyFills: changes are sent, and so is what was there before. The copies began from nothing, and
	// another holder's may be better.
	copyFills
	// copyMends: the same for copies that lack only recent changes, after a claim or an overflow. They are
	// worth keeping until a new holder is complete.
	copyMends
	// copyFull: the refill is over. The receiver may still have declined or evicted keys: unstored.go.
	copyFull
)

// comesFrom has the range of states from which each one is reached.
var comesFrom = [...]struct{ first, last slotCopy }{
	copyNone:    {copyPassing, copyFull},
	copyPassing: {copyFills, copyFull},
	copyInSync:  {copyFills, copyFull},
	copyRefused: {copyOpening, copyFull},
	copyWaits:   {copyNone, copyFull},
	copyOpening: {copyWaits, copyWaits},
	copyFills:   {copyOpening, copyOpening},
	copyMends:   {copyOpening, copyFull},
	copyFull:    {copyFills, copyMends},
}

func (c slotCopy) refills() bool { return c == copyFills || c == copyMends }

// slotCopies has for each state the slots that have reached it, so each set contains the later ones. WAIT
// then reads one set. That of copyNone is not used.
type slotCopies [copyFull + 1]slotCount

func (s *slotCopies) of(slot uint16) slotCopy {
	state := copyFull
	for state > copyNone && !s[state].Has(slot) {
		state--
	}

	return state
}

// between returns the slots that have reached one state, but not another.
func (s *slotCopies) between(from, below slotCopy) handoff.Set { return s[from].Without(s[below].Set) }

// any tells whether a slot is in a state, which is neither the first nor the last.
func (s *slotCopies) any(state slotCopy) bool { return s[state].n > s[state+1].n }

// set is the only function that changes the state of a slot. mu is held.
func (t *target) set(slot uint16, to slotCopy) {
	from := t.slots.of(slot)
	if invariant.Enabled {
		invariant.Check(from >= comesFrom[to].first && from <= comesFrom[to].last, "copies of slot %d go from state %d to %d", slot, from, to)
		invariant.Check(!t.behind.Has(slot) || from == copyWaits || from == copyOpening, "copies of slot %d are behind in state %d", slot, from)
	}

	for state := from; state < to; state++ {
		t.slots[state+1].add(slot)
	}
	for state := from; state > to; state-- {
		t.slots[state].remove(slot)
	}
	t.noteState(slot, from, to)
	t.noteProgress(slot, to)

	if to != copyWaits && to != copyOpening {
		t.behind.Remove(slot)
	}
	if to < copyOpening {
		t.echoes.forget(slot)
	}
	if !to.refills() {
		t.overflow.slots.Remove(slot)
	}
}

// setAll runs under mu.
func (t *target) setAll(slots handoff.Set, to slotCopy) {
	slots.Each(func(slot uint16) { t.set(slot, to) })
}

func (t *target) state(slot uint16) slotCopy {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.slots.of(slot)
}

// isFed tells whether the changes of a slot are sent.
func (c slotCopy) isFed() bool { return (c >= copyFills) || (c == copyPassing) || (c == copyInSync) }
