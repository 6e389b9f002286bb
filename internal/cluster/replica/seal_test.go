package replica

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

func TestSealsTellTheAgeOfTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		born := s.from.Now()
		s.churn(rand.New(rand.NewPCG(1, 1)), 100)
		s.plan()
		s.wait(1)
		<-time.After(time.Minute)
		ages := map[uint16]int64{}
		s.setFault(func(b *Batch) (before, after error) {
			b.each(func(r record) {
				if r.kind == recordSeal {
					ages[r.slot] = r.ttl
				}
			})
			return nil, nil
		})
		age := s.from.Now() - born
		if !s.streams.Flush(t.Context(), func() map[uint16]int64 { return map[uint16]int64{3: born, 4: born} }) {
			t.Fatal("the copies are not complete")
		}
		if len(ages) != 2 || ages[3] < age || ages[3] > age+100 {
			t.Errorf("the seals have the ages %v, want two of %d ms", ages, age)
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
