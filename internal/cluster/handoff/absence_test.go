package handoff

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// withholdFor has the entries of slot 0 wait for a process that has vanished.
func withholdFor(b *Barrier, process uint64) {
	now := b.stamp()
	doubt := changes.Doubt{Hides: true, Cause: changes.Vanished, Due: reconcile.DueOf(true, now)}

	h := b.copies.History(0).Clone()
	h.Suspect(changes.Writer{Process: process, Since: now}, now, doubt)
	b.setServedHistory(0, h)
}

// TestMemberThatNeverGotItsSlotWasAwaitedForEver: node 1 is cut off before it can ask.
func TestMemberThatNeverGotItsSlotWasAwaitedForEver(t *testing.T) {
	w, b, _ := giver()
	*w.clock += settleAfter.Milliseconds()
	b.Tick()
	b.Adopt(targets([]int{0}, []int{0}))
	if r, _ := b.Save(Parting{Quiet: true}); len(r.Roster.Last.Members) > 0 {
		t.Errorf("the file waits for the members of %+v", r.Roster.Last)
	}
}

// TestFreezeMadeTheLogForgetWritesInAWithheldSlot: the doubt about the freeze may be cleared, and the earlier one stay.
func TestFreezeMadeTheLogForgetWritesInAWithheldSlot(t *testing.T) {
	w := newWorld(1, 1)
	w.adopt(0, targets([]int{0}, []int{0}))
	b := w.barriers[0]
	*w.clock += time.Second.Milliseconds()
	stopped := b.millis()
	withholdFor(b, 9)
	*w.clock += time.Minute.Milliseconds()
	b.Recheck(30 * time.Second)
	if _, since := b.Tick(); since != stopped {
		t.Errorf("writes are kept from %d, want %d", since, stopped)
	}
}

// TestFileLackedTheSlotsThatASilentMemberHeldUp: node 2 has agreed, and will name this process as their holder.
func TestFileLackedTheSlotsThatASilentMemberHeldUp(t *testing.T) {
	b := newWorld(3, 1).barriers[0]
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))

	r, _ := b.Save(Parting{})
	final := func(c reconcile.Copy) bool {
		return c.Has(reconcile.Served) && c.History.HasFollowed(changes.Writer{Process: b.self.Process(), Since: 1})
	}
	if (len(r.Copies) != 1) || !r.Any(final) {
		t.Errorf("the file has %d copies, and one that this process has served: %t", len(r.Copies), r.Any(final))
	}
}

// It may only be cut off, and serve on.
func TestFileWaitsForAMemberThatWasJustTakenForDead(t *testing.T) {
	_, b, _ := giver()
	b.Release(askOf(5))
	b.Adopt(targets([]int{0, 2}, []int{2}))

	r, _ := b.Save(Parting{Quiet: true})
	if !slices.Contains(r.Roster.Last.Members, peerOf(1).Process()) {
		t.Errorf("node 1 is not among the members of %+v", r.Roster.Last)
	}
}

// TestSlotsFadedAfterAFreezeThoughAllFilesWereBack: both members saved before they could confirm anything.
func TestSlotsFadedAfterAFreezeThoughAllFilesWereBack(t *testing.T) {
	w := newWorld(3, 1)
	b := w.barriers[0]
	b.Adopt(targets([]int{0}, []int{0}))
	w.write(0, 0, false)
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))
	*w.clock += time.Minute.Milliseconds()
	b.Recheck(30 * time.Second)
	b.Tick()
	for node := 1; node <= 2; node++ {
		if b.Counts().Fading != 1 {
			t.Fatalf("nothing fades before node %d is back", node)
		}
		last := reconcile.Stop{Process: Peer{nodeID(node), 1}.Process(), Members: []uint64{b.self.Process()}, Back: b.millis()}
		b.noteReport(Peer{nodeID(node), 2}, &Answer{Report: &reconcile.Report{Started: 1, Roster: &reconcile.Roster{Last: last}}})
	}
	if b.Counts().Fading != 0 {
		t.Errorf("the slot still fades, by %+v", b.copies.History(0).Doubts())
	}
}

