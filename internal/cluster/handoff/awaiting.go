package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

// After a stop of all nodes, the first one to start serves every slot. Most keys are still in the files of the others,
// and its own are withheld. So for a while a miss does not show that a key is absent, and this file says for how long:
// until the members of that stop are back and their copies are merged, or until a limit has passed.
//
// The limit counts from when the first node began to serve. Agreements carry that as an age, so no clocks need agree.
// It is handed on for as long as any node runs, which is why a restart in a running cluster finds it long over.
//
// Nothing here decides what is served or merged. It only tells the node, which refuses some reads meanwhile.

// Start describes a start of all nodes whose limit has not passed. Times are ms on the engine's clock.
type Start struct {
	Since, Until int64
	// Awaiting says that keys may be in a file that is not merged yet. Otherwise they can only be on their way here.
	Awaiting bool
}

// startWatch is what a Barrier knows of the latest start of all nodes.
type startWatch struct {
	limit time.Duration // 0: nothing is watched
	tell  func(*Start)

	since  int64    // since when some node has been serving without a break; 0: unknown
	opened bool     // this process has served
	told   *Start   // nil: there is none, or it is over
	waited []uint64 // the stops for whose members this process waits no longer
}

// WatchStart has tell called whenever the Start changes, with nil at its end. That happens under the
// Runner's lock, and before any slot that it concerns is served. Call WatchStart before the first Adopt.
func (r *Runner) WatchStart(limit time.Duration, tell func(*Start)) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.b.start = startWatch{limit: limit, tell: tell}
}

func (w *startWatch) awaiting() bool { return w.told != nil && w.told.Awaiting }

// sinceIfAwaiting returns when the first node began to serve, or 0 unless files are awaited.
func (w *startWatch) sinceIfAwaiting() int64 {
	if w.awaiting() {
		return w.since
	}
	return 0
}

// upFor is Answer.Up.
func (b *Barrier) upFor() time.Duration {
	if b.start.since == 0 {
		return 0
	}

	return time.Duration(max(b.millis()-b.start.since, 1)) * time.Millisecond
}

// hearUp takes Answer.Up of a member's agreement, after its farewells.
func (b *Barrier) hearUp(up time.Duration) {
	w := &b.start
	if w.limit == 0 {
		return
	}

	since := max(b.millis()-up.Milliseconds(), 1)
	if up > 0 && (w.since == 0 || since < w.since) {
		w.since = since
	}

	b.reviewStart(false)
}

// noteServing precedes the opening of slots. Every member has been heard before the first, so a restart
// in a running cluster has met its witness by then.
func (b *Barrier) noteServing() {
	w := &b.start
	if w.limit == 0 || w.opened {
		return
	}

	w.opened = true
	if w.since == 0 {
		w.since = b.millis()
	}

	b.reviewStart(false)
}

// reviewStart tells the node if the Start has changed. settled says that no merge is under way.
func (b *Barrier) reviewStart(settled bool) {
	w := &b.start
	if !w.opened {
		return
	}

	next := b.presentStart(settled)
	if next == w.told || (next != nil && w.told != nil && *next == *w.told) {
		return
	}

	w.told = next
	w.tell(next)
}

// presentStart returns nil if no start of all nodes concerns this one.
func (b *Barrier) presentStart(settled bool) *Start {
	w := &b.start
	until := w.since + w.limit.Milliseconds()
	if b.millis() >= until {
		b.waitNoLonger()
		return nil
	}

	stops := b.stopsOfAll()
	awaiting := len(stops) > 0 || w.awaiting()
	if awaiting && settled && b.hasHeardAllOut() && !slices.ContainsFunc(stops, b.missesMemberOf) {
		b.waitNoLonger()
		awaiting = false
	}

	// Nodes that start at the same moment may have verified their files before they serve.
	unwitnessed := b.roster.Last.Back != 0
	if !awaiting && w.told == nil && !unwitnessed {
		return nil
	}

	return &Start{Since: w.since, Until: until, Awaiting: awaiting}
}

// stopsOfAll returns the open stops that no running process has outlived, and whose members are still waited for.
func (b *Barrier) stopsOfAll() (stops []reconcile.Stop) {
	farewells := slices.Concat(b.farewells, b.heard)

	for _, stop := range b.roster.Open {
		waitedFor := func(f Farewell) bool { return f.Self.Process() == stop.Process && !f.Waited }
		if !slices.ContainsFunc(farewells, waitedFor) || slices.Contains(b.start.waited, stop.Process) {
			continue
		}

		witnessed := slices.ContainsFunc(stop.Members, b.cur.runs) || slices.Contains(b.roster.Ended, stop.Process)
		if !witnessed {
			stops = append(stops, stop)
		}
	}

	return stops
}

// hasHeardAllOut tells whether the files of all present members are merged, and served as far as they will be.
func (b *Barrier) hasHeardAllOut() bool {
	return b.hasAllCopies() && len(b.pending) == 0 && !b.unrevealed
}

// missesMemberOf tells whether a node that was running at a stop has yet to return.
func (b *Barrier) missesMemberOf(stop reconcile.Stop) bool {
	return slices.ContainsFunc(stop.Members, func(process uint64) bool { return !b.hasEnded(process) && !b.hasReturned(process) })
}

// hasEnded tells whether a node that went on has seen a process end, and its slots pass to others.
func (b *Barrier) hasEnded(process uint64) bool {
	sawEnd := func(s reconcile.Stop) bool { return slices.Contains(s.SeenEnded, process) }

	return slices.Contains(b.roster.Ended, process) || slices.ContainsFunc(b.roster.Open, sawEnd)
}

// hasReturned tells whether the node of a process is a member again, with its file or without.
func (b *Barrier) hasReturned(process uint64) bool {
	for _, f := range slices.Concat(b.farewells, b.heard) {
		if f.Self.Process() == process {
			return b.cur.index(f.Self.ID) >= 0
		}
	}

	name := b.nameOf(process)

	return !name.ID.IsZero() && b.indexOfReturned(&name) >= 0
}

// waitNoLonger ends the wait for the members of all known stops. One that lacks a file stays open for hours,
// and must not make a later start wait for that node again.
func (b *Barrier) waitNoLonger() {
	b.start.waited = b.start.waited[:0]
	for _, f := range b.heard {
		b.start.waited = append(b.start.waited, f.Self.Process())
	}

	for i := range b.farewells {
		b.farewells[i].Waited = true
	}
}
