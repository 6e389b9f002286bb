package reconcile

import "slices"

// AcquitStandIns is for a node that was cut off while it took its file's slots back, and opened them alone. It could not
// tell which members had served a slot meanwhile, so it has a gap for each, with a Final term. A branch that has been
// served ever since the loan knows better: it has a gap of its own for a holder that has really vanished. Without this, the
// gap of a member that never held the slot would stay open, and withhold the entries of that branch too. The gap of a holder
// that has vanished must stay: the heir's own only lets entries fade, and a file's old values would be served meanwhile.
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
		if heir := slices.IndexFunc(branches, isHeir); heir >= 0 {
			acquitted := func(g Gap) bool { return suspected(g) && (branches[heir].gapOf(g.Holder.Process) < 0) }
			b.History = b.Without(acquitted)
		}
	}
}

// DateCopies gives copies the term of their vanished owner, if only another member has known it. Their holder forgets it once
// it has agreed to a taker. Without a term, any branch that the owner has ever held would pass for their original, and they
// would give way to a warm file from before its last turn.
func DateCopies(branches []Branch, lost []Term) {
	for _, t := range lost {
		undated := func(g Gap) bool { return g.Copied && (g.Holder == Term{Process: t.Process}) }

		for i := range branches {
			b := &branches[i]
			if at := slices.IndexFunc(b.Gaps, undated); (at >= 0) && (t != Final(t.Process)) {
				b.Gaps = slices.Clone(b.Gaps)
				b.Gaps[at].Holder = t
			}
		}
	}
}

// MatchTakeovers is for a stand-in that has saved its copies and handed them on. Its file and its heir both have the gap of that
// takeover, but a save that took some seconds makes the file's times seem earlier: see CorrectTimes. The file would then pass for a
// side that lost the owner sooner, and the entries of both would be withheld.
func MatchTakeovers(branches []Branch) {
	for i := range branches {
		file := &branches[i]
		if !file.Stored {
			continue
		}

		for j := range branches {
			for _, told := range branches[j].Gaps {
				if at := slices.IndexFunc(file.Gaps, told.isSameTakeover); (at >= 0) && (file.Gaps[at].At < told.At) {
					file.Gaps = slices.Clone(file.Gaps)
					file.Gaps[at].At = told.At
				}
			}
		}
	}
}

// BackdateEmptyCopies is for copies whose refill had not begun when their owner vanished, beside a reserve that has the entries.
// Each is dated when its node has yielded it, which on starved nodes can be seconds apart. The reserve would then pass for a side
// that lost the owner sooner, and would go at the owner's return. Empty copies say nothing about how long the owner went on.
func BackdateEmptyCopies(branches []Branch) {
	for i := range branches {
		empty := &branches[i]
		own, copied := empty.CopiedFrom()
		if !copied || (empty.Entries > 0) || empty.Live || empty.Stored || empty.hasChanges() {
			continue
		}

		for j := range branches {
			other, copied := branches[j].CopiedFrom()
			if copied && (other.Holder.Process == own.Holder.Process) && (other.At < own.At) {
				own.At = other.At
				empty.Gaps = slices.Clone(empty.Gaps)
				empty.Gaps[empty.gapOf(own.Holder.Process)] = own
			}
		}
	}
}

// isSameTakeover tells whether two gaps stand for the same copies. One that has been joined with a later loss is Mixed.
func (g Gap) isSameTakeover(o Gap) bool {
	plain := g.Copied && o.Copied && !g.Mixed && !o.Mixed

	return plain && (g.Holder == o.Holder) && (g.Successor == o.Successor) && (g.Heard != 0) && (g.Heard == o.Heard)
}

// DropEarlierLosses corrects copies that have taken over while members still named an earlier vanished holder, as they do for
// a minute. The copies then have a gap for that one too, of the same time as their owner's. If the owner's branch is back, and
// has that loss on record, it came before the owner's turn. Dated later, it would put all of the owner's entries in doubt.
func DropEarlierLosses(branches []Branch) {
	for i := range branches {
		copies := &branches[i]
		from, copied := copies.CopiedFrom()
		if !copied {
			continue
		}

		earlier := func(g Gap) bool {
			namedWithOwner := !g.Copied && (g.Due == 0) && (g.At == from.At)
			precedesOwner := func(o Branch) bool { return o.Covers(from.Holder) && (o.gapOf(g.Holder.Process) >= 0) }

			return namedWithOwner && (slices.ContainsFunc(branches[:i], precedesOwner) || slices.ContainsFunc(branches[i+1:], precedesOwner))
		}
		if slices.ContainsFunc(copies.Gaps, earlier) {
			copies.History = copies.Without(earlier)
		}
	}
}

// StandsInFor tells whether b has been served from copies of a lender whose loan never reached its taker. Had a taker served
// the slot and vanished, b would have a gap that the lender does not know.
func (b *Branch) StandsInFor(lender *Branch, loan Term) bool {
	from, copied := b.CopiedFrom()
	if !b.Live || !copied || (from.Holder.Process != loan.Process) || !lender.Covers(from.Holder) {
		return false
	}

	unknown := func(g Gap) bool { return (g != from) && (lender.gapOf(g.Holder.Process) < 0) }

	return !slices.ContainsFunc(b.Gaps, unknown)
}
