package lineage

import "slices"

// clearlyLater is by how many ms a write must follow a change elsewhere to count as the later
// one: more than clocks drift apart, and than a client takes to load what it then stores.
const clearlyLater = 2000

// Filter tells which entries of a branch are out of date, by the engine.Print of their keys.
type Filter struct {
	Changed map[uint32]bool // keys that were changed elsewhere
	Only    map[uint32]bool // if not nil, all other keys go as well
}

// Rejects tells whether the entry of a key has to go.
func (f Filter) Rejects(print uint32) bool {
	return f.Changed[print] || f.Only != nil && !f.Only[print]
}

// IsZero tells whether the filter lets everything pass.
func (f Filter) IsZero() bool { return len(f.Changed) == 0 && f.Only == nil }

// Fate is what becomes of the entries of one branch.
type Fate struct {
	Filter
	Drop   bool // all of them go
	Unsure bool // there were changes elsewhere that Filter does not know
}

// Merge joins branches of one slot, none of which continues another. It returns the history
// of the result and the fate of each branch. lost are terms of processes that have vanished.
// The change log of the result is the union of all logs.
func Merge(now int64, branches []Branch, lost []Term) (History, []Fate) {
	h := History{Born: now}
	covered := func(t Term) bool {
		return slices.ContainsFunc(branches, func(b Branch) bool { return b.Covers(t) })
	}
	fates := make([]Fate, len(branches))
	for i := range branches {
		fates[i] = judge(branches, i, covered)
	}
	for i := range branches {
		b, f := &branches[i], &fates[i]
		f.Drop = f.Drop || f.Unsure && (b.Stored || outweighed(b, branches, fates))
		for _, g := range b.Gaps {
			if f.Drop {
				g.Due, g.Copied = 0, false
			}
			if !covered(g.Holder) && (g.Due != 0 || g.Holder.Process != 0) {
				h = h.With(g)
			}
		}
	}
	for _, t := range lost {
		if !covered(t) && h.gapOf(t.Process) < 0 {
			h = h.With(Gap{Holder: t, At: now})
		}
	}
	h.Terms = termsOf(branches)
	due := now + FadeFor.Milliseconds()
	for i := range branches {
		b, f := &branches[i], &fates[i]
		if f.Drop {
			continue
		}
		if h.Born = min(h.Born, b.Born); f.Unsure {
			h = h.With(Gap{At: now, Due: due})
		}
		for _, g := range h.Gaps {
			own := b.gapOf(g.Holder.Process) // the holder may have gone on after this side lost it
			if g.Holder.Process != 0 && b.Born <= g.At && (own < 0 || b.Gaps[own].At+clearlyLater < g.At) {
				g.Due, f.Unsure = due, true
				h = h.With(g)
			}
		}
	}
	return h, fates
}

// termsOf joins the terms of branches so that the latest of each are kept longest.
func termsOf(branches []Branch) []Term {
	if len(branches) == 1 {
		return branches[0].Terms
	}
	var h History
	for back := MaxTerms; back > 0; back-- {
		for i := range branches {
			if terms := branches[i].Terms; len(terms) >= back {
				h = h.HeldBy(terms[len(terms)-back])
			}
		}
	}
	return h.Terms
}

// judge holds the entries of branch i against what the others have changed since it was born.
func judge(branches []Branch, i int, covered func(Term) bool) (f Fate) {
	b := &branches[i]
	if b.Entries == 0 {
		return Fate{Drop: true}
	}
	var stored map[uint32]int64 // when keys got values that owe nothing to older ones
	for _, c := range b.Changes.Keys {
		if c.Blind && len(branches) > 1 {
			if stored == nil {
				stored = map[uint32]int64{}
			}
			stored[c.Print] = c.Written
		}
	}
	// Copies were written before their branch was born, so every change counts against them.
	copies := slices.ContainsFunc(b.Gaps, func(g Gap) bool { return g.Copied && !covered(g.Holder) })
	for j := range branches {
		if j == i {
			continue
		}
		other := &branches[j].Changes
		if other.Flushed >= b.Born {
			return Fate{Drop: true}
		}
		f.Unsure = f.Unsure || other.Unlisted >= b.Born
		for _, c := range other.Keys {
			if (copies || c.At >= b.Born) && stored[c.Print] <= c.At+clearlyLater {
				if f.Changed == nil {
					f.Changed = map[uint32]bool{}
				}
				f.Changed[c.Print] = true
			}
		}
	}
	// Copies give way to their original, whose last changes they may lack.
	for _, g := range b.Gaps {
		switch {
		case !g.Copied || !covered(g.Holder):
		case b.Changes.Unlisted >= b.Born: // what clients wrote cannot be told from the copies
			f.Unsure = true
		default:
			f.Only = map[uint32]bool{}
			for _, c := range b.Changes.Keys {
				if c.Written != 0 {
					f.Only[c.Print] = true
				}
			}
			f.Drop = len(f.Only) == 0
		}
	}
	return f
}

// outweighed tells whether an older branch is sound and no smaller than b, which is in doubt.
// Keeping b would make the whole slot fade, so dropping it loses less.
func outweighed(b *Branch, branches []Branch, fates []Fate) bool {
	for j := range branches {
		if o := &branches[j]; !fates[j].Unsure && !fates[j].Drop && o.Born < b.Born && o.Entries >= b.Entries {
			return true
		}
	}
	return false
}
