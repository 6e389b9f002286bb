package handoff

import "github.com/ringcache/ringcache/internal/cluster/reconcile"

// An unsharded cluster has its keys in slot 0. The other slots change hands with it, but have no past worth telling.
// Their branches would take 16 MiB at both ends of a handover, for which a full node evicts.

func isKeyless(b *Barrier, slot uint16) bool { return b.o.Unsharded && (slot != 0) }

// giveUpKeyless stands for the export of such a slot.
func giveUpKeyless(b *Barrier, slot uint16) {
	if b.slots.Serving(slot) {
		b.park(slot, true)
	}

	clearKeyless(b, slot)
}

// takeKeyless stands for its merge.
func takeKeyless(b *Barrier, slot uint16, blank *reconcile.History) {
	if b.history[slot] == nil {
		clearKeyless(b, slot)
	}

	b.slots.Changed(slot, true)
	b.setHistory(slot, blank)
}

// clearKeyless leaves a slot empty that is not served.
func clearKeyless(b *Barrier, slot uint16) {
	if _, copied := b.copies.Of(slot); copied {
		b.dropCopies(slot)
	}
	if b.history[slot] == nil {
		return
	}

	b.slots.Changed(slot, true)
	delete(b.parked, slot)
	delete(b.lags, slot)
	b.setHistory(slot, nil)
	b.enter(slot, Empty)
}

// countBranches returns for how many of some slots an inventory needs room.
func countBranches(b *Barrier, slots *Set) int {
	if b.o.Unsharded {
		return 1
	}

	return slots.Len()
}
