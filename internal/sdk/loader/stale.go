package loader

import (
	"context"
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// fallback is an old answer that a caller may be given when things fail.
type fallback struct {
	answer
	age time.Duration // since it was last known to be current; 0 if it is in the cluster
	// outdated says that no node's absence explains the miss, so that it may well have been invalidated.
	outdated bool
}

// recall returns the last known answer of a key.
func (c *Cache[K, V]) recall(name string) (memo, bool) {
	m, ok := c.rt.memory.get(name)
	return m, ok && m.label == c.Version && !c.rt.tags.invalidatedAfter(m.tags, m.tick)
}

// replicaAge returns how far behind a replica may be that answers a caller; 0 if none may. A loader gets
// nothing from a replica, since what it makes of an old value would stay in the cluster for a whole TTL.
func (c *Cache[K, V]) replicaAge(ctx context.Context) time.Duration {
	if (c.MaxStale == 0) || ((c.Fresh != nil) && c.Fresh(ctx)) {
		return 0
	}

	return c.MaxStale
}

func (c *Cache[K, V]) hasPolicy(name string) bool { return c.HasPolicy != nil && c.HasPolicy(name) }

// explainMiss looks for an absence that makes the load of q part of a refill.
func (c *Cache[K, V]) explainMiss(q *request[K, V]) {
	l := &q.seen
	if l.state == fresh || c.rt.absences.count.Load() == 0 {
		return
	}

	l.lost = later(l.lost, c.rt.absences.lossOfKey(q.name))
	if m, known := c.recall(q.name); known { // this may also be the node of a tag or a part
		l.lost = later(l.lost, c.rt.absences.lossOfNode(m.node))
	}
}

// lookAgain repeats the reads whose reply was late. Serving an old value at once would
// undo invalidations at every hiccup, and loading would flood the origin until a hung node's breaker opens.
func (c *Cache[K, V]) lookAgain(ctx context.Context, all []*request[K, V]) {
	var late []*request[K, V]
	var names []string
	for _, q := range all {
		if q.seen.silence == Late && (c.SecondLook || c.hasOldValue(ctx, q.name)) {
			late = append(late, q)
			names = append(names, q.name)
		}
	}
	if late == nil || ctx.Err() != nil {
		return
	}

	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/3) // the rest is for a load
		defer cancel()
	}
	ctx = context.WithValue(ctx, secondLookKey{}, true)
	c.inspectAll(ctx, late, c.rt.readAll(ctx, names, Leeway{Replica: late[0].replicaAge}))
}

// hasOldValue tells whether MaxStale has something in memory for a key.
func (c *Cache[K, V]) hasOldValue(ctx context.Context, name string) bool {
	if c.MaxStale == 0 || c.hasPolicy(name) || c.tolerance(ctx) == 0 {
		return false
	}

	_, known := c.recall(name)

	return known
}

// fallback returns the expired entry that q has seen, or else what MaxStale allows from memory.
func (c *Cache[K, V]) fallback(ctx context.Context, q *request[K, V]) (old fallback, ok bool) {
	switch {
	case q.forced, ctx.Err() == context.Canceled, errors.Is(q.seen.err, errs.ErrClosed):
		return old, false
	case q.seen.state == expired && c.StaleIfError > 0:
		old.answer = q.seen.answer
	case c.tolerance(ctx) == 0, Nesting(ctx) > 0 && !q.seen.down():
		return old, false
	case q.seen.state == failed && c.hasPolicy(q.name):
		return old, false
	default:
		m, known := c.recall(q.name)
		old.answer = m.answer
		old.basis = c.currentAt(q.name, &m)
		old.node = q.seen.node
		old.age = time.Since(old.basis)
		if !known || old.age > c.tolerance(ctx) {
			return old, false
		}
		old.outdated = !q.seen.down() && !m.mayBeLost(q.seen.lost)
	}
	old.source = FromStale
	return old, true
}

