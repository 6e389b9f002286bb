package ringcache_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/ringcache/ringcache"
)

func ExampleNode_Stats() {
	node, err := ringcache.Open(ringcache.Options{MaxMemory: 16 << 20})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	ctx := context.Background()
	_ = node.Set(ctx, "greeting", []byte("hello"), time.Hour)
	for _, key := range []string{"greeting", "greeting", "other"} {
		_, _ = node.Get(ctx, key)
	}

	s := node.Stats()
	fmt.Printf("%d key, %d hits, %d miss, limit %d MiB\n", s.Keys.Served, s.Keys.Hits, s.Keys.Misses, s.Memory.Limit>>20)
	// Output: 1 key, 2 hits, 1 miss, limit 16 MiB
}
