package reconcile

import (
	"maps"
	"slices"
)

// Copies give way to their original, because that has everything that they have. An owner that drops out while it is
// still fetching a slot has not: the rest is only in the reserve of its giver, which takes over. So the owner's branch
// says what its import would have refused, and those copies lose just that.

// MaxUnfetched bounds Branch.Unfetched: a giver and a backup for each of four imports.
const MaxUnfetched = 8

// Unfetched says that the holder of a branch has not got all entries that another process has kept for it.
type Unfetched struct {
	// Owner is the process that imported, with the Ask to which the keeper agreed. Copies from an earlier term are other ones.
	Owner  Term
	Keeper uint64 // the process
	// Since divides the branch's log. The owner has made the changes from then on, and the merge in which
	// it took the slot has judged the keeper's entries by the earlier ones.
	Since    int64
	Rejected []uint32 // the fingerprints of the keys that this merge has found out of date
	Only     []uint32 // if not nil, it has rejected all other keys too
}

// NamesKeys tells whether f rejects by fingerprints alone, so that an Unfetched can stand for it.
func (f Filter) NamesKeys() bool { return f.OnlyIn == nil && f.Purged == nil }

// Behind returns u for entries that were to pass a filter which NamesKeys.
func (u Unfetched) Behind(f Filter) Unfetched {
	u.Rejected = slices.Collect(maps.Keys(f.Changed))
	if f.Only != nil {
		u.Only = slices.AppendSeq([]uint32{}, maps.Keys(f.Only))
	}

	return u
}

// Len says how much room u takes in an inventory, in changed keys.
func (u *Unfetched) Len() int { return len(u.Rejected) + len(u.Only) }

// unfetchedIn returns what original says of the copies of a gap in b; nil unless that tells which of them are out of date.
func (b *Branch) unfetchedIn(g Gap, original *Branch) *Unfetched {
	// The times of a warm file cannot be held against Since.
	if len(original.Unfetched) == 0 || original.Stored || !g.Copied || g.Mixed || b.blended() {
		return nil
	}

	for i := range original.Unfetched {
		u := &original.Unfetched[i]
		sameTerm := g.Holder.Process == u.Owner.Process && g.Holder.Ask >= u.Owner.Ask && original.Covers(g.Holder)
		if sameTerm && g.Successor == u.Keeper && original.listsSince(u.Since) {
			return u
		}
	}

	return nil
}

// listsSince tells whether the log of b names every key that was changed from the Since of an import on.
func (b *Branch) listsSince(since int64) bool {
	log := &b.Changes
	voided := slices.ContainsFunc(b.Voided, func(v Voided) bool { return v.At >= since })

	// An import dates the keys of its first millisecond as Since, but no flush or purge.
	return log.Unlisted < since && max(log.LastFlush(), log.LastPurge()) < since-1 && !voided
}

// takenAt returns the Since of the import by which original was fetching the copies in b; never if it was not.
func (b *Branch) takenAt(original *Branch) int64 {
	for _, g := range b.Gaps {
		if u := b.unfetchedIn(g, original); u != nil {
			return u.Since
		}
	}

	return never
}

// repeatsUntil returns before when the changes in b are those that original has got with the slot; 0 if that is not certain.
// A reserve that was never claimed takes over with its giver's log, since the owner may not have heard of that.
func (b *Branch) repeatsUntil(original *Branch) int64 {
	for _, g := range b.Gaps {
		// Such a holder may have brought early changes from another side of a split.
		foreign := func(t Term) bool { return t.Process != g.Successor && !original.Covers(t) }

		// A keeper that drains passes the reserve on. A merge with such changes would have ended that record: see inherit.
		passedOn := func(h Handover) bool { return (h.Process == g.Successor) && (h.At >= g.At) && !h.Mixed }

		unmixed := !slices.ContainsFunc(b.Terms, foreign) || slices.ContainsFunc(b.Handovers, passedOn)
		if (b.unfetchedIn(g, original) != nil) && unmixed {
			return g.At
		}
	}

	return 0
}

