package main

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/go-redis/cache/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	ttl       = time.Hour
	cacheName = "row"
	keyPrefix = cacheName + ":"
)

// store is a connected client. Keys begin with keyPrefix.
type store struct {
	get   func(ctx context.Context, key string) ([]byte, error)
	set   func(ctx context.Context, key string, value []byte) error
	close func() error
}

// setup is what an experiment gives a client. Zero values keep the client's defaults.
type setup struct {
	seeds   []string
	timeout time.Duration // of one request
	load    client.LoaderFunc[string, []byte]
}

type opener func(context.Context, setup) (store, error)

// contender is a client in one configuration.
type contender struct {
	name    string
	open    opener
	timeout time.Duration
}

func (c contender) connect(ctx context.Context, s setup) (store, error) {
	s.timeout = c.timeout
	return c.open(ctx, s)
}

func (s setup) sdk(ctx context.Context) (*client.Client, error) {
	return client.Open(ctx, client.Options{Seeds: s.seeds, Timeout: s.timeout, Logger: slog.New(slog.DiscardHandler)})
}

func rawSDK(ctx context.Context, s setup) (store, error) {
	c, err := s.sdk(ctx)
	if err != nil {
		return store{}, err
	}
	set := func(ctx context.Context, key string, v []byte) error { return c.Set(ctx, key, v, ttl) }
	return store{c.Get, set, c.Close}, nil
}

type cacheOptions = client.CacheOptions[string, []byte]

func typedSDK(o cacheOptions) opener {
	return func(ctx context.Context, s setup) (store, error) {
		c, err := s.sdk(ctx)
		if err != nil {
			return store{}, err
		}
		o.Name, o.TTL = cacheName, ttl
		o.Key = func(key string) string { return strings.TrimPrefix(key, keyPrefix) }
		if s.load != nil {
			o.Loader = s.load
		}
		rows, err := client.NewCache(c, o)
		if err != nil {
			return store{}, errors.Join(err, c.Close())
		}
		set := func(ctx context.Context, key string, v []byte) error { return rows.Set(ctx, key, v) }
		return store{rows.Get, set, c.Close}, nil
	}
}

// goRedis returns the plain client for one node, and the cluster client for more.
func (s setup) goRedis() redis.UniversalClient {
	o := &redis.UniversalOptions{Addrs: s.seeds, ContextTimeoutEnabled: s.timeout > 0}
	return redis.NewUniversalClient(o)
}

func rawGoRedis(_ context.Context, s setup) (store, error) {
	c := s.goRedis()
	return store{
		get:   func(ctx context.Context, key string) ([]byte, error) { return c.Get(ctx, key).Bytes() },
		set:   func(ctx context.Context, key string, v []byte) error { return c.Set(ctx, key, v, ttl).Err() },
		close: c.Close,
	}, nil
}

func rawRueidis(_ context.Context, s setup) (store, error) {
	o := rueidis.ClientOption{InitAddress: s.seeds}
	c, err := rueidis.NewClient(o)
	return store{
		get: func(ctx context.Context, key string) ([]byte, error) {
			return c.Do(ctx, c.B().Get().Key(key).Build()).AsBytes()
		},
		set: func(ctx context.Context, key string, v []byte) error {
			return c.Do(ctx, c.B().Set().Key(key).Value(rueidis.BinaryString(v)).Px(ttl).Build()).Error()
		},
		close: func() error {
			c.Close()
			return nil
		},
	}, err
}

// goRedisSingleflight is cache-aside as it is commonly written by hand.
func goRedisSingleflight(ctx context.Context, s setup) (store, error) {
	raw, err := rawGoRedis(ctx, s)
	var flights singleflight.Group
	get := func(ctx context.Context, key string) ([]byte, error) {
		if v, err := raw.get(ctx, key); err == nil {
			return v, nil
		}
		v, err, _ := flights.Do(key, func() (any, error) {
			v, err := s.load(ctx, key)
			if err == nil {
				_ = raw.set(ctx, key, v) // the caller gets its value anyway
			}
			return v, err
		})
		return v.([]byte), err
	}
	return store{get, raw.set, raw.close}, err
}

func goRedisCache(_ context.Context, s setup) (store, error) {
	c := s.goRedis()
	rows := cache.New(&cache.Options{Redis: c})
	return store{
		get: func(ctx context.Context, key string) (v []byte, err error) {
			err = rows.Once(&cache.Item{Ctx: ctx, Key: key, Value: &v, TTL: ttl,
				Do: func(*cache.Item) (any, error) { return s.load(ctx, key) }})
			return v, err
		},
		set: func(ctx context.Context, key string, v []byte) error {
			return rows.Set(&cache.Item{Ctx: ctx, Key: key, Value: v, TTL: ttl})
		},
		close: c.Close,
	}, nil
}

// fill stores n keys in the contender's format and returns them. It has a client of its
// own, so that the one that is measured starts without connections or remembered values.
func (c contender) fill(ctx context.Context, seeds []string, n int, value []byte) ([]string, error) {
	s, err := c.open(ctx, setup{seeds: seeds, timeout: setupLimit})
	if err != nil {
		return nil, err
	}
	defer s.close()
	keys := make([]string, n)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(64)
	for i := range keys {
		keys[i] = keyPrefix + strconv.Itoa(i)
		g.Go(func() error {
			return proc.Poll(ctx, setupLimit, func(ctx context.Context) error { return s.set(ctx, keys[i], value) })
		})
	}
	return keys, g.Wait()
}

// warm reads keys until each has been answered, which connects to their nodes.
func (s store) warm(ctx context.Context, keys []string) error {
	return proc.Poll(ctx, setupLimit, func(ctx context.Context) error {
		for ; len(keys) > 0; keys = keys[1:] {
			if _, err := s.get(ctx, keys[0]); err != nil {
				return err
			}
		}
		return nil
	})
}
