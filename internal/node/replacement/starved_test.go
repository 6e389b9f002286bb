package replacement

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
)

// heldAfterFreeze returns how long a request waits on a node that needs some time to ask, and has its answer after another.
func heldAfterFreeze(t *testing.T, asking, answering time.Duration) (held time.Duration, rechecks int32) {
	var frozen atomic.Int64
	var count atomic.Int32
	g := NewGate(selfcheck.NewClock(func() time.Time { return time.Now().Add(time.Duration(frozen.Load())) }), 0)
	g.Arm(true)

	recheck := func(Absence) {
		count.Add(1)
		began := time.Now()
		<-time.After(asking)

		until := g.answersDue(began)
		g.note()
		g.awaitMembers(t.Context(), until, func() <-chan struct{} { return nil }, func() bool { return time.Since(began) >= asking+answering })
	}
	go g.run(t.Context(), watched{cluster: func() cluster { return cluster{members: 2} }, recheck: recheck}) // ends with the test

	pass(time.Second)
	frozen.Add(int64(time.Minute))
	pass(gateTick)

	began := time.Now()
	if err := g.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	held = time.Since(began)
	pass(time.Minute)

	return held, count.Load()
}

func TestStarvedNodeServedOldValuesBeforeItsMembersCouldAnswer(t *testing.T) {
	const never = time.Hour

	for _, c := range []struct {
		name                    string
		asking, answering, want time.Duration
	}{
		{"a calm node that nobody answers", 20 * time.Millisecond, never, RecheckWait},
		{"a starved node", 2500 * time.Millisecond, 4 * time.Second, 6500 * time.Millisecond},
		{"a starved node that nobody answers", 2800 * time.Millisecond, never, 2800*time.Millisecond + maxStarvedWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			held, rechecks := heldAfterFreeze(t, c.asking, c.answering)
			if (held-c.want).Abs() > gateTick || rechecks != 1 {
				t.Errorf("%s holds a request for %v in %d rechecks, want %v in one", c.name, held, rechecks, c.want)
			}
		})
	}
}

func TestRequestsWaitWhileTheBarrierMergesTheFirstAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const merging = 5 * RecheckWait / 2

		var frozen atomic.Int64
		g := NewGate(selfcheck.NewClock(func() time.Time { return time.Now().Add(time.Duration(frozen.Load())) }), 0)
		g.Arm(true)

		var merged atomic.Bool
		answered := func() bool {
			if !merged.Load() {
				<-time.After(merging) // for the barrier's lock
			}
			merged.Store(true)

			return true
		}
		recheck := func(Absence) {
			until := g.answersDue(time.Now())
			g.note()
			g.awaitMembers(t.Context(), until, func() <-chan struct{} { return nil }, answered)
		}
		go g.run(t.Context(), watched{cluster: func() cluster { return cluster{members: 2} }, recheck: recheck}) // ends with the test

		pass(time.Second)
		frozen.Add(int64(time.Minute))
		pass(gateTick)

		if err := g.Wait(t.Context()); (err != nil) || !merged.Load() {
			t.Errorf("a request has passed before the merge has ended: %v", err)
		}
		pass(time.Minute)
	})
}
