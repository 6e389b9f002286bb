package reconcile

import "slices"

// AcquitStandIns is for a node that was cut off while it took its file's slots back, and opened them alone. It could not
// tell which members had served a slot meanwhile, so it has a gap for each, with a Final term. A branch that has been
// served ever since the loan knows better: it has a gap of its own for a holder that has really vanished. Without this, the
// gap of a member that never held the slot would stay open, and withhold the entries of that branch too.
func AcquitStandIns(branches []Branch) {
	suspected := func(g Gap) bool { return !g.Copied && (g.Holder.Process != 0) && (g.Holder == Final(g.Holder.Process)) }

	for i := range branches {
		b := &branches[i]
		if (len(b.Given) == 0) || !slices.ContainsFunc(b.Gaps, suspected) {
			continue
		}

		loan := b.Given[len(b.Given)-1].Term
		isHeir := func(o Branch) bool {
			lender := slices.ContainsFunc(o.Given, func(g Given) bool { return g.Term == loan })

			return o.Live && o.Covers(loan) && !lender
		}
		if slices.ContainsFunc(branches, isHeir) {
			b.History = b.Without(suspected)
		}
	}
}
