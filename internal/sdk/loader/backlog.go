package loader

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

const (
	backlogEvery = 100 * time.Millisecond

	maxDeleteBytes = 16 << 20 // further deletes are dropped
	deleteOverhead = 96       // bytes beside the key
	deletesAtOnce  = 256

	maxFills     = 1024 // the oldest is dropped
	fillsPerTurn = 10
)

// workOffBacklog repeats failed deletes and fills for as long as there are any.
func (r *Runtime) workOffBacklog() {
	for {
		select {
		case <-r.wake:
		case <-r.ctx.Done():
			return
		}
		for more := true; more && await.Sleep(r.ctx, backlogEvery); {
			r.repeatDeletes(r.ctx)
			r.checkSuspects()
			more = r.repeatFills() || r.PendingDeletes() > 0 || r.suspects.Len() > 0
		}
	}
}

// pendingDelete belongs to a key whose outdated value may still be in the cluster.
type pendingDelete struct {
	tick  uint64 // only a write that began after this settles it
	first uint64 // the tick at which the key became pending
}

// PendingDeletes returns how many deletes wait to be repeated.
func (r *Runtime) PendingDeletes() int { return r.deletes.Len() }

// queueDelete keeps a delete until it succeeds, since any writer may have given the value any life. It
// returns false if there is no room, or nobody to repeat it.
func (r *Runtime) queueDelete(name string) bool {
	defer offer(r.wake, struct{}{})
	r.mu.Lock() // so that a key's tick only grows
	defer r.mu.Unlock()
	p, known := r.deletes.Get(name)
	p.tick = r.advance().tick
	if !known {
		p.first = p.tick
	}
	closed := r.ctx.Err() != nil
	if closed && !known || !r.deletes.Add(name, p) {
		r.lost.Add(1)
		return false
	}
	return !closed
}

// settleDelete notes that a write which began at the given moment has succeeded.
func (r *Runtime) settleDelete(name string, began moment) {
	r.deletes.RemoveIf(name, func(p pendingDelete) bool { return p.tick <= began.tick })
}

// sampleDeletes returns some pending keys.
func (r *Runtime) sampleDeletes() (names []string) {
	for _, e := range r.deletes.Sample(deletesAtOnce) {
		names = append(names, e.Key)
	}
	return names
}

// repeatDeletes goes on for as long as any delete succeeds. It must look at ctx itself: after its end a delete
// at the node in this process still succeeds, but stays pending because its recall fails.
func (r *Runtime) repeatDeletes(ctx context.Context) {
	for progress := true; progress && (ctx.Err() == nil); {
		progress = slices.ContainsFunc(r.readAll(ctx, r.sampleDeletes(), Leeway{}), func(op Op) bool { return op.Err == nil })
	}
}

// pendingFills are the keys that were loaded but could not be stored.
type pendingFills struct {
	mu    sync.Mutex
	queue []pendingFill // oldest first, each key once
}

type pendingFill struct {
	name    string
	until   time.Time
	try     func() (done bool)
	dropped func()
}

func (r *Runtime) queueFill(f pendingFill) {
	q := &r.fills
	q.mu.Lock()
	if !slices.ContainsFunc(q.queue, func(p pendingFill) bool { return p.name == f.name }) {
		q.queue = append(q.queue, f)
	}
	q.mu.Unlock()
	if oldest, ok := q.popAbove(maxFills); ok {
		oldest.dropped()
	}
	offer(r.wake, struct{}{})
}

// popAbove removes the oldest fill if there are more than n.
func (q *pendingFills) popAbove(n int) (f pendingFill, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) <= n {
		return f, false
	}
	f, q.queue = q.queue[0], q.queue[1:]
	return f, true
}

// repeatFills tries a few fills, up to the first that fails, and tells whether any may be left.
func (r *Runtime) repeatFills() bool {
	for range fillsPerTurn {
		switch f, ok := r.fills.popAbove(0); {
		case !ok || r.ctx.Err() != nil:
			return false
		case time.Now().After(f.until):
			f.dropped()
		case !f.try():
			r.queueFill(f)
			return true
		}
	}
	return true
}
