package handoff

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// A node is back from a cut, and has exported its slot to a member that never heard of it. The copies that stood in
// for it give way to its entries in the next owner's merge.
func TestOfferIsAcceptedBesideItsOwnStandIn(t *testing.T) {
	const offeredTo = 9
	giver := reconcile.Term{Process: 3, Ask: 40}

	for name, c := range map[string]struct {
		copiedFrom reconcile.Term
		accepted   bool
	}{
		"copies of the giver":       {reconcile.Term{Process: giver.Process, Ask: 30}, true},
		"copies of its first taker": {reconcile.Term{Process: 4, Ask: 30}, false},
		"copies of a later term":    {reconcile.Term{Process: giver.Process, Ask: 50}, false},
		"copies without a term":     {reconcile.Term{Process: giver.Process}, false},
	} {
		for _, place := range []string{"at a member", "here"} {
			b := newHeir(new(time.Now()))
			standIn := reconcile.Copies(c.copiedFrom, 1).HeldBy(reconcile.Term{Process: 5, Ask: 1})

			parts := []reported{{offer: offeredTo}}
			parts[0].History = reconcile.History{}.HeldBy(giver)
			if place == "here" {
				b.history[0] = &standIn
				b.parked[0] = parkedSlot{live: true}
			} else {
				parts = append(parts, reported{})
				parts[1].History = standIn
			}

			b.unmerged[0] = unmergedSlot{parts: parts}
			acceptOffers(b, 0, nil)
			if accepted := parts[0].from.Ask == offeredTo; accepted != c.accepted {
				t.Errorf("%s, %s: accepted is %v", name, place, accepted)
			}
		}
	}
}
