package handoff

import (
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// listingStreams notes for which slots the changes that followers lack were listed.
type listingStreams struct {
	listed Set
}

func (*listingStreams) Open(*Targets, []Opened) {}

func (*listingStreams) Renew(uint16) {}

func (s *listingStreams) ListUnconfirmed(slots *Set) { s.listed = s.listed.Or(*slots) }

// Otherwise each follower would be behind a floor, and lose all its entries.
func TestAGiverListsWhatItsFollowersLack(t *testing.T) {
	_, b, _ := giver()
	streams := new(listingStreams)
	b.streams = streams
	b.Release(askOf(5))

	if !streams.listed.Has(0) {
		t.Error("the slot was given up without that list")
	}
}

// Until the taker's stream begins, the giver has the only replica.
func TestAGiverKeepsItsCopyForTheStreamOfItsTaker(t *testing.T) {
	for name, full := range map[string]bool{"with room": false, "full": true} {
		w, b, _ := giver()
		w.slots[0].full = full

		q := askOf(5)
		q.NoCopies = false
		b.Release(q)
		b.Taken(Export{peerOf(1), 5}, slot0, nil)

		expectState(t, b, name, Held, 1)
	}
}

func TestAFollowerAnswersNoReadOnceItHasAgreedToAnotherOwner(t *testing.T) {
	f := newFollower(t)
	f.Adopt(targets([]int{0, 1, 2}, []int{2}))
	if f.copies.Doubtful(0) {
		t.Fatal("the copy answers no read although its owner serves on")
	}

	q := askOf(5)
	q.From = peerOf(2)
	f.Release(q)
	if !f.copies.Doubtful(0) {
		t.Error("the copy answers reads although another node may be serving the slot")
	}
}

// It cannot know who has served the slot meanwhile.
func TestAFollowerThatWasAwayIsNotInformed(t *testing.T) {
	f := newFollower(t)
	f.parkAll()

	if c := f.describe(0); c.Has(reconcile.Informed) {
		t.Errorf("the copy has the marks %b", c.Marks)
	}
}

func TestAGiverThatFollowsStandsByOnlyOnceItsTakerHasAll(t *testing.T) {
	for _, taken := range []bool{false, true} {
		_, b, _ := giver()
		q := askOf(5)
		q.NoCopies = false
		answer, _ := b.Release(q)

		taker := changes.Writer{Process: peerOf(1).Process(), Since: b.tick()}
		owners := reconcile.Merge(&reconcile.Meeting{Writer: taker, Copies: answer.Report.Copies}).History
		if accepted, kept := b.Follow(peerOf(1), 0, owners, false); !accepted || !kept {
			t.Fatalf("the stream is accepted: %v, and the entry is kept: %v", accepted, kept)
		}
		if taken {
			b.Taken(Export{peerOf(1), 5}, slot0, nil)
		}

		b.Adopt(targets([]int{0, 1, 2}, []int{2}))
		q.From = peerOf(2)
		b.Release(q)

		if h := b.held[0]; !h.open || (h.told.Peer != q.From) || (h.standBy != taken) {
			t.Errorf("the taker has all: %v, and the export to a third node is %+v", taken, h)
		}
	}
}

func TestAPauseKeepsNoCopyForAnOwnerWithoutReplicas(t *testing.T) {
	f := newFollower(t)
	f.Adopt(targets([]int{0, 1, 2}, []int{2}))

	q := askOf(5)
	q.From = peerOf(2)
	f.Release(q)

	f.Pause(peerOf(1), 0)
	f.Taken(Export{q.From, q.Ask}, slot0, nil)

	expectState(t, f.Barrier, "when the owner has fetched all", Empty, 0)
}
