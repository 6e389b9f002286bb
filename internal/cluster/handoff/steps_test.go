package handoff

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// slowReturn is node 1, which wakes on a starved machine and hears that node 0 serves all of its slots.
type slowReturn struct {
	*group
	slots       int
	alone, both *Targets // as node 0 has them without node 1, and with it
}

func beginSlowReturn(t *testing.T, slots int) slowReturn {
	r := slowReturn{
		group: newGroup(t, 2),
		slots: slots,
		alone: targets([]int{0}, make([]int, slots)),
		both:  targets([]int{0, 1}, slices.Repeat([]int{1}, slots)),
	}
	r.delayAnswers(1, func(Ask) time.Duration { return 400 * time.Millisecond })

	r.adopt(0, r.alone)
	r.adopt(1, targets([]int{1}, slices.Repeat([]int{1}, slots)))

	resume := r.runners[1].Quiesce()
	r.adopt(1, r.both)
	r.runners[1].Recheck(longStandstill)
	resume()

	time.Sleep(time.Second)
	r.adopt(0, r.both)

	return r
}

// returned counts the slots that node 1 serves.
func (r slowReturn) returned() (count int) {
	for slot := range uint16(r.slots) {
		if r.group.slots[1].Serving(slot) {
			count++
		}
	}

	return count
}

func TestReturnInStepsGoesOnThroughFurtherStandstills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := beginSlowReturn(t, MaxSlots/3)
		defer r.close()

		for range 20 {
			time.Sleep(5 * time.Second)

			before := r.returned()
			r.runners[1].Recheck(3 * time.Second)
			time.Sleep(time.Second)

			if after := r.returned(); after < before {
				t.Errorf("want the %d slots that had returned to stay served; %d are", before, after)
			}
		}

		if got := r.returned(); got != r.slots {
			t.Errorf("want all %d slots back after two minutes; %d are", r.slots, got)
		}
		if counts := r.runners[1].Counts(); counts.Unconfirmed || (counts.Suspensions != 1) {
			t.Errorf("want one suspension, and no check under way: %+v", counts)
		}
	})
}

func TestNodeThatIsReplacedAgainBetweenStepsStopsServing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := beginSlowReturn(t, MaxSlots/3)
		defer r.close()

		time.Sleep(10 * time.Second)
		want(t, r.group, 0, 1)

		resume := r.runners[1].Quiesce()
		r.adopt(0, r.alone)
		r.adopt(0, r.both)
		r.runners[1].Recheck(longStandstill)
		resume()

		if !r.runners[1].Counts().Unconfirmed {
			t.Error("want the node to doubt its slots until the stand-in has answered")
		}

		time.Sleep(500 * time.Millisecond)
		if got := r.returned(); got != 0 {
			t.Errorf("want it to serve nothing after the stand-in's first answer; it serves %d slots", got)
		}

		time.Sleep(2 * time.Minute)
		for slot := range uint16(r.slots) {
			want(t, r.group, slot, 1)
		}
	})
}

// The stand-in has given the first step up before the standstill, so that step opens with no objection at all.
func TestReturnGoesOnAfterAStandstillAtAnyMomentOfItsFirstSteps(t *testing.T) {
	for after := time.Duration(0); after < 5*time.Second; after += 100 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			r := beginSlowReturn(t, 3*stepSlots)
			defer r.close()

			time.Sleep(after)
			r.runners[1].Recheck(3 * time.Second)
			time.Sleep(time.Minute)

			if got := r.returned(); got != r.slots {
				t.Errorf("a standstill after %v: want all %d slots back; %d are", after, r.slots, got)
			}
		})
	}
}

// A doubt that awaited such a stand-in would withhold the slot if it had a warm file.
func TestStandInThatIsBackBeforeAStepLeavesNoGapInIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slots = 4 * stepSlots

		g := newGroup(t, 3)
		defer g.close()
		pass(2 * longStandstill) // only members that were there before a standstill can confirm it

		returned := slices.Repeat([]int{1}, slots)
		all := targets([]int{0, 1, 2}, returned)
		g.delayAnswers(1, func(Ask) time.Duration { return 400 * time.Millisecond })
		g.adopt(2, targets([]int{2}, slices.Repeat([]int{2}, slots)))
		g.adopt(1, targets([]int{1}, returned))

		resume := g.runners[1].Quiesce()
		for node := range 3 {
			g.adopt(node, all)
		}
		g.runners[1].Recheck(longStandstill)
		resume()

		time.Sleep(2 * time.Second)
		want(t, g, slots-1, 2)

		// The stand-in is taken for dead. It comes back at once, and stops serving when it hears of that.
		resume = g.runners[1].Quiesce()
		g.adopt(1, targets([]int{0, 1}, returned))
		g.adopt(1, all)
		g.runners[2].With((*Barrier).parkAll)
		resume()

		time.Sleep(time.Minute)
		want(t, g, slots-1, 1)

		g.runners[1].With(func(b *Barrier) {
			if doubts := b.copies.History(slots - 1).Doubts(); len(doubts) > 0 {
				t.Errorf("want no doubt in a slot of the last step: %+v", doubts)
			}
		})
	})
}
