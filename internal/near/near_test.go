package near

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/hotkey"
	"github.com/ringcache/ringcache/internal/link"
)

// The tests with real nodes are in package client.

// offline returns a cache with the hot key "hot", whose one node is never dialled.
func offline(t testing.TB) *Cache {
	router, err := link.NewRouter(link.RouterOptions{Manual: true})
	if err != nil || router.Install([]link.Owned{{Last: 16383, Addr: "node:1"}}) != nil {
		t.Fatal("no router: ", err)
	}
	c := New(Options{Router: router})
	t.Cleanup(func() { c.Close(); router.Close() })
	p := c.peer("node:1")
	p.start.Do(func() {})
	c.announce(hotkey.Notice{Key: "hot", Level: hotkey.Tracked}, p.owns)
	k := c.key("hot")
	k.kept.Store(&Entry{key: k, sent: c.now(), until: time.Hour, owner: p.addr, line: &line{peer: p}})
	return c
}

func TestLapsedLeaseRevivesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := offline(t)
		k := c.key("hot")
		for i, gap := range []time.Duration{pingEvery, leaseTime - 1, leaseTime - 1, leaseTime, pingEvery} {
			<-time.After(gap)
			k.kept.Load().line.renew(c.now(), 0)
			if got := k.Cached() != nil; got != (i < 3) {
				t.Errorf("after ping %d, valid is %t", i, got)
			}
		}
	})
}

func TestColdKeysAndHitsAllocateNothing(t *testing.T) {
	c, cold := offline(t), t.Name()
	if n := testing.AllocsPerRun(10, func() {
		for range 100 { // so that some are sampled
			c.Find(t.Context(), cold)
			c.Saw(cold, 1)
			c.Wrote(cold)
			c.Find(t.Context(), "hot").Cached()
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkColdRead is what the cache adds to the read of a cold key.
func BenchmarkColdRead(b *testing.B) {
	c, ctx := offline(b), b.Context()
	for _, name := range []string{"another key is hot", "none is"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				c.Find(ctx, "user:12345")
				c.Saw("user:12345", 64)
			}
		})
		c.announceAll(nil, c.peer("node:1").owns, c.now()+1)
	}
}
