package loader

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// rememberEvery is how often hits in the near cache renew the last known value.
const rememberEvery = 100 * time.Millisecond

// opened is what a cache has made of an entry of the near cache.
type opened[K comparable, V any] struct {
	cache      *Cache[K, V]
	envelope   envelope
	seen       lookup
	value      V            // with Config.Clone
	remembered atomic.Int64 // Unix nanoseconds
}

func (c *Cache[K, V]) hotKey(ctx context.Context, name string) *nearcache.Key {
	if c.Near == nil || c.rt.deletes.Has(name) || c.rt.suspects.Has(name) {
		return nil
	}
	return c.Near(ctx, name)
}

// asksNear tells whether requests for a hot key go through the near cache.
func (c *Cache[K, V]) asksNear(k *nearcache.Key) bool {
	return !k.Own() && (c.Failing == nil || !c.Failing(k))
}

func (c *Cache[K, V]) mayLag(ctx context.Context, k *nearcache.Key) bool {
	return (c.MayLag == nil) || c.MayLag(ctx, k)
}

// nearEntry returns a key's entry, or nil for an ordinary read. Unless it is cached, it is being fetched.
func (c *Cache[K, V]) nearEntry(ctx context.Context, k *nearcache.Key) (e *nearcache.Entry, cached bool) {
	if (k == nil) || !c.mayLag(ctx, k) {
		return nil, false
	}
	e = k.Cached()
	if e != nil || !c.asksNear(k) {
		return e, e != nil
	}
	return k.Fetch(), false
}

// fromNear waits for an entry and answers from it if it can. If a server has answered, a read that
// follows gets its full time; otherwise only the rest.
func (c *Cache[K, V]) fromNear(ctx context.Context, key K, name string, call *Call[K, V], e *nearcache.Entry, cached bool, began *moment, r *Result[V]) bool {
	if !cached {
		replied, good := e.Await(ctx, began.time)
		if replied {
			began.time = time.Now()
		}
		if !good {
			return false
		}
	}
	data, ok := e.Data()
	if !ok || c.HotTTL > 0 && e.Age() >= c.HotTTL {
		return false
	}
	if data == nil && call.Load == nil {
		c.rt.memory.drop(name)
		r.Err = errs.ErrNotFound
		return true
	}
	o := c.open(ctx, e, data, began.time)
	if o == nil {
		began.time = time.Now()
		return false
	}
	seen := o.seen
	if !seen.absent {
		seen.state = c.stateAt(&o.envelope, seen.written, began.time)
	}
	value, err := o.own()
	if err != nil || !seen.hit() {
		return false
	}
	if seen.tags != nil && !c.nearTagsHold(ctx, seen.tags) {
		began.time = time.Now()
		return false
	}
	if seen.state == aging {
		c.prefetch(ctx, &request[K, V]{flightID: flightID{name: name}, key: key, call: call, began: *began, seen: seen})
	}
	if now := began.time.UnixNano(); c.remembers(call) && time.Duration(now-o.remembered.Load()).Abs() >= rememberEvery {
		o.remembered.Store(now)
		c.rt.memory.put(name, &o.seen.answer, seen.version, moment{began.tick, began.time.Add(-e.Age())})
	}
	if cached && !seen.absent {
		seen.source = FromNear
	}
	*r = c.result(name, &seen.answer, value)
	return true
}

// open unpacks an entry, once for all its later readers. It returns nil unless that gives a hit.
func (c *Cache[K, V]) open(ctx context.Context, e *nearcache.Entry, data []byte, now time.Time) *opened[K, V] {
	if o, ok := e.Memo().(*opened[K, V]); ok && o.cache == c {
		return o
	}
	o := &opened[K, V]{cache: c, seen: lookup{raw: data}}
	var err error
	if o.envelope, err = c.parse(data, now); err != nil || c.unpack(ctx, &o.seen, now, 0) != nil || !o.seen.hit() {
		return nil
	}
	size := memoryOverhead
	if len(o.seen.data) != len(o.envelope.body) { // decompressed, or put together from parts
		size += cap(o.seen.data)
	}
	if c.Clone != nil && !o.seen.absent {
		if o.value, err = c.Decode(o.seen.data); err != nil {
			return nil
		}
		size += 2 * len(o.seen.data) // an estimate
	}
	e.SetMemo(o, size)
	return o
}

// own returns a value that belongs to the caller.
func (o *opened[K, V]) own() (value V, err error) {
	switch {
	case o.seen.absent:
		return value, nil
	case o.cache.Clone != nil:
		return o.cache.Clone(o.value), nil
	}
	return o.cache.Decode(o.seen.data)
}

// manyFromNear answers the requests that the near cache has a value for, and returns the others
// with their names. It waits for no fetch, so a batch takes no longer than without it.
func (c *Cache[K, V]) manyFromNear(ctx context.Context, all []*request[K, V]) (rest []*request[K, V], names []string) {
	rest = all[:0]
	for _, q := range all {
		answered := false
		if k := c.hotKey(ctx, q.name); k != nil && c.ageOf(k) > 0 {
			q.aged = k
			answered = c.fromAged(k, q.name, &q.result)
		} else if e, cached := c.nearEntry(ctx, k); cached {
			answered = c.fromNear(ctx, q.key, q.name, q.call, e, true, &q.began, &q.result)
		}
		if !answered {
			rest, names = append(rest, q), append(names, q.name)
		}
	}
	return rest, names
}
