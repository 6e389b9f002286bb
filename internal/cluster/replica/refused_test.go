package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// TestClockSetBackOverARestart: an owner has restarted, and its clock was set back
// meanwhile, so that its boot is earlier than that of its process before. It is the one
// that all Views name by now, and its copies are taken.
func TestClockSetBackOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		before := handoff.Peer{ID: s.owner.ID, Boot: s.owner.Boot + 8}
		if _, err := s.receiver.Receive(before, &Batch{Stream: 1, Number: 1}); err != nil {
			t.Fatal(err)
		}
		if err := s.from.Set(7, []byte("k"), []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
		s.plan()
		s.wait(1)
		if !hasKey(s.to, 7, "k") {
			t.Error("there is no copy of k")
		}
	})
}

// TestRefusedStreamRests: a receiver takes nothing of a stream, not even its beginning.
// The owner asks again, a few times a second.
func TestRefusedStreamRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.setFault(func(*Batch) (error, error) {
			<-time.After(100 * time.Microsecond)
			return &GapError{1}, nil
		})
		s.plan()
		<-time.After(10 * time.Second)
		s.mu.Lock()
		calls := s.calls
		s.mu.Unlock()
		if calls < 10 || calls > 100 {
			t.Errorf("%d calls in 10 s", calls)
		}
		s.setFault(nil)
		s.wait(1)
	})
}

// beginning is the key of a recordBegin.
func (s *streamTest) beginning(slot uint16) []byte {
	return changes.Append(nil, []changes.Slot{{Number: slot, History: s.histories.History(slot)}})
}

// A copy that was to begin anew, and could not, is not kept up to date. It waits for the next owner at its position.
func TestRefusedCopyFollowsNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		const slot = 5
		number := uint64(0)
		take := func(fill func(b *Batch)) Ack {
			t.Helper()
			number++
			b := &Batch{Stream: 1, Number: number}
			fill(b)
			taken, err := s.receiver.Receive(s.owner, b)
			if err != nil {
				t.Fatal(err)
			}
			return taken
		}
		take(func(b *Batch) {
			b.add(recordBegin, slot, rankFirst, s.beginning(slot))
			b.add(recordPut, slot, 0, []byte("k"), []byte("old"))
		})
		if _, ok := s.run.Copies().Of(slot); !ok || !hasKey(s.to, slot, "k") {
			t.Fatal("the copy was not taken")
		}
		owner := make([]int, handoff.MaxSlots)
		for i := range owner {
			owner[i] = 1
		}
		owner[slot] = 2
		s.run.Adopt(targets([]int{0, 1, 2}, owner), false, func() {})
		// Changes were lost at the owner, which serves on until 2 asks for the slot.
		if taken := take(func(b *Batch) { b.add(recordBegin, slot, rankFirst, s.beginning(slot)) }); len(taken.Refused) != 1 {
			t.Fatalf("refused: %v", taken.Refused)
		}
		if of, ok := s.run.Copies().Of(slot); ok || !hasKey(s.to, slot, "k") {
			t.Errorf("the copy follows %v, and has its key: %v; want it to follow nobody, and to keep that", of, hasKey(s.to, slot, "k"))
		}
	})
}
