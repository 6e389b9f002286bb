package handoff

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Every holder follows the owner. The owner's stream begins each slot with its History, and the holder goes on from
// whatever it has: it removes the entries that are outdated, and keeps the others. Package replica has the owner's side.

// Streams is what package replica does for the Barrier. Its methods run under the Runner's lock.
type Streams interface {
	// Open is called before slots are served. From their first change on, their holders must be told.
	Open(t *Targets, slots []Opened)

	// Renew has the History of a served slot sent to its followers again.
	Renew(slot uint16)

	// ListUnconfirmed lets the change log name all that the followers of some slots may lack.
	ListUnconfirmed(slots *Set)
}

// Opened names the members that hold a copy of a slot, the best first.
type Opened struct {
	Slot    uint16
	Holders []Holder
}

// Holder is one of them.
type Holder struct {
	Peer
	HasAll bool // it has every entry that the owner has or will fetch
	Lends  bool // it keeps the entries for which the owner has no room
	Saves  bool // and is about to save them, so it follows until then
}

// alive tells whether the targets name that process of a member.
func (b *Barrier) alive(p Peer) bool {
	return b.cur != nil && slices.Contains(b.cur.Members, p)
}

// Owns tells whether the targets name that process the owner of a slot.
func (b *Barrier) Owns(p Peer, slot uint16) bool {
	owner, ok := b.cur.ownerPeer(slot)
	return ok && owner == p
}

// mayFollow tells whether the copy of a slot can take the stream of p, as far as that does not depend on its History.
func (b *Barrier) mayFollow(p Peer, slot uint16) bool {
	if b.retired || (b.cur == nil) || !b.Owns(p, slot) || (p.ID == b.self.ID) {
		return false
	}

	switch b.state(slot) {
	case Served:
		return false
	case Held:
		return !b.held[slot].isParked()
	}

	// A refill would take the CPU from the slots that clients wait for. And a process that is still joining gets
	// only streams that were meant for the one before it.
	returning := b.cur.isIn(b.self.ID, topology.Joining) || !b.later.Empty() || (!b.gained.Empty() && b.hasParked())
	return !returning
}

// Follow lets the copy of a slot follow its owner from a History on, which is nil for a slot without keys. second says that
// another holder has more. kept says that entries from before have stayed.
func (b *Barrier) Follow(p Peer, slot uint16, owners *changes.History, second bool) (accepted, kept bool) {
	tag := b.copies.tagFor(p)
	if (tag == 0) || !b.mayFollow(p, slot) || ((owners == nil) != isKeyless(b, slot)) {
		b.Pause(p, slot)
		return false, false
	}

	b.unfollow(slot)
	next := keyless
	if owners != nil {
		b.hearStamp(owners.Position().Newest())
		next = b.catchUp(slot, owners)
	}
	if next == nil {
		b.awaitAsk(p, slot)
		return false, false
	}

	b.copies.setHistory(slot, next)
	b.sealed.Remove(slot)
	w := word{state: Held, flags: b.copies.word(slot).flags, sender: tag}
	w.flags.set(isSecond, second)
	w.flags.set(isHidden, b.hides(next))
	b.store(slot, w)

	h := b.recordOf(slot)
	if h.told.Peer != p {
		b.endExport(slot, h)
		h.told = Export{Peer: p}
	}
	h.unheard = false
	h.awaits = false
	h.marks = (h.marks & reconcile.Lent) | reconcile.Informed
	b.reviewLoan(slot, h)
	b.review(slot)
	return true, b.slots.Keys(slot) > 0
}

// awaitAsk has an owner reminded of a copy with changes that it lacks, unless it has been told and is about to merge them.
func (b *Barrier) awaitAsk(owner Peer, slot uint16) {
	h := b.recordOf(slot)
	if !h.open || (h.told.Peer != owner) {
		b.endExport(slot, h)
		h.told = Export{}
	}

	h.unheard = true
	b.review(slot)
}

// catchUp removes the entries that an owner's History outdates, and returns the History of what is left. It returns nil
// and does nothing if the copy has changes that the owner has yet to hear of.
func (b *Barrier) catchUp(slot uint16, owners *changes.History) *changes.History {
	own := b.copies.History(slot)
	if own == nil {
		return b.pool.Share(owners)
	}

	// A stream that goes on leaves out what it has sent already.
	if own.Writer == owners.Writer {
		known := owners.Clone()
		known.Extend(own.Writer, own.Position().Last(own.Writer), changes.Changes{})
		if own.HasNewsFor(known) {
			return nil
		}
	} else if own.HasNewsFor(owners) {
		return nil
	}

	// The owner has no entry that such a doubt concerns: it has given those up.
	isGivenUp := func(d changes.Doubt) bool { return (d.Due == 0) && (own.Born < d.Before()) }
	if slices.ContainsFunc(owners.Doubts(), isGivenUp) {
		b.slots.KeepOnly(slot, func(uint32) bool { return false })
	} else if b.slots.Keys(slot) > 0 {
		b.slots.Remove(slot, own.JudgedBy(owners), Redundant, false)
	}
	if b.slots.Keys(slot) > 0 {
		owners.Born = min(owners.Born, own.Born)
	}
	if own.Writer == owners.Writer {
		owners.Learn(own)
	}
	return b.pool.Share(owners)
}

