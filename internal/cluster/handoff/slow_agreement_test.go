package handoff

import (
	"testing"
	"time"
)

// Giving up thousands of slots takes a while. The taker's first changes must still count against the entries
// that the giver keeps.
func TestFirstWritesAfterAHandoverWereUndoneByARestart(t *testing.T) {
	now := time.Unix(1000, 0)
	ticking := func() time.Time {
		now = now.Add(time.Millisecond)
		return now
	}

	store := newBitSlots(2)
	giver := NewBarrier(Peer{nodeID(0), 1}, store, 2, ticking)
	giver.Adopt(targets([]int{0}, []int{0, 0}))
	store.cell(0).write(1, giver.tick(), false)
	store.cell(1).write(1, giver.tick(), false)
	giver.Adopt(targets([]int{0, 1}, []int{1, 1}))

	both := []Range{{First: 0, Last: 1}}
	answer, _ := giver.Release(Request{From: peerOf(1), Ask: 1, Ranges: both, Gained: both, Last: true})

	// The taker's clock is behind, and the answer has no stamp of its own.
	taken := newBitSlots(2)
	taker := NewBarrier(peerOf(1), taken, 2, func() time.Time { return time.Unix(999, 0) })
	taker.Answered(taker.Adopt(targets([]int{0, 1}, []int{1, 1}))[0], answer)
	taken.cell(1).write(0, taker.tick(), true)

	left := answer.Report.Copies[1].History
	if !outdates(left.JudgedBy(taker.folded(1, taker.tick(), false))) {
		t.Error("the taker's first delete does not outdate the giver's entry")
	}
}
