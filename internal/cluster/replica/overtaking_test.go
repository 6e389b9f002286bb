package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// A receiver is told several things of one key: by changes, by cuts that it keeps aside, and by a refill.

func hasRecord(b *Batch, kind byte) (found bool) {
	b.each(func(r record) { found = found || (r.kind == kind) })

	return found
}

func TestKeysThatAreLoadedAgainAfterAFlushGetCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows = 62_000 // more than the log takes of new keys

		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.store("row", rows, "1")
		s.plan()
		s.wait(1)

		s.setFault(away)
		time.Sleep(1100 * time.Millisecond)
		s.from.Flush()
		s.store("row", rows, "2")

		s.setFault(func(b *Batch) (before, after error) {
			if b.Mode != Posted {
				time.Sleep(10 * time.Millisecond)
			}
			return nil, nil
		})
		s.wait(1)

		if got := s.copied("row", rows); got != rows {
			t.Errorf("WAIT has confirmed %d keys, and %d have a copy", rows, got)
		}
	})
}

func TestWaitDoesNotCountALargeValueThatIsKeptAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.replacePages(4800, 'a')
		s.plan()
		s.samePages()

		pages := make(chan int)
		wait := func() {
			s.streams.Wait(context.Background(), 1, Mark{})
			pages <- len(fills(s.to))
		}

		// A second replacement costs the copy. Its last part then comes in a Batch that leaves the shard open.
		step := 0
		s.setFault(func(b *Batch) (before, after error) {
			switch {
			case hasRecord(b, recordSuccessor) && (step == 0):
				step++
				s.replacePages(4800, 'c')
			case hasRecord(b, recordSuccessor) && (step == 1):
				step++
				go wait()
				time.Sleep(time.Millisecond)
			case hasRecord(b, recordPart) && (step == 2):
				step++
				s.writePages(1, 'd')
				s.from.Set(0, []byte("x"), []byte("y"), 0)
			}

			time.Sleep(timing.Slow + time.Millisecond)
			return nil, nil
		})
		s.replacePages(4800, 'b')

		if got := <-pages; got != 4800 {
			t.Errorf("WAIT has returned with %d of 4800 pages at the receiver", got)
		}
	})
}

func TestLargeValueThatIsReplacedTwiceAlwaysHasACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.replacePages(4800, 'a')
		s.plan()
		s.samePages()

		again := false
		s.setFault(func(b *Batch) (before, after error) {
			if got := len(fills(s.to)); got != 4800 {
				t.Errorf("the receiver has %d of 4800 pages", got)
			}
			if !again && hasRecord(b, recordPart) {
				again = true
				s.replacePages(4800, 'c')
			}
			return nil, nil
		})
		s.replacePages(4800, 'b')

		time.Sleep(500 * time.Millisecond)
		s.samePages()
	})
}
