// Command typed is the benchmark's service with a client.Cache on an embedded node.
package main

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/bench/embed/ringnode"
	"github.com/ringcache/ringcache/bench/embed/service"
	"github.com/ringcache/ringcache/client"
)

func main() { service.Main(open) }

func open(c service.Config) service.Cache {
	node, cache := ringnode.Open(c)

	// A group and groupcache keep hot keys by themselves; a typed cache has to be told.
	sdk, err := client.Open(context.Background(), client.Options{Node: node, Near: client.NearHot})
	service.Must(err)
	rows, err := client.NewCache(sdk, client.CacheOptions[string, []byte]{
		Name: "row", TTL: time.Hour, HotAge: c.HotAge, Loader: client.LoaderFunc[string, []byte](c.Load),
	})
	service.Must(err)

	cache.Get = rows.Get
	cache.Invalidate = func(ctx context.Context, key string) error { return rows.Invalidate(ctx, key) }
	cache.Owns = func(key string) bool {
		before := sdk.Stats().Calls
		_, err := rows.Peek(context.Background(), key)
		return err == nil && sdk.Stats().Calls == before
	}

	return cache
}
