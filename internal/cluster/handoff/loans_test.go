package handoff

import (
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// lender is a full node 0 that has lent slot 0 to node 1, which has yet to fetch it. owners is the History of node 1.
func lender(t *testing.T) (w *world, b *Barrier, owners *changes.History) {
	t.Helper()

	w, b, _ = giver()
	w.slots[0].full = true
	b.reassigned = true

	answer, _ := b.Release(askOf(5))
	if !answer.Report.Copies[0].Has(reconcile.Lent) {
		t.Fatal("a slot that a pin has moved is not lent")
	}

	taker := changes.Writer{Process: peerOf(1).Process(), Since: b.tick()}
	return w, b, reconcile.Merge(&reconcile.Meeting{Writer: taker, Copies: answer.Report.Copies}).History
}

func TestAFetchedLoanStaysOnlyIfItIsWorthItsMemory(t *testing.T) {
	for _, tc := range []struct {
		name                                    string
		refused, roomy, replica, classes, stays bool
	}{
		{name: "the owner had no room", refused: true, roomy: true, stays: true},
		{name: "the owner has all, and this node has room", roomy: true},
		{name: "the owner has all, and this node is full", stays: true},
		{name: "a replica would displace what nobody else has", refused: true, replica: true, stays: true},
		{name: "a replica would displace nothing of the kind", replica: true},
		{name: "sessions would be without a replica", refused: true, replica: true, classes: true},
	} {
		w, b, _ := lender(t)
		w.slots[0].full = !tc.roomy
		b.o.HoldsCopies = func(Peer, uint16) bool { return tc.replica }
		b.o.HasClasses = func() bool { return tc.classes }

		var refused []Range
		if tc.refused {
			refused = slot0
		}
		b.Taken(Export{peerOf(1), 5}, slot0, refused)

		if (b.copies.Lent(0) != tc.stays) || ((b.slots.Keys(0) > 0) != tc.stays) {
			t.Errorf("%s: the slot is lent: %v, with %d entries", tc.name, b.copies.Lent(0), b.slots.Keys(0))
		}
	}
}

func TestALoanOutlivesItsOwnersStreamAndThenExpires(t *testing.T) {
	w, b, owners := lender(t)
	b.Taken(Export{peerOf(1), 5}, slot0, slot0)
	if accepted, kept := b.Follow(peerOf(1), 0, owners, false); !accepted || !kept {
		t.Fatalf("the stream is accepted: %v, and the entry is kept: %v", accepted, kept)
	}

	b.End(peerOf(1), 0)
	expectState(t, b, "after the stream", Held, 1)

	*w.clock += KeepFor.Milliseconds()
	b.Tick()
	expectState(t, b, "when the slot has not come back", Empty, 0)
}

func TestSettlingEndsALoanAndRemovesWhatTheOwnerLacks(t *testing.T) {
	for _, ownerHas := range []bool{false, true} {
		_, b, owners := lender(t)
		b.Follow(peerOf(1), 0, owners, false)
		b.Settle(peerOf(1), 0, func(uint32) bool { return ownerHas })

		expectState(t, b, "after settling", Held, int64(b2i(ownerHas)))
		if b.copies.Lent(0) || (len(b.held) > 0) {
			t.Errorf("the copy is no plain follower: %+v", b.held[0])
		}
	}
}

// They lack the changes that the taker has made after its stream.
func TestLentEntriesDoNotPassForCopiesInATakeover(t *testing.T) {
	for name, followed := range map[string]bool{"it has never followed": false, "its stream has ended": true} {
		_, b, owners := lender(t)
		b.holders.of[0] = owners.Writer
		b.Taken(Export{peerOf(1), 5}, slot0, slot0)
		if followed {
			b.Follow(peerOf(1), 0, owners, false)
			b.End(peerOf(1), 0)
		}

		b.Adopt(targets([]int{0}, []int{0}))
		expectState(t, b, name, Served, 0)
	}
}

func TestAFlushDropsALoan(t *testing.T) {
	_, b, _ := lender(t)
	b.Taken(Export{peerOf(1), 5}, slot0, slot0)
	b.Flushed()

	expectState(t, b, "after the flush", Empty, 0)
}

// A loan would not outlive a failure of its taker, and the slots of a removal do not come back.
func TestFullNodeLendsOnlyForAMemberThatMayReturn(t *testing.T) {
	view, err := topology.NewView(topology.Params{}, nil, []topology.Member{
		{ID: nodeID(0), Boot: 1, Host: "a", Port: 7001, Weight: 1, State: topology.Active},
		{ID: nodeID(1), Boot: 1, Host: "b", Port: 7001, Weight: 1, State: topology.Active},
		{ID: nodeID(2), Boot: 1, Host: "c", Port: 7001, Weight: 1, State: topology.Draining},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}

	for _, removed := range []bool{false, true} {
		w, b, _ := giver()
		w.slots[0].full = true
		b.o.IsBeingRemoved = func(*topology.Member) bool { return removed }
		b.cur = TargetsOf(view)

		q := askOf(5)
		q.NoCopies = false
		if lent := b.agree(&q).Report.Copies[0].Has(reconcile.Lent); lent == removed {
			t.Errorf("the member is being removed: %v, and the slot is lent: %v", removed, lent)
		}
	}
}

func TestACopyThatAMergeHasGivenUpFollowsWithoutEntries(t *testing.T) {
	_, b, vanished := lender(t)
	b.Taken(Export{peerOf(1), 5}, slot0, slot0)
	b.Adopt(targets([]int{0, 2}, []int{2}))

	q := askOf(6)
	q.From = peerOf(2)
	q.NoCopies = false
	answer, _ := b.Release(q)

	meeting := b.meeting(changes.Writer{Process: q.From.Process(), Since: b.tick()})
	meeting.Copies = answer.Report.Copies
	meeting.Lost = []changes.Writer{vanished.Writer}
	merged := reconcile.Merge(&meeting)
	if doubts := merged.History.Doubts(); (merged.Judges[0] != nil) || (len(doubts) != 1) || (doubts[0].Due != 0) {
		t.Fatalf("the merge has not given the copy up; its doubts are %+v", doubts)
	}

	if accepted, kept := b.Follow(q.From, 0, merged.History, false); !accepted || kept {
		t.Errorf("the stream is accepted: %v, and the entry is kept: %v", accepted, kept)
	}
	expectState(t, b, "once it follows", Held, 0)
}

func TestALoanWhoseStreamHasEndedAwaitsItsOwnerInTheFile(t *testing.T) {
	for name, end := range map[string]func(*Barrier, Peer, uint16){"ended": (*Barrier).End, "broken off": (*Barrier).Pause} {
		_, b, owners := lender(t)
		b.Taken(Export{peerOf(1), 5}, slot0, slot0)
		b.Follow(peerOf(1), 0, owners, false)
		end(b, peerOf(1), 0)

		saved, _ := b.Save(Parting{})
		if len(saved.Copies) != 1 {
			t.Fatalf("the stream has %s, and the file has %d copies, want the loan", name, len(saved.Copies))
		}

		doubts := saved.Copies[0].History.Doubts()
		if (len(doubts) != 1) || (doubts[0].Cause != changes.Vanished) || (doubts[0].At.Writer.Process != peerOf(1).Process()) {
			t.Errorf("the stream has %s, and the file has the doubts %+v, want one that awaits the owner", name, doubts)
		}
	}
}
