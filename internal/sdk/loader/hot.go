package loader

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// This file is the way of a Get for a hot key, also while that is missing or being loaded.

// getHot tells whether it has set r. Otherwise an ordinary read follows.
func (c *Cache[K, V]) getHot(ctx context.Context, k *nearcache.Key, key K, name string, call *Call[K, V], began *moment, r *Result[V]) bool {
	if c.ageOf(k) > 0 {
		if !c.fromAged(k, name, r) {
			c.renewAged(ctx, k, key, name, call, *began, r)
		}
		return true
	}

	var e *nearcache.Entry
	mayLag := c.mayLag(ctx, k)
	if mayLag {
		e = k.Cached()
	}
	cached := e != nil
	if !cached && c.needsReplica(ctx, k) {
		return false
	}
	if mayLag && !cached && c.asksNear(k) && c.loading(name) == nil {
		e = k.Fetch()
	}
	if e != nil && c.fromNear(ctx, key, name, call, e, cached, began, r) {
		return true
	}

	// What is kept can only give hits: leases and guards need a read that begins after the call.
	var reply Reply
	if (e != nil && !e.Succeeded()) || !c.readShared(ctx, k, name, began.time, &reply) {
		return false
	}
	c.resolve(ctx, key, name, call, *began, &reply, nil, r)

	return true
}

// needsReplica tells whether a read should go its own way, because the requests of the near cache
// wait for a silent owner. They are shared with callers that accept no replica.
func (c *Cache[K, V]) needsReplica(ctx context.Context, k *nearcache.Key) bool {
	return (c.replicaAge(ctx) > 0) && k.Silent()
}

// loading returns what is closed at the end of the load that callers of a key wait for, or nil.
func (c *Cache[K, V]) loading(name string) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()

	if f := c.flights[flightID{name: name}]; f != nil && !f.finished && f.waiters > 0 {
		return f.done
	}
	return nil
}

// readShared reads a key by the next request that this process sends for it. It leaves failures to an ordinary read.
func (c *Cache[K, V]) readShared(ctx context.Context, k *nearcache.Key, name string, began time.Time, reply *Reply) (ok bool) {
	if !c.asksNear(k) {
		return false
	}

	e := k.Share(c.loading(name))
	if e == nil {
		return false
	}
	if replied, _ := e.Await(ctx, began); !replied {
		return false
	}

	reply.Node = e.Result().Addr
	reply.Data, ok = e.Data()

	return ok
}

// agedAnswer is what a cache keeps with a hot key that is allowed an age.
type agedAnswer[K comparable, V any] struct {
	cache *Cache[K, V]
	tick  uint64 // before its read
	answer
}

func (c *Cache[K, V]) ageOf(k *nearcache.Key) time.Duration {
	return min(k.AllowedAge(c.HotAge), c.TTL)
}

func (c *Cache[K, V]) fromAged(k *nearcache.Key, name string, r *Result[V]) bool {
	a, ok := k.Recall(c.ageOf(k)).(*agedAnswer[K, V])
	if !ok || a.cache != c || c.rt.tags.invalidatedAfter(a.tags, a.tick) || c.rt.ctx.Err() != nil {
		return false
	}

	*r = c.decode(name, a.answer)
	return true
}

// renewAged reads at the owner, since the lag of any cache on the way would add to the age.
func (c *Cache[K, V]) renewAged(ctx context.Context, k *nearcache.Key, key K, name string, call *Call[K, V], began moment, r *Result[V]) {
	var reply Reply
	if c.needsReplica(ctx, k) || !c.readShared(ctx, k, name, began.time, &reply) {
		reply = c.rt.read(ctx, name, began.time, Leeway{Replica: c.replicaAge(ctx)})
	}
	c.resolve(ctx, key, name, call, began, &reply, k, r)
}

// keepAged keeps the answer to q if its key is allowed an age, and the answer was current when q began.
func (c *Cache[K, V]) keepAged(q *request[K, V], a *answer) {
	current := a.source == FromCluster || a.source == FromLoader || a.source == FromNegative
	if q.aged == nil || !current || a.err != nil || a.unkept || (a.absent && c.NegativeTTL < 0) {
		return
	}

	kept := &agedAnswer[K, V]{c, q.began.tick, *a}
	kept.source = FromNear
	if a.absent {
		kept.source = FromNegative
	}
	q.aged.Keep(kept, cap(a.data)+memoryOverhead, q.began.time)
}
