package handoff

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestLongWaitNamesTheMemberThatDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		g.setCut(1, 2, true)
		g.moveToSecond(7)

		time.Sleep(longWait - time.Second)
		if wait, found := g.runners[1].LongWait(); found {
			t.Errorf("want no report within the first minute: %+v", wait)
		}

		time.Sleep(2 * time.Second)
		wait, found := g.runners[1].LongWait()
		if !found || (wait.Member != nodeID(2)) || (wait.Slots != 7) || (wait.Why != errCut.Error()) {
			t.Errorf("want seven slots that wait for the cut-off node 2, and not for their giver: %+v", wait)
		}

		g.setCut(1, 2, false)
		time.Sleep(20 * time.Second)
		if wait, found := g.runners[1].LongWait(); found {
			t.Errorf("want no report once the slots are open: %+v", wait)
		}
	})
}

func TestLongWaitGivesAMembersRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()

		g.adopt(0, targets([]int{0}, []int{0}))
		g.adopt(1, targets([]int{0, 1}, []int{1}))
		time.Sleep(longWait + time.Second)

		wait, _ := g.runners[1].LongWait()
		if (wait.Member != nodeID(0)) || !strings.HasPrefix(wait.Why, "slot 0 belongs to ") {
			t.Errorf("want node 0, which has another View: %+v", wait)
		}
	})
}

func TestSlotsThatOpenInTurnMakeNoLongWait(t *testing.T) {
	var w waits
	now := time.Unix(1000, 0)

	for slot := range uint16(10) {
		waiting := SetOf([]Range{{First: slot, Last: slot + 1}})
		if w.note(now, &waiting, []topology.NodeID{nodeID(0)}) {
			t.Fatalf("want no report, since each slot waits for 40 s; there is one at slot %d", slot)
		}
		now = now.Add(20 * time.Second)
	}
}
