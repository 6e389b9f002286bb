package handoff

import (
	"testing"
	"testing/synctest"
	"time"
)

// A starved node takes its slots back in steps, for minutes. Without the list, it drops their warm entries.
func TestStandInForgotItsChangesBeforeASlowReturnWasOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()

		both := targets([]int{0, 1}, []int{1})
		g.adopt(0, both)
		g.adopt(1, both)
		pass(time.Second)

		g.setCut(0, 1, true)
		g.adopt(0, targets([]int{0}, []int{0}))
		if err := g.engines[0].Set(0, []byte("key"), []byte("value"), 0); err != nil {
			t.Fatal(err)
		}

		g.adopt(0, both)
		pass(2 * time.Minute)
		if keys, _, _ := g.engines[0].Listed(); keys != 1 {
			t.Errorf("%d keys are listed while the slot has yet to return, want 1", keys)
		}

		g.setCut(0, 1, false)
		g.runners[1].Recheck(0)
		pass(11 * time.Minute) // whoever borrows entries lists changes for ten
		want(t, g, 0, 1)

		for node, e := range g.engines {
			if keys, _, _ := e.Listed(); keys != 0 {
				t.Errorf("node %d lists %d keys long after the return", node, keys)
			}
		}
	})
}
