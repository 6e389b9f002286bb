package handoff

import (
	"testing"
	"time"
)

// Giving up thousands of slots takes a while. If the taker dated their handovers later than the answer's arrival,
// its first changes would not count against the entries that the giver keeps.
func TestFirstWritesAfterAHandoverWereUndoneByARestart(t *testing.T) {
	now := time.Unix(1000, 0)
	ticking := func() time.Time {
		now = now.Add(time.Millisecond)
		return now
	}

	store := newBitSlots(2)
	giver := NewBarrier(Peer{nodeID(0), 1}, store, 2, ticking)
	giver.Adopt(targets([]int{0}, []int{0, 0}))
	store.cell(0).write(1, giver.millis(), false)
	store.cell(1).write(1, giver.millis(), false)
	giver.Adopt(targets([]int{0, 1}, []int{1, 1}))

	both := []Range{{First: 0, Last: 1}}
	sent := giver.millis()
	answer, _ := giver.Release(Request{From: Peer{nodeID(1), 1}, Ask: 1, Ranges: both, Pull: both, Last: true})
	received := giver.millis()

	report := answer.Inventory
	if last := report.Parts[1].Handovers[0].At; last > report.Now {
		t.Errorf("the giver dates the handover %d ms too late", last-report.Now)
	}

	report.Localize(sent, received)
	if last := report.Parts[1].Handovers[0].At; last > received {
		t.Errorf("the taker's changes of %d ms do not count", last-received)
	}
}
