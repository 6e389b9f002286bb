package clustertest

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// pods makes a cluster with real gossip and a discovery. The node "late" can call nobody until admitted is set.
func pods(s *Sim, listed *listing) (admitted *atomic.Bool) {
	admitted = new(atomic.Bool)
	s.Gossip = NewGossipNet(s.Net)

	s.Change = func(o *node.Options) {
		o.Discovery = listed
		o.Discovers = true

		dial := o.Dialer
		host := o.Host
		o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			if (host == "late") && !admitted.Load() {
				return nil, syscall.ECONNREFUSED
			}
			return dial(ctx, addr)
		}
	}

	return admitted
}

func TestNodeThatReachesItsPeersLateCausesNoMiss(t *testing.T) {
	const keys = 50

	simulate(t, func(t *testing.T, s *Sim) {
		listed := &listing{names: "a b"}
		admitted := pods(s, listed)
		a := s.Add("a")
		s.Add("b")
		s.Settled(watched()...)
		for i := range keys {
			s.Follow(3, "a", "SET", fmt.Sprint("session:", i), "v")
		}

		listed.set("a b late")
		late := s.Add("late")
		pass(45 * time.Second)
		if members := a.Node.View().Len(); members != 2 {
			t.Fatalf("the cluster has %d members, want it to leave alone a node that cannot call it", members)
		}

		admitted.Store(true)
		wantNoMissOnceItMeets(t, s, late, keys)
	})
}

func wantNoMissOnceItMeets(t *testing.T, s *Sim, late *SimNode, keys int) {
	t.Helper()

	s.Net.Latency(time.Millisecond)
	for began := time.Now(); late.Node.View().Len() == 1; pass(100 * time.Microsecond) {
		if time.Since(began) > 10*time.Second {
			t.Fatal("want the node to find the cluster within seconds")
		}
	}

	// A proxy that reloads its table now sends a third of the reads to the new node.
	for i := range keys {
		key := fmt.Sprint("session:", i)
		if reply := s.Do("late", "GET", key); (reply.Text() != "v") && !((reply.Kind == resp.Error) && strings.HasPrefix(reply.Text(), "MOVED")) {
			t.Errorf("the new node answers %q for %s, want the value or a redirect", reply.Text(), key)
		}
	}
	s.Settled(watched()...)
}

func TestFirstNodeThatStartedAloneIsJoinedAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		pods(s, &listing{names: "a b c"})
		a := s.Add("a")

		began := time.Now()
		s.Add("b")
		s.Add("c")
		if took := time.Since(began); (took > 2*time.Second) || (a.Node.View().Len() != 3) {
			t.Errorf("after %v the first node has %d members, want all three without a wait", took, a.Node.View().Len())
		}
	})
}

// The members of a cluster with fixed seeds do not look for a node that has left, so it is the one that finds them.
func TestNodeThatStartsDuringACutCausesNoMiss(t *testing.T) {
	const keys = 50

	for name, start := range map[string]struct {
		inherited *node.Inherited
		cut       time.Duration
	}{
		"briefly":          {cut: 20 * time.Second},
		"for minutes":      {cut: 3 * time.Minute},
		"restart in place": {cut: 20 * time.Second, inherited: new(node.Inherited)},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				admitted := pods(s, &listing{names: "a b"})
				s.Add("a")
				s.Add("b")
				s.Settled(watched()...)
				for i := range keys {
					s.Follow(3, "a", "SET", fmt.Sprint("session:", i), "v")
				}

				late := s.Open("late", func(o *node.Options) {
					o.Discovery = fixed{"a:7001", "b:7001", "late:7001"}
					o.Discovers = false
					o.Seeded = true
					o.Inherited = start.inherited
				})
				if err := late.Node.Start(t.Context()); err != nil {
					t.Fatalf("want the node to start alone: %v", err)
				}
				pass(start.cut)

				admitted.Store(true)
				wantNoMissOnceItMeets(t, s, late, keys)
			})
		})
	}
}
