package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A giver keeps the log of a slot until its taker has said that it has it. If the two are cut apart before that, the giver
// serves the slot again with that log. When they meet, those changes would count against the taker a second time, and
// remove what its clients have since made of these keys. sharedHandover prevents that only if no other entries have
// joined the taker's, but a node that returns always brings those of its warm file.

// withoutRepeats returns another branch without the changes that b has got with a handover, and still lists.
// Entries that have joined b were judged by those when they came.
func (b *Branch) withoutRepeats(other *Branch) *Branch {
	until := b.mixedHandover(other)
	if until == 0 {
		return other
	}

	listed := map[uint32]bool{}
	for _, c := range b.Changes.Keys {
		listed[c.Fingerprint] = true
	}

	rest := *other
	repeated := func(c engine.Change) bool { return (c.At <= until) && listed[c.Fingerprint] }
	rest.Changes.Keys = slices.DeleteFunc(slices.Clone(other.Changes.Keys), repeated)

	return &rest
}

// mixedHandover returns the time, for other, of its latest handover that b has got and mixed with further entries; or 0.
func (b *Branch) mixedHandover(other *Branch) int64 {
	for _, given := range slices.Backward(other.Handovers) {
		got := func(h Handover) bool { return (h.Term == given.Term) && h.Mixed }
		if (given.Ask != 0) && slices.ContainsFunc(b.Handovers, got) {
			return given.At
		}
	}

	return 0
}
