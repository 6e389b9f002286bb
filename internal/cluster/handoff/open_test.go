package handoff

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// importing returns a world whose node 1 serves slot 0, and has yet to fetch its key from node 0.
func importing(t *testing.T) *world {
	t.Helper()

	w, _, _ := giver()
	settle(w, targets([]int{0, 1, 2}, []int{1}))
	if !w.slots[1].Importing(0) {
		t.Fatal("the taker does not import the slot")
	}

	return w
}

func TestAMergeAmidAnImportKeepsItsSource(t *testing.T) {
	w := importing(t)
	b := w.barriers[1]
	b.unmerged = map[uint16]unmergedSlot{}
	b.openSome(new(SetOf(slot0)))
	w.fetchAll()

	if got := w.slots[1].cell(0).value; got != w.latest[0] {
		t.Errorf("the owner has version %d, want %d", got, w.latest[0])
	}
}

func TestAHolderWithoutEntriesIsToldThatNothingIsFetched(t *testing.T) {
	w, b, c := giver()
	c.value = 0
	settle(w, targets([]int{0, 1, 2}, []int{1}))
	w.acknowledge(func() bool { return false })

	expectState(t, b, "at the giver", Empty, 0)
}

func TestNodeThatMayHaveBeenReplacedListsItsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()

		view := targets([]int{0, 1, 2}, make([]int, MaxSlots))
		g.adopt(2, view)
		g.adopt(1, view)
		g.adopt(0, view)
		pass(2 * time.Minute)

		// One member confirms the standstill, which ends the doubt. The other may have served in the node's place.
		e := g.engines[0]
		g.setCut(0, 2, true)
		g.runners[0].Recheck(9 * time.Second)
		pass(3 * time.Second)

		if err := e.Set(0, []byte("key"), nil, 0); err != nil {
			t.Fatal(err)
		}
		if log := e.Changes(0, false); (len(log.Records) != 1) || (log.Floor != 0) {
			t.Errorf("the log is %+v", log)
		}
	})
}

func TestAGiverSaysThatItsImportWasNotOver(t *testing.T) {
	b := importing(t).barriers[1]
	b.Adopt(targets([]int{0, 1, 2}, []int{2}))

	q := askOf(5)
	q.From = peerOf(2)
	answer, _ := b.Release(q)

	if c := answer.Report.Copies[0]; c.Has(reconcile.Whole) {
		t.Errorf("the copy has the marks %b", c.Marks)
	}
}

func TestAnEmptyFileThatHasFollowedTheAwaitedOwnerEndsTheDoubt(t *testing.T) {
	for _, further := range []bool{false, true} {
		f := newFollower(t)
		file := f.owners.Clone()
		if further {
			file.Advance(file.Writer, f.tick()+1)
		}

		f.o.FadeCopies = true
		f.pass(time.Second)
		f.Adopt(targets([]int{0}, []int{0}))
		if f.Counts().Fading != 1 {
			t.Fatal("the slot does not fade after the takeover")
		}

		report := &reconcile.Report{Copies: []reconcile.Copy{{History: file, Marks: reconcile.Stored}}}
		for _, ask := range f.Adopt(targets([]int{0, 2}, []int{0})) {
			f.Answered(ask, Answer{Agreed: true, Report: report})
		}

		expectState(t, f.Barrier, "after the report", Served, 1)
		if doubts := f.copies.History(0).Doubts(); (len(doubts) == 0) != further {
			t.Errorf("the file has followed the owner further: %v, and the doubts are %+v", further, doubts)
		}
	}
}
