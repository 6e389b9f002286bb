package handoff

import "github.com/ringcache/ringcache/internal/cluster/reconcile"

// Saved is what a process leaves for the next one.
type Saved struct {
	*reconcile.Inventory
	Farewells []Farewell
	Seeking   bool // the node was still seeking its cluster
	// Spare says that other nodes serve all of its slots, and have stored all of its entries.
	Spare bool
}

// Save is Barrier.Save.
func (r *Runner) Save(how Parting) Saved {
	r.mu.Lock()
	defer r.mu.Unlock()
	inventory := r.b.Save(how)
	inventory.Absent = r.rec.Absent()
	return Saved{Inventory: inventory, Farewells: r.b.Farewells(inventory, how), Seeking: r.rec.Seeking(), Spare: r.b.isSpare(inventory)}
}

// Withheld is Barrier.Withheld.
func (r *Runner) Withheld() (Set, []Awaited) {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.b.Withheld()
}

// Restore is Barrier.Restore. The nodes that the previous process had or missed are waited for.
func (r *Runner) Restore(inventory *reconcile.Inventory, was Previous) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range was.Members {
		r.rec.Expect(m.ID, 0)
	}
	for id, until := range inventory.Absent {
		r.rec.Expect(id, r.o.Log.Now()+until-inventory.Now)
	}
	r.b.Restore(inventory, was)
}

// Whole reports whether no branch is known that has yet to be merged with one of this node.
func (r *Runner) Whole() bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.rec.Settled() && len(r.b.pending) == 0 && len(r.b.parked) == 0
}
