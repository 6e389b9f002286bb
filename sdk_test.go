package ringcache

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/testkit/racetest"
)

// squares is a typed cache on a node.
type squares struct {
	*client.Cache[int, int]
	t      *testing.T
	client *client.Client
	loaded atomic.Int64
}

const squareKeys = 60

func openSquares(t *testing.T, o client.Options) *squares {
	t.Helper()
	s := &squares{t: t}
	o.Logger = slog.New(slog.DiscardHandler)

	var err error
	if s.client, err = client.Open(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.client.Close() })

	s.Cache, err = client.NewCache(s.client, client.CacheOptions[int, int]{
		Name: "square", Version: "2", MaxStale: time.Minute, Loader: client.BatchLoaderFunc[int, int](s.load),
	})
	if err != nil {
		t.Fatal(err)
	}

	return s
}

func (s *squares) load(_ context.Context, keys []int) (map[int]int, error) {
	rows := map[int]int{}
	for _, k := range keys {
		rows[k] = k * k
	}
	s.loaded.Add(int64(len(keys)))

	return rows, nil
}

// readAll reads every key, together and one by one, and returns how many were loaded.
func (s *squares) readAll() int64 {
	s.t.Helper()
	var keys []int
	for k := range squareKeys {
		keys = append(keys, k)
	}

	rows, err := s.GetMany(s.t.Context(), keys...)
	synctest.Wait() // for the fills
	for _, k := range keys {
		if v, fault := s.Get(s.t.Context(), k); v != k*k || rows[k] != v || err != nil || fault != nil {
			s.t.Fatalf("key %d is %d and %d: %v, %v", k, rows[k], v, err, fault)
		}
	}

	return s.loaded.Swap(0)
}

func (s *squares) expect(when string, loads int64) {
	s.t.Helper()
	if got := s.readAll(); got != loads {
		s.t.Errorf("%s, %d keys were loaded; want %d", when, got, loads)
	}
}

func TestTypedCacheOnANodeWithoutAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := open(t, Options{MaxMemory: 8 << 20})
		s := openSquares(t, client.Options{Node: n})
		other := openSquares(t, client.Options{Node: n, DB: 1, Near: client.NearAll})
		s.expect("at first", squareKeys)
		other.expect("in another database", squareKeys)

		if err := errors.Join(s.Invalidate(t.Context(), 1, 2), other.Clear(t.Context())); err != nil {
			t.Fatal(err)
		}
		s.expect("after Invalidate", 2)
		other.expect("after Clear", squareKeys)

		if _, err := s.client.Do(t.Context(), "NOSUCH"); err == nil || s.client.Stats().Dials != 0 {
			t.Errorf("an unknown command gives %v, with %+v", err, s.client.Stats())
		}
		for _, o := range []client.Options{{Node: n, DB: 99}, {Node: n, Seeds: []string{"a:1"}}, {Node: (*Node)(nil)}} {
			if _, err := client.Open(t.Context(), o); err == nil {
				t.Errorf("%+v is accepted", o)
			}
		}

		n.Close()
		_, read := s.Get(t.Context(), 1)
		_, opened := client.Open(t.Context(), client.Options{Node: n})
		if !errors.Is(read, ErrClosed) || !errors.Is(opened, ErrClosed) {
			t.Errorf("after the node's end: %v; %v", read, opened)
		}
	})
}

func TestTypedCacheOnANodeFollowsItsCluster(t *testing.T) {
	for _, o := range []client.Options{{}, {Timeout: 2 * time.Second}, {DB: 3}} {
		t.Run(fmt.Sprint(o.Timeout, ",", o.DB), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { followCluster(t, o) })
		})
	}
}

