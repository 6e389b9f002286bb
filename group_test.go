package ringcache

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// groupCluster has the nodes a, b and c in virtual time; a and b have the group "g". A load
// takes 100 ms and returns the name of its node with the number of the load.
type groupCluster struct {
	*testing.T
	sim   *clustertest.Sim
	a, b  *Group
	loads atomic.Int64
}

func withGroups(t *testing.T, test func(*groupCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &groupCluster{T: t, sim: clustertest.NewSim(t)}
		t.Cleanup(c.sim.Close)
		c.a, c.b = c.add(c.sim.Add("a")), c.add(c.sim.Add("b", "a"))
		c.sim.Add("c", "a")
		<-time.After(5 * time.Second)
		test(c)
	})
}

// NodeOf gives a simulated node the public methods, also for the tests outside the package.
func NodeOf(n *clustertest.SimNode) *Node { return &Node{n: n.Node} }

func (c *groupCluster) add(n *clustertest.SimNode) *Group {
	c.Cleanup(func() { n.Node.CloseGroups() })
	g, err := NewGroup(NodeOf(n), "g", func(ctx context.Context, key string) ([]byte, error) {
		value := fmt.Append(nil, n.Name, c.loads.Add(1))
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
		kind, _, _ := strings.Cut(key, "-")
		return value, map[string]error{"absent": ErrNotFound, "bad": errors.New("origin\r\ndown")}[kind]
	})
	c.ok(err)
	return g
}

func (c *groupCluster) ok(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *groupCluster) key(kind, owner string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(kind, "-", i); c.sim.Get(owner).Node.OwnerAddr("g:"+key) == "" {
			return key
		}
	}
}

// gets checks a value, or the end of an error's text.
func (c *groupCluster) gets(g *Group, key, want string) {
	c.Helper()
	if v, err := g.Get(c.Context(), key); string(v) != want && !strings.HasSuffix(fmt.Sprint(err), want) {
		c.Errorf("Get(%s) = %.20q, %v; want %.20q", key, v, err, want)
	}
}

func TestGroupLoadsOnceAtTheOwner(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		for _, tt := range []struct{ key, want string }{
			{c.key("k", "b"), "b1"}, {c.key("k", "a"), "a2"}, {c.key("k", "c"), "a3"}, // c lacks the group
			{c.key("absent", "b"), "not found"}, {c.key("bad", "b"), "down"},
		} {
			var wg sync.WaitGroup
			for _, g := range []*Group{c.a, c.b, c.a} {
				for range 50 {
					wg.Go(func() { c.gets(g, tt.key, tt.want) })
				}
				<-time.After(10 * time.Millisecond)
			}
			wg.Wait()
		}
		if a, b := c.a.Stats(), c.b.Stats(); a.Loads != 3 || a.LoadsFailed != 1 || b.Loads != 3 || b.LoadsFailed != 1 { // a has tried the bad key too
			c.Errorf("%+v, %+v", a, b)
		}
	})
}

func TestGroupHotCacheAnswersUntilAWrite(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		key := c.key("k", "b")
		for range 100 {
			c.gets(c.a, key, "b1")
		}
		if s := c.a.Stats(); s.PeerHits != 3 || s.HotHits != 96 {
			c.Errorf("%+v", s)
		}
		c.ok(c.b.Set(c.Context(), key, []byte("set")))
		c.gets(c.a, key, "set")
		c.ok(c.a.Invalidate(c.Context(), key))
		c.gets(c.a, key, "b2")
	})
}

func TestGroupKeyInvalidatedOrOwnerLostDuringTheLoad(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		var wg sync.WaitGroup
		key, other := c.key("k", "b"), c.key("other", "b")
		wg.Go(func() { c.gets(c.a, key, "b1") })
		<-time.After(20 * time.Millisecond)
		c.ok(c.b.Invalidate(c.Context(), key))
		c.gets(c.a, key, "b2")

		wg.Go(func() { c.gets(c.a, other, "a4") })
		<-time.After(20 * time.Millisecond)
		c.sim.Kill("b")
		wg.Wait()
	})
}

func TestGroupLargeValuesAndReset(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		large := make([]byte, 1<<20)
		rand.Read(large)
		for _, owner := range []string{"a", "b", "c"} {
			c.ok(c.a.Set(c.Context(), c.key("k", owner), large))
			c.gets(c.b, c.key("k", owner), string(large))
		}
		c.ok(c.a.Clear(c.Context()))
		for _, n := range c.sim.Nodes {
			if left := c.sim.Do(n.Name, "DBSIZE").Int; left != 0 {
				c.Errorf("%d keys left on %s", left, n.Name)
			}
		}
	})
}

