//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// One side is upgraded while it owes a drop, which only its files remember.
func TestLinkWithTheLastReleaseOutlastsTheUpgradeOfOneSide(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	east := freeAddr(t)
	west := freeAddr(t)
	dirs := map[string]string{east: t.TempDir(), west: t.TempDir()}
	start := func(binary, addr string) *proc.Process {
		p := serve(t, binary, addr, "--link-secret", "between the two clusters", "--data-dir", dirs[addr])
		cluster(t, current, addr, "wait")
		return p
	}
	set := func(addr, key string) { must(t, connect(t, addr).Set(t.Context(), key, []byte("old"), 0)) }
	remove := func(addr, key string) {
		_, err := connect(t, addr).Remove(t.Context(), key)
		must(t, err)
	}
	awaitDrop := func(addr, key string) {
		c := connect(t, addr)
		must(t, proc.Poll(t.Context(), limit, func(ctx context.Context) error {
			if got, err := c.GetMany(ctx, []string{key}); err != nil || len(got) > 0 {
				return fmt.Errorf("%s still has %s: %v", addr, key, err)
			}
			return nil
		}))
	}
	eastNode, westNode := start(old, east), start(old, west)
	cluster(t, old, east, "link", "add", "west", west, "--skip", "none")
	cluster(t, old, west, "link", "add", "east", east, "--skip", "none")

	set(west, "kept")
	set(west, "owed")
	must(t, westNode.Term(t.Context(), limit))
	remove(east, "owed")
	must(t, eastNode.Term(t.Context(), limit))

	start(current, east)
	start(old, west)
	awaitDrop(west, "owed")
	holds(t, connect(t, west), map[string][]byte{"kept": []byte("old")})

	set(east, "back")
	remove(west, "back")
	awaitDrop(east, "back")

	remove(east, "kept")
	awaitDrop(west, "kept")
}
