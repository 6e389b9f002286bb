package clustertest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// agedCluster has the members a, d and e. Their seeds are a, and b, which is long gone.
type agedCluster struct {
	*Sim
	t   *testing.T
	dir string
}

func withAgedCluster(t *testing.T, test func(agedCluster)) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		s.Gossip = NewGossipNet(s.Net)
		c := agedCluster{s, t, dir}
		for _, name := range []string{"a", "d", "e"} {
			c.start(c.open(name, "a", "b"))
		}
		s.Settled(watched()...)
		test(c)
	})
}

func (c agedCluster) open(name string, seeds ...string) *SimNode {
	for i := range seeds {
		seeds[i] += ":7001"
	}

	return c.Open(name, func(o *node.Options) {
		o.DataDir = filepath.Join(c.dir, name)
		o.WarmDir = node.WarmOff
		o.JoinSteps = 1
		o.Seeds = seeds
		o.Seeded = true
		o.KeepJoining = true
		o.OnShutdown = func(string) {}
	}, seeds...)
}

func (c agedCluster) start(n *SimNode) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()

	if err := n.Node.Start(ctx); err != nil {
		c.t.Error(err)
	}
}

// startsAmong starts a node, which must then have so many members.
func (c agedCluster) startsAmong(members int, name string, seeds ...string) {
	c.t.Helper()
	began := time.Now()
	n := c.open(name, seeds...)
	c.start(n)

	if got := n.Node.View().Len(); got != members || time.Since(began) > 5*time.Second {
		c.t.Errorf("%s starts among %d members after %v, want %d", name, got, time.Since(began), members)
	}
}

func (c agedCluster) term(names ...string) {
	for _, name := range names {
		n := c.Get(name).Node
		if err := errors.Join(n.Drain(c.t.Context()), n.Close()); err != nil {
			c.t.Fatal(err)
		}
		c.Kill(name)
		pass(time.Second)
	}
}

// startTogether starts nodes, which must then have so many members.
func (c agedCluster) startTogether(members int, names ...string) {
	c.t.Helper()
	var wg sync.WaitGroup
	for _, name := range names {
		n := c.open(name, "a", "b")
		wg.Go(func() { c.start(n) })
	}
	wg.Wait()

	for _, name := range names {
		if got := c.Get(name).Node.View().Len(); got < members {
			c.t.Errorf("%s starts among %d members, want %d", name, got, members)
		}
	}
}

func TestLastSeedRestartedAsAClusterOfItsOwn(t *testing.T) {
	withAgedCluster(t, func(c agedCluster) {
		notes := func() string { return strings.Join(ringOf[controlapi.Status](t, c.Sim, "d", "STATUS").Notes, "; ") }

		c.term("a")
		if got := notes(); !strings.Contains(got, "no member answers at b:7001;") {
			t.Errorf("b is gone, and a only restarts: %s", got)
		}

		c.term("e")
		c.startsAmong(2, "e", "a", "b") // by no seed at all
		c.startsAmong(3, "a", "b", "a")

		c.startsAmong(4, "b", "a", "b")
		c.Settled(watched()...)
		if got := notes(); strings.Contains(got, "seeds") {
			t.Errorf("with all seeds: %s", got)
		}

		c.term("a", "b")
		c.startTogether(3, "a", "b") // they meet each other first
	})
}

func TestFormerMembersUniteNothingThatWasParted(t *testing.T) {
	withAgedCluster(t, func(c agedCluster) {
		c.term("a", "d", "e")
		c.startTogether(2, "d", "e") // a whole cluster returns without any seed

		c.term("d")
		c.startsAmong(1, "d", "d") // its directory is reused with other seeds
		c.term("e")
		c.startsAmong(1, "a", "a", "b") // it does not join d, nor wait for e

		file := filepath.Join(c.dir, "e", "members.json")
		if err := os.Truncate(file, 20); err != nil {
			t.Fatal(err)
		}
		c.startsAmong(2, "e", "a", "b")

		sendLine(t, c.Sim, "e", "RING DRAIN e:7001")
		c.term("e")
		if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("a drained node remembers its members: %v", err)
		}
	})
}

func TestStatusGivesTheLogsReasonWhenGossipIsBlocked(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		s.Gossip = NewGossipNet(s.Net)
		c := agedCluster{s, t, dir}
		notes := func(at string) string { return strings.Join(ringOf[controlapi.Status](t, s, at, "STATUS").Notes, "; ") }
		block := func(on bool) {
			s.Net.Blackhole("10.0.0.1:7946", on)
			s.Net.Blackhole("10.0.0.2:7946", on)
		}

		block(true)
		c.start(c.open("a", "a", "b"))
		late := c.open("b", "a", "b")
		var starting sync.WaitGroup
		starting.Go(func() { c.start(late) })
		pass(30 * time.Second)

		if got := notes("b"); !strings.Contains(got, "its data port answers, but not its gossip") || strings.Contains(got, "set seeds") {
			t.Errorf("the node that waits says %q; want the gossip port, and no other seeds", got)
		}
		if got := notes("a"); !strings.Contains(got, "seeds that run have not joined: b:7001") || strings.Contains(got, "set seeds") {
			t.Errorf("the first node says %q; want that b runs, and no other seeds", got)
		}

		block(false)
		starting.Wait()
		s.Settled(watched()...)
		if got := notes("b"); strings.Contains(got, "join") {
			t.Errorf("after the join it still says %q", got)
		}
	})
}
