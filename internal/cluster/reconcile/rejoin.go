package reconcile

import "slices"

// Rejoins tells whether b stayed behind when the served branch next was handed over, and can be merged
// into it without putting any entry in doubt.
func (b *Branch) Rejoins(now int64, next *Branch) bool {
	if at, behind := b.leftBehindBy(next); !behind || at == 0 || !next.Live || b.hasChanges() {
		return false
	}
	_, results := Merge(now, []Branch{*next, *b}, nil)
	return !results[0].Unsure && !results[1].Unsure
}

// Disowning returns h without the handover in which a running process has lent entries, so that
// they never rejoin. Their lender does not hear that a merge has removed some of them.
func (h History) Disowning(lender Term) History {
	h.Handovers = slices.DeleteFunc(slices.Clone(h.Handovers), func(o Handover) bool { return o.Term == lender && !o.Kept })
	return h
}
