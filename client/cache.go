package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// Cache holds values of one type in front of their origin, usually a database. It is
// safe for concurrent use and ends with its Client.
//
// Change the origin first, then call Invalidate. A Get that begins after Invalidate has
// returned nil, in any process, never sees a value whose load began before. docs/develop/sdk.md
// lists the exceptions: MaxStale and ServeStale during failures,
// crashes with replicas, split clusters, and hot keys, where other processes
// are allowed to answer them from memory (see [Near]).
type Cache[K comparable, V any] struct {
	client *Client
	core   *loader.Cache[K, V]
	policy atomic.Pointer[Policy]
}

// NewCache returns a typed cache on c. It sends nothing. Errors: all invalid options at
// once (ErrConfig), ErrClosed.
func NewCache[K comparable, V any](c *Client, o CacheOptions[K, V]) (*Cache[K, V], error) {
	if c == nil {
		return nil, fmt.Errorf("%w: NewCache needs a Client from Open", ErrConfig)
	}
	if c.closed.Load() {
		return nil, ErrClosed
	}
	cache := &Cache[K, V]{client: c}
	cache.policy.Store(&o.Policy)
	config, fault := o.config(c.hooks)
	config.Remember, config.Observe, config.Log = c.remember, c.observer(o.Name), c.log
	if c.nears[failover.Primary] != nil {
		config.Near, config.Clone = c.hotKey, o.Clone
		config.Failing = c.failing
		config.MayLag = nearcache.TypedMayLag
	}
	config.Decide = func(ctx context.Context, f loader.Failure) loader.Decision {
		return decide(ctx, c.policies.find(f.Key, *cache.policy.Load()), Failure(f))
	}
	config.HasPolicy = func(key string) bool { return c.policies.find(key, *cache.policy.Load()) != nil }
	config.Fresh = nearcache.IsFresh
	config.AskedFresh = nearcache.AskedFresh
	var err error
	cache.core, err = loader.New(c.loads, config)
	if err = errors.Join(err, fault); err != nil {
		return nil, err
	}
	return cache, nil
}

// Source says where an answer came from. Later releases may add sources.
type Source string

// The sources of answers.
const (
	SourceCluster  Source = "cluster"  // the key's owner
	SourceNear     Source = "near"     // this process's near cache
	SourceCopy     Source = "copy"     // a replica, by MaxStale, because the owner did not answer
	SourceLoader   Source = "loader"   // the origin
	SourceStale    Source = "stale"    // an old value, by MaxStale, StaleIfError or ServeStale
	SourceNegative Source = "negative" // a cached ErrNotFound
)

// Item is a value with its provenance.
type Item[V any] struct {
	Value  V
	Source Source
	Age    time.Duration // since it was loaded or set
}

// Get returns the value of key, loading it on a miss. Every caller gets a value of its
// own. Errors: ErrNotFound if the origin has no such row (without a Loader: on a miss);
// the loader's error; ErrOverloaded; the cluster's error, if the Policy allows no load.
func (c *Cache[K, V]) Get(ctx context.Context, key K) (V, error) {
	if len(c.client.hooks) == 0 {
		r := c.core.Get(ctx, key)
		return r.Value, r.Err
	}
	r := c.read(ctx, "get", key, c.core.Get)
	return r.Value, r.Err
}

// Fetch is Get with the source and age of the answer, which ErrNotFound has too.
func (c *Cache[K, V]) Fetch(ctx context.Context, key K) (Item[V], error) {
	r := c.read(ctx, "get", key, c.core.Get)
	item := Item[V]{Value: r.Value, Source: sources[r.Source]}
	if item.Source != "" {
		item.Age = max(time.Since(r.Written), 0)
	}
	return item, r.Err
}

// Peek returns the cached value of key, or ErrNotFound. It never loads, and returns a
// failure of the cluster without asking the Policy.
func (c *Cache[K, V]) Peek(ctx context.Context, key K) (V, error) {
	r := c.read(ctx, "peek", key, c.core.Peek)
	return r.Value, r.Err
}

// Refresh loads key now, replaces the cached value and returns the new one. Readers get
// the old value meanwhile, and it stays if the load fails. If the cluster fails, Refresh
// returns that error and the key is deleted later, as after a failed Invalidate. If ctx ends
// first, the key is deleted.
func (c *Cache[K, V]) Refresh(ctx context.Context, key K) (V, error) {
	r := c.read(ctx, "refresh", key, func(ctx context.Context, key K) loader.Result[V] {
		if err := c.beforeUpdate(ctx, key); err != nil {
			return loader.Result[V]{Err: err}
		}
		return c.core.Refresh(ctx, key)
	})
	return r.Value, r.Err
}

