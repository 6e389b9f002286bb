package loader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	// leaseLife is how long a dead holder keeps the others waiting. It must outlast the
	// pauses of an overloaded process, which is when a lease matters most.
	leaseLife  = 3 * time.Second
	renewEvery = leaseLife / 6

	firstPoll = time.Millisecond
	lastPoll  = 50 * time.Millisecond
	// maxPassed is how many other holders a flight waits for. Where loads keep failing or
	// being invalidated, processes would otherwise queue up behind each other.
	maxPassed = 3
)

// NextPoll returns the pause that follows one of d while waiting for another process.
func NextPoll(d time.Duration) time.Duration { return min(max(d+d/2, firstPoll), lastPoll) }

// The lease and the guarded fill.
//
// The goal is that a missing key is loaded once for the whole cluster, and that a value which was
// loaded before an invalidation is never stored after it. The race to prevent is this: a reader
// loads the old row, a writer commits and deletes the key, and the reader then stores the old row,
// which stays for a whole TTL.
//
// A reader that misses stores a marker under the key itself, if the key is still missing. That
// marker is the lease: its holder loads and renews it, and other processes poll. It is also the
// guard: the fill is a compare-and-swap that expects the marker. These invariants hold:
//
//  1. Every entry has a random version, so a key never returns to earlier bytes.
//  2. The guard is in place before the load begins. An invalidation that ends later has removed it,
//     and the fill fails. One that ended earlier followed a commit that the load sees.
//  3. A load without a guard, as while the owner is down, is never stored in the cluster.
//  4. A caller takes the answer of a shared load only if it saw that load's guard, or if the load
//     began after its call (flight.current).
//
// Why not a lock under another key, and a plain SET? A DEL of the value would not revoke that lock,
// so every writer, in every language, would have to know about it. Why not a lease command in the
// server, as memcached has? A marker moves with its slot and works on Redis too, and losing it
// costs a load, never correctness. Why not only a second, delayed delete? It narrows the race, but
// a load that is slower than the delay still wins it.

// run takes a batch of flights to their end. Each round loads the keys that it may, and
// reads the others again. It holds no lease while it waits, for its turn or for another process,
// so batches of different processes cannot block each other.
func (c *Cache[K, V]) run(ctx context.Context, batch []*flight[K, V]) {
	defer func() {
		err := c.panicError(recover(), errs.ErrClosed) // in a policy, codec or hook
		redeem(batch...)
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, f := range batch {
			c.finishLocked(f, answer{err: err}, 0)
			c.unlist(f)
		}
	}()
	open := slices.DeleteFunc(slices.Clone(batch), func(f *flight[K, V]) bool { return c.delegate(ctx, f) })
	eager := c.NoLease || batch[0].forced
	giveUp := time.Now().Add(c.LoadTimeout)
	for round, pause := 0, time.Duration(0); ; round++ {
		// What a caller saw may be outdated, so round 0 never goes without a lease.
		unleased := round > 0 && (eager || time.Now().After(giveUp))
		ready, others := c.sortOut(ctx, open, unleased)
		for len(ready) > 0 {
			var taken []*flight[K, V]
			ready, taken = c.takeTurn(ctx, ready, unleased)
			others = append(others, taken...)
		}
		if !slices.ContainsFunc(others, func(f *flight[K, V]) bool { return f.seen.state != aging }) {
			pause = lastPoll // meanwhile, reads of these keys do not ask for the lease again
		}
		if len(others) == 0 || !await.Sleep(c.rt.ctx, pause) {
			return
		}
		open, pause = c.poll(ctx, others), NextPoll(pause)
		if round == 0 && !eager {
			for _, f := range open {
				c.note(LeaseWaited, f.name, nil)
			}
		}
	}
}

