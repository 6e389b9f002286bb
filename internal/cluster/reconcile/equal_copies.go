package reconcile

import "cmp"

// Copies that give way are removed while nobody serves their slot, and then the same values are fetched from their
// original. With millions of keys in one slot, that is an outage. And until they are back, the only entries are at a
// node that has just failed, and may well fail again. But a copy that has missed no change equals its original, and could
// stay if a client had renewed it. So where the owner can name what they have missed, only those go.

// soleOriginal returns the branch that local copies were made from, if nothing else can make them out of date; else nil.
func (b *Branch) soleOriginal(g Gap, branches []Branch) *Branch {
	// The changes of a third branch would count only from the takeover on, and the copies are older than they seem.
	if !b.Local || (len(branches) != 2) || (b.Changes.Unlisted != 0) || (b.Missed == nil) || b.Missed.Keys.Coarse {
		return nil
	}

	original := &branches[0]
	if original == b {
		original = &branches[1]
	}

	// It must stay in the merge, so that the copies inherit its age and its gaps.
	stays := (original.Entries > 0) && !original.Stored && (original.Withheld(0) == 0) && (original.Overtaken == 0) && (original.Brought.ID == 0)
	if !stays || !original.Covers(g.Holder) || (b.Changes.LastFlush() != 0) {
		return nil
	}

	return original
}

// keepEqual removes the copies that may differ from their original, except for those of spared.
func (f *Result) keepEqual(b, original *Branch, spared map[uint32]bool) {
	differs := func(fingerprint uint32) {
		if !spared[fingerprint] {
			f.remove(fingerprint)
		}
	}

	for _, fingerprint := range b.Missed.Keys.Words {
		differs(fingerprint)
	}
	for _, c := range original.Changes.Keys {
		if c.At >= cmp.Or(b.Missed.Since, never) {
			differs(c.Fingerprint)
		}
	}
	for _, r := range original.Changes.Renewals { // Missed does not name them
		if r.Deadline != 0 {
			differs(r.Fingerprint)
		}
	}
}
