package handoff

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// delayAnswers holds back the answers that a node gets.
func (g *group) delayAnswers(node int, delay func(Ask) time.Duration) {
	send := g.sender(node)
	g.runners[node].o.Send = func(ctx context.Context, a Ask) (Answer, error) {
		answer, err := send(ctx, a)
		if !await.Sleep(ctx, delay(a)) {
			return Answer{}, ctx.Err()
		}
		return answer, err
	}
}

// moveToSecond moves slots from node 0 to node 1 of three.
func (g *group) moveToSecond(slots int) {
	g.adopt(0, targets([]int{0}, make([]int, slots)))
	for node := range 3 {
		g.adopt(node, targets([]int{0, 1, 2}, slices.Repeat([]int{1}, slots)))
	}
}

func TestLateAgreementOpensNothingUntilItIsConfirmed(t *testing.T) {
	for _, long := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, 3)
			defer g.close()

			life := lifeOf(long)
			var delay atomic.Int64
			delay.Store(int64(life))
			g.delayAnswers(1, func(Ask) time.Duration { return time.Duration(delay.Load()) })
			send := g.runners[1].o.Send
			g.runners[1].o.Send = func(ctx context.Context, a Ask) (Answer, error) {
				a.Long = a.Long && long
				return send(ctx, a)
			}

			g.moveToSecond(1)
			pass(15 * life)
			if g.slots[1].Serving(0) {
				t.Fatal("opened by agreements that had expired")
			}

			delay.Store(int64(life * 9 / 10))
			pass(5 * life)
			want(t, g, 0, 1)
		})
	}
}

func TestStarvedJoinLeftSlotsUnservedForMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		const slots = 4 * stepSlots
		const answer = 3 * time.Second
		g.delayAnswers(1, func(Ask) time.Duration { return answer })
		g.moveToSecond(slots)

		var unserved time.Duration
		for i := 0; i < 60 && !g.slots[1].Serving(slots-1); i++ {
			if !g.slots[0].Serving(slots - 1) {
				unserved += time.Second
			}
			pass(time.Second)
		}
		want(t, g, slots-1, 1)
		if unserved > 2*answer {
			t.Errorf("unserved for %s", unserved)
		}

		for _, member := range []int{0, 2} {
			if !g.runners[member].Promised(nodeID(1)) {
				t.Errorf("member %d could have written the joiner off", member)
			}
		}
		pass(2 * longAgreementLife)
		if g.runners[0].Promised(nodeID(1)) {
			t.Error("the promise does not end")
		}
	})
}

func TestAgreementDoesNotOutliveACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		g.setCut(0, 1, true)
		g.moveToSecond(1)
		pass(time.Second) // node 2 has agreed
		g.setCut(1, 2, true)
		g.setCut(0, 1, false)
		pass(20 * time.Second)
		want(t, g, 0, 0)

		g.setCut(1, 2, false)
		pass(20 * time.Second)
		want(t, g, 0, 1)
	})
}

func TestSlowGiverLeftItsSlotsUnserved(t *testing.T) {
	for _, perSlot := range []time.Duration{5 * time.Millisecond, 30 * time.Millisecond} { // late, and timed out
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, 3)
			defer g.close()

			g.delayAnswers(1, func(a Ask) time.Duration {
				if a.To != nodeID(0) || !a.Last {
					return time.Millisecond
				}
				return time.Duration(SetOf(a.Ranges).Len()) * perSlot
			})

			const slots = 600
			g.moveToSecond(slots)
			pass(time.Minute)
			for slot := range uint16(slots) {
				want(t, g, slot, 1)
			}
		})
	}
}

func TestStarvedNodeTookAllSlotsBackAtOnce(t *testing.T) {
	now := time.Unix(1000, 0)
	starved := func() time.Time {
		now = now.Add(time.Millisecond)
		return now
	}

	const slots = 3 * stepSlots
	self := Peer{nodeID(0), 1}
	here := newBitSlots(slots)
	there := newBitSlots(slots)
	woken := NewBarrier(self, here, slots, starved)
	standIn := NewBarrier(Peer{nodeID(1), 1}, there, slots, func() time.Time { return now })
	woken.Adopt(targets([]int{0}, make([]int, slots)))
	standIn.Adopt(targets([]int{1}, slices.Repeat([]int{1}, slots)))

	both := targets([]int{0, 1}, make([]int, slots))
	woken.Adopt(both)
	standIn.Adopt(both)

	for asks := woken.Recheck(20 * time.Second); len(asks) > 0; {
		a, pending := woken.Current(asks[0])
		if !pending {
			asks = asks[1:]
			continue
		}

		answer, _ := standIn.Release(requestOf(self, a))
		if answer.Agreed && len(answer.Report.Copies) > stepSlots {
			t.Fatalf("%d slots were given up at once", len(answer.Report.Copies))
		}
		asks = append(asks, woken.Answered(a, answer)...)
	}

	for slot := range uint16(slots) {
		if !here.Serving(slot) || there.Serving(slot) {
			t.Fatalf("slot %d has not returned", slot)
		}
	}
}

