package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

// Most hits hand the reply's own bytes to the caller. Those that the client keeps for an outage must not.
func TestChangingAHitLeavesTheLastKnownValue(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c, err := client.NewCache(w.connect(client.Options{}), client.CacheOptions[int, []byte]{
			Name: "c", Policy: client.ServeStale(time.Minute, nil),
			Loader: client.LoaderFunc[int, []byte](func(context.Context, int) ([]byte, error) { return []byte{0}, nil }),
		})
		w.ok(err)

		for range 30 {
			v, err := c.Get(w.Context(), 1)
			w.ok(err)
			w.equal("a hit", v, "[0]")

			v[0]++
			pass(100 * ms)
		}

		w.Kill(w.Nodes()...)
		item, err := c.Fetch(w.Context(), 1)
		w.ok(err)
		w.equal("source", item.Source, client.SourceStale)
		w.equal("the last known value", item.Value, "[0]")
	})
}
