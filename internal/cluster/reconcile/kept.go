package reconcile

import "slices"

// With after-crash keep, copies that have taken over do not fade. Their gap stays, marked as Copied but
// without a Due: nobody can tell a crash from a cut, and if the owner returns the copies must give way.

// KeptFor is for how many ms the owner of kept copies is expected back: as long as changes are listed for it.
const KeptFor = diedFor

// kept tells whether g stands for copies that stay.
func (g Gap) kept() bool { return g.Copied && g.Due == 0 }

// onlyCopiesFade tells whether nothing but copies would be removed for g.
func (g Gap) onlyCopiesFade() bool { return g.Copied && g.Due != 0 && !g.Mixed && !g.Withheld }

// KeepingCopies returns a history like h in which no copies fade; h itself if none do.
func (h *History) KeepingCopies() *History {
	if !slices.ContainsFunc(h.Gaps, Gap.onlyCopiesFade) {
		return h
	}

	kept := *h
	kept.Gaps = slices.Clone(h.Gaps)
	for i, g := range kept.Gaps {
		if g.onlyCopiesFade() {
			kept.Gaps[i].Due = 0
		}
	}

	return &kept
}

// HasKeptCopies tells whether entries are copies that stay, and whose owner may yet return.
func (h *History) HasKeptCopies() bool { return slices.ContainsFunc(h.Gaps, Gap.kept) }

// RetiringCopies returns a history like h in which copies that have been kept for KeptFor are ordinary
// entries; h itself if there are none. Otherwise every later merge would hold all changes against them.
func (h *History) RetiringCopies(now int64) *History {
	due := func(g Gap) bool { return g.kept() && now-g.At >= KeptFor }
	if !slices.ContainsFunc(h.Gaps, due) {
		return h
	}

	retired := *h
	retired.forgetBirth()
	retired.Gaps = slices.Clone(h.Gaps)
	for i, g := range retired.Gaps {
		if due(g) {
			retired.Gaps[i] = g.cleared()
		}
	}

	return &retired
}

// forgetBirth is for copies that lose their mark. They may have been written at any time.
func (h *History) forgetBirth() {
	h.Born = 1
	h.After = nil
}
