package ring

import (
	"fmt"
	"runtime/debug"
	"slices"
)

// A program's own placement runs on every member with the same nodes. So its panic would end all of them at the
// same moment, typically when a machine has just failed. For the same reason they can all take the default ring
// instead, without a word between them: the result is as much a function of the nodes as the placement itself.

// Fault is what a program's own placement has got wrong for one set of nodes. The zero value is nothing.
type Fault struct {
	Panic   string // what it has passed to panic
	Stack   string // "" unless it has panicked
	Unowned int    // slots that it has given to no node, although one has weight
}

// Panicked reports whether the placement has given no table at all.
func (f Fault) Panicked() bool { return f.Stack != "" }

// Try calls a placement, and outlives its panic. It leaves the table as the placement has.
func Try(p Placement, nodes []Node, t *Table) (f Fault) {
	defer func() {
		if value := recover(); value != nil {
			f = Fault{Panic: fmt.Sprint(value), Stack: string(debug.Stack())}
		}
	}()

	p.Place(nodes, t)

	return Fault{}
}

// PlaceGuarded is Place for a program's own placement. After a panic, the table is that of the default ring.
// That ring also gives an owner to each slot that has none.
func PlaceGuarded(p Placement, nodes []Node, t *Table) Fault {
	t.Clear()

	f := Try(p, nodes, t)
	if f.Panicked() {
		PlaceByDefault(nodes, t)
		return f
	}

	for slot, owner := range t {
		if int(owner) >= len(nodes) {
			t[slot] = NoOwner
			f.Unowned++
		}
	}
	if !slices.ContainsFunc(nodes, func(n Node) bool { return n.Weight > 0 }) {
		return Fault{}
	}

	if f.Unowned > 0 {
		var standard Table
		PlaceByDefault(nodes, &standard)
		for slot, owner := range t {
			if owner == NoOwner {
				t[slot] = standard[slot]
			}
		}
	}

	return f
}

// PlaceByDefault overwrites the table as the ring does, with its default tokens and bound.
func PlaceByDefault(nodes []Node, t *Table) {
	standard, _ := New(NameRing, Params{}) // the defaults are valid
	standard.Place(nodes, t)
}
