package reconcile

import "slices"

// The branch that copies were made from may itself consist of copies, if its holder had taken the place of an
// earlier one. Copies of copies lack whatever their original has missed, also after that has faded or expired.

// soundCopies tells which copies of a gap had all changes of their key, at their owner and at those before it.
// exact is that of missedBy. seen are the branches that have been looked at, since two may have copies of each other.
func (b *Branch) soundCopies(g Gap, branches []Branch, seen map[*Branch]bool) (sound func(fingerprint uint32) bool, exact bool) {
	seen[b] = true
	missed, exact := b.missedBy(g, branches)

	var originals []func(fingerprint uint32) bool
	for i := range branches {
		if owner := &branches[i]; !seen[owner] && owner.Covers(g.Holder) {
			originals = append(originals, owner.soundOriginals(branches, seen)...)
		}
	}

	return func(fingerprint uint32) bool {
		behind := slices.ContainsFunc(originals, func(sound func(uint32) bool) bool { return !sound(fingerprint) })

		// Kept copies may lack changes, so they only give way to those that are known.
		return (exact || g.kept()) && !missed(fingerprint) && !behind
	}, exact
}

// soundOriginals tells, for each earlier owner that is among the branches, which entries of b had all of its changes.
func (b *Branch) soundOriginals(branches []Branch, seen map[*Branch]bool) (tests []func(fingerprint uint32) bool) {
	for _, g := range b.Gaps {
		if !g.Copied || !isCoveredByUnseen(g.Holder, branches, seen) {
			continue
		}

		sound, _ := b.soundCopies(g, branches, seen)
		rewritten := b.written(g.At, false, nil)
		tests = append(tests, func(fingerprint uint32) bool { return rewritten[fingerprint] || sound(fingerprint) })
	}

	return tests
}

func isCoveredByUnseen(t Term, branches []Branch, seen map[*Branch]bool) bool {
	for i := range branches {
		if b := &branches[i]; !seen[b] && b.Covers(t) {
			return true
		}
	}

	return false
}

// livesOnInCopies reports whether copies of b's entries stay in a merge.
func (b *Branch) livesOnInCopies(branches []Branch, results []Result) bool {
	copiedFromIt := func(g Gap) bool { return g.Copied && b.Covers(g.Holder) }
	for i := range branches {
		if !results[i].Drop && slices.ContainsFunc(branches[i].Gaps, copiedFromIt) {
			return true
		}
	}

	return false
}