// End takes the word of p that its stream has nothing more for a slot. The copy goes unless it has another use.
func (b *Barrier) End(p Peer, slot uint16) {
	h := b.held[slot]
	switch {
	case b.copies.follows(slot, p) && !b.Owns(p, slot): // it has given the slot up, and the next owner is about to ask
		b.Pause(p, slot)
	case b.copies.follows(slot, p):
		b.Unfollow(p, slot)
	case (h != nil) && h.awaits && (h.told.Peer == p) && !h.open:
		h.stopAwaiting()
		b.review(slot)
	}
}

// Unfollow is for a stream that gets no further with a slot.
func (b *Barrier) Unfollow(p Peer, slot uint16) {
	if !b.copies.follows(slot, p) {
		return
	}

	// An owner that has asked since knows of the copy.
	promised := b.copies.has(slot, isPassed|isInherited)
	b.unfollow(slot)
	if h := b.held[slot]; !promised && h.marks.Has(reconcile.Lent) {
		h.marks = reconcile.Lent | reconcile.Passed
	}
	b.review(slot)
}

// Pause is Unfollow for a stream that has broken off. The copy waits for the next one, or for an Ask.
func (b *Barrier) Pause(p Peer, slot uint16) {
	if !b.copies.follows(slot, p) {
		return
	}

	// An owner that has asked since has said whether it will feed the copy.
	promised := b.copies.has(slot, isPassed|isInherited)
	b.unfollow(slot)
	if !promised {
		h := b.held[slot]
		h.told.Peer = cmp.Or(h.told.Peer, p)
		h.awaits = true
		h.since = b.now()
	}
	b.review(slot)
}

// Settle removes the entries of a copy that its owner lacks. That ends a loan.
func (b *Barrier) Settle(p Peer, slot uint16, ownerHas func(fingerprint uint32) bool) {
	if !b.copies.follows(slot, p) {
		return
	}

	b.slots.KeepOnly(slot, ownerHas)
	h := b.recordOf(slot)
	b.endExport(slot, h)
	h.marks &^= reconcile.Lent
	b.review(slot)
}

// Seal takes the word of p that the copy of a slot has all of its changes, and that it makes no more.
func (b *Barrier) Seal(p Peer, slot uint16) {
	if b.copies.follows(slot, p) {
		b.sealed.Add(slot)
	}
}

// RankCopies takes the word of p on whether another holder has more of a slot.
func (b *Barrier) RankCopies(p Peer, slot uint16, second bool) {
	if b.copies.follows(slot, p) {
		b.setFlags(slot, isSecond, second)
	}
}

// Followed returns the slots that the stream of p keeps up to date. Those of which this node has agreed to an owner since
// are left out if p is their owner, so that it begins them anew. During a move, that would be in vain.
func (b *Barrier) Followed(p Peer) Set {
	slots := b.copies.SlotsOf(p)
	for slot := range b.held {
		if slots.Has(slot) && b.copies.has(slot, isPassed|isInherited) && b.Owns(p, slot) {
			slots.Remove(slot)
		}
	}
	return slots
}

// DisplaceCopies is for copies whose owner is silent, and by a new View keeps them at other members. They usually go.
// But the deaths of a zone are noticed one by one, and an owner that is dead too sends no new ones. So for a
// while after a member has vanished they wait for an Ask.
func (b *Barrier) DisplaceCopies(belongHere func(slot uint16, of Peer) bool) {
	afterLoss := b.now().Sub(b.lostMember) < settleAfter
	for slot := range b.copies.Held {
		of, follows := b.copies.Of(slot)
		switch {
		case !follows || !b.Owns(of, slot) || belongHere(slot, of):
		case afterLoss:
			b.Pause(of, slot)
		default:
			b.Unfollow(of, slot)
		}
	}
}

// noteLostMembers notes whether new targets lack a member that was not leaving.
func (b *Barrier) noteLostMembers(next *Targets) {
	vanished := func(m Peer) bool { return next.index(m.ID) < 0 && !b.cur.leaves(m.ID) }
	if b.cur != nil && slices.ContainsFunc(b.cur.Members, vanished) {
		b.lostMember = b.now()
	}
}