// TestDrainWaitedForSlotsThatNobodyOwns: the others have left as well.
func TestDrainWaitedForSlotsThatNobodyOwns(t *testing.T) {
	b := newWorld(1, 1).barriers[0]
	b.Adopt(targets([]int{0}, []int{0}))
	b.parkAll()
	nobody := targets([]int{0}, []int{0})
	nobody.Hash, nobody.Owner = nobody.Hash+1, []uint16{NoOwner}
	b.Adopt(nobody)
	if c := b.Counts(); c.Lost != 0 {
		t.Errorf("%+v", c)
	}
}

// TestNodeThatWasCutOffForgotWhoHeldItsNewSlot: it waits for node 1 to agree for longer than targets take to settle.
func TestNodeThatWasCutOffForgotWhoHeldItsNewSlot(t *testing.T) {
	w, b, _ := giver()
	b.Release(askOf(5))
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))
	*w.clock += settleAfter.Milliseconds()
	b.Tick()
	if holder := b.holders.of[0].Process; holder != (Peer{nodeID(1), 1}).Process() {
		t.Errorf("the holder is %x", holder)
	}
}

// TestTriedNodeThatGlimpsedItsSeedsPassedForTheCluster: they have stopped before they agreed to anything.
func TestTriedNodeThatGlimpsedItsSeedsPassedForTheCluster(t *testing.T) {
	b := newWorld(3, 1).barriers[0]
	b.Adopt(targets([]int{0}, []int{0}))
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))
	b.Adopt(targets([]int{0}, []int{0}))
	b.Tick()
	if c := b.roster.Cluster; c.Complete || c.Members != 1 {
		t.Errorf("%+v", c)
	}
	b.tried(Peer{nodeID(1), 2})
	b.Tick()
	if c := b.roster.Cluster; !c.Complete {
		t.Errorf("after one of them has agreed: %+v", c)
	}
}

// TestNodeThatWasCutOffNamedAnOwnerThatNeverHeldItsSlot: node 2 cannot have got the slot without this node's agreement,
// so no file of node 2 would close a gap in its name.
func TestNodeThatWasCutOffNamedAnOwnerThatNeverHeldItsSlot(t *testing.T) {
	w, b, _ := giver()
	b.Release(askOf(5))
	b.Adopt(targets([]int{0, 1, 2}, []int{2}))
	*w.clock += settleAfter.Milliseconds()
	for _, tc := range []struct {
		suspects bool
		holder   int
	}{{true, 1}, {false, 2}} {
		b.holders.suspects = tc.suspects
		b.Tick()
		if holder := b.holders.of[0].Process; holder != (Peer{nodeID(tc.holder), 1}).Process() {
			t.Errorf("suspects %v: the holder is %x, want node %d", tc.suspects, holder, tc.holder)
		}
	}
}

// TestFileStayedWithheldAfterAnEarlierRestart: node 1 last agreed while it was still joining with a file of its own.
func TestFileStayedWithheldAfterAnEarlierRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()
		both := targets([]int{0, 1}, []int{0, 1})
		g.adopt(0, both)
		g.adopt(1, both)
		<-time.After(time.Second)
		r := g.runners[0]
		r.mu.Lock()
		r.b.partial = []Peer{{nodeID(1), 1}}
		r.b.roster = r.b.roster.Hearing(&reconcile.Roster{Open: []reconcile.Stop{{Process: 9, Back: r.b.millis()}}})
		r.mu.Unlock()
		<-time.After(2 * remindInterval)
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.b.awaitsFiles() {
			t.Errorf("still waits for %+v", r.b.roster.Open)
		}
	})
}

func TestNodeThatLostAllSlotsBeforeItNoticedItsStandstillStopsServing(t *testing.T) {
	_, b, _ := giver()
	b.Adopt(targets([]int{0, 1, 2}, []int{1}))
	if !b.slots.Serving(0) {
		t.Fatal("the slot is not served, want it served until its new owner asks")
	}

	b.Recheck(20 * time.Second)
	if b.slots.Serving(0) {
		t.Error("the slot is served, want it parked: a stand-in may have newer entries, and nobody is asked")
	}
}
