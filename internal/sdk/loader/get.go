package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// maxBatch is how many keys of a GetMany are loaded together.
const maxBatch = 8192

// Result is the outcome of a read. Err is ErrNotFound if there is no value.
type Result[V any] struct {
	Value   V
	Source  Event
	Written time.Time
	Err     error
}

// answer is a Result with its value encoded. Callers share it, and each decodes a
// value of its own. The bytes of data never change: decoded strings point into them.
type answer struct {
	data     []byte
	absent   bool
	unstored bool // a failure of the cluster kept it from being stored
	unkept   bool // it is not meant to be cached
	source   Event
	written  time.Time
	basis    time.Time // if it is old or derived, when it was last known to be current
	node     string    // that had it or failed; "" if unknown
	label    string    // the cache's Version
	tags     tagList
	loose    *any // the value itself, if it cannot be encoded
	err      error
}

// request is one caller's wish for one key.
type request[K comparable, V any] struct {
	flightID
	key       K
	call      *Call[K, V]
	began     moment
	seen      lookup
	value     V              // of seen
	flight    *flight[K, V]  // that it waits for
	patience  time.Duration  // see answerOld
	reluctant bool           // it takes an old value only as a last resort
	strict    bool           // it has been offered a derived value that is too old for it
	aged      *nearcache.Key // keeps the answer, if set
	result    Result[V]

	// replicaAge is Leeway.Replica for all reads of the request. It is 0 in those of a flight, whose answer
	// also goes to callers that accept no replica. Requests that are inspected together have the same.
	replicaAge time.Duration
}

// Get returns the value of a key, and loads it if need be.
func (c *Cache[K, V]) Get(ctx context.Context, key K) Result[V] { return c.GetWith(ctx, key, &c.own) }

// GetWith is Get with the caller's own loader.
func (c *Cache[K, V]) GetWith(ctx context.Context, key K, call *Call[K, V]) (r Result[V]) {
	name, err := c.StoredKey(key)
	r.Err = err
	if err == nil {
		c.GetStored(ctx, key, name, call, &r)
	}
	return r
}

// GetStored is GetWith for a caller that has the StoredKey; call may be nil. It keeps its frame small: many
// callers wait here at once, and the size of their stacks is much of what a hit costs.
func (c *Cache[K, V]) GetStored(ctx context.Context, key K, name string, call *Call[K, V], r *Result[V]) {
	if call == nil {
		call = &c.own
	}
	began := c.rt.now()
	if k := c.hotKey(ctx, name); k != nil {
		if c.getHot(ctx, k, key, name, call, &began, r) {
			return
		}
	} else if c.keepsHot(call) && !c.Fresh(ctx) && c.fromMemory(name, began, r) {
		return
	}
	reply := c.rt.read(ctx, name, began.time, Leeway{Near: true, Replica: c.replicaAge(ctx)})
	if !c.usualHit(name, call, &began, &reply, r) {
		c.resolve(ctx, key, name, call, began, &reply, nil, r)
	}
}

// fromMemory answers for a key that is read often.
func (c *Cache[K, V]) fromMemory(name string, began moment, r *Result[V]) bool {
	m, ok := c.recall(name)
	if !ok || !m.hot() || began.time.Sub(m.confirmed) >= c.HotTTL || c.rt.ctx.Err() != nil {
		return false
	}
	// The monotonic clock stands still on a suspended machine, whose copies a writer takes to have run out.
	if time.Duration(began.time.UnixNano()-m.confirmed.UnixNano()) >= c.HotTTL {
		return false
	}
	m.source = FromNear
	*r = c.decode(name, m.answer)
	return true
}

// usualHit is resolve for the usual reply: a fresh, uncompressed value without tags, from an owner
// that has not failed lately.
func (c *Cache[K, V]) usualHit(name string, call *Call[K, V], began *moment, reply *Reply, r *Result[V]) bool {
	e, err := parseEnvelope(reply.Data) // not c.parse, which would copy the envelope once more
	if c.Plain {
		e, err = parsePlain(reply.Data, began.time)
	}
	if err != nil || reply.Copy || e.kind != kindValue || e.compression != Uncompressed || e.tags != nil || string(e.label) != c.Version {
		return false
	}
	if c.rt.outages.wary(began.time) || c.rt.suspects.Has(name) {
		return false
	}
	r.Source, r.Written = FromCluster, time.UnixMilli(int64(e.written))
	if c.stateAt(&e, r.Written, began.time) != fresh {
		return false
	}

	// The bytes of the reply go either to the memory of last known values or to the caller, never to both.
	keep := c.remembers(call) && !c.confirm(e.version, began)
	if c.Adopt != nil && !keep {
		r.Value = c.Adopt(e.body)
	} else if r.Value, err = c.Decode(e.body); err != nil {
		return false
	}
	if keep {
		c.keep(name, &answer{data: e.body, source: FromCluster, written: r.Written, node: reply.Node, label: c.Version}, e.version, began)
	}

	c.note(FromCluster, name, nil)
	return true
}

// remember makes a hit the key's last known answer.
func (c *Cache[K, V]) remember(name string, a *answer, version uint64, began *moment) {
	if !c.confirm(version, began) {
		c.keep(name, a, version, began)
	}
}

// confirm notes a read of a version, and tells whether that is enough because the memory has it. If not, call keep.
func (c *Cache[K, V]) confirm(version uint64, began *moment) bool {
	return c.HotTTL <= 0 && !c.Plain && c.rt.memory.confirmedRecently(version, *began)
}

