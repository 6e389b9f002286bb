package ringcache

import (
	"fmt"
	"testing"
	"time"
)

// SIGTERM and `cluster drain` may come together.
func TestSecondDrainWaitsForTheFirst(t *testing.T) {
	const keys = 2000
	ctx := t.Context()
	o := Options{Addr: "127.0.0.1:0", MaxMemory: 16 << 20, WarmRate: 1000}
	stayer := open(t, o)
	o.Seeds = []string{stayer.Addr()}
	leaver := open(t, o)
	awaitNil(t, "the join to end", leaver.Ready)

	for i := range keys {
		awaitNil(t, "a key to be stored", func() error { return leaver.Set(ctx, fmt.Sprint("key", i), []byte("value"), time.Hour) })
	}

	drains := make(chan error, 2)
	for range cap(drains) {
		go func() { drains <- leaver.Drain(ctx) }()
	}
	for range cap(drains) {
		if err := <-drains; err != nil {
			t.Error(err)
		}
	}

	for i := range keys {
		if _, err := stayer.Get(ctx, fmt.Sprint("key", i)); err != nil {
			t.Fatalf("key%d: %v", i, err)
		}
	}
}
