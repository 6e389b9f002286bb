package handoff

import "testing"

// pump delivers the messages between some nodes until there are no more, and loses all others.
func (w *world) pump(between func(m message) bool) {
	for range 20 {
		batch := w.net
		w.net = nil
		for _, m := range batch {
			if between(m) {
				w.deliver(m)
			}
		}
	}
}

// outageAfterADelete returns two nodes that have both been restarted with their files. Node 0 is up, and
// withholds a value of slot 0 that node 1 had deleted. Its value of slot 1 is sound.
func outageAfterADelete() *world {
	w := newWorld(2, 2)
	both := []int{0, 1}
	settle(w, targets(both, []int{0, 0}))
	w.write(0, 0, false)
	w.write(0, 1, false)
	*w.clock += 5000
	w.restartWarm(0)
	w.adopt(1, targetsWith(w.boots, []int{1}, []int{1, 1}))
	w.write(1, 0, true)
	*w.clock += 5000
	for node := range both { // they stop before the branches have met
		w.adopt(node, targetsWith(w.boots, both, []int{1, 1}))
	}
	w.restartWarm(0)
	w.restartWarm(1)
	w.net = nil
	w.adopt(0, targetsWith(w.boots, []int{0}, []int{0, 0}))
	return w
}

// TestDeletedValueWasBackAfterAStopInTheMiddleOfAStart: node 1 tells of its file, and stops again before it
// has opened the slot in which it had deleted a key.
func TestDeletedValueWasBackAfterAStopInTheMiddleOfAStart(t *testing.T) {
	w := outageAfterADelete()
	for node := range 2 {
		w.adopt(node, targetsWith(w.boots, []int{0, 1}, []int{1, 0}))
	}
	w.pump(func(m message) bool { return m.answer == (m.from == 1) }) // only node 0 gets to ask
	w.restartWarm(1)
	w.adopt(0, targetsWith(w.boots, []int{0}, []int{0, 0}))
	*w.clock += 2 * settleAfter.Milliseconds()
	for range 3 {
		w.barriers[0].Tick()
	}
	if _, _, old := w.stale(); old {
		t.Fatal("the deleted value is served while node 1 is stopped")
	}
	w.restartWarm(0)
	w.adopt(0, targetsWith(w.boots, []int{0}, []int{0, 0}))
	if _, _, old := w.stale(); old {
		t.Fatal("the deleted value is served after another restart")
	}
	settle(w, targetsWith(w.boots, []int{0, 1}, []int{1, 0}))
	expectOnlyTheSoundValue(t, w)
}

// TestFilesAreVerifiedWithoutWaitingForATick: the node that brings the last file says when it has passed it on.
func TestFilesAreVerifiedWithoutWaitingForATick(t *testing.T) {
	w := outageAfterADelete()
	settle(w, targetsWith(w.boots, []int{0, 1}, []int{1, 0}))
	expectOnlyTheSoundValue(t, w)
}

func expectOnlyTheSoundValue(t *testing.T, w *world) {
	t.Helper()
	w.fetchAll()
	if node, slot, old := w.stale(); old {
		t.Errorf("node %d serves an old value of slot %d", node, slot)
	}
	if c := w.slots[0].cells[1]; c.value != w.latest[1] || c.set < c.withheld {
		t.Errorf("the sound value is not served: %+v", c)
	}
	for node, b := range w.barriers {
		if b.awaitsFiles() {
			t.Errorf("node %d still waits for %+v", node, b.roster.Open)
		}
	}
}
