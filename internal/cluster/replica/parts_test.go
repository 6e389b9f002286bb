package replica

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

var largeKey = []byte("large")

// writePages fills the first n pages of the collection in slot 0 with one byte.
func (s *streamTest) writePages(n uint32, fill byte) {
	s.tb.Helper()
	tx := s.from.LockAny(0)
	defer tx.Unlock()
	it, p, _ := tx.OpenToWrite(largeKey)
	if !it.Paged {
		p = tx.Create(largeKey, engine.TypeHash, 0)
	}
	var err error
	for i := range n {
		err = errors.Join(err, p.Put(i, bytes.Repeat([]byte{fill}, 1000)))
	}
	if err = errors.Join(err, p.Commit()); err != nil {
		s.tb.Fatal(err)
	}
}

// fills returns the first byte of each page; nil if the collection is absent.
func fills(e *engine.Engine) (all []byte) {
	tx := e.LockAny(0)
	defer tx.Unlock()
	if it, p, _ := tx.OpenToWrite(largeKey); it.Paged {
		for n := range p.Count() {
			all = append(all, p.Page(n)[0])
		}
	}
	return all
}

func (s *streamTest) samePages() {
	s.tb.Helper()
	s.wait(1)
	if want, got := fills(s.from), fills(s.to); !bytes.Equal(got, want) {
		s.tb.Fatalf("the copy has %d pages %.20q, want %d pages %.20q", len(got), got, len(want), want)
	}
}

// countBytes counts what is sent from now on, and calls check before each Batch.
func (s *streamTest) countBytes(check func()) *atomic.Int64 {
	sent := new(atomic.Int64)
	s.setFault(func(b *Batch) (error, error) {
		check()
		b.each(func(r record) { sent.Add(int64(len(r.key) + len(r.value))) })
		return nil, nil
	})
	return sent
}

func TestOnlyChangedPagesAreSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.writePages(3000, 'a')
		s.plan()
		s.samePages()
		sent := s.countBytes(func() {})
		s.writePages(2, 'b')
		s.samePages()
		if n := sent.Load(); n > 2100 {
			t.Errorf("%d bytes are sent for two pages of 1000", n)
		}
		s.resync(0)
		s.samePages()
		if _, err := s.from.Delete(0, largeKey); err != nil {
			t.Fatal(err)
		}
		s.samePages()
	})
}

// A failover may come between any two Batches.
func TestACopyIsOfOneMomentOrAbsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)
		s.countBytes(func() {
			if got := fills(s.to); got != nil && bytes.Count(got, got[:1]) != 5000 {
				t.Errorf("a mixture: %q", got)
			}
		})
		for i := range byte(8) {
			s.writePages(5000, 'a'+i)
			<-time.After(time.Duration(i*i) * time.Millisecond)
		}
		s.samePages()
	})
}

func TestACopyKeepsUpWithACollectionThatIsWrittenAllTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)
		for i := range byte(20) {
			s.writePages(1000, 'a'+i)
			<-time.After(2 * time.Millisecond)
			if i > 2 && fills(s.to) == nil {
				t.Fatalf("there is no copy after change %d", i)
			}
		}
	})
}

func TestAnEvictedCopyIsSentAnewButNotAtEveryChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.writePages(1000, 'a')
		s.plan()
		s.samePages()
		s.to.DropSlot(0)
		s.writePages(1, 'b')
		s.samePages()

		sent := s.countBytes(func() { s.to.DropSlot(0) })
		for range 50 {
			s.writePages(1, 'c')
			<-time.After(100 * time.Millisecond)
		}
		if n := sent.Load(); n > 2<<20 {
			t.Errorf("%d bytes were sent to a receiver that keeps none", n)
		}
		s.setFault(nil)
		<-time.After(timing.Spell)
		s.writePages(1, 'd')
		s.samePages()
	})
}
