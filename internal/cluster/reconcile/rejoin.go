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

// DirectLoan returns the handover by which the holder of h has got it from a process that is stopping. It returns
// false if anybody else has held the branch since, or waits for its changes.
func (h *History) DirectLoan() (loan Handover, ok bool) {
	for _, o := range h.Handovers {
		if o.Term == h.Term() {
			loan = o
		} else if o.Kept {
			return Handover{}, false
		}
	}

	return loan, loan.Kept && !loan.Mixed
}

// RenewingLoan returns h as it is when the lender of its DirectLoan has removed all that was changed before a time.
func (h History) RenewingLoan(at int64) History {
	h.Handovers = slices.Clone(h.Handovers)
	for i, o := range h.Handovers {
		if o.Term == h.Term() {
			h.Handovers[i].At = max(o.At, at)
		}
	}

	return h
}
