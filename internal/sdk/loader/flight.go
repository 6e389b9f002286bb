package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// flightID keeps the flights of Refresh apart from those of Get.
type flightID struct {
	name   string
	forced bool
}

// flight is the work of getting one missing key, shared by the callers of a process.
type flight[K comparable, V any] struct {
	flightID
	key     K
	call    *Call[K, V] // of the caller that started it
	started time.Time
	done    chan struct{}
	depth   *depth // of its batch
	level   int    // of nesting, of the caller that started it
	strict  bool   // its loader gets no old parts
	tickets tickets
	inLine  atomic.Bool // it waits for the rate, or has given up doing so

	// Guarded by Cache.mu; all but waiters are final once done is closed.
	waiters  int
	deadline time.Time // until when the most patient of them waits for the rate
	endless  bool      // one of them has no deadline
	pressing bool      // one of them will not take an old value instead
	detached bool      // its callers have taken an old value, and it goes on for later ones
	asOf     uint64    // the tick before the load or read that gives the answer; 0 until then
	guard    uint64    // the version that the key had before the load; 0 if unknown
	tagsAsOf uint64    // the tick before the answer's tags were last found unchanged
	finished bool
	answer   answer

	// Used by the goroutine of its batch alone.
	seen   lookup
	entry  Entry // as known before the load
	lease  Op    // renews the lease that it holds; Key is empty without one
	passed int   // how often the entry changed while it waited
}

// current tells whether the flight's answer respects every invalidation that had ended
// when a caller began: the flight looked later than that, or the caller has seen that
// the key is unchanged since before the load, and its tags were found unchanged after that.
func (f *flight[K, V]) current(began moment, seen *lookup) bool {
	return f.asOf > began.tick || f.guard != 0 && f.guard == seen.version && f.tagsAsOf > began.tick
}

// await sets the results of requests that the cluster could not answer.
func (c *Cache[K, V]) await(ctx context.Context, all ...*request[K, V]) {
	c.failCycles(ctx, all)
	if c.MaxStale > 0 {
		c.ration.misses.Add(uint64(len(all)))
	}
	c.lookAgain(ctx, all)
	for len(all) > 0 { // the second flight begins after its callers, and a third is strict
		all = slices.DeleteFunc(all, func(q *request[K, V]) bool { return c.answerAtOnce(ctx, q) })
		c.launch(ctx, c.join(ctx, all), maxBatches)
		all = slices.DeleteFunc(all, func(q *request[K, V]) bool { return c.collect(ctx, q) })
	}
}

// answerAtOnce sets the result of a request that needs no flight.
func (c *Cache[K, V]) answerAtOnce(ctx context.Context, q *request[K, V]) (answered bool) {
	if q.result.Err != nil {
		return true
	}
	if q.seen.hit() { // at the second look
		q.result = c.result(q.name, &q.seen.answer, q.value)
		return true
	}
	answered, q.patience = c.answerOld(ctx, q)
	switch {
	case answered || c.staleAtDeadline(ctx, q):
		return true
	case ctx.Err() != nil || errors.Is(q.seen.err, errs.ErrClosed):
		q.result.Err = cmp.Or(ctx.Err(), q.seen.err)
	case q.call.Load == nil && q.seen.state != failed:
		q.result.Err = errs.ErrNotFound
	}
	return q.result.Err != nil
}

