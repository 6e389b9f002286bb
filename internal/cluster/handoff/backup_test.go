package handoff

import (
	"testing"
	"time"
)

// The holder cannot tell whether the giver's agreement has reached the taker, which may have served the slot for seconds.
func TestBackupOfADeadGiverTakesOverButAnswersNoRead(t *testing.T) {
	now := time.Unix(1000, 0)
	giver := Peer{nodeID(2), 1}

	holder := NewBarrier(Peer{nodeID(0), 1}, newBitSlots(1), 1, func() time.Time { return now })
	holder.o = RunnerOptions{Steady: func(Peer) bool { return true }, Moves: new(notedDeclines)}
	holder.Adopt(targets([]int{0, 1, 2}, []int{2}))
	if why := holder.AcceptCopies(giver, 0, false); why != "" {
		t.Fatal(why)
	}

	holder.Adopt(targets([]int{0, 1, 2}, []int{1}))
	holder.Release(askOf(5))
	if state := holder.state(0); state != Passing {
		t.Fatalf("the copies are %v, want a backup for the taker", state)
	}

	holder.Adopt(targets([]int{0, 1}, []int{0}))
	if !holder.copies.areOf(0, giver) || !holder.copies.Lagging(0) {
		t.Errorf("the copies are %v, want them to take over and to answer no read", holder.state(0))
	}
}