// delegate tells whether another process has answered f.
func (c *Cache[K, V]) delegate(ctx context.Context, f *flight[K, V]) bool {
	if f.call.Delegate == nil || f.seen.state == failed {
		return false
	}
	began := c.rt.advance()
	data, err := f.call.Delegate(ctx, f.key)
	a := answer{data: data, source: FromLoader, written: began.time, err: err}
	if err == ErrNoDelegate {
		return false
	} else if errors.Is(err, errs.ErrNotFound) {
		a.absent, a.err = true, nil
	}
	if a.err == nil && c.MaxStale > 0 { // what was kept is older than this answer
		c.rt.memory.drop(f.name)
	}
	c.finish(f, a, began.tick)
	return true
}

// sortOut separates the flights that may load from those that wait for another process.
func (c *Cache[K, V]) sortOut(ctx context.Context, flights []*flight[K, V], eager bool) (ready, others []*flight[K, V]) {
	for _, f := range flights {
		switch {
		case f.seen.state == leased && !eager && f.passed < maxPassed:
			others = append(others, f)
		case f.seen.state != failed || c.degrade(ctx, f):
			ready = append(ready, f)
		}
	}
	return ready, others
}

// takeTurn waits until a load can start, and only then claims its leases. It returns the flights
// that need another turn, and those whose lease another process has taken.
func (c *Cache[K, V]) takeTurn(ctx context.Context, ready []*flight[K, V], eager bool) (later, others []*flight[K, V]) {
	admitted, later, p := c.admit(ready, ancestorOf(ctx).loadsFrom(c.origin))
	if p == nil {
		return nil, nil
	}
	defer c.release(ctx, admitted)
	defer c.giveBack(p)
	mine, others := c.claim(ctx, admitted, eager)
	c.loadAndFill(ctx, mine, p)
	return later, others
}

// claim sorts flights into those that load now and those that wait. If eager, any entry
// will do as the guard of a fill, even another's lease.
func (c *Cache[K, V]) claim(ctx context.Context, flights []*flight[K, V], eager bool) (mine, others []*flight[K, V]) {
	var claiming []*flight[K, V]
	var ops []Op
	for _, f := range flights {
		switch s := f.seen.state; {
		case s == failed, s != missing && (eager || f.passed >= maxPassed):
			mine = append(mine, f)
		default:
			marker := newEnvelope(kindLease)
			op := Op{Verb: Swap, Key: f.seen.key(f.name), Old: f.seen.raw, Value: c.marker(&marker), TTL: leaseLife}
			if s != missing { // the old value stays readable, so the lease needs a key of its own
				op.Key, op.Old = fmt.Sprintf("%s:#lease:%016x", c.Name, f.seen.version), nil
			}
			if f.seen.foreign { // no Swap can replace it
				op.Verb = Write
			}
			claiming, ops = append(claiming, f), append(ops, op)
		}
	}
	c.rt.do(ctx, ops)
	for i, f := range claiming {
		op := ops[i]
		if op.Err == nil && !op.Stored {
			others = append(others, f)
			continue
		}
		// After an error it may still be executed, so it is released like any lease.
		f.lease = Op{Verb: Swap, Key: op.Key, Old: op.Value, Value: op.Value, TTL: leaseLife}
		if op.Err != nil {
			f.seen = failure(op.Reply)
			c.rt.noteFailure(&f.seen)
		} else if op.Key == f.seen.key(f.name) {
			marker, _ := c.parse(op.Value, f.started) // made above
			f.seen = lookup{state: leased, raw: op.Value, version: marker.version, side: f.seen.side, answer: answer{node: op.Node, tags: f.seen.tags}}
		}
		if op.Err == nil || c.degrade(ctx, f) {
			mine = append(mine, f)
		}
	}
	return mine, others
}

