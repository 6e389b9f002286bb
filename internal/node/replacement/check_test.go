package replacement

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
)

// suspended is a barrier that has stopped serving once, and a membership that may be ahead of the View.
type suspended struct {
	Barrier
	Membership
	health membership.Health // of member 2
}

func (*suspended) Counts() handoff.Counts { return handoff.Counts{Suspensions: 1} }

func (s *suspended) Snapshot() membership.Snapshot {
	return membership.Snapshot{Members: []membership.Peer{{Member: member(2), Health: s.health}}}
}

func TestCheckOutlastsWitnessesThatAreDroppedAsTheNetworkReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, membership.Suspect)
		parts := &suspended{health: membership.Alive}
		f.p.Barrier = parts
		f.p.Membership = func() Membership { return parts }

		c := placeCheck{w: f.Watch, poll: new(poll), rechecking: true, askedAt: time.Now()}
		c.answers = []answer{{member(2).ID, placeTaken}}
		if !c.caughtUp() {
			t.Fatal("want a node that has stopped serving beside a living witness to have caught up")
		}

		parts.health = membership.Dead
		if c.caughtUp() {
			t.Error("want the check to go on while the View has yet to drop the witness")
		}

		pass(time.Second)
		f.see(membership.Dead)
		pass(time.Second)
		f.see(membership.Alive)
		parts.health = membership.Alive
		if c.caughtUp() {
			t.Error("want the check to go on after a View without the witness")
		}

		c.forgetVoidRecheck()
		if c.rechecking || (c.suspensions != 1) {
			t.Errorf("rechecking is %v after %d suspensions, want a new question that does not count the one so far", c.rechecking, c.suspensions)
		}
	})
}
