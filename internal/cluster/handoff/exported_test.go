package handoff

import (
	"fmt"
	"strings"
	"testing"
)

var slot0 = []Range{{First: 0, Last: 0}}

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
	return Request{From: Peer{nodeID(1), 1}, Ranges: slot0, Last: true, Ask: ask, Pull: slot0}
}

// TestCedes: a branch is kept for the asker, by its Ask, and later agreements tell of it again.
func TestCedes(t *testing.T) {
	_, b, c := giver()
	q := askOf(5)
	q.Last = false
	if v, _ := b.Release(q); !v.Ready || c.to.Ask != 0 {
		t.Fatalf("%+v", v)
	}
	for _, ask := range []uint64{5, 6} { // the answer to the first was lost
		v, _ := b.Release(askOf(ask))
		if !v.Agreed || fmt.Sprint(v.Exports) != "[{5 [{0 0}]}]" || len(v.Inventory.Parts[0].Changes.Keys) != 1 {
			t.Fatalf("%+v", v)
		}
	}
	if c.to != (Export{q.From, 5}) || c.value != 1 {
		t.Fatalf("%+v", *c)
	}
}

// TestChangesOutliveTheExport: once another process may have served the slot, the entries are
// exported to nobody, but whoever asks still learns what was changed.
func TestChangesOutliveTheExport(t *testing.T) {
	_, b, _ := giver()
	b.Release(askOf(5))
	other := askOf(1)
	other.From.Boot = 2
	for _, q := range []Request{other, askOf(6)} {
		if v, _ := b.Release(q); len(v.Exports) > 0 || len(v.Inventory.Parts[0].Changes.Keys) != 1 {
			t.Fatalf("%+v", v)
		}
	}
}

// TestExportEnds: exported entries are dropped as soon as nobody will take them, and no sooner.
func TestExportEnds(t *testing.T) {
	for name, event := range map[string]func(w *world, b *Barrier){
		"the taker has restarted": func(_ *world, b *Barrier) { b.Adopt(targetsWith([]uint64{1, 2}, []int{0, 1}, []int{1})) },
		"the taker is gone":       func(_ *world, b *Barrier) { b.Adopt(targets([]int{0, 2}, []int{2})) },
		"it is alone":             func(_ *world, b *Barrier) { b.Adopt(targets([]int{0}, []int{0})) },
		"it is taken":             func(_ *world, b *Barrier) { b.Taken(Peer{nodeID(1), 1}, slot0, nil) },
		"time is over": func(w *world, b *Barrier) {
			*w.clock += KeepFor.Milliseconds()
			b.Tick()
		},
		"it retires":              func(_ *world, b *Barrier) { b.Retire() },
		"kept: the slot moves on": func(_ *world, b *Barrier) { b.Adopt(targets([]int{0, 1, 2}, []int{2})) },
		"kept: nothing happened": func(_ *world, b *Barrier) {
			b.Tick()
			b.Taken(Peer{nodeID(1), 2}, slot0, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, b, c := giver()
			b.Release(askOf(5))
			event(w, b)
			if c.value == 1 != strings.HasPrefix(name, "kept") {
				t.Fatalf("%+v", *c)
			}
		})
	}
}

// TestSlotMovesOnBeforeItsKeys: however a slot travels while nobody fetches anything, its
// last owner gets the key, unless somebody on the way has deleted it.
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
			last := path[len(path)-1]
			w.fetchAll()
			if w.slots[last].cells[0].value != w.latest[0] || len(w.barriers[last].fading) > 0 {
				t.Errorf("path %v, deleted at step %d: %+v", path, deleter, w.slots[last].cells[0])
			}
		}
	}
}

func TestWordOfAnEarlierImportEndsNoLaterExport(t *testing.T) {
	_, b, _ := giver()
	request := askOf(5)
	b.Release(request)

	for ask, want := range map[uint64]int{request.Ask - 1: 0, request.Ask: 1, request.Ask + 1: 1} {
		if meant := withoutLaterExports(b, Export{request.From, ask}, slot0); len(meant) != want {
			t.Errorf("a taker that is done with Ask %d ends %d exports to Ask %d, want %d", ask, len(meant), request.Ask, want)
		}
	}
}
