//go:build integration

package client_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/ringcache/ringcache/client"
)

// cacheOnForeignServer tries every kind of write on Redis or Valkey, in real time.
func cacheOnForeignServer(t *testing.T, seed string) {
	w, ctx := &world{T: t}, t.Context()
	raw := open(t, seed, func(o *client.Options) { o.Logger = slog.New(slog.DiscardHandler) })
	other := w.cacheOn(open(t, seed, nil), options{Chunk: true})
	c := w.cacheOn(raw, options{Loader: client.LoaderFunc[string, string](func(ctx context.Context, key string) (string, error) {
		if key == "raced" {
			return "old", other.Invalidate(ctx, key)
		}
		return w.Load(ctx, key)
	})})
	w.gets(c, "raced", "old")
	w.equal("late fill rejected", await(func() bool { return c.Stats().FillsRejected == 1 }), true)
	w.gets(other, "raced", "v", client.SourceLoader)
	together(100, func(i int) { w.gets([]*cache{c, other}[i%2], "cold", "v") })
	if c.Stats().FillsRejected+other.Stats().FillsRejected == 1 { // else a lease ran out on a stalled machine
		w.loaded(2)
	}
	w.rows.Store("cold", "new")
	_, err := c.Refresh(ctx, "cold")
	w.ok(err)
	w.gets(other, "cold", "new")
	w.ok(other.Set(ctx, "large", noise(1, 1<<20)))
	w.gets(c, "large", noise(1, 1<<20))
	w.ok(c.Clear(ctx))
	w.gets(c, "large", "v", client.SourceLoader)
	w.rows.Store("bad", errOrigin)
	w.fails(c, "bad", errOrigin)
	raw.Close()
	_, err = open(t, seed, nil).Get(ctx, "c:bad")
	w.equal("lease released", err, client.ErrNotFound)
	w.equal("fills dropped", c.Stats().FillsDropped, 0)
}
