package handoff

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

func TestOpeningGoesFirstUnlessAMemberIsSilent(t *testing.T) {
	for _, answerTakes := range []time.Duration{10 * time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, 3)
			defer g.close()

			g.delayAnswers(1, func(Ask) time.Duration { return answerTakes })
			g.moveToSecond(4)
			if !g.runners[1].OpensSlots() || g.runners[0].OpensSlots() {
				t.Error("at first, only the taker must be opening slots")
			}

			<-time.After(min(20*answerTakes, timing.Slow))
			if g.runners[1].OpensSlots() {
				t.Errorf("answers take %v: other work still has to wait", answerTakes)
			}
		})
	}
}

func TestNodeThatWasAwaySendsNoRefillBeforeItHasHeardTheMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		g.moveToSecond(4)
		pass(time.Second)
		woken := g.runners[1]
		if woken.HoldsRefills() {
			t.Fatal("refills wait in a cluster at rest")
		}

		g.delayAnswers(1, func(Ask) time.Duration { return 400 * time.Millisecond })
		woken.Recheck(9 * time.Second)
		pass(300 * time.Millisecond)
		if !woken.HoldsRefills() {
			t.Error("refills go on, although the answers may outdate their entries")
		}

		pass(time.Second)
		if woken.HoldsRefills() {
			t.Error("refills still wait, although all members have agreed")
		}
	})
}

func TestNodeThatServedAloneLacksTheAgreementOfMembersWithAnotherOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		// Node 1 has taken the slots alone. It meets node 2 again, for which node 0 has owned them all the time.
		whole := targets([]int{0, 1, 2}, []int{0, 0})
		partial := targets([]int{1, 2}, []int{1, 1})
		g.adopt(1, targets([]int{1}, []int{1, 1}))
		g.adopt(0, whole)
		g.adopt(2, whole)
		g.adopt(1, partial)
		pass(time.Second)
		if g.runners[1].AllAgree(partial.Hash) {
			t.Error("a refusal passes for an agreement")
		}

		g.adopt(2, partial)
		pass(time.Second)
		if !g.runners[1].AllAgree(partial.Hash) || g.runners[1].AllAgree(whole.Hash) {
			t.Error("want an agreement to the present View, and to no other")
		}
	})
}
