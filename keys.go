package ringcache

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

const (
	maxRemoving = 64                               // requests that one Remove has under way to other nodes
	maxTTL      = math.MaxInt64 - time.Millisecond // can be rounded up without overflow
)

// Fresh returns a context whose reads go to the key's owner, past the near cache and the hot
// caches of groups. The context of a LoadFunc is one.
func Fresh(ctx context.Context) context.Context { return nearcache.Fresh(ctx) }

// AllowNear returns a context in which Get and MGet may answer a hot key of another node
// from the near cache. Fresh prevails.
func AllowNear(ctx context.Context) context.Context { return nearcache.Allow(ctx) }

// Get returns a copy of the value of a key, or ErrNotFound. The value is never older than an
// acknowledged write, unless that was allowed for a hot key; see Options.NearPlain.
func (r *Node) Get(ctx context.Context, key string) ([]byte, error) { return r.n.Get(ctx, key) }

// Set stores a copy of the value. With a ttl of 0 it stays until it is evicted or
// removed. Other TTLs are rounded up to milliseconds, and a negative one is ErrConfig.
// Other errors are ErrTooLarge, ErrNoMemory and ErrUnavailable.
func (r *Node) Set(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	return r.n.Set(ctx, key, value, min(ttl, maxTTL))
}

// MGet returns the values of the keys in order: nil for a missing key, an empty slice for
// an empty value. The keys may be in any slots. If an owner does not answer, its keys
// are nil and the error wraps ErrUnavailable; the other values are still valid. They are
// as current as those of Get.
//
// MGet, Remove and Expire have the same form in the packages client and local.
func (r *Node) MGet(ctx context.Context, keys ...string) ([][]byte, error) {
	values := make([][]byte, len(keys))
	if err := ctx.Err(); err != nil {
		return values, err
	}
	found, err := r.n.GetMany(ctx, keys...)
	for i, key := range keys {
		value, ok := found[key]
		if ok && value == nil {
			value = []byte{}
		}
		values[i] = value
	}
	return values, err
}

// Remove deletes the keys and returns how many of them existed. The keys may be in any
// slots. It is not atomic: after an error, some of the keys may remain.
func (r *Node) Remove(ctx context.Context, keys ...string) (int, error) {
	var removed atomic.Int64
	var first error
	for batch := range slices.Chunk(keys, maxRemoving) {
		if err := ctx.Err(); err != nil {
			return int(removed.Load()), cmp.Or(first, err)
		}
		faults := make([]error, len(batch))
		remove := func(i int) {
			var existed bool
			existed, faults[i] = r.n.Delete(ctx, batch[i])
			if existed {
				removed.Add(1)
			}
		}
		var wg sync.WaitGroup
		for i, key := range batch {
			if r.n.Serving(ring.SlotString(key)) {
				remove(i)
			} else {
				wg.Go(func() { remove(i) }) // ends with its request
			}
		}
		wg.Wait()
		first = cmp.Or(first, cmp.Or(faults...))
	}
	return int(removed.Load()), first
}

// Expire gives a key a new TTL and reports whether the key exists. A ttl of 0 removes
// the TTL, and a negative one is ErrConfig.
func (r *Node) Expire(ctx context.Context, key string, ttl time.Duration) (bool, error) {
	err := r.n.Touch(ctx, key, min(ttl, maxTTL))
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Incr atomically adds delta to a counter and returns the sum. A missing key counts as 0,
// and the TTL stays. The error is ErrNotInteger if the value is not a 64-bit integer or
// the sum would overflow.
func (r *Node) Incr(ctx context.Context, key string, delta int64) (int64, error) {
	return r.n.Incr(ctx, key, delta)
}
