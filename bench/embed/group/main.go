// Command group is the benchmark's service with a ringcache.Group.
package main

import (
	"context"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/bench/embed/ringnode"
	"github.com/ringcache/ringcache/bench/embed/service"
)

func main() { service.Main(open) }

func open(c service.Config) service.Cache {
	node, cache := ringnode.Open(c)
	rows, err := ringcache.NewGroupWith(node, "row", c.Load, ringcache.GroupOptions{TTL: time.Hour, HotAge: c.HotAge})
	service.Must(err)

	cache.Get = rows.Get
	cache.Invalidate = func(ctx context.Context, key string) error { return rows.Invalidate(ctx, key) }
	cache.Owns = func(key string) bool {
		before := rows.Stats().LocalHits
		_, err := rows.Get(context.Background(), key)
		return err == nil && rows.Stats().LocalHits > before
	}

	return cache
}
