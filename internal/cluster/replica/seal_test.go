package replica

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestOnlyTheNamedSlotsAreSealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.churn(rand.New(rand.NewPCG(1, 1)), 100)
		s.plan()
		s.wait(1)

		var sealed handoff.Set
		s.setFault(func(b *Batch) (before, after error) {
			b.each(func(r record) {
				if r.kind == recordSeal {
					sealed.Add(r.slot)
				}
			})
			return nil, nil
		})

		want := handoff.SetOf([]handoff.Range{{First: 3, Last: 4}})
		if !s.streams.Flush(t.Context(), func() handoff.Set { return want }) {
			t.Fatal("the copies are not complete")
		}
		if (sealed != want) || !s.receiver.SealedBy(s.owner) {
			t.Errorf("the slots %v are sealed, want 3 and 4", sealed.Ranges())
		}
	})
}

func TestLastChangeOfAnEndingProcessDoesNotWaitForEachEndedSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()

		s.plan()
		s.wait(1)

		const roundTrip = 200 * time.Millisecond
		s.setFault(func(*Batch) (before, after error) {
			<-time.After(roundTrip)
			return nil, nil
		})

		s.streams.PrepareFlush()
		s.planBelow(handoff.MaxSlots / 2)
		s.churn(rand.New(rand.NewPCG(1, 1)), 100)

		ctx, cancel := context.WithTimeout(t.Context(), 5*roundTrip)
		defer cancel()

		if !s.streams.CaughtUp(ctx) {
			t.Error("the changes have not arrived after five round trips")
		}
	})
}
