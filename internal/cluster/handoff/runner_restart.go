package handoff

import "github.com/ringcache/ringcache/internal/cluster/reconcile"

// Saved is what a process leaves for the next one.
type Saved struct {
	*reconcile.Report
	Farewells []Farewell
	Seeking   bool // the node was still seeking its cluster
	// Spare says that other nodes serve all of its slots, and have stored all of its entries.
	Spare bool
}

// Save is Barrier.Save.
func (r *Runner) Save(how Parting) Saved {
	r.mu.Lock()
	defer r.mu.Unlock()
	report, spare := r.b.Save(how)
	report.Absent = r.rec.Absent()
	return Saved{Report: report, Farewells: r.b.Farewells(report, how), Seeking: r.rec.Seeking(), Spare: spare}
}

// Withheld is Barrier.Withheld.
func (r *Runner) Withheld() (Set, []Awaited) {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.b.Withheld()
}

// Restore is Barrier.Restore. The nodes that the previous process had or missed are waited for.
func (r *Runner) Restore(report *reconcile.Report, was Previous) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range was.Members {
		r.rec.Expect(m.ID, 0)
	}
	for _, absent := range report.Absent {
		r.rec.Expect(absent.ID, r.o.Log.Now()+absent.Until-report.Now)
	}
	r.b.Restore(report, was)
}

// Whole reports whether no copy is known that has yet to be merged with one of this node.
func (r *Runner) Whole() bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.rec.Settled() && len(r.b.pending) == 0 && !r.b.hasParked()
}