// answerOld answers q with an old value if no load is to be waited for: the cluster fails, the origin
// rests, or the ration is needed for callers that have nothing. It returns how long q should
// otherwise wait for a load before it takes the old value; 0 for as long as it can.
func (c *Cache[K, V]) answerOld(ctx context.Context, q *request[K, V]) (answered bool, patience time.Duration) {
	if q.call.Load == nil && q.seen.state != failed {
		return false, 0
	}
	old, ok := c.fallback(ctx, q)
	if !ok {
		return false, 0
	}
	state, bounded := c.origin.condition(&attempt{id: q.name, nested: Nesting(ctx) > 0}), c.MaxStale > 0
	refresh := state.wait == 0
	// A slow query is no reason to serve an invalidated value, nor is any query slow before one has been timed.
	q.reluctant = old.outdated || !state.measured
	switch {
	case q.seen.down() && Nesting(ctx) > 0 && ancestorOf(ctx).parts.storable && refresh && c.spare():
		return false, state.patience
	case q.seen.down(), q.seen.state == failed && (ctx.Err() != nil || q.call.Load == nil):
		c.note(Degraded, q.name, q.seen.err)
		refresh = refresh && old.age > c.MaxStale/2 // or all values would run out together
	case state.wait > 0 && state.err != nil, bounded && state.silence > c.hangTime(ctx, q):
	case bounded && !old.outdated && c.rateIsShort(&q.seen):
	case bounded && q.reluctant && !state.failed:
		return false, max(state.patience, c.LoadTimeout/2)
	case old.outdated:
		return false, max(state.patience, unknownPatience)
	case bounded && state.down:
	case bounded || state.failed:
		return false, state.patience
	default:
		return false, 0
	}
	if refresh && !c.rateIsShort(&q.seen) {
		c.prefetch(ctx, q)
	}
	tookPart(ctx, &old.answer)
	q.result = c.decode(q.name, old.answer)
	return true, 0
}

// hangTime returns the silence of the origin after which the caller of q could not expect an answer.
func (c *Cache[K, V]) hangTime(ctx context.Context, q *request[K, V]) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(deadline.Sub(q.began.time), c.LoadTimeout/2)
	}
	return c.LoadTimeout / 2
}

// rateIsShort tells whether a key that has an old value should leave the rate to others.
func (c *Cache[K, V]) rateIsShort(seen *lookup) bool {
	if seen.pace() != unpaced {
		return !c.spare()
	}
	return c.LoadRate > 0 && c.rate.waitFor(c.LoadRate) > 0
}

// merelySlow tells whether an overdue load is still worth waiting for, because the origin answers others.
func (c *Cache[K, V]) merelySlow(q *request[K, V]) bool {
	state := c.origin.condition(&attempt{id: q.name})
	return state.answers && !state.failed && q.seen.pace() == unpaced && time.Since(q.flight.started) < c.LoadTimeout/2
}

// whenSlow returns when StaleAfter ends the wait of q, or nil. Only an entry that is still in the cluster
// is known not to have been invalidated. A loader waits on, or it would make a new value of an old one.
func (c *Cache[K, V]) whenSlow(ctx context.Context, q *request[K, V]) <-chan time.Time {
	if c.StaleAfter == 0 || q.seen.state != expired || q.forced || Nesting(ctx) > 0 {
		return nil
	}

	wait := c.StaleAfter - time.Since(q.flight.started)
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}

	return time.After(max(wait, time.Nanosecond))
}

// staleAtDeadline answers q from memory if the cluster has used up the caller's time and
// the policy says so.
func (c *Cache[K, V]) staleAtDeadline(ctx context.Context, q *request[K, V]) bool {
	deadline, _ := ctx.Deadline()
	if q.seen.state != failed || ctx.Err() != context.DeadlineExceeded || !q.began.time.Before(deadline) {
		return false
	}
	why, last := c.describe(q.name, &q.seen)
	if !why.HasStale || c.decide(context.WithoutCancel(ctx), why) != UseStale {
		return false
	}
	c.note(Degraded, q.name, q.seen.err)
	q.result = c.decode(q.name, last)
	return true
}
