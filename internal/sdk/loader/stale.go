package loader

import (
	"context"
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// hangTime is how long an origin must be silent before it counts as hung for a value that has
// probably been invalidated. A slow query is no reason to serve one.
const hangTime = time.Second

// fallback is an old answer that a caller may be given when things fail.
type fallback struct {
	answer
	age time.Duration // since it was last known to be current; 0 if it is in the cluster
	// outdated says that it is missing at a healthy owner, and so has probably been invalidated.
	outdated bool
}

// recall returns the last known answer of a key.
func (c *Cache[K, V]) recall(name string) (memo, bool) {
	m, ok := c.rt.memory.get(name)
	return m, ok && m.label == c.Version && !c.rt.tags.invalidatedAfter(m.tags, m.tick)
}

// fallback returns the expired entry that q has seen, or else what MaxStale allows from memory.
func (c *Cache[K, V]) fallback(ctx context.Context, q *request[K, V]) (old fallback, ok bool) {
	switch {
	case q.forced, ctx.Err() == context.Canceled, errors.Is(q.seen.err, errs.ErrClosed):
		return old, false
	case q.seen.state == expired && c.StaleIfError > 0:
		old.answer = q.seen.answer
	case c.MaxStale == 0, c.Fresh != nil && c.Fresh(ctx):
		return old, false
	case q.seen.state == failed && c.HasPolicy != nil && c.HasPolicy(q.name):
		return old, false
	default:
		m, known := c.recall(q.name)
		old = fallback{answer: m.answer, age: time.Since(m.confirmed)}
		if !known || old.age > c.MaxStale {
			return old, false
		}
		old.outdated = q.seen.state != failed && !m.unstored && !c.rt.outages.failedSince(m.node, m.confirmed)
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
	switch {
	case q.seen.state == failed:
		c.note(Degraded, q.name, q.seen.err)
		refresh = refresh && old.age > c.MaxStale/2 // or all values would run out together
	case state.wait > 0 && (state.err != nil || bounded && state.stalled > hangTime):
	case old.outdated:
		return false, max(state.patience, hangTime)
	case bounded && (state.down || !c.spare()):
	case bounded || state.failed:
		return false, state.patience
	default:
		return false, 0
	}
	if refresh && c.spare() {
		c.prefetch(ctx, q)
	}
	q.result = c.decode(q.name, old.answer)
	return true, 0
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