// beforeUpdate deletes a key that has no value, if there is a standby. A cluster link can
// otherwise take the update for the refill of a value that it has just removed, and leave the other
// cluster's old value alone. Without a Loader, Set is how a cache is filled.
func (c *Cache[K, V]) beforeUpdate(ctx context.Context, keys ...K) error {
	if c.client.standby == nil || c.core.Load == nil {
		return nil
	}
	return c.core.InvalidateMissing(ctx, keys)
}

func (c *Cache[K, V]) read(ctx context.Context, op string, key K, read func(context.Context, K) loader.Result[V]) loader.Result[V] {
	ctx, span := c.client.hooks.start(ctx, c.core.Name, op, 1)
	r := read(ctx, key)
	span.end(sources[r.Source], r.Err)
	return r
}

// GetMany returns the values of the keys that exist. A BatchLoader loads the missing ones
// in one call for every 8192 keys. If some keys fail, the other values come with a
// *BatchError that names the failed ones as [Cache.Key] does.
func (c *Cache[K, V]) GetMany(ctx context.Context, keys ...K) (map[K]V, error) {
	return c.getMany(ctx, keys, nil)
}

func (c *Cache[K, V]) getMany(ctx context.Context, keys []K, call *loader.Call[K, V]) (map[K]V, error) {
	ctx, span := c.client.hooks.start(ctx, c.core.Name, "get_many", len(keys))
	keys = distinct(keys)
	results := c.core.GetMany(ctx, keys, call)
	values, failed := make(map[K]V, len(results)), map[string]error{}
	for i, r := range results {
		if r.Err == nil {
			values[keys[i]] = r.Value
		} else if r.Err != ErrNotFound {
			name, err := c.Key(keys[i])
			if err != nil {
				name = fmt.Sprintf("%s:%v", c.core.Name, keys[i])
			}
			failed[name] = r.Err
		}
	}
	var err error
	if len(failed) > 0 {
		err = &BatchError{Op: "GET", Total: len(keys), Failed: failed}
	}
	return values, span.end("", err)
}

func distinct[K comparable](keys []K) []K {
	seen := make(map[K]bool, len(keys))
	return slices.DeleteFunc(slices.Clone(keys), func(k K) bool {
		again := seen[k]
		seen[k] = true
		return again
	})
}

// Set stores a value; no load that is under way can overwrite it. If Set fails, for
// example with ErrTooLarge, the outdated value is deleted as after a failed Invalidate.
// Where several writers change one row, prefer Invalidate: their Sets may arrive in
// another order than their commits.
func (c *Cache[K, V]) Set(ctx context.Context, key K, value V) error {
	return c.SetWith(ctx, key, value, EntryOptions{})
}

// Invalidate deletes keys and keeps loads that are under way from storing their results.
// Deletes that fail are named by a *BatchError. Each matches ErrDeletePending if it is repeated in the
// background, or ErrDeleteLost if not; look for the latter first. Until a pending delete succeeds this
// Client does not read its key from the cluster, but others still may. See also [Client.Flush].
// The deletes are sent even if ctx has ended.
func (c *Cache[K, V]) Invalidate(ctx context.Context, keys ...K) error {
	ctx, span := c.client.hooks.start(ctx, c.core.Name, "invalidate", len(keys))
	keys = distinct(keys)
	failed, err := c.core.Invalidate(ctx, keys)
	return span.end("", batchError("DEL", len(keys), failed, err))
}

// Clear invalidates every key that begins with the cache's name and a colon. The cluster deletes
// them by prefix, whatever moves or is away, and waits up to a second for near caches. Where
// DELPREFIX is refused, as by Redis, Clear scans all keys of all nodes. It returns ErrUnavailable if a
// node is down, or if slots moved during a scan.
func (c *Cache[K, V]) Clear(ctx context.Context) error {
	ctx, span := c.client.hooks.start(ctx, c.core.Name, "clear", 0)
	return span.end("", c.core.Clear(ctx))
}

// Key returns the name of key in the cluster, such as "user:42". A DEL of that name from
// any Redis client invalidates the key.
func (c *Cache[K, V]) Key(key K) (string, error) { return c.core.StoredKey(key) }

// SetPolicy replaces CacheOptions.Policy and logs the change.
func (c *Cache[K, V]) SetPolicy(p Policy) {
	c.policy.Store(&p)
	c.client.log.Info("cache policy changed", "cache", c.core.Name, "policy", describe(p))
}
