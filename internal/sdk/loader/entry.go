package loader

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// Entry mirrors client.EntryOptions.
type Entry struct {
	TTL  time.Duration
	Tags []string
}

// with returns e as a later word changes it: the TTL is replaced, and tags are added.
func (e Entry) with(later Entry) Entry {
	return Entry{TTL: cmp.Or(later.TTL, e.TTL), Tags: slices.Concat(e.Tags, later.Tags)}
}

// Call is how a read gets its missing keys.
type Call[K comparable, V any] struct {
	Load     func(context.Context, K) (V, error)         // nil: never loads
	LoadMany func(context.Context, []K) (map[K]V, error) // optional
	OnlyMany bool                                        // LoadMany is for single keys, too
	// Delegate, if set, gets a missing value from another process, which also stores
	// it. After ErrNoDelegate this one loads. Such a Call must live as long as its cache.
	Delegate func(context.Context, K) ([]byte, error)
	Entry
}

// entryOf returns what is known of a key's entry before its value.
func (c *Cache[K, V]) entryOf(key K, given Entry) Entry {
	if c.Tags == nil {
		return given
	}
	return Entry{Tags: c.Tags(key)}.with(given)
}

// validate sorts the tags of e, which becomes the caller's own, and checks it.
func (c *Cache[K, V]) validate(e Entry) (Entry, error) {
	e.TTL, e.Tags = min(e.TTL, maxLife), slices.Compact(slices.Sorted(slices.Values(e.Tags)))
	switch {
	case len(e.Tags) > 0 && c.Plain:
		return e, fmt.Errorf("%w: an entry in the plain format cannot have tags", errs.ErrConfig)
	case len(e.Tags) > maxTags:
		return e, fmt.Errorf("%w: the entry has %d tags, limit %d", errs.ErrConfig, len(e.Tags), maxTags)
	}
	for _, tag := range e.Tags {
		if err := checkTag(tag); err != nil {
			return e, err
		}
	}
	return e, nil
}

// remarks are what a running loader has said about its entries.
type remarks struct {
	nameOf func(key any) (string, bool)

	mu     sync.Mutex
	all    Entry
	byName map[string]Entry
}

// Describe lets the loader of ctx set options of all its entries, and DescribeKey those of one. They
// return false if ctx is not that of a running loader, or the key is not of its type.
func Describe(ctx context.Context, e Entry) bool {
	a := ancestorOf(ctx)
	if a == nil || a.rt == nil || a.ended.Load() {
		return false
	}
	a.remarks.mu.Lock()
	defer a.remarks.mu.Unlock()
	a.remarks.all = a.remarks.all.with(e)
	return true
}

// DescribeKey is Describe for one key of a batch.
func DescribeKey(ctx context.Context, key any, e Entry) bool {
	a := ancestorOf(ctx)
	if a == nil || a.rt == nil || a.ended.Load() {
		return false
	}
	r := &a.remarks
	name, ok := r.nameOf(key)
	if !ok || !a.names[name] {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byName == nil {
		r.byName = map[string]Entry{}
	}
	r.byName[name] = r.byName[name].with(e)
	return true
}

func (r *remarks) about(name string) Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all.with(r.byName[name])
}

func (c *Cache[K, V]) nameOf(key any) (string, bool) {
	k, ok := key.(K)
	if !ok {
		return "", false
	}
	name, err := c.StoredKey(k)
	return name, err == nil
}
