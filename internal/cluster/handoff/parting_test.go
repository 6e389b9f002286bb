package handoff

import (
	"slices"
	"testing"
)

// TestMemberThatNeverGotItsSlotWasAwaitedForEver: node 1 is cut off before it can ask.
func TestMemberThatNeverGotItsSlotWasAwaitedForEver(t *testing.T) {
	w, b, _ := giver()
	*w.clock += settleAfter.Milliseconds()
	b.Tick()
	b.Adopt(targets([]int{0}, []int{0}))
	if stop := b.Save(Parting{Quiet: true}).Roster.Last; len(stop.Members) > 0 {
		t.Errorf("%+v", stop)
	}
}

// TestStopRightAfterASplitPassedForQuiet: what node 1 has opened meanwhile is not later than the file.
func TestStopRightAfterASplitPassedForQuiet(t *testing.T) {
	for _, settled := range []bool{false, true} {
		w, b, _ := giver()
		b.Adopt(targets([]int{0, 2}, []int{0}))
		b.Tick()
		b.Adopt(targets([]int{0, 1, 2}, []int{0}))
		if settled {
			*w.clock += settleAfter.Milliseconds()
		}
		r := b.Save(Parting{Quiet: true}).Roster
		reached := func(node int) bool { return slices.Contains(r.Reached, Peer{nodeID(node), 1}.Process()) }
		if r.Last.Quiet != settled || reached(1) || reached(2) == settled {
			t.Errorf("settled %v: %+v", settled, r)
		}
	}
}
