package handoff

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// When a process is missing after a stop of all, the entries of a slot are served without its file if
//
//   - some saver vouches for the slot: by its Farewell the process was over, and had not taken the slot since the
//     saver served it. So the slot's History has all of its changes, or awaits them.
//   - most nodes are back. The missing node may have started again meanwhile, but whatever majority it has run with
//     shares a node with this one, whose file says so.
//
// What a later process of the missing node has changed all alone is undone until it returns.
// If the savers have met the later process, its file is awaited in the place of the first.
//
// The stops stay open in the roster. So the missing file is verified and merged as always when it returns.

// wait is what keeps one open stop from being verified.
type wait struct {
	missing   []uint64   // processes without a file
	farewells []Farewell // of the stops that are verified together with it
	carried   bool       // a process has vanished with one of those files
}

// waitOf follows an open stop to the stops of its members, and to theirs.
func (b *Barrier) waitOf(stop uint64) (w wait) {
	open := b.roster.Open
	farewells := slices.Concat(b.farewells, b.heard)
	seen := map[uint64]bool{0: true}
	var carriers []uint64

	for todo := []uint64{stop}; len(todo) > 0; todo = todo[1:] {
		process := todo[0]
		if seen[process] || slices.Contains(b.roster.Ended, process) {
			continue
		}
		seen[process] = true

		i := slices.IndexFunc(open, func(s reconcile.Stop) bool { return s.Process == process })
		if i >= 0 {
			carriers = append(carriers, open[i].Carrier)
			todo = append(append(todo, open[i].Carrier), open[i].Members...)
			for _, f := range farewells {
				if f.Self.Process() == process {
					w.farewells = append(w.farewells, f)
					todo = append(todo, f.successors()...)
				}
			}
			continue
		}

		i = slices.IndexFunc(open, func(s reconcile.Stop) bool { return slices.Contains(s.SeenEnded, process) })
		if i >= 0 {
			todo = append(todo, open[i].Process)
		} else {
			w.missing = append(w.missing, process)
		}
	}

	w.carried = slices.ContainsFunc(carriers, func(process uint64) bool { return slices.Contains(w.missing, process) })

	return w
}

func (f *Farewell) successors() (processes []uint64) {
	for _, m := range f.Members {
		processes = append(processes, m.Successor)
	}

	return processes
}

// excuse is what the farewells say of one missing process.
type excuse struct {
	process   uint64
	untouched Set    // the slots that a saver vouches for
	successor uint64 // see Parted
}

// covers tells whether the process can have changed nothing in a copy that its merge has not allowed for.
func (e *excuse) covers(slot uint16, h *changes.History) bool {
	// The successor has never met the process, and has nothing to say of it. But it has opened its slots after that end.
	succeeded := e.successor != 0 && h.HasFollowed(changes.Writer{Process: e.successor})

	return succeeded || e.untouched.Has(slot)
}

// excusesOf returns one for each process that a stop waits for; false if its entries must stay withheld.
func (b *Barrier) excusesOf(stop uint64) ([]excuse, bool) {
	w := b.waitOf(stop)
	if w.carried || len(w.missing) == 0 {
		return nil, false
	}

	var excuses []excuse
	away := map[topology.NodeID]bool{}
	for _, process := range w.missing {
		e, parted := w.excuse(process)
		if !parted.Over {
			return nil, false
		}

		excuses = append(excuses, e)
		if b.indexOfReturned(&parted) < 0 { // one that is back without its file counts on neither side
			away[parted.ID] = true
		}
	}

	return excuses, b.nodesWithFiles() > len(away)
}

// excuse also returns what a saver has said that saw the process over; zero if none did.
func (w *wait) excuse(process uint64) (e excuse, said Parted) {
	e.process = process
	for _, f := range w.farewells {
		for _, m := range f.Members {
			if m.Process() != process || !m.Over {
				continue
			}

			said = m
			e.successor = cmp.Or(e.successor, m.Successor)
			e.untouched = e.untouched.Or(SetOf(f.Served).Without(SetOf(m.Taken)))
		}
	}

	return e, said
}