// unfinishedOriginal returns the branch that had yet to fetch some copies of a gap, and what it says of them; else nil.
func (b *Branch) unfinishedOriginal(g Gap, branches []Branch) (original *Branch, u *Unfetched) {
	for i := range branches {
		other := &branches[i]
		if other == b {
			continue
		}

		switch found := b.unfetchedIn(g, other); {
		case found != nil && u == nil:
			original = other
			u = found
		case other.hasChanges(): // those from before the takeover do not count against copies, which are older than they seem
			return nil, nil
		}
	}

	return original, u
}

// keepUnfetched lets the copies stay that the import would have taken, and those of spared in any case.
func (f *Result) keepUnfetched(original *Branch, u *Unfetched, spared map[uint32]bool) {
	outdated := setOf(u.Rejected)
	for _, c := range original.Changes.Keys {
		if c.At >= u.Since {
			outdated[c.Fingerprint] = true
		}
	}

	f.Rules.add(RuleUnfetched)
	if u.Only == nil {
		for fingerprint := range outdated {
			if !spared[fingerprint] {
				f.remove(fingerprint)
			}
		}
		return
	}

	for _, fingerprint := range u.Only {
		if !outdated[fingerprint] && (f.Only == nil || f.Only[fingerprint]) {
			spared[fingerprint] = true
		}
	}
	f.Only = spared
}

// NeverServedBy is for a process that dropped out before it had opened a slot, and now gets it. The reserve that has taken
// its place lacks no change, so it becomes an ordinary branch. Else it would give way to itself once that process has held it.
func NeverServedBy(process uint64, branches []Branch) {
	needless := func(g Gap) bool {
		hasOriginal := slices.ContainsFunc(branches, func(o Branch) bool { return o.Covers(g.Holder) })

		return g.Copied && g.Holder.Process == process && !g.Mixed && !g.Withheld && !hasOriginal
	}

	for i := range branches {
		if b := &branches[i]; slices.ContainsFunc(b.Gaps, needless) {
			b.History = b.Without(needless)
			b.forgetBirth()
		}
	}
}

// RestoreUnheardReserves is for a giver and a taker that were cut apart before the agreement arrived. The giver takes its taker
// for dead, and serves the reserve in its place. The taker does likewise with what it has: copies, a warm file, or nothing.
// That would pass for the original of the reserve, although it has never had its entries. But the reserve lacks no change
// of the taker's that a log does not show, so it becomes an ordinary branch.
func RestoreUnheardReserves(branches []Branch) {
	for i := range branches {
		b := &branches[i]
		unheard := func(g Gap) bool {
			standsInForKeeper := func(o Branch) bool { return o.Covers(g.Holder) && o.wasOpenedWithout(b, g) }

			return g.Copied && !g.Mixed && !g.Withheld && slices.ContainsFunc(branches, standsInForKeeper)
		}

		if slices.ContainsFunc(b.Gaps, unheard) {
			b.History = b.Without(unheard)
			b.forgetBirth()
		}
	}
}

// wasOpenedWithout tells whether b was opened in the place of the process at which a reserve has taken over.
func (b *Branch) wasOpenedWithout(reserve *Branch, takeover Gap) bool {
	return slices.ContainsFunc(b.Gaps, func(g Gap) bool {
		// If both look like copies of each other, only the reserve has a past.
		isYounger := !g.Copied || (reserve.hasPastBefore(takeover) && !b.hasPastBefore(g))

		return (g.Holder.Process == takeover.Successor) && reserve.Covers(g.Holder) && isYounger
	})
}

// hasPastBefore tells whether the log of b reaches back behind a takeover. That of ordinary copies begins with it.
func (b *Branch) hasPastBefore(g Gap) bool {
	earlier := g.At - clearlyLater

	return (b.FirstChange() < earlier) || ((b.Changes.Unlisted != 0) && (b.Changes.Unlisted < earlier))
}
