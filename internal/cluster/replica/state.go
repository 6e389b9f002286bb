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
	// copyPassing: the stream is about to end for the slot. The changes that are logged already are still sent,
	// since the receiver's position goes on until it has heard that.
	copyPassing
	// copyRefused: it is to have copies, but could not begin them, mostly because the Views differ.
	copyRefused
	// copyWaits: copies begin with one of the next Batches, or before the slot's next change: begin.go.
	copyWaits

	// copyOpening: the beginning is on its way, and changes follow it.
	copyOpening

	// copyFills: changes are sent, and so is what was there before. The receiver had nothing.
	copyFills

	// copyMends: the same for a copy that has kept entries, or after an overflow. It is
	// worth keeping until a new holder is complete.
	copyMends

	// copyFull: the refill is over. The receiver may still have declined or evicted keys: unstored.go.
	copyFull
)

// comesFrom has the range of states from which each one is reached.
var comesFrom = [...]struct{ first, last slotCopy }{
	copyNone:    {copyPassing, copyFull},
	copyPassing: {copyWaits, copyFull},
	copyRefused: {copyOpening, copyFull},
	copyWaits:   {copyNone, copyFull},
	copyOpening: {copyWaits, copyWaits},
	copyFills:   {copyOpening, copyOpening},
	copyMends:   {copyOpening, copyFull},
	copyFull:    {copyOpening, copyMends},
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
	}

	for state := from; state < to; state++ {
		t.slots[state+1].add(slot)
	}
	for state := from; state > to; state-- {
		t.slots[state].remove(slot)
	}
	if from.isFed() && !to.isFed() {
		t.ended.Add(slot)
	}
	t.noteProgress(slot, to)

	if to != copyWaits && to != copyOpening {
		t.behind.remove(slot)
	}
	if to < copyOpening {
		t.fresh.Remove(slot)
		t.kept.restart(slot)
	}
	if to <= copyPassing {
		t.kept.forget(slot)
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
func (c slotCopy) isFed() bool { return (c >= copyOpening) || (c == copyPassing) }