func TestStandInThatDiedBetweenStepsLeftNoDoubt(t *testing.T) {
	now := func() time.Time { return time.Unix(1000, 0) }

	const slots = 3 * stepSlots
	self := Peer{nodeID(0), 1}
	standIn := Peer{nodeID(1), 1}
	alone := targets([]int{0}, make([]int, slots))
	woken := NewBarrier(self, newBitSlots(slots), slots, now)
	woken.Adopt(alone)
	woken.Adopt(targets([]int{0, 1}, make([]int, slots)))

	asks := woken.Recheck(0)
	for range 2 {
		asks = woken.Answered(asks[0], Answer{Ready: true, took: timing.Busy})
	}
	if asked := SetOf(asks[0].Ranges).Len(); asked != stepSlots {
		t.Fatalf("a slow stand-in is asked for %d slots", asked)
	}

	woken.Adopt(alone)
	doubts := woken.copies.History(slots - 1).Doubts()
	if (len(doubts) != 1) || (doubts[0].Cause != changes.Vanished) || (doubts[0].At.Writer.Process != standIn.Process()) {
		t.Errorf("the last slot has the doubts %+v, want one that awaits the stand-in", doubts)
	}
}

func TestShrinkingVoidedTheAnswerOfAnotherGiver(t *testing.T) {
	const slots = 3 * stepSlots
	taker := NewBarrier(Peer{nodeID(0), 1}, newBitSlots(slots), slots, time.Now)
	asks := taker.Adopt(targets([]int{0, 1, 2}, make([]int, slots)))
	for _, a := range asks {
		taker.Answered(a, Answer{Ready: true})
	}

	first, _ := taker.Current(asks[0])
	second, _ := taker.Current(asks[1])
	taker.Answered(first, Answer{took: askTimeout})
	if !taker.isPending(second) {
		t.Fatal("the second giver's answer would be thrown away")
	}

	next := taker.Answered(second, Answer{Agreed: true})
	if len(next) == 0 || SetOf(next[0].Ranges).Len() != stepSlots {
		t.Errorf("then come the Asks %+v", next)
	}
}

func TestStepsHeldRequestsWithoutABreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		const slots = 4 * stepSlots
		const hold = 100 * time.Millisecond
		steps := make(chan time.Time, slots)
		g.delayAnswers(1, func(a Ask) time.Duration {
			if a.Last && SetOf(a.Ranges).Len() < slots {
				steps <- time.Now()
			}
			return hold
		})

		// Node 1 wakes up, and hears from a slow node 0 that it serves all slots.
		g.adopt(0, targets([]int{0}, make([]int, slots)))
		g.adopt(1, targets([]int{1}, slices.Repeat([]int{1}, slots)))
		both := targets([]int{0, 1}, slices.Repeat([]int{1}, slots))
		resume := g.runners[1].Quiesce()
		g.adopt(1, both)
		g.runners[1].Recheck(longStandstill)
		resume()
		pass(time.Second)
		g.adopt(0, both)
		pass(time.Minute)
		want(t, g, slots-1, 1)

		rests := 0
		for last := <-steps; len(steps) > 0; {
			next := <-steps
			if next.Sub(last) >= (2+restFactor)*hold {
				rests++
			}
			last = next
		}
		if rests != 3 {
			t.Errorf("%d rests between four steps", rests)
		}
	})
}

func TestRemindersPauseOnlyWhileTheOwnerKnowsAndAsks(t *testing.T) {
	now := time.Unix(1000, 0)
	clock := func() time.Time { return now }

	const slots = 2 * stepSlots
	self := Peer{nodeID(0), 1}
	alone := targets([]int{1}, slices.Repeat([]int{1}, slots))
	both := targets([]int{0, 1}, make([]int, slots))
	ask := NewBarrier(self, newBitSlots(slots), slots, clock).Adopt(both)[0]

	standIn := NewBarrier(Peer{nodeID(1), 1}, newBitSlots(slots), slots, clock)
	reminds := func(when string, want int) {
		if got := len(standIn.Reminders()); got != want {
			t.Errorf("%s: %d reminders", when, got)
		}
	}

	for range 2 { // the second time, it has taken the owner for dead in between
		standIn.Adopt(alone)
		standIn.Adopt(both)
		reminds("before it is asked", 1)

		standIn.Release(requestOf(self, ask))
		reminds("after READY", 0)
	}

	now = now.Add(stepsWithin)
	reminds("when the owner has stopped asking", 1)
}

// A void answer would leave its entries exported to a node that never fetches them.
func TestNewTargetsWaitALittleForSlotsThatAMemberIsGivingUp(t *testing.T) {
	for _, tc := range []struct {
		name         string
		takes, waits time.Duration
	}{
		{"the answer is slow", adoptWait / 2, adoptWait / 2},
		{"it never answers", time.Hour, adoptWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, 3)
			defer g.close()

			asked := await.NewSignal()
			g.delayAnswers(1, func(a Ask) time.Duration {
				if !a.Last || (a.To != nodeID(0)) {
					return 0
				}
				asked.Notify()
				return tc.takes
			})
			g.moveToSecond(1)
			<-asked

			began := time.Now()
			resume := g.runners[1].Quiesce()
			defer resume()

			if waited := time.Since(began); (waited - tc.waits).Abs() > timing.Tick {
				t.Errorf("%s: the new targets have waited %v, want %v", tc.name, waited, tc.waits)
			}
		})
	}
}
