package local

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// MGet, Remove and Expire have the same form on Bytes, ringcache.Node and client.Client, so
// one interface fits all three. Here they never wait: the context is checked once, at the start.

// MGet returns copies of the values of keys, in order: nil for a missing key, and an empty
// slice that is not nil for an empty value. Errors: ErrClosed, and that of ctx.
func (c *Bytes) MGet(ctx context.Context, keys ...string) ([][]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	values := make([][]byte, len(keys))
	for i, key := range keys {
		value, _, err := c.e.GetKey([]byte(key), []byte{})
		if err == nil {
			values[i] = value
		} else if !errors.Is(err, errs.ErrNotFound) {
			return nil, err
		}
	}
	return values, nil
}

// Remove deletes keys and returns how many of them existed. Errors: ErrClosed, and that of ctx.
func (c *Bytes) Remove(ctx context.Context, keys ...string) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	removed := 0
	for _, key := range keys {
		found, err := c.e.DeleteKey([]byte(key))
		if err != nil {
			return removed, err
		}
		if found {
			removed++
		}
	}
	return removed, nil
}

// Expire gives key a new TTL and reports whether the key exists. A ttl of 0 removes the TTL;
// others are rounded up to milliseconds. Errors: ErrConfig for a negative ttl, ErrNoMemory if
// the cache is full and may not evict, ErrClosed, and that of ctx.
func (c *Bytes) Expire(ctx context.Context, key string, ttl time.Duration) (bool, error) {
	if ttl < 0 {
		return false, fmt.Errorf("local: %w: time to live %v is negative; 0 means none", ErrConfig, ttl)
	}
	if err := ctx.Err(); err != nil {
		return false, err
	}
	k := []byte(key)
	t, err := c.e.LockKey(k)
	if err != nil {
		return false, err
	}
	defer t.Unlock()
	t.BeginUse()
	done := t.SetDeadline(k, deadline(t, ttl))
	if !done && t.Has(k) {
		return false, fmt.Errorf("local: %w: no room to store the new time to live; remove keys or raise the limit", ErrNoMemory)
	}
	return done, nil
}

// MGet returns the values of keys in order, nil for a missing key. Its errors are those of
// Bytes.MGet and of the codecs.
func (c *Cache[K, V]) MGet(ctx context.Context, keys ...K) ([]*V, error) {
	names, err := c.encodeKeys(keys...)
	if err != nil {
		return nil, err
	}
	encoded, err := c.b.MGet(ctx, names...)
	if err != nil {
		return nil, err
	}
	values := make([]*V, len(keys))
	for i, b := range encoded {
		if b == nil {
			continue
		}
		v, err := c.value.Decode(b)
		if err != nil {
			return nil, fmt.Errorf("local: decode the value: %w", err)
		}
		values[i] = &v
	}
	return values, nil
}

// Remove is Bytes.Remove. If a key cannot be encoded, nothing is removed.
func (c *Cache[K, V]) Remove(ctx context.Context, keys ...K) (int, error) {
	names, err := c.encodeKeys(keys...)
	if err != nil {
		return 0, err
	}
	return c.b.Remove(ctx, names...)
}

// Expire is Bytes.Expire.
func (c *Cache[K, V]) Expire(ctx context.Context, key K, ttl time.Duration) (bool, error) {
	names, err := c.encodeKeys(key)
	if err != nil {
		return false, err
	}
	return c.b.Expire(ctx, names[0], ttl)
}

func (c *Cache[K, V]) encodeKeys(keys ...K) ([]string, error) {
	names := make([]string, len(keys))
	for i, key := range keys {
		s, err := c.encodeKey(key)
		if err != nil {
			return nil, err
		}
		names[i] = string(s.key)
		c.done(s)
	}
	return names, nil
}
