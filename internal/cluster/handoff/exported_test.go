package handoff

import (
	"reflect"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

var slot0 = []Range{{First: 0, Last: 0}}

// peerOf returns the first process of a node.
func peerOf(node int) Peer { return Peer{nodeID(node), 1} }

// giver is node 0 with content in slot 0, which it serves; its targets then name
// node 1 the owner.
func giver() (*world, *Barrier, *cell) {
	w := newWorld(3, 1)
	w.adopt(0, targets([]int{0}, []int{0}))
	w.write(0, 0, false)
	w.adopt(0, targets([]int{0, 1}, []int{1}))

	return w, w.barriers[0], w.slots[0].cell(0)
}

func askOf(ask uint64) Request {
	return Request{From: peerOf(1), Ranges: slot0, Last: true, Ask: ask, Gained: slot0, NoCopies: true}
}

// expectState also holds the records of the barrier to their rules.
func expectState(t *testing.T, b *Barrier, when string, state State, entries int64) {
	t.Helper()

	if (b.state(0) != state) || (b.slots.Keys(0) != entries) {
		t.Errorf("%s: the slot is %v with %d entries, want %v with %d", when, b.state(0), b.slots.Keys(0), state, entries)
	}
	if err := b.Check(); err != nil {
		t.Errorf("%s: %v", when, err)
	}
}

func TestEachAgreementReportsTheCopyAndExportsIt(t *testing.T) {
	_, b, c := giver()

	q := askOf(5)
	q.Last = false
	if answer, _ := b.Release(q); !answer.Ready || (c.to != Export{}) {
		t.Fatalf("before the last Ask the answer is %+v, and the export %+v", answer, c.to)
	}

	for _, ask := range []uint64{5, 6} { // the answer to the first was lost
		answer, _ := b.Release(askOf(ask))
		if !reflect.DeepEqual(answer.Exports, []ExportedSlots{{ask, slot0}}) || (c.to != Export{q.From, ask}) {
			t.Fatalf("Ask %d is told of the exports %+v, and there is %+v", ask, answer.Exports, c.to)
		}
		if got := answer.Report.Copies[0]; (got.History.Len() != 1) || (got.Entries != 1) || !got.Has(reconcile.Live) {
			t.Errorf("Ask %d is told of the copy %+v", ask, got)
		}
	}
	expectState(t, b, "after the agreements", Held, 1)
}

// The first asker may have served the slot.
func TestASecondAskerLearnsTheChangesOfACopyThatIsNoLongerLive(t *testing.T) {
	_, b, _ := giver()
	b.Release(askOf(5))

	restarted := askOf(1)
	restarted.From.Boot = 2
	for _, q := range []Request{restarted, askOf(6)} {
		answer, _ := b.Release(q)
		if got := answer.Report.Copies[0]; (got.History.Len() != 1) || got.Has(reconcile.Live) || !got.Has(reconcile.Passed) {
			t.Errorf("boot %d is told of the copy %+v", q.From.Boot, got)
		}
	}
}

func TestAnExportedCopyStaysForAsLongAsSomebodyMayNeedIt(t *testing.T) {
	adopts := func(next *Targets) func(*world, *Barrier) {
		return func(_ *world, b *Barrier) { b.Adopt(next) }
	}
	takenBy := func(by Export) func(*world, *Barrier) {
		return func(_ *world, b *Barrier) { b.Taken(by, slot0, nil) }
	}
	waits := func(millis int64) func(*world, *Barrier) {
		return func(w *world, b *Barrier) {
			*w.clock += millis
			b.Tick()
		}
	}

	for _, tc := range []struct {
		name     string
		event    func(*world, *Barrier)
		state    State
		entries  int64
		exported bool
	}{
		{"it is taken", takenBy(Export{peerOf(1), 5}), Empty, 0, false},
		{"it is taken by a later Ask", takenBy(Export{peerOf(1), 6}), Empty, 0, false},
		{"an earlier import is done", takenBy(Export{peerOf(1), 4}), Held, 1, true},
		{"another process is done", takenBy(Export{Peer{nodeID(1), 2}, 5}), Held, 1, true},
		{"time is nearly over", waits(KeepFor.Milliseconds() - 1), Held, 1, true},
		{"time is over", waits(KeepFor.Milliseconds()), Empty, 0, false},
		{"the node retires", func(_ *world, b *Barrier) { b.Retire() }, Empty, 0, false},
		{"the slot moves on", adopts(targets([]int{0, 1, 2}, []int{2})), Held, 1, true},
		{"the taker has restarted", adopts(targetsWith([]uint64{1, 2}, []int{0, 1}, []int{1})), Held, 1, false},
		{"the taker is gone", adopts(targets([]int{0, 2}, []int{2})), Held, 1, false},
		{"the node is alone, and lacks the taker's changes", adopts(targets([]int{0}, []int{0})), Served, 0, false},
	} {
		w, b, c := giver()
		q := askOf(5)
		q.Stamp = b.tick()
		b.Release(q)
		tc.event(w, b)

		expectState(t, b, tc.name, tc.state, tc.entries)
		if exported := c.to != (Export{}); exported != tc.exported {
			t.Errorf("%s: the slot is exported: %v", tc.name, exported)
		}
	}
}

func TestACopyWhoseTakerIsGoneWaitsForTheNextOwnerButNotForEver(t *testing.T) {
	w, b, _ := giver()
	b.Release(askOf(5))
	b.Adopt(targets([]int{0, 2}, []int{2}))

	if asks := b.Reminders(); (len(asks) != 1) || (asks[0].To != nodeID(2)) {
		t.Errorf("the reminders are %+v, want one to the next owner", asks)
	}

	*w.clock += KeepFor.Milliseconds()
	b.Tick()
	expectState(t, b, "when nobody has asked", Empty, 0)
}

// However a slot travels while nobody fetches anything, its last owner gets the key, unless somebody on the way has deleted it.
func TestSlotMovesOnBeforeItsKeys(t *testing.T) {
	for _, path := range [][]int{{1, 2}, {1, 0}, {1, 2, 0}, {1, 0, 1}, {1, 0, 2}} {
		for deleter := -1; deleter < len(path); deleter++ {
			w, _, _ := giver()
			for i, owner := range path {
				settle(w, targets([]int{0, 1, 2}, []int{owner}))
				if i == deleter {
					w.write(owner, 0, true)
				}
			}
			w.fetchAll()

			last := path[len(path)-1]
			if (w.slots[last].cells[0].value != w.latest[0]) || (len(w.barriers[last].fading) > 0) {
				t.Errorf("path %v, deleted at step %d: the last owner has %+v", path, deleter, w.slots[last].cells[0])
			}
		}
	}
}

// The View may change back, and the first taker would then have lost its source.
func TestAnExportGoesOnUntilTheLastAskOfTheNextOwner(t *testing.T) {
	_, b, _ := giver()
	b.Release(askOf(1))
	b.Adopt(targets([]int{0, 1, 2}, []int{2}))

	next := askOf(1)
	next.From = peerOf(2)
	next.Last = false
	if answer, _ := b.Release(next); !answer.Ready || (b.held[0].told.Peer != peerOf(1)) {
		t.Errorf("the first Ask is answered with %+v, and the copy is exported to %v", answer, b.held[0].told)
	}

	next.Last = true
	if answer, _ := b.Release(next); !answer.Agreed || (b.held[0].told.Peer != peerOf(2)) {
		t.Errorf("the last Ask is answered with %+v, and the copy is exported to %v", answer, b.held[0].told)
	}
}

func TestAnAskThatComesLateLeavesTheExportToALaterOne(t *testing.T) {
	_, b, _ := giver()
	b.Release(askOf(28))
	b.Release(askOf(13))

	if h := b.held[0]; !h.open || (h.told.Ask != 28) {
		t.Errorf("the copy has the record %+v", h)
	}
}