// indexOfReturned returns the index among the members of another process of a node, or -1 if it is not back.
// A node that has lost its directory has a new ID.
func (b *Barrier) indexOfReturned(m *Parted) int {
	if i := b.cur.index(m.ID); i >= 0 {
		return i
	}

	return slices.Index(b.cur.addrs(), m.Addr)
}

// nodesWithFiles counts the members whose warm files wait to be verified.
func (b *Barrier) nodesWithFiles() int {
	nodes := map[topology.NodeID]bool{}
	for _, f := range slices.Concat(b.farewells, b.heard) {
		if b.roster.Awaits(f.Self.Process()) && b.cur.index(f.Self.ID) >= 0 {
			nodes[f.Self.ID] = true
		}
	}

	return len(nodes)
}

// vouching decides for many slots whether their entries can do without the missing files.
type vouching struct {
	excusesOf func(stop uint64) (all []excuse, enough bool)
	excuses   map[uint64][]excuse // by stop; nil: its entries stay withheld
}

// clears tells whether the stop of a doubt waits only for excused processes.
func (v *vouching) clears(slot uint16, h *changes.History, stop uint64) bool {
	excuses, decided := v.excuses[stop]
	if !decided {
		if all, enough := v.excusesOf(stop); enough {
			excuses = all
		}
		v.excuses[stop] = excuses
	}

	for i := range excuses {
		if !excuses[i].covers(slot, h) {
			return false
		}
	}
	return excuses != nil
}

// Awaited is a node for whose warm file entries are withheld.
type Awaited struct {
	ID   topology.NodeID // zero if nobody remembers the node
	Addr string          // "" likewise
	// Back says that it runs again and has brought all that it has, so waiting for it is in vain.
	Back bool
}

// Withheld returns the served slots that withhold entries, and the nodes that those wait for.
func (b *Barrier) Withheld() (slots Set, awaited []Awaited) {
	stops := map[uint64]bool{}
	processes := map[uint64]bool{}
	for slot, f := range b.fading {
		if f.Withheld == 0 {
			continue
		}

		slots.Add(slot)
		for _, d := range b.copies.History(slot).Doubts() {
			switch {
			case !d.Hides || (d.Due == 0):
			case d.Cause == changes.Stop:
				stops[d.Of] = true
			case d.Cause == changes.Vanished:
				processes[d.At.Writer.Process] = true
			}
		}
	}

	for stop := range stops {
		if !b.roster.Withholds(stop) {
			continue
		}
		for _, process := range b.waitOf(stop).missing {
			processes[process] = true
		}
	}

	if b.hasHeardAllOut() {
		b.heardOut = b.cur.Members
	}

	for _, process := range slices.Sorted(maps.Keys(processes)) {
		m := b.nameOf(process)
		node := Awaited{ID: m.ID, Addr: m.Addr, Back: !m.ID.IsZero() && b.isHeardOut(&m)}
		if !slices.ContainsFunc(awaited, func(other Awaited) bool { return other.ID == node.ID }) {
			awaited = append(awaited, node)
		}
	}

	return slots, awaited
}

// isHeardOut tells whether a node is back and has brought all that it has. Each change of the members has them
// all asked again, but a process that had no file then has none now.
func (b *Barrier) isHeardOut(m *Parted) bool {
	i := b.indexOfReturned(m)

	return i >= 0 && slices.Contains(b.heardOut, b.cur.Members[i])
}

// nameOf returns the node and the address of a process; zero if they are not known here.
func (b *Barrier) nameOf(process uint64) Parted {
	for _, f := range slices.Concat(b.farewells, b.heard) {
		for _, m := range f.Members {
			if m.Process() == process || (m.Successor != 0 && m.Successor == process) {
				return m
			}
		}
	}

	return Parted{}
}
