package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A member that leaves is often back in a moment, and then every slot that has moved returns. Those
// are its own, and some that placement moves between the members that stay. So whoever can keep
// entries meanwhile lends them: the leaving node if it has a warm file, and the others in their memory.
// If they were given, a full node would evict as many of its own.
//
// Slots also return when a pin or a weight is undone, so the entries that those move are lent too. So are
// those of a warm file, since the node cannot know why their slots have moved. Both need a policy that
// evicts any key: else what is kept would keep writes out.

// wakesWithin is for how long an owner that has vanished counts as a lender. It may only be frozen.
const wakesWithin = 2 * time.Minute

// lends tells whether the entries of a copy stay here after an asker has fetched them.
func (b *Barrier) lends(h *heldSlot, q *Request) bool {
	switch {
	case h.marks.Has(reconcile.Lent):
		return true
	case b.keeping:
		return b.lending && h.marks.Has(reconcile.Served|reconcile.Stored)
	case h.marks.Has(reconcile.Stored):
		return b.slots.Evicts()
	case !h.marks.Has(reconcile.Live):
		return false
	case !q.NoCopies && (!b.slots.Full() || !expectsSlotsBack(b)): // it stays as a replica for as long as that is of use
		return false
	}
	return b.cur.staysInDrain(b.self.ID) || (b.reassigned && b.slots.Evicts())
}

// expectsSlotsBack tells whether the slots that move now may soon return. They do not if all who drain leave for good.
func expectsSlotsBack(b *Barrier) bool {
	if b.reassigned || (b.o.IsBeingRemoved == nil) || !b.cur.anyLeaves() {
		return true
	}

	mayReturn := func(m topology.Member) bool { return (m.State == topology.Draining) && !b.o.IsBeingRemoved(&m) }
	return slices.ContainsFunc(b.cur.View.Members(), mayReturn)
}

// reviewLoan ends a loan that has been fetched, unless it is worth its memory. One that the owner has stored whole is kept
// only by a full node: the holes that it would leave are too small for the entries that come back.
//
// A loan leaves no room for a replica. That is right if the node is full anyway, and the owner has had no room for these
// entries. But keys of a class do have room, and would be lost with their owner for the sake of cold ones.
func (b *Barrier) reviewLoan(slot uint16, h *heldSlot) {
	if b.keeping || h.open || !h.marks.Has(reconcile.Lent) {
		return
	}

	full := b.slots.Full()
	declared := (b.o.HasClasses != nil) && b.o.HasClasses()
	crowdsOut := !h.safe && full && b.slots.Evicts() && !declared
	if (h.safe && !full) || (b.slots.Keys(slot) == 0) || (b.holdsCopies(h.told.Peer, slot) && !crowdsOut) {
		h.marks &^= reconcile.Lent
	}
}

func (b *Barrier) holdsCopies(owner Peer, slot uint16) bool {
	return (b.o.HoldsCopies != nil) && b.Owns(owner, slot) && b.o.HoldsCopies(owner, slot)
}

// loans are the served slots whose entries a lender may still keep.
type loans struct {
	slots Set
	until time.Time
}

// noteLoan gives the changes of a slot the first claim on the log.
func (b *Barrier) noteLoan(slot uint16, backWithin time.Duration) {
	b.loans.slots.Add(slot)
	if until := b.now().Add(backWithin); until.After(b.loans.until) {
		b.loans.until = until
	}
	b.slots.SetLent(slot, true)
}

func (b *Barrier) forgetLoan(slot uint16) {
	if b.loans.slots.Has(slot) {
		b.loans.slots.Remove(slot)
		b.slots.SetLent(slot, false)
	}
}

// expireLoans forgets the loans when their lenders are not expected back any more.
func (b *Barrier) expireLoans() {
	switch {
	case b.loans.slots.Empty():
	case b.cur.anyLeaves():
		b.loans.until = b.now().Add(KeepFor)
	case b.now().After(b.loans.until) && b.now().After(b.saverUntil):
		lent := b.loans.slots
		lent.Each(b.forgetLoan)
	}
}
