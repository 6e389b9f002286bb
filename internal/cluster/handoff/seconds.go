package handoff

import "slices"

// When an owner and the holder of its first copies are lost together, as with a zone, the second copies
// are all that is left. Their holder cannot know that, so it always offers them, and the new owner chooses.
// A key that just one of them has may have been deleted. So it takes one set only, unless trails tell those keys.
//
// The same choice protects a slot whose copies are moving: the new holder has second ones until they are complete.

// chooseCopies leaves the entries of one holder in the reports about a slot, and drops the copies here if
// they are not those.
func (b *Barrier) chooseCopies(slot uint16, parts []reported) []reported {
	isSecond := func(r reported) bool { return r.second }
	isFirst := func(r reported) bool { return !r.second && r.from.Ask != 0 && isUnserved(&r.Branch) }

	of, here := b.copies.Of(slot)
	here = here && !b.alive(of)
	if canJoinCopies(b, slot, parts, here) {
		return parts
	}

	first := slices.ContainsFunc(parts, isFirst)
	if here && first && b.copies.Second(slot) {
		b.dropCopies(slot)
	}

	if !slices.ContainsFunc(parts, isSecond) {
		return parts
	}

	chosen := Export{}
	taken := b.history[slot] != nil && b.history[slot].HasCopies()
	if !first && !here && !taken {
		chosen = largestSecond(parts)
	}

	return slices.DeleteFunc(slices.Clone(parts), func(r reported) bool {
		spare := r.second && r.from != chosen
		if spare {
			decline(b, slot, r.from)
		}

		return spare
	})
}

// canJoinCopies tells whether all entries of a slot are copies with a trail. here says that this node has some.
func canJoinCopies(b *Barrier, slot uint16, parts []reported, here bool) bool {
	isOther := func(r reported) bool { return r.Used() && !(isUnserved(&r.Branch) && r.HasTrail()) }

	return (b.history[slot] == nil) && (!here || hasTrail(b, slot)) && !slices.ContainsFunc(parts, isOther)
}

// hasBetterCopies tells whether this node has the first copies of a slot, and members have exported only their own. They
// have heard of the owner's death a moment sooner. A merge before that news would drop the copies here, and fetch theirs.
func hasBetterCopies(b *Barrier, slot uint16, parts []reported) bool {
	_, here := b.copies.Of(slot)
	isMore := func(r reported) bool { return !isUnserved(&r.Branch) }

	return here && !b.copies.Second(slot) && !slices.ContainsFunc(parts, isMore)
}

func largestSecond(parts []reported) (from Export) {
	most := int64(0)
	for _, r := range parts {
		if r.second && r.Entries > most {
			from = r.from
			most = r.Entries
		}
	}

	return from
}

// RankCopies takes the word of p on whether another node has the first copies of a slot.
func (b *Barrier) RankCopies(p Peer, slot uint16, second bool) {
	if h := b.copies.holding(slot); b.copies.areOf(slot, p) && !h.state.isUnfed() {
		h.second = second
		b.transition(slot, h, nil)
	}
}

// guardsCopies tells whether agreeing to an asker would end the copies of a member. That member may be dead
// without anybody knowing yet, so they are kept until the last Ask shows that it has answered.
func (b *Barrier) guardsCopies(slot uint16, asker Peer) bool {
	of, ok := b.copies.Of(slot)

	return ok && of.ID != asker.ID && b.alive(of)
}

// DisplaceCopies is for copies whose owner, by a new View, keeps them at other members. They usually go.
// But the deaths of a zone are noticed one by one, and an owner that is dead too sends no new ones. So for a
// while after a member has vanished they become a reserve, which a living owner ends.
func (b *Barrier) DisplaceCopies(belongHere func(slot uint16, of Peer) bool) {
	afterLoss := b.now().Sub(b.lostMember) < settleAfter

	for slot := range b.copies.Tagged {
		of := b.copies.sender(slot)
		if !b.Owns(of, slot) || b.copies.Unclaimed(slot) || b.state(slot).isBackup() || belongHere(slot, of) {
			continue
		}

		if afterLoss && !b.copies.CrowdedOut(slot) {
			b.reserve(slot, of, true)
		} else {
			b.dropCopies(slot)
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