// poll reads the keys of waiting flights and returns those that still have no answer.
func (c *Cache[K, V]) poll(ctx context.Context, flights []*flight[K, V]) (open []*flight[K, V]) {
	flights = slices.DeleteFunc(flights, c.abandonAttached)
	names := make([]string, len(flights))
	for i, f := range flights {
		names[i] = f.name
	}
	began := c.rt.advance()
	var changing []*request[K, V]
	var reads []Op
	for i, op := range c.rt.readAll(ctx, names, Leeway{}) {
		f := flights[i]
		if op.Data != nil && bytes.Equal(op.Data, f.seen.raw) { // its parts need no second download
			open = append(open, f)
			continue
		}
		changing, reads = append(changing, &request[K, V]{flightID: f.flightID, call: f.call, began: began, flight: f}), append(reads, op)
	}
	c.inspectAll(ctx, changing, reads)
	for _, q := range changing {
		f, seen := q.flight, q.seen
		changed := seen.version != f.seen.version
		if seen.hit() && changed && !f.forced {
			c.finish(f, seen.answer, began.tick)
			continue
		}
		if changed && f.seen.version != 0 {
			f.passed++
		}
		f.seen = seen
		if !c.abandonAttached(f) {
			open = append(open, f)
		}
	}
	return open
}

// renew keeps the leases of flights alive until stop is called.
func (c *Cache[K, V]) renew(ctx context.Context, flights []*flight[K, V]) (stop func()) {
	var ops []Op
	for _, f := range flights {
		if f.lease.Key != "" {
			ops = append(ops, f.lease)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { // ends with stop
		for len(ops) > 0 && await.Sleep(ctx, renewEvery) {
			c.rt.do(ctx, ops)
			ops = slices.DeleteFunc(ops, func(op Op) bool { return op.Err == nil && !op.Stored })
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// release gives up the leases of flights that stored nothing. A background refresh keeps
// its lease, which spaces out the attempts at a failing origin.
func (c *Cache[K, V]) release(ctx context.Context, flights []*flight[K, V]) {
	var ops []Op
	for _, f := range flights {
		if f.lease.Key != "" && f.seen.state != aging {
			ops = append(ops, Op{Verb: Swap, Key: f.lease.Key, Old: f.lease.Old})
			f.lease = Op{}
		}
	}
	c.rt.do(ctx, ops) // after a failure they expire
}

// degrade applies the policy to a flight that the cluster has failed, and tells whether
// it loads.
func (c *Cache[K, V]) degrade(ctx context.Context, f *flight[K, V]) bool {
	if f.forced {
		c.fail(f, c.wrote(f.name, c.rt.now(), nil, f.seen.err))
	}
	if c.abandonAttached(f) {
		return false
	}
	c.note(Degraded, f.name, f.seen.err)
	began := c.rt.advance()
	why, last := c.describe(f.name, &f.seen)
	switch d := c.decide(context.WithValue(ctx, ticketsKey{}, &f.tickets), why); {
	case d == UseStale && why.HasStale:
		c.finish(f, last, began.tick)
	case f.call.Load == nil:
		c.finish(f, f.seen.answer, 0)
	case d == QueryOrigin:
		return true
	case d == Shed:
		c.shed(f, fmt.Errorf("%w: the policy's rate is used up and the cache failed: %w", errs.ErrShed, f.seen.err))
	default:
		c.shed(f, fmt.Errorf("refused by the policy because the cache failed: %w", f.seen.err))
	}
	return false
}

func (c *Cache[K, V]) decide(ctx context.Context, why Failure) Decision {
	if c.Decide == nil {
		return QueryOrigin
	}
	return c.Decide(ctx, why)
}

// describe returns what the policy is told of a failed read, and the last known answer.
func (c *Cache[K, V]) describe(name string, seen *lookup) (Failure, answer) {
	last, known := c.recall(name)
	why := Failure{Cache: c.Name, Key: name, Node: seen.node, Err: seen.err, HasStale: known}
	if known {
		why.StaleFor, last.source = time.Since(cmp.Or(last.basis, last.confirmed)), FromStale
		last.basis = time.Time{} // the policy decides, not MaxStale
	}
	return why, last.answer
}