func TestGroupOnANodeWithoutAListener(t *testing.T) {
	c := &groupCluster{T: t}
	n, err := Open(Options{Logger: slog.New(slog.DiscardHandler)})
	c.ok(err)
	echo := func(_ context.Context, key string) ([]byte, error) { return []byte(key), nil }
	g, err := NewGroup(n, "g", echo)
	c.ok(err)
	c.gets(g, "k", "k")
	c.ok(g.Clear(t.Context()))
	for name, load := range map[string]LoadFunc{"g": echo, "": echo, "other": nil} {
		if _, err := NewGroup(n, name, load); !errors.Is(err, ErrConfig) {
			t.Errorf("group %q: %v", name, err)
		}
	}
	c.ok(n.Close())
	c.gets(g, "k", "closed")
	if _, err := NewGroup(n, "late", echo); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
}

func TestGroupNestedLoadersDoNotDeadlockAcrossNodes(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		onA, onB := "{g:"+c.key("k", "a")+"}", "{g:"+c.key("k", "b")+"}"
		needs := map[string]string{onA + "top": onB + "leaf", onB + "top": onA + "leaf"}
		var groups [2]*Group
		for i, node := range []string{"a", "b"} {
			var err error
			groups[i], err = NewGroupWith(&Node{n: c.sim.Get(node).Node}, "tree", func(ctx context.Context, key string) ([]byte, error) {
				<-time.After(100 * time.Millisecond)
				if leaf, ok := needs[key]; ok {
					return groups[i].Get(ctx, leaf)
				}
				return []byte("row"), nil
			}, GroupOptions{MaxLoads: 1})
			c.ok(err)
		}
		var wg sync.WaitGroup
		for key := range needs {
			wg.Go(func() { c.gets(groups[0], key, "row") })
		}
		wg.Wait()
	})
}

func TestGroupGetFailsWhileTheOwnerIsFrozen(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		g, err := NewGroupWith(&Node{n: c.sim.Get("a").Node}, "rows", func(context.Context, string) ([]byte, error) {
			return fmt.Append(nil, c.loads.Add(1)), nil
		}, GroupOptions{MaxStale: time.Minute})
		c.ok(err)
		onB := "{g:" + c.key("k", "b") + "}"
		c.ok(g.Set(c.Context(), onB+"known", []byte("kept")))
		c.sim.Net.Block("a", "b", true)
		for i := range 20 {
			ctx, cancel := context.WithTimeout(c.Context(), 200*time.Millisecond)
			if _, err := g.Get(ctx, fmt.Sprint(onB, i)); err != nil && i >= 4 {
				c.Errorf("read %d: %v", i, err)
			}
			cancel()
		}
		c.gets(g, onB+"known", "kept")
		if err := g.Invalidate(c.Context(), onB+"known"); !errors.Is(err, ErrDeletePending) {
			c.Errorf("Invalidate: %v", err)
		}
		c.sim.Net.Block("a", "b", false)
		c.ok(g.Flush(c.Context()))
		c.gets(g, onB+"known", fmt.Sprint(c.loads.Load()+1))
	})
}

func TestGroupLoaderSeesContextValuesForSomeKeysOnly(t *testing.T) {
	type tenant struct{}
	load := func(ctx context.Context, _ string) ([]byte, error) { return fmt.Append(nil, ctx.Value(tenant{})), nil }
	sees := func(t *testing.T, n *Node, want string) {
		g, err := NewGroup(n, "tenants", load)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			if v, err := g.Get(context.WithValue(t.Context(), tenant{}, "acme"), fmt.Sprint(i)); string(v) != want {
				t.Errorf("got %s, %v; want %s", v, err, want)
			}
		}
	}
	withGroups(t, func(c *groupCluster) { sees(c.T, &Node{n: c.sim.Get("a").Node}, "<nil>") })
	alone, err := Open(Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer alone.Close()
	sees(t, alone, "acme")
}

func TestGroupGivesAFailingOriginRest(t *testing.T) {
	withGroups(t, func(c *groupCluster) {
		key := c.key("bad", "b")
		for range 100 {
			c.gets(c.a, key, "down")
		}
		if own, all := c.b.Stats().Loads, c.loads.Load(); own > 10 || all > int64(own)+2 { // a tries too, and again after a second
			c.Errorf("100 reads made %d loads, %d of them at the owner", all, own)
		}
	})
}
