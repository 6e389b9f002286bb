package clustertest

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// TestCopiesAreKept: where the next owner has copies of all keys, a drain does not
// move them again.
func TestCopiesAreKept(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b", "c")
		r := s.routed(t)
		defer r.Close()
		const keys = 600
		for i := range keys {
			call(t, r, "SET", fmt.Sprint("key:", i), fmt.Sprint(i), "PX", "1000000")
		}
		copied(t, s, 1, "a", "b", "c")
		c := s.Get("c")
		gives := c.Node.Engine().Stats().ServedKeys
		if err := c.Node.Drain(context.Background()); err != nil {
			t.Fatal(err)
		}
		fa, fb := s.Get("a").Node.Transfer().Figures(), s.Get("b").Node.Transfer().Figures()
		fetched := fa.Pulled + fa.Moved + fb.Pulled + fb.Moved
		if gives < keys/6 || fetched > uint64(gives)/5 {
			t.Errorf("%d of %d keys were fetched", fetched, gives)
		}
		s.Kill("c")
		for i := range keys {
			if v := call(t, r, "GET", fmt.Sprint("key:", i)); v.Text() != fmt.Sprint(i) {
				t.Fatalf("key %d is %q", i, v.Text())
			}
			if v := call(t, r, "PTTL", fmt.Sprint("key:", i)); v.Int > 1_000_000 || v.Int < 900_000 {
				t.Fatalf("key %d lives for %d ms", i, v.Int)
			}
		}
	})
}

// The drain of a primary has one step, so it is over before the next primary has claimed what the old one keeps.
func TestRemovedPrimaryStaysUntilItsKeysHaveAnotherReplica(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameUnsharded)
		var lag atomic.Int64
		placed := s.Change
		s.Change = func(o *node.Options) {
			placed(o)
			o.OnShutdown = func(string) {}
			filterCopies(o, func() bool {
				pass(time.Duration(lag.Load()))
				return true
			})
		}

		names := []string{"a", "b", "c"}
		for _, name := range names {
			s.Add(name, "a")
		}
		s.Settled()
		storeOfAllKinds(t, s, "a")
		pass(time.Minute)

		removed := s.Servers(0)[0]
		lag.Store(int64(time.Second))
		wantText(t, s.Do(removed, "RING", "DRAIN", removed+":7001"), "OK")
		if err := s.Get(removed).Node.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}

		next := s.Servers(0)[0]
		die(s, removed, next)
		pass(10 * time.Second)

		last := slices.DeleteFunc(names, func(name string) bool { return (name == removed) || (name == next) })[0]
		wantAllKinds(t, s, last, "after a crash right after the drain")
	})
}
