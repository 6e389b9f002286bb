package handoff

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// historyOf returns that of an owner which has opened an empty slot at a stamp.
func historyOf(owner Peer, since Stamp) *changes.History {
	return reconcile.Merge(&reconcile.Meeting{Writer: changes.Writer{Process: owner.Process(), Since: since}}).History
}

// follower is node 0, whose copy of slot 0 follows node 1 and has an entry.
type follower struct {
	*Barrier
	w      *world
	owners *changes.History
}

func newFollower(t *testing.T) *follower {
	t.Helper()

	w := newWorld(3, 1)
	f := &follower{Barrier: w.barriers[0], w: w}
	f.Adopt(targets([]int{0, 1, 2}, []int{1}))
	f.owners = historyOf(peerOf(1), f.tick())
	if accepted, kept := f.follow(); !accepted || kept {
		t.Fatalf("the first stream is accepted: %v, and finds entries: %v", accepted, kept)
	}

	f.pass(time.Second)
	f.owners.Note(f.owners.Writer, f.tick(), changes.Record{Kind: changes.Set})
	stamp := f.owners.Position().Newest()
	w.slots[0].cell(0).write(1, stamp, true)
	f.copies.Advance(peerOf(1), stamp)

	return f
}

func (f *follower) follow() (accepted, kept bool) {
	return f.Follow(peerOf(1), 0, f.owners.Clone(), false)
}

func (f *follower) pass(d time.Duration) {
	*f.w.clock += d.Milliseconds()
	f.Tick()
}

func TestOnlyTheOwnerOfASlotThatIsNotServedHereIsFollowed(t *testing.T) {
	f := newFollower(t)
	for _, p := range []Peer{peerOf(0), peerOf(2), {nodeID(1), 2}} {
		if accepted, _ := f.Follow(p, 0, historyOf(p, f.tick()), false); accepted || !f.copies.follows(0, peerOf(1)) {
			t.Errorf("the stream of %v has replaced that of the owner", p)
		}
	}

	_, b, _ := giver()
	if accepted, _ := b.Follow(peerOf(1), 0, historyOf(peerOf(1), b.tick()), false); accepted {
		t.Error("a served slot follows an owner that has not asked for it")
	}
	expectState(t, b, "after the refusal", Served, 1)
}

func TestAFollowerNeedsNoRecordAndNeverExpires(t *testing.T) {
	f := newFollower(t)
	f.pass(2 * KeepFor)

	expectState(t, f.Barrier, "much later", Held, 1)
	if len(f.held) > 0 {
		t.Errorf("it has the record %+v", f.held[0])
	}
}

func TestAStreamThatBeginsAgainCostsOnlyWhatHasChanged(t *testing.T) {
	notes := func(key uint64) func(*changes.History, Stamp) {
		return func(h *changes.History, now Stamp) {
			h.Note(h.Writer, now, changes.Record{Key: key, Kind: changes.Changed})
		}
	}

	for _, tc := range []struct {
		name      string
		meanwhile func(h *changes.History, now Stamp)
		stays     bool
	}{
		{"the log of what it has is trimmed", func(h *changes.History, _ Stamp) { h.Trim(h.Position()) }, true},
		{"another key is deleted", notes(1), true},
		{"its key is deleted", notes(0), false},
		{"the slot is flushed", func(h *changes.History, now Stamp) { h.Flush(h.Writer, now, changes.Everything) }, false},
		{"a change is trimmed", func(h *changes.History, now Stamp) {
			notes(1)(h, now)
			h.Trim(h.Position())
		}, false},
	} {
		f := newFollower(t)
		f.Pause(peerOf(1), 0)
		f.pass(time.Second)
		tc.meanwhile(f.owners, f.tick())

		if accepted, kept := f.follow(); !accepted || (kept != tc.stays) {
			t.Errorf("%s: the stream is accepted: %v, and the entry is kept: %v", tc.name, accepted, kept)
		}
		expectState(t, f.Barrier, tc.name, Held, int64(b2i(tc.stays)))
	}
}

func TestACopyWithChangesThatTheOwnerLacksAsksToBeHeardFirst(t *testing.T) {
	f := newFollower(t)
	f.Adopt(targets([]int{0, 1, 2}, []int{2}))

	if accepted, _ := f.Follow(peerOf(2), 0, historyOf(peerOf(2), f.tick()), false); accepted {
		t.Error("the stream is accepted")
	}
	expectState(t, f.Barrier, "after the refusal", Held, 1)
	if asks := f.Reminders(); (len(asks) != 1) || (asks[0].To != nodeID(2)) {
		t.Errorf("the reminders are %+v, want one to the owner", asks)
	}
}

func TestEndDropsACopyUnlessTheNextOwnerIsAboutToAsk(t *testing.T) {
	f := newFollower(t)
	f.End(peerOf(2), 0)
	expectState(t, f.Barrier, "after the word of another member", Held, 1)
	f.End(peerOf(1), 0)
	expectState(t, f.Barrier, "after the word of the owner", Empty, 0)

	f = newFollower(t)
	f.Adopt(targets([]int{0, 1, 2}, []int{2}))
	f.End(peerOf(1), 0)
	expectState(t, f.Barrier, "after the word of an owner that has given the slot up", Held, 1)
}

func TestEndDropsAPausedCopy(t *testing.T) {
	f := newFollower(t)
	f.Pause(peerOf(1), 0)
	f.End(peerOf(1), 0)
	expectState(t, f.Barrier, "after the word of the owner to a paused copy", Empty, 0)
}

// The owner may be the suspect, and this its last copy.
func TestAPausedCopyExpiresUnlessAMemberIsSuspected(t *testing.T) {
	f := newFollower(t)
	f.Pause(peerOf(1), 0)
	f.pass(streamWithin - time.Millisecond)
	expectState(t, f.Barrier, "just in time", Held, 1)

	f.holders.suspects = true
	f.pass(KeepFor)
	expectState(t, f.Barrier, "while a member is suspected", Held, 1)

	f.holders.suspects = false
	f.pass(0)
	expectState(t, f.Barrier, "afterwards", Empty, 0)
}

func TestAFollowerTakesOverAndFadesOnlyIfAskedToAndUnsealed(t *testing.T) {
	for _, tc := range []struct{ fadeCopies, sealed, fades bool }{{false, false, false}, {true, false, true}, {true, true, false}} {
		f := newFollower(t)
		f.o.FadeCopies = tc.fadeCopies
		if tc.sealed {
			f.Seal(peerOf(1), 0)
		}
		f.Adopt(targets([]int{0}, []int{0}))

		expectState(t, f.Barrier, "after the takeover", Served, 1)
		if c := f.Counts(); (c.TakenOver != 1) || (c.Fading != b2i(tc.fades)) {
			t.Errorf("%+v: the figures are %+v", tc, c)
		}

		f.pass(reconcile.FadeFor + time.Second)
		expectState(t, f.Barrier, "when fading would be over", Served, int64(b2i(!tc.fades)))
		if doubts := f.copies.History(0).Doubts(); len(doubts) > 0 {
			t.Errorf("%+v: the doubts %+v are left", tc, doubts)
		}
	}
}
