package ringcache

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// BenchmarkGroupWrite measures one caller's writes. All members run in this process, so their allocations count too.
func BenchmarkGroupWrite(b *testing.B) {
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprint("product-", i)
	}
	value := make([]byte, 100)

	for _, members := range []int{1, 3, 6} {
		b.Run(fmt.Sprint("members=", members), func(b *testing.B) {
			g := groupAmong(b, members)
			measure := func(name string, write func(ctx context.Context, key string) error) {
				b.Run(name, func(b *testing.B) {
					b.ReportAllocs()
					for i := 0; b.Loop(); i++ {
						if err := write(b.Context(), keys[i%len(keys)]); err != nil {
							b.Fatal(err)
						}
					}
				})
			}

			measure("Set", func(ctx context.Context, key string) error { return g.Set(ctx, key, value) })
			measure("Invalidate", func(ctx context.Context, key string) error { return g.Invalidate(ctx, key) })
		})
	}
}

// groupAmong starts nodes on the loopback address, all with the same group, and returns that of the last.
func groupAmong(b *testing.B, members int) (g *Group) {
	load := func(context.Context, string) ([]byte, error) { return nil, ErrNotFound }

	var seeds []string
	for range members {
		n, err := Open(Options{Addr: "127.0.0.1:0", Seeds: seeds, MaxMemory: 64 << 20})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { n.Close() })
		seeds = append(seeds, n.Addr())

		if g, err = NewGroup(n, "row", load); err != nil {
			b.Fatal(err)
		}
	}

	// Writes wait for HotTTL while members differ on who is there.
	<-time.After(3 * time.Second)

	return g
}