func (c *Cache[K, V]) keep(name string, a *answer, version uint64, began *moment) {
	c.rt.memory.put(name, a, version, *began)
	c.heard(a.node, began.time)
}

// resolve turns the cluster's reply into the result of a Get.
func (c *Cache[K, V]) resolve(ctx context.Context, key K, name string, call *Call[K, V], began moment, reply *Reply, aged *nearcache.Key, r *Result[V]) {
	q := request[K, V]{aged: aged, replicaAge: c.replicaAge(ctx)}
	q.key, q.name, q.call, q.began = key, name, call, began
	c.inspect(ctx, &q, reply)
	if q.seen.state == aging {
		c.prefetch(ctx, new(q))
	}
	if q.seen.hit() {
		c.keepAged(&q, &q.seen.answer)
		*r = c.result(name, &q.seen.answer, q.value)
		return
	}
	miss := new(q) // only a miss allocates
	c.await(ctx, miss)
	*r = miss.result
}

// Peek is Get without loads and without the policy.
func (c *Cache[K, V]) Peek(ctx context.Context, key K) Result[V] {
	q := request[K, V]{replicaAge: c.replicaAge(ctx)}
	err := c.read(ctx, key, &q)
	if err = cmp.Or(err, q.seen.err); err != nil {
		return Result[V]{Err: err}
	}
	if q.seen.hit() {
		return c.result(q.name, &q.seen.answer, q.value)
	}
	if a, ok := c.filling(q.flightID, q.seen.version); ok {
		return c.decode(q.name, a)
	}
	if q.seen.state == leased { // the fill may have ended between the two looks
		if c.read(ctx, key, &q) == nil && q.seen.hit() {
			return c.result(q.name, &q.seen.answer, q.value)
		}
	}
	return Result[V]{Err: errs.ErrNotFound}
}

// Refresh loads a key whatever the cache holds, and returns once the old value is gone.
func (c *Cache[K, V]) Refresh(ctx context.Context, key K) Result[V] {
	name, err := c.StoredKey(key)
	if c.Load == nil {
		err = fmt.Errorf("%w: cache %s has no Loader to refresh with", errs.ErrConfig, c.Name)
	}
	if err != nil {
		return Result[V]{Err: err}
	}
	q := &request[K, V]{flightID: flightID{name, true}, key: key, call: &c.own, began: c.rt.now()}
	c.await(ctx, q)
	if ctx.Err() != nil && errors.Is(q.result.Err, ctx.Err()) {
		c.remove(ctx, []string{name}) // repeated if it fails
	}
	q.result.Err = cmp.Or(q.result.Err, c.removeLater([]string{name}))
	return q.result
}

// GetMany is Get for many keys, with results in their order. call may be nil.
func (c *Cache[K, V]) GetMany(ctx context.Context, keys []K, call *Call[K, V]) []Result[V] {
	call = cmp.Or(call, &c.own)
	all, began := make([]request[K, V], len(keys)), c.rt.now()
	replicaAge := c.replicaAge(ctx)
	var valid, old, misses []*request[K, V]
	for i, key := range keys {
		q := &all[i]
		q.key, q.call, q.began = key, call, began
		q.replicaAge = replicaAge
		q.name, q.result.Err = c.StoredKey(key)
		if q.result.Err == nil {
			valid = append(valid, q)
		}
	}
	valid, names := c.manyFromNear(ctx, valid)
	mayLag := !slices.ContainsFunc(valid, func(q *request[K, V]) bool { return q.aged != nil }) // see renewAged
	c.inspectAll(ctx, valid, c.rt.readAll(ctx, names, Leeway{Near: mayLag, Replica: replicaAge}))
	for _, q := range valid {
		if !q.seen.hit() {
			misses = append(misses, q)
			continue
		}
		c.keepAged(q, &q.seen.answer)
		q.result = c.result(q.name, &q.seen.answer, q.value)
		if q.seen.state == aging {
			old = append(old, q)
		}
	}
	for batch := range slices.Chunk(old, maxBatch) {
		c.prefetch(ctx, batch...)
	}
	for batch := range slices.Chunk(misses, maxBatch) {
		c.await(ctx, batch...)
	}
	results := make([]Result[V], len(keys))
	for i := range all {
		results[i] = all[i].result
	}
	return results
}

// read looks a key up. A failure of the cluster is a state, not an error.
func (c *Cache[K, V]) read(ctx context.Context, key K, q *request[K, V]) (err error) {
	if q.name, err = c.StoredKey(key); err != nil {
		return err
	}
	q.key, q.call, q.began = key, &c.own, c.rt.now()
	r := c.rt.read(ctx, q.name, q.began.time, Leeway{Replica: q.replicaAge})
	c.inspect(ctx, q, &r)
	return nil
}

// decode gives a caller its own value of a shared answer.
func (c *Cache[K, V]) decode(name string, a answer) Result[V] {
	var value V
	if a.err != nil {
		return Result[V]{Err: a.err}
	}
	if a.loose != nil {
		value, _ = (*a.loose).(V)
		if c.Clone != nil {
			value = c.Clone(value)
		}
	} else if !a.absent {
		var err error
		if value, err = c.Decode(a.data); err != nil {
			return Result[V]{Err: fmt.Errorf("decode %.64q: %w", name, err)}
		}
	}
	return c.result(name, &a, value)
}

func (c *Cache[K, V]) result(name string, a *answer, value V) Result[V] {
	c.note(a.source, name, nil)
	r := Result[V]{Value: value, Source: a.source, Written: a.written}
	if a.absent {
		r.Err = errs.ErrNotFound
	}
	return r
}
