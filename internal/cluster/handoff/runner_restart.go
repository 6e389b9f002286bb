package handoff

import "github.com/ringcache/ringcache/internal/cluster/reconcile"

// Save is Barrier.Save. It also tells whether the node was still seeking its cluster.
func (r *Runner) Save(how Parting) (_ *reconcile.Inventory, seeking bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	inventory := r.b.Save(how)
	inventory.Absent = r.rec.Absent()
	return inventory, r.rec.Seeking()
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
