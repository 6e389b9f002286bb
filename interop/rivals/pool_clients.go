package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// poolNames are in the order of their lanes.
var poolNames = []string{"proxy", "SDK"}

// openPools connects the pools to a cluster that is filled. closePools must follow, also after an error.
func (r *run) openPools(ctx context.Context) error {
	if r.Workers == 0 {
		return nil
	}

	for i, open := range []func(context.Context) (poolCache, error){r.openProxy, r.openSDK} {
		cache, err := open(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", poolNames[i], err)
		}

		lane := r.lanes() - len(poolNames) + i
		r.pools = append(r.pools, &pool{setting: r.setting, name: poolNames[i], lane: lane, cache: cache, rows: r.app.rows, version: firstVersion})
	}

	return r.inspect(ctx, r.agePools)
}

func (r *run) closePools() {
	for _, p := range r.pools {
		p.cache.close()
	}
}

// agePools deletes as many of the pools' rows as are absent in the long run: those whose last request was a change.
// The loads of peace would otherwise rise for hours, and be no measure for an event.
func (r *run) agePools(ctx context.Context, client *redis.ClusterClient, _ *period) error {
	random := rand.New(rand.NewPCG(r.Seed, r.Seed))
	pipeline := client.Pipeline()

	for number := range r.Rows {
		if r.belongsToPool(number) && random.Float64() < changeShare {
			pipeline.Del(ctx, r.app.rows.key(number))
		}
		if pipeline.Len() == batchSize || number == r.Rows-1 {
			if err := execute(ctx, pipeline); err != nil {
				return err
			}
		}
	}

	return nil
}

// viaProxy is a client that knows no cluster and repeats nothing.
type viaProxy struct{ client *redis.Client }

func (r *run) openProxy(ctx context.Context) (poolCache, error) {
	if err := r.startProxy(ctx); err != nil {
		return nil, err
	}

	return viaProxy{redis.NewClient(&redis.Options{
		Addr:        machines.ProxyAddr,
		Password:    machines.Password,
		Protocol:    2,
		PoolSize:    r.Workers,
		MaxRetries:  -1,
		ReadTimeout: r.Timeout,
	})}, nil
}

func (v viaProxy) fetch(ctx context.Context, key string, load func() []byte) ([]byte, error) {
	value, err := v.client.Get(ctx, key).Bytes()
	if err == nil {
		return value, nil
	}
	if !errors.Is(err, redis.Nil) {
		return nil, err
	}

	value = load()
	return value, v.client.Set(ctx, key, value, 0).Err()
}

func (v viaProxy) remove(ctx context.Context, key string) error { return v.client.Del(ctx, key).Err() }

func (v viaProxy) close() { _ = v.client.Close() }

// viaSDK is a typed cache without MaxStale, which would hide failures behind old values.
type viaSDK struct {
	client *client.Client
	cache  *client.Cache[string, []byte]
}

func (r *run) openSDK(ctx context.Context) (poolCache, error) {
	c, err := client.Open(ctx, client.Options{Seeds: r.cluster.Addrs(), Password: machines.Password, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}

	// Plain lets it read the rows that go-redis has stored in the fill.
	cache, err := client.NewCache(c, client.CacheOptions[string, []byte]{Name: "row", TTL: lifetime * time.Second, SecondLook: true, Plain: true})
	if err != nil {
		_ = c.Close()
		return nil, err
	}

	return viaSDK{c, cache}, nil
}

func (v viaSDK) fetch(ctx context.Context, key string, load func() []byte) ([]byte, error) {
	return v.cache.GetOrLoad(ctx, strings.TrimPrefix(key, "row:"), func(context.Context) ([]byte, error) { return load(), nil }, client.EntryOptions{})
}

func (v viaSDK) remove(ctx context.Context, key string) error {
	return v.cache.Invalidate(ctx, strings.TrimPrefix(key, "row:"))
}

func (v viaSDK) close() { _ = v.client.Close() }
