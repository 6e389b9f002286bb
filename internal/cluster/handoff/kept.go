package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// What becomes of copies after they have taken over. Each node decides that for the slots that it has, from
// their histories: a crashed node is usually back in seconds, and its slots move to it with the copies in them.

// retireEvery is how often the histories are searched for kept copies whose owner is no longer expected.
const retireEvery = time.Minute

// retireKept makes ordinary entries of copies that have been kept for long enough.
func (b *Barrier) retireKept() {
	if b.now().Before(b.nextRetiring) {
		return
	}

	b.nextRetiring = b.now().Add(retireEvery)
	now := b.millis()
	for slot, h := range b.history {
		if h != nil && h.HasKeptCopies() {
			b.history[slot] = h.RetiringCopies(now) // what fades stays the same
		}
	}
}

// briefCopies tells a branch of copies what this node knows about them, before it is merged.
func (b *Barrier) briefCopies(slot uint16, copies *reconcile.Branch, all []reconcile.Branch, lost []reconcile.Term) {
	g, ok := copies.CopiedFrom()
	if !ok {
		return
	}

	copies.Missed = b.missedBy(slot, g, all)

	// In a crash loop, members may name a process that never got this holder's agreement, and so never served.
	if isUnserved(copies) {
		for _, t := range lost {
			known := slices.ContainsFunc(copies.Gaps, func(g reconcile.Gap) bool { return g.Holder.Process == t.Process })
			if !known {
				copies.History = copies.With(reconcile.Gap{Holder: t, At: g.At})
			}
		}
	}
}

// reportTakeover calls TookOver if a slot continues from copies that nobody was serving, and that may be behind.
func (b *Barrier) reportTakeover(slot uint16, parts []reported) {
	if _, sealed := b.seals[slot]; sealed || (b.o.TookOver == nil) {
		return
	}

	copies := 0
	for i := range parts {
		if parts[i].HasCopies() && !parts[i].Live {
			copies++
		}
	}

	// Copies without entries leave no mark in the history, but their emptiness may be a change too.
	if (copies > 0) && ((copies == len(parts)) || b.history[slot].HasKeptCopies()) {
		b.o.TookOver(slot)
	}
}

// isUnserved tells whether a branch consists of copies that no client has used yet.
func isUnserved(b *reconcile.Branch) bool {
	return b.HasCopies() && !b.Live && !b.Stored && len(b.Terms) == 1 && b.Changes.Len() == 0 && b.Changes.Unlisted == 0
}
