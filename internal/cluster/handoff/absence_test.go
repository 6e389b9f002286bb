package handoff

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// TestMemberThatNeverGotItsSlotWasAwaitedForEver: node 1 is cut off before it can ask.
func TestMemberThatNeverGotItsSlotWasAwaitedForEver(t *testing.T) {
	w, b, _ := giver()
	*w.clock += settleAfter.Milliseconds()
	b.Tick()
	b.Adopt(targets([]int{0}, []int{0}))
	if stop := b.Save(Parting{Quiet: true}).Roster.Last; len(stop.Members) > 0 {
		t.Errorf("%+v", stop)
	}
}

// TestStopRightAfterASplitPassedForQuiet: what node 1 has opened meanwhile is not later than the file.
func TestStopRightAfterASplitPassedForQuiet(t *testing.T) {
	for _, settled := range []bool{false, true} {
		w, b, _ := giver()
		b.Adopt(targets([]int{0, 2}, []int{0}))
		b.Tick()
		b.Adopt(targets([]int{0, 1, 2}, []int{0}))
		if settled {
			*w.clock += settleAfter.Milliseconds()
		}
		r := b.Save(Parting{Quiet: true}).Roster
		reached := func(node int) bool { return slices.Contains(r.Reached, Peer{nodeID(node), 1}.Process()) }
		if r.Last.Quiet != settled || reached(1) || reached(2) == settled {
			t.Errorf("settled %v: %+v", settled, r)
		}
	}
}

// TestFreezeMadeTheLogForgetWritesInAWithheldSlot: the doubt about the freeze may be cleared, and the earlier one stay.
func TestFreezeMadeTheLogForgetWritesInAWithheldSlot(t *testing.T) {
	w := newWorld(1, 1)
	w.adopt(0, targets([]int{0}, []int{0}))
	b := w.barriers[0]
	stopped := b.millis()
	h := b.history[0].With(reconcile.Gap{Holder: reconcile.Final(9), At: stopped, Due: stopped + reconcile.FadeFor.Milliseconds(), Withheld: true})
	b.setHistory(0, &h)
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
	final := func(p reconcile.Part) bool { return p.Covers(reconcile.Final(b.self.Process())) }
	if r := b.Save(Parting{}); r.Len() != 1 || !r.Any(final) {
		t.Errorf("%d parts, final: %t", r.Len(), r.Any(final))
	}
}

// TestMemberThatWasJustTakenForDeadOrderedAFile: it may only be cut off, and have written before this stop.
func TestMemberThatWasJustTakenForDeadOrderedAFile(t *testing.T) {
	_, b, _ := giver()
	b.Release(askOf(5))
	b.Adopt(targets([]int{0, 2}, []int{2}))
	r := b.Save(Parting{Quiet: true}).Roster
	cutOff := Peer{nodeID(1), 1}.Process()
	if !slices.Contains(r.Last.Members, cutOff) || !slices.Equal(r.Ending().Members, []uint64{Peer{nodeID(2), 1}.Process()}) {
		t.Errorf("%+v", r)
	}
}

// TestSlotsFadedAfterAFreezeThoughAllFilesWereBack: both members saved before they could confirm anything.
func TestSlotsFadedAfterAFreezeThoughAllFilesWereBack(t *testing.T) {
	w := newWorld(3, 1)
	b := w.barriers[0]
	b.Adopt(targets([]int{0}, []int{0}))
	b.Adopt(targets([]int{0, 1, 2}, []int{0}))
	*w.clock += time.Minute.Milliseconds()
	b.Recheck(30 * time.Second)
	for node := 1; node <= 2; node++ {
		if b.Counts().Fading != 1 {
			t.Fatalf("nothing fades before node %d is back", node)
		}
		last := reconcile.Stop{Process: Peer{nodeID(node), 1}.Process(), Members: []uint64{b.self.Process()}, Back: b.millis()}
		b.noteInventory(Peer{nodeID(node), 2}, &Answer{Inventory: &reconcile.Inventory{Started: 1, Roster: &reconcile.Roster{Last: last}}})
	}
	if b.Counts().Fading != 0 {
		t.Errorf("%+v", b.history[0])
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
