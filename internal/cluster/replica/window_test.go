package replica

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// The first connection delivers after a repetition on a second one has met a gap.
func TestWindowThatCameLateErasedAllCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)

		var socket []Batch
		stalled := true
		delivered := 0
		s.setFault(func(b *Batch) (before, after error) {
			if stalled {
				socket = append(socket, *b)
				socket[len(socket)-1].buffer = slices.Clone(b.buffer)
				stalled = b.Mode == Posted
				return away(b)
			}

			for ; b.Mode == Repeated && delivered < len(socket); delivered++ {
				s.reply(&socket[delivered])
			}
			return nil, nil
		})

		s.store("k", 1, "v")
		<-time.After(500 * time.Millisecond)
		s.wait(1)
		s.same()

		if f := s.streams.Figures(); f.Resyncs > 0 || delivered < 2 {
			t.Errorf("%d slots began anew after %d late Batches", f.Resyncs, delivered)
		}
	})
}

func TestWaitInATransactionWaitedForItsOwnShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)
		s.store("k", 1, "v")

		ended, end := context.WithCancel(t.Context())
		end()
		tx := s.from.LockAny(0)
		defer tx.Unlock()

		if arrived, _ := s.streams.Wait(ended, 1, Mark{}); arrived != 0 {
			t.Error("a change counts that has not left its shard")
		}
	})
}
