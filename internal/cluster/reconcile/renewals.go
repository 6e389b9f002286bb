package reconcile

import "cmp"

// A renewal changes no value, so it is no reason to lose a key. After each branch has been judged by the changes of the
// others, the entries that are left of one key have the same value. A renewal only decides which of them stays, since
// a slot imports no key that it has. It is the one with the latest deadline.

// renewedEntry is an entry that a client has renewed, and that no change removes.
type renewedEntry struct {
	branch       int
	at, deadline int64
}

// preferRenewed removes entries in favour of renewed ones.
func preferRenewed(now int64, branches []Branch, results []Result, covered func(Term) bool) {
	if len(branches) < 2 {
		return
	}

	best, rivals := latestRenewals(branches, results)
	if len(best) == 0 {
		return
	}

	for i := range branches {
		f := &results[i]
		if f.Drop {
			continue
		}

		// A branch has the deadlines from before its birth already, and need not fetch those entries again.
		since := make([]int64, len(branches))
		for j := range branches {
			if j != i && len(branches[j].Changes.Renewals) > 0 {
				since[j] = horizonOf(now, &branches[i], &branches[j], covered, &f.Rules).listed
				since[j] = min(since[j], branches[i].takenAt(&branches[j])) // a reserve may lack all that came later
			}
		}

		for fingerprint, winner := range best {
			sooner := winner.at >= since[winner.branch] || rivals[fingerprint]
			if winner.branch != i && sooner && !f.removes(fingerprint) {
				f.remove(fingerprint)
				f.Rules.add(RuleRenewed)
				f.earliest = min(cmp.Or(f.earliest, never), winner.at) // a lender keeps the entry that goes here: see inherit
			}
		}
	}
}

// latestRenewals returns for each key the renewed entry that lives longest, and the keys of which there are several.
func latestRenewals(branches []Branch, results []Result) (best map[uint32]renewedEntry, rivals map[uint32]bool) {
	best = map[uint32]renewedEntry{}
	rivals = map[uint32]bool{}

	for i := range branches {
		for _, r := range branches[i].Changes.Renewals {
			if r.Deadline == 0 || results[i].removes(r.Fingerprint) {
				continue
			}

			other, contested := best[r.Fingerprint]
			if contested {
				rivals[r.Fingerprint] = true
			}
			if r.Deadline > other.deadline {
				best[r.Fingerprint] = renewedEntry{branch: i, at: r.At, deadline: r.Deadline}
			}
		}
	}

	return best, rivals
}

// removes tells whether an entry goes, whatever its database and prefix. If it goes for one of those, so does any
// entry of its key that was not written later, and such a write is a change.
func (f *Result) removes(fingerprint uint32) bool {
	return f.Drop || f.Changed[fingerprint] || (f.Only != nil && !f.Only[fingerprint])
}

func (f *Result) remove(fingerprint uint32) {
	if f.Changed == nil {
		f.Changed = map[uint32]bool{}
	}

	f.Changed[fingerprint] = true
}
