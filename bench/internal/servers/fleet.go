package servers

import (
	"context"

	"github.com/ringcache/ringcache/internal/lab/fleet"
)

// Grow adds nodes to a cluster on loopback, and waits until it has settled.
func Grow(ctx context.Context, f *fleet.Fleet, nodes int, flags ...string) error {
	for range nodes {
		if _, err := f.Add(ctx, flags...); err != nil {
			return err
		}
	}

	return f.Settle(ctx)
}
