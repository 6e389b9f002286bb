package handoff

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// oneLag is a Copying whose slot 0 has had one holder.
type oneLag struct{ Copying }

func (oneLag) Lags(*Set) map[uint16][]reconcile.Lag {
	return map[uint16][]reconcile.Lag{0: {{Holder: 9}}}
}

func TestFirstAgreementAfterACutSaysWhatTheCopiesLack(t *testing.T) {
	for name, c := range map[string]struct {
		suspicions []bool
		lags       int
	}{
		"in peace":                       {[]bool{false}, 0},
		"while it suspects the members":  {[]bool{true}, 1},
		"when they have answered probes": {[]bool{true, false}, 1},
	} {
		slots := newCopySlots(1)
		b := NewBarrier(Peer{nodeID(0), 1}, slots, 1, time.Now)
		b.copying = oneLag{}
		b.Adopt(targets([]int{0}, []int{0}))
		slots.content[0] = 7

		// The slot is to move, so no new View has to arrive before the node can agree.
		b.Adopt(targets([]int{0, 1}, []int{1}))
		for _, on := range c.suspicions {
			b.holders.suspect(on, b.now())
		}

		all := []Range{{First: 0, Last: 0}}
		answer, _ := b.Release(Request{From: Peer{nodeID(1), 1}, Ask: 1, Ranges: all, Pull: all, Last: true})
		if lags := answer.Inventory.Parts[0].Lags; len(lags) != c.lags {
			t.Errorf("%s: the lags are %+v", name, lags)
		}
	}
}

func TestNodeThatMayHaveBeenReplacedListsItsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		view := targets([]int{0, 1, 2}, make([]int, MaxSlots))
		g.adopt(2, view)
		g.adopt(1, view)
		g.adopt(0, view)
		pass(2 * time.Minute)

		// One member confirms the standstill, which ends the doubt. The other may have served in the node's place.
		e := g.engines[0]
		g.setCut(0, 2, true)
		g.runners[0].Recheck(9 * time.Second)
		pass(3 * time.Second)

		e.Set(0, []byte("key"), nil, 0)
		if log := e.Changes(0, false); (len(log.Keys) != 1) || (log.Unlisted != 0) {
			t.Errorf("the log is %+v", log)
		}
	})
}