func followCluster(t *testing.T, o client.Options) {
	sim := clustertest.NewSim(t)
	t.Cleanup(sim.Close)
	sim.Change = func(o *node.Options) {
		o.Replicas = 1
	}

	o.Node = NodeOf(sim.Add("a"))
	s := openSquares(t, o)
	s.expect("alone", squareKeys)

	sim.Add("b", "a")
	sim.Add("c", "a")
	for range 30 {
		<-time.After(time.Second)
		s.expect("during two joins", 0)
	}
	if links := s.client.Stats().Links; links != 2 {
		t.Errorf("%d connections to two other members", links)
	}

	remote := openSquares(t, client.Options{Seeds: []string{"b:7001"}, Dialer: sim.Net.Dialer("app"), DB: o.DB})
	remote.expect("from outside", 0)

	// Some replicas of b are on a itself.
	sim.Net.Block("a", "b", true)
	s.readAll()
	<-time.After(time.Second)
	s.readAll()
	s.expect("while b is silent", 0)

	sim.Kill("b")
	<-time.After(20 * time.Second)
	s.readAll() // what was loaded while b was silent is not trusted at once
	s.expect("after a crash", 0)
}

func TestHotAgeSparesTheDatabaseAtTheOwnerToo(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		c.ok(c.sim.Do("a", "RING", "HOT", "RULE", "SET", "rows:* auto reads=300").Err())
		key := "{g:" + c.key("k", "a") + "}"
		owner := c.rows("a", new(error), GroupOptions{HotAge: time.Second})
		other := c.rows("b", new(error), GroupOptions{HotAge: time.Second})
		writer := c.rows("c", new(error), GroupOptions{})

		var wg sync.WaitGroup
		for i := range 2500 {
			<-time.After(2 * time.Millisecond)
			wg.Go(func() { c.gets(owner, key, "a") })
			wg.Go(func() { c.gets(other, key, "a") })
			if i%5 == 0 {
				c.ok(writer.Invalidate(c.Context(), key))
			}
			if i == 1500 {
				c.loads.Store(0)
			}
		}
		wg.Wait()

		if n := c.loads.Load(); n == 0 || n > 8 {
			c.Errorf("200 invalidations in two seconds have cost %d queries", n)
		}
	})
}

func TestOwnersHotAgeHidAnInvalidationFromItsAuthor(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		key := "{g:" + c.key("k", "a") + "}"
		c.ok(c.sim.Do("a", "RING", "HOT", "RULE", "SET", "rows:* pin").Err())
		owner := c.rows("a", new(error), GroupOptions{HotAge: 5 * time.Second})
		other := c.rows("b", new(error), GroupOptions{})

		c.ok(other.Set(c.Context(), key, []byte("old")))
		for i := 0; owner.Stats().HotHits == 0; i++ {
			if i == 20_000 {
				c.Fatal("the owner keeps no answer")
			}
			<-time.After(time.Millisecond)
			c.gets(owner, key, "old")
		}

		c.ok(other.Invalidate(c.Context(), key))
		c.gets(other, key, "a")
	})
}

// A hit costs the stored key and the caller's copy of the value.
func TestLocalHitCopiedItsValueTwice(t *testing.T) {
	if racetest.Enabled {
		t.Skip("the race detector makes pools forget")
	}

	for name, get := range localHits(t, []string{"key"}) {
		if n := testing.AllocsPerRun(1000, func() { _, _ = get(t.Context(), "key") }); n > 2 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

// localHits stores the keys in a node of its own, and returns the ways to read them.
func localHits(t testing.TB, keys []string) map[string]LoadFunc {
	n, err := Open(Options{Addr: "127.0.0.1:0", MaxMemory: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })

	load := func(context.Context, string) ([]byte, error) { return make([]byte, 100), nil }
	g, groupErr := NewGroup(n, "row", load)
	c, _ := client.Open(t.Context(), client.Options{Node: n}) // NewCache refuses nil
	typed, err := client.NewCache(c, client.CacheOptions[string, []byte]{Name: "row", Loader: client.LoaderFunc[string, []byte](load)})
	if err = errors.Join(err, groupErr); err != nil {
		t.Fatal(err)
	}

	for _, key := range keys {
		if err := g.Set(t.Context(), key, make([]byte, 100)); err != nil {
			t.Fatal(err)
		}
	}

	return map[string]LoadFunc{"group": g.Get, "typed": typed.Get}
}

func BenchmarkLocalHit(b *testing.B) {
	keys := make([]string, 10_000)
	for i := range keys {
		keys[i] = fmt.Sprint("product-", i)
	}

	for name, get := range localHits(b, keys) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, err := get(b.Context(), keys[i%len(keys)]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
