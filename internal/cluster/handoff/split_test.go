package handoff

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// fetchAll lets every window bring its key.
func (w *world) fetchAll() {
	for range 4 * len(w.slots) {
		for node := range w.slots {
			for slot := range w.latest {
				w.take(node, uint16(slot))
			}
		}
		batch := w.net
		w.net = nil
		for _, m := range batch {
			w.deliver(m)
		}
	}
}

// acknowledge tells givers what was declined; lose says whether a message is lost.
func (w *world) acknowledge(lose func() bool) {
	for i, s := range w.slots {
		for _, d := range s.declined {
			if to := w.barriers[d.to.Peer.ID[19]-1]; to.self == d.to.Peer && !lose() {
				to.Taken(Export{w.barriers[i].self, d.to.Ask}, []Range{{First: d.slot, Last: d.slot}}, nil)
			}
		}
		s.declined = nil
	}
}

// restartWarm replaces a process by one that has its copies.
func (w *world) restartWarm(node int) {
	s := w.slots[node]
	saved, _ := w.barriers[node].Save(Parting{})
	cells := s.cells
	w.restart(node)
	for _, p := range saved.Copies {
		s.cells[p.Slot].value = cells[p.Slot].value
	}
	w.barriers[node].Restore(saved, Previous{Seeking: true})
}

// splitWalk lets nodes take each other for dead and meet again in any order, with lost and
// late messages, while clients write and delete on every side. Then all agree.
func splitWalk(r *rand.Rand, listed bool, breakIt func(w *world)) *world {
	w := newWorld(walkNodes, walkSlots)
	breakIt(w)
	tabs := randomTables(r)
	var side [walkNodes]int
	for table, steps := 0, 50+r.IntN(400); steps > 0; steps-- {
		*w.clock += 25
		node, slot := r.IntN(walkNodes), uint16(r.IntN(walkSlots))
		switch n := r.IntN(100); {
		case n < 2:
			side[node], table = r.IntN(3), r.IntN(walkTables)
		case n < 4:
			w.adopt(node, tabs.targets(r, w, node, false))
		case n < 16:
			members := slices.DeleteFunc([]int{0, 1, 2, 3}, func(m int) bool { return side[m] != side[node] })
			owner := tabs[table]
			for s, o := range owner {
				if side[o] != side[node] {
					owner[s] = members[0]
				}
			}
			w.adopt(node, targetsWith(w.boots, members, owner[:]))
		case n < 24:
			w.unlisted = !listed && r.IntN(4) == 0
			w.write(node, slot, n < 18)
		case n < 32:
			w.take(node, slot)
		case n < 36:
			w.postAsks(node, w.barriers[node].Reminders())
		case n == 36:
			w.postAsks(node, w.barriers[node].Recheck(0))
		case n == 37:
			w.restartWarm(node)
		case len(w.net) > 0:
			i := w.pick(r)
			m := w.net[i]
			if r.IntN(6) > 0 { // otherwise it stays and comes again
				w.net = slices.Delete(w.net, i, i+1)
			}
			w.deliver(m)
		}
		w.acknowledge(func() bool { return r.IntN(4) == 0 })
	}
	*w.clock++
	for range 3 { // each owns a slot at some time, and so shows what its file had
		for owner := range walkNodes {
			if w.barriers[owner].hasParked() {
				settle(w, targetsWith(w.boots, []int{0, 1, 2, 3}, []int{owner, 1, 2}))
			}
		}
	}
	settle(w, tabs.targets(r, w, 0, true))
	w.fetchAll()
	return w
}

// TestRandomSplits: when all have met again, a value is the latest that any side has
// acknowledged. If changes were not listed it may be older, but only while its slot fades.
func TestRandomSplits(t *testing.T) {
	modelTest(t)
	walks, hits := scaled[uint64](500, 5000), 0
	if n, err := strconv.ParseUint(os.Getenv("RINGCACHE_SPLIT_WALKS"), 10, 64); err == nil {
		walks = n
	}
	for seed := range walks {
		w := splitWalk(rand.New(rand.NewPCG(seed, 17)), seed%2 == 0, func(*world) {})
		for slot := range walkSlots {
			hits += int(w.slots[w.servers(slot)[0]].Keys(uint16(slot)))
		}
		if seed%2 != 0 {
			*w.clock += reconcile.FadeFor.Milliseconds()
			for _, b := range w.barriers {
				b.Tick()
				b.Tick()
			}
		}
		if node, slot, bad := w.stale(); bad {
			t.Fatalf("seed %d: node %d serves version %d of slot %d, the latest is %d", seed, node, w.slots[node].cells[slot].value, slot, w.latest[slot])
		}
	}
	if hits < int(walks)/2 {
		t.Errorf("only %d values are left after %d walks", hits, walks)
	}
}

func TestRandomSplitsCanFail(t *testing.T) {
	modelTest(t)
	for seed := range uint64(500) {
		if _, _, bad := splitWalk(rand.New(rand.NewPCG(seed, 17)), true, func(w *world) { w.slots[0].deaf = true }).stale(); bad {
			return
		}
	}
	t.Fatal("ignoring the changes of the other side went unnoticed")
}

// TestEverySplitOfThree: node 0 has a key. For every way to cut three nodes apart, every three
// commands on any sides and every later owner, the key has its latest value afterwards, unless
// two sides have changed it at about the same time: then it is gone.
func TestEverySplitOfThree(t *testing.T) {
	modelTest(t)
	all := []int{0, 1, 2}
	for _, sides := range [][][]int{{{0}, {1, 2}}, {{0, 1}, {2}}, {{1, 0}, {2}}, {{0}, {1}, {2}}} {
		choices := 1 + 2*len(sides) // nothing, or a write or a delete on a side
		for script := range choices * choices * choices * len(all) {
			w := newWorld(3, 1)
			settle(w, targets(all, []int{0}))
			w.write(0, 0, false)
			*w.clock += 3000 // the other sides never see this write, so theirs must be clearly later
			for _, side := range sides {
				for _, node := range side {
					w.adopt(node, targets(side, side[:1]))
				}
			}
			w.fetchAll()
			w.fetchAll()
			owner, writers := script%len(all), map[int]bool{}
			for s := script / len(all); s > 0; s /= choices {
				if c := s%choices - 1; c >= 0 {
					*w.clock++
					writers[c/2] = w.write(sides[c/2][0], 0, c%2 == 1)
				}
			}
			settle(w, targets(all, []int{owner}))
			w.fetchAll()
			got, want := w.slots[owner].cells[0].value, w.latest[0]
			if len(writers) > 1 {
				want = 0
			}
			if (got != want) || (len(w.barriers[owner].fading) > 0) {
				t.Fatalf("sides %v, script %d: version %d, want %d; %+v", sides, script, got, want, w.barriers[owner].copies.History(0))
			}
		}
	}
}
