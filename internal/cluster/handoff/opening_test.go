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
