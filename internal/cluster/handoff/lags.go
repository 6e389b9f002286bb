package handoff

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// A renewed copy outlives its owner's return only if it has missed no change, and only the owner knows what it has
// missed. Usually the owner merges the slot itself. If it does not get the slot back, or saves, that knowledge
// goes with its branch as reconcile.Lag.

// Copying knows which changes have not reached the copies of this node's slots. replica.Streams has the methods' meanings.
type Copying interface {
	Missed(holder uint64, slot uint16) *reconcile.Missed
	Lags(slots *Set) map[uint16][]reconcile.Lag
	Merged(slot uint16, first int64, replaced bool)
}

// lagsOf returns those of slots that are not served any more.
func (b *Barrier) lagsOf(slots *Set) map[uint16][]reconcile.Lag {
	if b.copying == nil || slots.Empty() {
		return nil
	}

	lags := b.copying.Lags(slots)
	for _, some := range lags {
		for i := range some {
			some[i].Owner = b.self.Process()
		}
	}

	return lags
}

// wasAway tells whether copies may have taken the place of a node lately.
func wasAway(b *Barrier) bool {
	now := b.now()

	return b.rechecking || (now.Sub(b.rechecked) < KeepFor) || (now.Sub(b.healed) < KeepFor)
}

// attachLags gives them to the exported branches of some slots, if copies may have taken their place. That includes
// branches from before the absence, whose agreement may never have arrived. A node that was cut off as its slots
// were to move agrees to the first Ask that reaches it again, and that can come before its Recheck.
func (b *Barrier) attachLags(asked []Range) {
	if !wasAway(b) && !b.holders.suspectedLately(b.now()) {
		return
	}

	var lacking Set
	for slot := range SlotsOf(asked) {
		if c, ok := b.exported[slot]; ok && !c.hasOwnLags {
			lacking.Add(slot)
		}
	}

	for slot, lags := range b.lagsOf(&lacking) {
		c := b.exported[slot]
		c.Branch = c.WithLags(slices.Concat(lags, c.Lags))
		c.hasOwnLags = true
		b.exported[slot] = c
	}
}

// saveLags gives them to the branches of a warm file. What the process has handed over is judged by its taker's log. But a
// branch that still has its changes was never acknowledged, so its agreement may not have arrived, and copies may stand in for it.
func (b *Barrier) saveLags(r *reconcile.Inventory) {
	var own Set
	for _, p := range r.All() {
		if (b.history[p.Slot] != nil) || (p.Changes.Len() > 0) {
			own.Add(p.Slot)
		}
	}

	lags := b.lagsOf(&own)
	for _, p := range r.Edit() {
		p.Branch = p.WithLags(slices.Concat(lags[p.Slot], p.Lags)) // the oldest are the first to go
		for i := range p.Lags {
			p.Lags[i].Whole = false // a file gives way to an overflow anyway, and so needs no later format
		}
	}
}

// carryLags follows the merge of a slot, after which the lags of an earlier process have usually done their work. But
// a node that opens its file alone may be cut off, and meet those copies later. They also lack what it changes from now on.
func carryLags(b *Barrier, slot uint16, onlyOwn bool) {
	lags := slices.Clone(b.lags[slot])
	if !onlyOwn || (len(b.cur.Members) > 1) || (len(lags) == 0) {
		delete(b.lags, slot)
		return
	}

	now := b.millis()
	for i := range lags {
		lags[i].Since = min(cmp.Or(lags[i].Since, now), now)
	}
	b.lags[slot] = lags
}

// withoutKeys returns lags that take no room: any key may have been missed.
func withoutKeys(lags []reconcile.Lag) []reconcile.Lag {
	lags = slices.Clone(lags)
	for i := range lags {
		if lags[i].Len() > 0 {
			lags[i].Keys = reconcile.AllKeys()
			lags[i].Posted = nil
		}
	}

	return lags
}

// missedBy returns what the copies of a gap lack; nil if their owner has not told.
func (b *Barrier) missedBy(slot uint16, g reconcile.Gap, branches []reconcile.Branch) *reconcile.Missed {
	for i := range branches {
		if missed := branches[i].MissedBy(g); missed != nil {
			return missed
		}
	}

	if g.Holder.Process != b.self.Process() || b.copying == nil {
		return nil
	}

	if missed := b.copying.Missed(g.Successor, slot); missed != nil {
		return missed.By(g)
	}

	return nil
}

// noteMerge precedes what a merge does to the entries here, which belong to the branch local.
func (b *Barrier) noteMerge(slot uint16, parts []reported, branches []reconcile.Branch, local int) {
	if b.copying == nil {
		return
	}

	first := int64(math.MaxInt64)
	foreign := false
	standIn := false
	for i := range branches {
		if i != local || parts[i].from != (Export{}) {
			first = min(first, branches[i].FirstChange())
			foreign = true
			standIn = standIn || branches[i].Live
		}
	}

	if foreign {
		b.copying.Merged(slot, first, standIn && b.suspended && b.rechecking)
	}
}

// heardBy is reconcile.Gap.Heard for the copies of a slot. As a backup, they may have refused records.
func (b *Barrier) heardBy(slot uint16) uint64 {
	if _, backedUp := b.backups[slot]; backedUp {
		return 0
	}

	return uint64(b.copies.Position(slot))
}
