package handoff

import "slices"

// A node that returns with a warm file has to go through the entries of each slot before it serves that. If the
// stand-ins gave all slots up at once, the last would be unserved for seconds, and one answer would have to
// carry all changed keys. So it asks for a few at a time, and the stand-ins serve the rest meanwhile.
// Every member still agrees to every slot before it is opened.

const (
	// StepEntries and stepSlots bound one step. Going through so many entries takes about a twentieth of a second.
	StepEntries = 1 << 17
	stepSlots   = 256
)

// beginsSteps tells whether a member's word that it serves gained slots makes this node take them in steps. That member
// must have run since the stop: otherwise the file is withheld until all of its slots are open.
func (b *Barrier) beginsSteps(standIn Peer) bool {
	if !b.largeFile || b.stepping || b.rechecking || !slices.Contains(b.roster.Last.Members, standIn.Process()) {
		return false
	}

	for slot, p := range b.parked {
		if p.stored && b.gained.Has(slot) {
			return true
		}
	}

	return false
}

// limitToStep moves the gained slots beyond one step out of gained and owned, to those for later.
func (b *Barrier) limitToStep(owned *Set) {
	b.later = Set{}
	if !b.stepping {
		return
	}

	slots := 0
	entries := int64(0)
	all := b.gained
	all.Each(func(slot uint16) {
		if slots < stepSlots && entries < StepEntries {
			slots++
			entries += b.slots.Keys(slot)
			return
		}

		b.later.Add(slot)
		b.gained.Remove(slot)
		owned.Remove(slot)
	})
}

// nextStep returns the Asks of the next step, once the last one is open.
func (b *Barrier) nextStep() []Ask {
	if !b.gained.Empty() || b.later.Empty() {
		return nil
	}

	return b.askAnew()
}

// awaits tells whether a slot is owned here and not open yet.
func (b *Barrier) awaits(slot uint16) bool { return b.gained.Has(slot) || b.later.Has(slot) }