// join gives every request a flight and returns the new ones.
func (c *Cache[K, V]) join(ctx context.Context, all []*request[K, V]) (created []*flight[K, V]) {
	var shared []string
	parent, level := ancestorOf(ctx), Nesting(ctx)
	deadline, limited := ctx.Deadline()
	if !limited && c.Patient {
		deadline = time.Now().Add(c.LoadTimeout)
	}
	c.mu.Lock()
	for _, q := range all {
		f := c.flights[q.flightID]
		switch {
		case c.heldBy(parent, q.name, f): // so it gets an unlisted flight that waits for no lease
			f, created = c.addFlight(created, q, level)
			f.passed = maxPassed
		case f == nil,
			q.strict && !f.strict,
			f.call.Load == nil && q.call.Load != nil,
			// A flight whose guard is gone has been invalidated and is not worth waiting for.
			!f.current(q.began, &q.seen) && (f.finished || f.guard != 0 && !f.forced && q.seen.state != failed),
			// The delegate must learn of a deeper level. And it may be the one who asks, if it takes this
			// process for the owner: the two would then wait for each other.
			f.call.Delegate != nil && (level > f.level || q.call.Delegate == nil):
			f, created = c.addFlight(created, q, level)
			c.flights[f.flightID] = f
		case q.flight == nil:
			shared = append(shared, q.name)
		}
		f.waiters++
		f.endless = f.endless || !limited
		f.pressing = f.pressing || q.patience == 0 || q.reluctant
		q.flight = f
		if deadline.After(f.deadline) {
			f.deadline = deadline
		}
	}
	c.mu.Unlock()
	for _, name := range shared {
		c.note(LoadShared, name, nil)
	}
	if level > 0 {
		for _, q := range all {
			parent.depth.waitsFor(q.flight.depth)
		}
	}
	return created
}

// addFlight appends a new flight for q to those that start together.
func (c *Cache[K, V]) addFlight(created []*flight[K, V], q *request[K, V], level int) (*flight[K, V], []*flight[K, V]) {
	f := &flight[K, V]{flightID: q.flightID, key: q.key, call: q.call, level: level, strict: q.strict, seen: q.seen,
		started: time.Now(), tagsAsOf: math.MaxUint64, done: make(chan struct{})}
	if q.call.LoadMany != nil && len(created) > 0 {
		f.depth = created[0].depth
	} else {
		f.depth = newDepth(level)
	}
	return f, append(created, f)
}

// collect waits for the flight of q. It returns false if the answer is too old for q.
func (c *Cache[K, V]) collect(ctx context.Context, q *request[K, V]) bool {
	f := q.flight
	var overdue <-chan time.Time
	if q.patience > 0 {
		overdue = time.After(time.Until(f.started.Add(q.patience)))
	}
	slow := c.whenSlow(ctx, q)
	impatient := false
	for waiting := true; waiting; {
		select {
		case <-f.done:
		case <-ctx.Done():
		case <-slow:
			_, impatient = c.fallback(ctx, q)
		case <-overdue:
			if c.merelySlow(q) {
				overdue = time.After(leastPatience)
				continue
			}
			_, impatient = c.fallback(ctx, q)
			if !impatient {
				continue
			}
		}
		waiting = false
	}
	c.mu.Lock()
	f.waiters--
	f.detached = f.detached || impatient
	a, usable := f.answer, f.finished && (f.answer.err != nil || f.current(q.began, &q.seen))
	c.mu.Unlock()
	if usable && !a.basis.IsZero() && time.Since(a.basis) >= c.tolerance(ctx) {
		usable = false
		q.strict = true
	}
	if !usable && !impatient && ctx.Err() == nil {
		return false
	}
	if !usable || a.err != nil {
		switch old, ok := c.fallback(ctx, q); {
		case ok:
			a = old.answer
		case usable:
		case ctx.Err() == nil: // the old value has just run out
			return false
		case c.staleAtDeadline(ctx, q):
			return true
		case f.inLine.Load():
			a = answer{err: fmt.Errorf("wait for the load of %.64q: %w: %w", q.name, c.errRate(c.limit()), ctx.Err())}
		default:
			a = answer{err: fmt.Errorf("wait for the load of %.64q: %w", q.name, ctx.Err())}
		}
	}
	tookPart(ctx, &a)
	c.keepAged(q, &a)
	q.result = c.decode(q.name, a)
	return true
}

// prefetch starts flights that nobody waits for.
func (c *Cache[K, V]) prefetch(ctx context.Context, all ...*request[K, V]) {
	if len(all) == 0 || all[0].call.Load == nil {
		return
	}
	var created []*flight[K, V]
	c.mu.Lock()
	for _, q := range all {
		if c.flights[q.flightID] == nil {
			c.flights[q.flightID], created = c.addFlight(created, q, Nesting(ctx))
			c.flights[q.flightID].detached = q.seen.state == failed
		}
	}
	c.mu.Unlock()
	c.launch(WithNesting(ctx, Nesting(ctx)), created, maxBackground)
}

