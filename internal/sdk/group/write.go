package group

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/sdk/loader"
)

// Each change of a group goes to the key's owner first, and then to the hot caches of the members. In the
// other order, a member could fetch the old value again in between.

// Set stores a value.
func (g *Group) Set(ctx context.Context, key string, value []byte) error {
	if err := g.Cache.Set(ctx, key, value, loader.Entry{}); err != nil {
		return err
	}

	name, _ := g.Cache.StoredKey(key) // Set has refused an invalid key

	return g.copies.recall(ctx, []string{name})
}

// Invalidate deletes keys. Those whose delete has failed are recalled when it is repeated.
func (g *Group) Invalidate(ctx context.Context, keys []string) error {
	failed, err := g.Cache.Invalidate(ctx, keys)
	faults := slices.AppendSeq([]error{err}, maps.Values(failed))

	var deleted []string
	for _, key := range keys {
		name, invalid := g.Cache.StoredKey(key)
		if (invalid == nil) && (failed[name] == nil) {
			deleted = append(deleted, name)
		}
	}

	if len(deleted) > 0 {
		// The origin has changed even if the caller has given up, so the members are told all the same.
		lasting, cancel := outlast(ctx, 2*DefaultHotTTL)
		defer cancel()
		faults = append(faults, g.copies.recall(lasting, deleted))
	}

	return errors.Join(faults...)
}

// outlast returns a context that ends so long after ctx.
func outlast(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(by, cancel) })

	return lasting, func() {
		stop()
		cancel()
	}
}

// Clear deletes all keys. One that fails may have deleted some, so the members are told in any case.
func (g *Group) Clear(ctx context.Context) error {
	err := g.Cache.Clear(ctx)

	return errors.Join(err, g.copies.recall(ctx, nil))
}

// Drop forgets what this node keeps of keys that another member has changed, and returns HotTTL. They are
// given as stored; no keys stand for all.
func (g *Group) Drop(names []string) time.Duration {
	// The near cache goes first, because its hits are copied into the hot cache.
	near := g.node.Near()
	if len(names) == 0 {
		near.WroteAll()
		g.Cache.ForgetAll()
	}

	for _, name := range names {
		near.Filled(name) // which spares an answer that HotAge allows
		g.Cache.Forget(name)
	}

	return max(g.Cache.HotTTL, 0)
}
