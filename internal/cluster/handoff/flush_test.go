package handoff

import "testing"

// FLUSHALL goes to one node after the other. The taker has had it, and the giver has not yet.
func TestFlushMissedASlotWhoseGiverHadStoppedServing(t *testing.T) {
	for name, suspended := range map[string]bool{"serves": false, "has parked its slots in a recheck": true} {
		t.Run("the giver "+name, func(t *testing.T) {
			both := []int{0, 1}
			w := newWorld(2, 1)
			*w.clock += 60_000
			settle(w, targets(both, []int{0}))
			w.write(0, 0, false)
			*w.clock += 10

			if suspended {
				w.barriers[0].parkAll()
			}
			w.adopt(0, targets(both, []int{1}))
			w.adopt(1, targets(both, []int{1}))
			for !w.barriers[0].held[0].isGiving() {
				next := w.net[0]
				w.net = w.net[1:]
				w.deliver(next)
				if len(w.net) == 0 {
					w.repeat(1)
				}
			}

			w.barriers[1].Flushed()
			settle(w, targets(both, []int{1}))
			w.fetchAll()

			if !w.slots[1].on[0] || w.slots[1].cells[0].value != 0 {
				t.Errorf("the taker serves: %v, with version %d", w.slots[1].on[0], w.slots[1].cells[0].value)
			}
		})
	}
}

func TestAFlushedNodeLetsTheGiverServeOnUntilItHasHadTheFlushToo(t *testing.T) {
	both := []int{0, 1}
	w := newWorld(2, 1)
	*w.clock += 60_000
	settle(w, targets(both, []int{0}))

	w.barriers[1].Flushed()
	settle(w, targets(both, []int{1}))
	if !w.slots[0].on[0] {
		t.Fatal("the slot has moved right after the flush")
	}

	*w.clock += FlushWithin.Milliseconds()
	settle(w, targets(both, []int{1}))
	if !w.slots[1].on[0] {
		t.Error("the slot has not moved when the flush is everywhere")
	}
}
