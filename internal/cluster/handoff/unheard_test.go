package handoff

import (
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// agreeInVain lets all nodes adopt targets and answer each other's Asks. No answer that exports entries arrives.
func (w *world) agreeInVain(t *Targets) {
	for node := range w.barriers {
		w.adopt(node, t)
	}

	for range 5 {
		batch := w.net
		w.net = nil
		for _, m := range batch {
			if len(m.said.Exports) == 0 {
				w.deliver(m)
			}
		}
	}
	w.net = nil
}

func (w *world) wantLatest(t *testing.T, owner int) {
	t.Helper()
	w.fetchAll()

	if got := w.slots[owner].cells[0].value; got != w.latest[0] || !w.slots[owner].on[0] {
		t.Errorf("node %d has version %d, want %d; it serves: %v", owner, got, w.latest[0], w.slots[owner].on[0])
	}
}

func TestSlotThatReturnedFromATakerWithoutEntriesWasEmptied(t *testing.T) {
	both := []int{0, 1}
	w := newWorld(2, 1)
	settle(w, targets(both, []int{0}))
	w.write(0, 0, false)
	*w.clock++

	w.agreeInVain(targets(both, []int{1}))
	settle(w, targets(both, []int{0}))
	w.wantLatest(t, 0)
}

// A node returns from a cut, gives up its weight, and takes it back, while the agreements of both sides are overdue.
func TestExportsThatCrossedLostTheWritesOfTheStandIn(t *testing.T) {
	both := []int{0, 1}
	w := newWorld(2, 1)
	settle(w, targets(both, []int{0}))
	w.write(0, 0, false)

	*w.clock += 10_000
	w.adopt(0, targets([]int{0}, []int{0}))
	w.adopt(1, targets([]int{1}, []int{1}))
	*w.clock += 10_000
	w.write(1, 0, false)
	*w.clock++

	w.agreeInVain(targets(both, []int{0}))
	w.agreeInVain(targets(both, []int{1}))
	settle(w, targets(both, []int{0}))
	w.wantLatest(t, 0)
}

// The owner gives up its weight as it returns, so its stand-in never stops serving. Its own entries were copies once.
func TestCopiesGaveWayToAnOwnerWhoseEntriesWereIgnored(t *testing.T) {
	b, _, _ := copied(t)
	b.Adopt(targets([]int{0}, []int{0}))
	gap, _ := b.history[0].CopiedFrom()

	b.Adopt(targets([]int{0, 1}, []int{0}))
	earlier := reconcile.Gap{Holder: reconcile.Term{Process: 99}, Copied: true}
	history := reconcile.History{Terms: []reconcile.Term{gap.Holder}, Gaps: []reconcile.Gap{earlier}}
	b.noteInventory(Peer{nodeID(1), 1}, &Answer{
		Exports:   []ExportedSlots{{b.lastAsk, []Range{{First: 0, Last: 0}}}},
		Inventory: &reconcile.Inventory{Parts: []reconcile.Part{{Branch: reconcile.Branch{History: history, Entries: 7}}}},
	})

	if parts := b.unmerged[0].parts; len(parts) != 1 || parts[0].Entries != 7 || parts[0].from.Ask == 0 {
		t.Errorf("the owner's entries will not be fetched: %+v", parts)
	}
}

// A node has served a slot alone and empty. Its holder had taken over with copies, and has parked them when the cut ended.
func TestUnchangedCopiesAreFetchedByANodeThatHasOpenedTheirSlotEmpty(t *testing.T) {
	holder := reconcile.Term{Process: Peer{nodeID(1), 1}.Process(), Ask: 5}
	crashed := reconcile.Gap{Holder: reconcile.Term{Process: 99}, Copied: true}
	copies := reconcile.Branch{History: reconcile.History{Terms: []reconcile.Term{holder}, Gaps: []reconcile.Gap{crashed}}, Entries: 7}

	for _, tc := range []struct {
		gaps []reconcile.Gap
		want int64
	}{
		{[]reconcile.Gap{{Holder: holder}}, 7},
		{nil, 0},
	} {
		b, _, _ := copied(t)
		b.Adopt(targets([]int{0}, []int{0}))
		b.history[0] = &reconcile.History{Gaps: tc.gaps}

		b.Adopt(targets([]int{0, 1}, []int{0}))
		b.noteInventory(Peer{nodeID(1), 1}, &Answer{
			Exports:   []ExportedSlots{{b.lastAsk, []Range{{First: 0, Last: 0}}}},
			Inventory: &reconcile.Inventory{Parts: []reconcile.Part{{Branch: copies}}},
		})

		if got := b.unmerged[0].parts[0].Entries; got != tc.want {
			t.Errorf("with the gaps %v, %d entries will be fetched, want %d", tc.gaps, got, tc.want)
		}
	}
}
