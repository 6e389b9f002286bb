package handoff

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// Sealed copies (see package reconcile) take over like any others. Their process is usually back in a
// moment, and then they give way to its warm file and need no transfer. The seal is used only when they
// would begin to fade, when the change log cannot tell them from new writes any more, or when one may have been renewed or edited.
// It stays on this node, so the copies of a slot that moves before then do fade.

// seal is a process's word that the copies of a slot have all of its changes.
type seal struct {
	process uint64
	born    int64 // of its branch
}

// Sealable returns the birth of each served slot whose copies this process may seal.
func (b *Barrier) Sealable() map[uint16]int64 {
	births := map[uint16]int64{}
	if b.rechecking {
		return births
	}
	for i, h := range b.history {
		slot := uint16(i)
		if _, unmerged := b.unmerged[slot]; h == nil || unmerged || !b.slots.Serving(slot) {
			continue
		}
		if born, ok := h.Sealable(b.millis()); ok {
			births[slot] = born
		}
	}
	return births
}

// SealCopies takes the word of p that the copies of a slot have all of its changes.
func (b *Barrier) SealCopies(p Peer, slot uint16, born int64) {
	if b.copies.areOf(slot, p) && !b.copies.Reserve(slot) {
		b.seals[slot] = seal{p.Process(), born}
	}
}

// checkSeal forgets the seal of a slot in whose merge more takes part than the branch that is here.
func (b *Barrier) checkSeal(slot uint16, parts []reported, local int, lost []reconcile.Term) {
	s, ok := b.seals[slot]
	another := func(t reconcile.Term) bool { return t.Process != s.process }
	if ok && (local < 0 || len(parts) > 1 || slices.ContainsFunc(lost, another)) {
		delete(b.seals, slot)
	}
}

// useSeal ends the doubt about the copies that a slot serves, if they are sealed.
func (b *Barrier) useSeal(slot uint16) (used bool) {
	s, ok := b.seals[slot]
	if !ok || b.history[slot] == nil {
		return false
	}
	h, used := b.history[slot].Sealed(s.process, s.born)
	if used {
		delete(b.seals, slot)
		b.setHistory(slot, &h)
	}
	return used
}
