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
	earlier := reconcile.Term{Process: 2, Ask: 10}
	giver := reconcile.Term{Process: 3, Ask: 40}

	for name, c := range map[string]struct {
		copiedFrom reconcile.Term
		accepted   bool
	}{
		"copies of the giver":                 {reconcile.Term{Process: giver.Process, Ask: 30}, true},
		"copies of its first taker":           {reconcile.Term{Process: 4, Ask: 30}, false},
		"copies of a later term":              {reconcile.Term{Process: giver.Process, Ask: 50}, false},
		"undated copies of the giver":         {reconcile.Term{Process: giver.Process}, true},
		"undated copies of an earlier holder": {reconcile.Term{Process: earlier.Process}, false},
	} {
		for _, place := range []string{"at a member", "parked here", "served here"} {
			b := newHeir(new(time.Now()))
			standIn := reconcile.Copies(c.copiedFrom, 1).HeldBy(reconcile.Term{Process: 5, Ask: 1})

			parts := []reported{{offer: offeredTo}}
			parts[0].History = reconcile.History{}.HeldBy(earlier).HeldBy(giver)
			switch place {
			case "parked here":
				b.history[0] = &standIn
				b.parked[0] = parkedSlot{live: true}
			case "served here":
				b.history[0] = &standIn
				b.gained = Set{}
			default:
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

// The owner is back with weight 0. In a short-lived View it has exported the slot to a third member.
func TestStandInThatServesOnFetchesWhatWasExportedElsewhere(t *testing.T) {
	b, s, _ := copied(t)
	b.Adopt(targets([]int{0}, []int{0}))
	gap, _ := b.history[0].CopiedFrom()

	asks := b.Adopt(targets([]int{0, 1}, []int{0}))
	original := reconcile.Part{Giving: true}
	original.History = reconcile.History{}.HeldBy(gap.Holder)
	b.Answered(asks[0], Answer{
		Agreed:    true,
		Exports:   []ExportedSlots{{asks[0].ID, slot0}},
		Inventory: &reconcile.Inventory{Parts: []reconcile.Part{original}},
	})

	if from := s.Taking(0); (from != Export{Peer{nodeID(1), 1}, asks[0].ID}) || !s.Serving(0) {
		t.Errorf("the slot has %d keys and imports from %v; served: %v", s.Keys(0), from, s.Serving(0))
	}
}
