package reconcile

import "slices"

// While an owner is away, the change log of its copies may overflow. Nobody can then tell which of its entries clients
// have deleted. If they faded, those would be back for ten minutes, and all others would go within that time. But
// kept copies that were whole need nothing from their original, so its entries give way to them, as a former
// primary's do in Redis.

// outruns tells whether b consists of kept copies that were whole, has changed more than its log can list, and lacks
// only such changes of its original as that can name.
func (b *Branch) outruns(original *Branch) bool {
	g, copied := b.CopiedFrom()
	if !copied || !g.kept() || g.Mixed || !original.Covers(g.Holder) || !b.blended() {
		return false
	}

	missed := b.Missed
	if (missed == nil) || !missed.Whole || missed.Keys.Coarse || (len(missed.Flushed) > 0) {
		return false
	}

	log := &original.Changes

	return (missed.Since == 0) || (max(log.Unlisted, log.LastFlush(), log.LastPurge()) < missed.Since)
}

// isOutrun tells whether another branch outruns b, and stays.
func (b *Branch) isOutrun(branches []Branch, results []Result) bool {
	for i := range branches {
		if !results[i].Drop && branches[i].outruns(b) {
			return true
		}
	}

	return false
}

// outrunsOriginals tells whether b outruns every branch that its copies were made from.
func (b *Branch) outrunsOriginals(g Gap, branches []Branch) bool {
	return !slices.ContainsFunc(branches, func(o Branch) bool { return o.Covers(g.Holder) && !b.outruns(&o) })
}
