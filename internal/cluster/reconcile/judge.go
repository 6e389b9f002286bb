package reconcile

import (
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// clearlyLater is by how many ms a write must follow a change elsewhere to count as the later
// one: more than clocks drift apart, and than a client takes to load what it then stores.
const clearlyLater = 2000

// never is a time that no change has.
const never = math.MaxInt64

// judge holds the entries of branch i against what the others have changed.
func judge(now int64, branches []Branch, i int, covered func(Term) bool) (f Result) {
	b := &branches[i]
	empty := b.Entries == 0 && len(b.Unfetched) == 0 // copies that it has yet to fetch must inherit its age and its doubts
	if empty && len(b.Handovers) == 0 {
		return Result{Drop: true}
	}
	for j := range branches {
		if other := &branches[j]; j != i && (other.hasChanges() || b.voidedFor(other) != 0) {
			other = b.withoutRepeats(b.unheardOf(other, now))
			h := horizonOf(now, b, other, covered, &f.Rules)
			before := f.counted
			f.against(b.withLaterWrites(other, h.timedAt(1)), other, h)
			f.Served = f.Served || f.counted > before && b.servedAfter(other)
		}
	}
	if empty {
		return Result{Drop: true, earliest: f.earliest}
	}
	if b.Overtaken != 0 {
		f.keepOnly(b, b.Overtaken+1, true)
	}
	for _, flush := range b.OvertakenIn {
		f.keepOnlyIn(flush.DB, b, flush.At+1)
	}
	// Copies give way to their original, whose last changes they may lack.
	for _, g := range b.Gaps {
		incomplete := func(o Branch) bool { return o.Covers(g.Holder) && !o.listsAll() }
		switch {
		case !g.Copied || !covered(g.Holder):
		case b.outrunsOriginals(g, branches): // they have lost the keys whose changes they lack
		case b.blended(): // only a complete log of the original can tell which are out of date
			if slices.ContainsFunc(branches, incomplete) {
				f.Unsure, f.unlisted = true, now
			}
		case g.Mixed && !slices.ContainsFunc(branches, incomplete):
		default:
			f.yieldCopies(b, g, branches)
		}
	}
	switch {
	case f.Drop || !b.mayHaveOldTwinValues(branches):
	case !b.blended():
		f.keepOnly(b, 1, false)
		f.Copies = true
		f.Rules.add(RuleTwinValues)
	case b.HasKeptCopies(): // the twin's values cannot be told from the clients', and would stay with the copies
		f.Unsure = true
		f.unlisted = now
	}
	if f.earliest == 0 && len(branches) > 1 {
		f.Rules.add(RuleUntouched)
	}
	return f
}

// servedAfter tells whether a linked cluster may have copied entries of b for good, after the changes of other.
func (b *Branch) servedAfter(other *Branch) bool {
	switch {
	case b.Brought.ID != 0, b.isLeftOver():
		return false
	case b.HasKeptCopies(): // an owner that stopped in good order has changed nothing behind their back
		stop := other.stop()
		return b.Linked && b.Live && ((stop == nil) || !stop.Quiet)
	case b.HasCopies(): // they fade, and so does what is copied from them
		return false
	case b.Stored:
		return b.outlived(other)
	}
	return b.Withheld(0) == 0
}

// mayHaveOldTwinValues tells whether b was opened in the place of a holder that was only cut off. The twin may not
// have heard of that holder's last changes, and have given b the values from before.
func (b *Branch) mayHaveOldTwinValues(branches []Branch) bool {
	if !b.Linked {
		return false
	}
	return slices.ContainsFunc(b.Gaps, func(g Gap) bool {
		return g.precedesEntries() && slices.ContainsFunc(branches, func(o Branch) bool {
			s := o.stop()
			return o.Covers(g.Holder) && (s == nil || !s.Quiet)
		})
	})
}

// blended tells whether copies in b cannot be told from its other entries.
func (b *Branch) blended() bool { return b.Changes.Unlisted >= b.Born }

// listsAll tells whether the log of b names every key that was ever changed in it.
func (b *Branch) listsAll() bool {
	return b.Changes.Unlisted == 0 && b.Changes.Flushed == 0 && len(b.Changes.FlushedDBs) == 0
}

func (b *Branch) hasChanges() bool {
	return b.Changes.Len() > 0 || b.Changes.Unlisted != 0 || b.Changes.LastFlush() != 0 || len(b.Changes.Purges) > 0
}

// against applies the changes of other within a horizon to the entries of b.
func (f *Result) against(b, other *Branch, h horizon) {
	counts := func(at, since int64) bool {
		if at == 0 || at < since {
			return false
		}
		f.counted++
		if f.earliest == 0 || at < f.earliest {
			f.earliest = at
		}
		return true
	}
	if counts(other.Changes.Flushed, h.flushed) {
		f.keepOnly(b, max(other.Changes.Flushed+1, h.timedAt(other.Changes.Flushed)), true)
		f.Rules.add(RuleFlushed)
		if !f.Drop {
			f.Rules.add(RuleAfterFlush)
		}
	}
	for _, flush := range other.Changes.FlushedDBs {
		if counts(flush.At, h.flushed) {
			f.keepOnlyIn(flush.DB, b, max(flush.At+1, h.timedAt(flush.At)))
			f.Rules.add(RuleFlushedDB)
		}
	}
	f.purge(b, other.Changes.Purges, &h, func(p engine.Purge) bool { return counts(p.At, h.listed) })
	if at := b.voidedFor(other); counts(at, h.unlisted) {
		f.keepOnly(b, max(at+1, h.timedAt(at)), false)
		f.Rules.add(RuleVoided)
	}
	switch {
	case !counts(other.Changes.Unlisted, h.unlisted):
	case b.Withheld(0) != 0 && b.hasLaterWrites(): // the others would not be allowed to fade anyway
		f.keepOnly(b, never, true)
		f.Rules.add(RuleUnlistedFile)
	default:
		f.Unsure, f.unlisted = true, max(f.unlisted, other.Changes.Unlisted)
	}
	var stored map[uint32]int64 // when keys got values that owe nothing to older ones
	var rewritten map[uint32]bool
	if h.rewritten > h.listed {
		rewritten = b.written(max(b.Born, 1), false, nil)
	}
	for _, c := range other.Changes.Keys {
		if c.At < h.rewritten && rewritten[c.Fingerprint] || !counts(c.At, h.listed) {
			continue
		}
		if stored == nil {
			stored = b.freshSince()
		}
		if stored[c.Fingerprint] >= h.outlasting(c.At) {
			f.Rules.add(RuleLaterWrite)
			continue
		}
		f.remove(c.Fingerprint)
		f.Rules.add(RuleChanged)
	}
}

// freshSince returns for the keys that clients have written a time such that their values owe nothing to older ones.
func (b *Branch) freshSince() map[uint32]int64 {
	stored, withheld := map[uint32]int64{}, b.Withheld(0)
	for _, c := range b.Changes.Keys {
		switch {
		case c.Blind:
			stored[c.Fingerprint] = c.Written
		case withheld != 0 && c.Written >= withheld: // it cannot have read an entry from before
			stored[c.Fingerprint] = withheld
		}
	}
	return stored
}

// keepOnly lets only those entries of b stay that clients have written since a time; with
// blind, only if they read no value for that.
func (f *Result) keepOnly(b *Branch, since int64, blind bool) {
	f.Only = b.written(since, blind, f.Only)
	f.Drop = len(f.Only) == 0
}

// keepOnlyIn is keepOnly for the blind writes in one database.
func (f *Result) keepOnlyIn(db engine.DB, b *Branch, since int64) {
	if f.OnlyIn == nil {
		f.OnlyIn = map[engine.DB]map[uint32]bool{}
	}
	f.OnlyIn[db] = b.written(since, true, f.OnlyIn[db])
}

// written returns the keys that clients have written since a time. Unless among is nil, they are of those.
func (b *Branch) written(since int64, blind bool, among map[uint32]bool) map[uint32]bool {
	keys := map[uint32]bool{}
	for _, c := range b.Changes.Keys {
		if c.Written >= since && (c.Blind || !blind) && (among == nil || among[c.Fingerprint]) {
			keys[c.Fingerprint] = true
		}
	}
	return keys
}