// launch runs new flights, in one batch if the origin can load many keys at once. They
// keep the values of ctx but not its end.
func (c *Cache[K, V]) launch(ctx context.Context, flights []*flight[K, V], limit int) {
	size := 1
	if len(flights) > 0 && flights[0].call.LoadMany != nil {
		size = maxBatch
	}
	for batch := range slices.Chunk(flights, size) {
		if err := c.rt.spawn(limit, func() { c.run(context.WithoutCancel(ctx), batch) }); err != nil {
			for _, f := range batch {
				c.shed(f, err)
			}
		}
	}
}

// finish answers the callers of f. A loaded value stays within reach of later callers
// until its fill has ended.
func (c *Cache[K, V]) finish(f *flight[K, V], a answer, asOf uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishLocked(f, a, asOf)
}

func (c *Cache[K, V]) finishLocked(f *flight[K, V], a answer, asOf uint64) {
	if f.finished {
		return
	}
	f.answer, f.asOf, f.finished = a, asOf, true
	close(f.done)
	if a.err != nil || f.guard == 0 || f.tagsAsOf != math.MaxUint64 {
		c.unlist(f)
	}
}

// unlist removes f, but not a newer flight of its key. The caller holds mu.
func (c *Cache[K, V]) unlist(f *flight[K, V]) {
	if c.flights[f.flightID] == f {
		delete(c.flights, f.flightID)
	}
}

func (c *Cache[K, V]) fail(f *flight[K, V], err error) {
	c.finish(f, answer{err: fmt.Errorf("load %.64q: %w", f.name, err)}, 0)
}

func (c *Cache[K, V]) shed(f *flight[K, V], err error) {
	c.note(LoadShed, f.name, err)
	c.fail(f, err)
}

// abandon ends f if nobody waits for it, and tells whether it has ended.
func (c *Cache[K, V]) abandon(f *flight[K, V]) bool { return c.endUnless(f, false) }

// abandonAttached is abandon for a flight that may go on without callers.
func (c *Cache[K, V]) abandonAttached(f *flight[K, V]) bool { return c.endUnless(f, true) }

func (c *Cache[K, V]) endUnless(f *flight[K, V], detached bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.waiters == 0 && !f.forced && !(detached && f.detached) {
		c.finishLocked(f, answer{err: context.Canceled}, 0)
	}
	return f.finished
}

// deadlineOf tells whether anybody waits for flights, and until when.
func (c *Cache[K, V]) deadlineOf(flights []*flight[K, V]) (deadline time.Time, wanted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range flights {
		wanted = wanted || f.waiters > 0 || f.forced
		if f.deadline.After(deadline) {
			deadline = f.deadline
		}
	}
	return deadline, wanted
}

// need is what the callers of some flights ask of their load.
type need struct {
	pressing bool          // see flight
	bounded  bool          // all have deadlines
	deadline time.Time     // the latest; without one, LoadTimeout after the start
	budget   time.Duration // from the start until then
}

func (c *Cache[K, V]) needOf(flights []*flight[K, V]) need {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := need{bounded: true}
	for _, f := range flights {
		n.pressing = n.pressing || (f.pressing && f.waiters > 0)
		n.bounded = n.bounded && !f.endless && !f.deadline.IsZero()
		if f.deadline.After(n.deadline) {
			n.deadline = f.deadline
		}
	}

	if !n.bounded {
		n.deadline = flights[0].started.Add(c.LoadTimeout)
	}
	n.budget = n.deadline.Sub(flights[0].started)
	return n
}

// filling returns the loaded value that is about to replace the given version of a key.
func (c *Cache[K, V]) filling(id flightID, version uint64) (answer, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := c.flights[id]; f != nil && f.finished && f.guard == version {
		return f.answer, true
	}
	return answer{}, false
}
