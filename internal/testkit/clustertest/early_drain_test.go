package clustertest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// A node's port is open during its start, so `cluster drain` can reach it while it still asks the owners where its join begins.
func TestNodeThatIsDrainedDuringItsStartTakesNoSlots(t *testing.T) {
	const keys = 200

	for _, steps := range []int{1, 8} {
		t.Run(fmt.Sprint(steps, " steps"), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				a := s.Add("a")
				s.Add("b", "a")
				s.Settled(watched()...)
				for i := range keys {
					s.Follow(3, "a", "SET", fmt.Sprint("session:", i), "v")
				}

				s.Net.Latency(50 * time.Millisecond)
				c := s.Open("c", func(o *node.Options) { o.JoinSteps = steps }, "a:7001")

				var running sync.WaitGroup
				defer running.Wait()
				running.Go(func() { _ = c.Node.Start(t.Context()) }) // the drain may end it with an error
				for c.Node.View().Len() < 3 {
					pass(time.Millisecond)
				}
				pass(10 * time.Millisecond)

				running.Go(func() { s.Stop("c") })
				for began := time.Now(); time.Since(began) < 10*time.Second; pass(time.Millisecond) {
					v := a.Node.View()
					if i, member := v.Index(s.ID("c")); member && (v.OwnedBy(i) > 0) {
						t.Fatalf("the node has got %d slots after its drain began, want none", v.OwnedBy(i))
					}
				}

				for i := range keys {
					key := fmt.Sprint("session:", i)
					if reply, _ := s.Follow(3, "a", "GET", key); reply.Text() != "v" {
						t.Errorf("%s is %q after the drain, want its value", key, reply.Text())
					}
				}
			})
		})
	}
}

func TestDrainedNodeStaysUntilItsCopiesHaveTakenOver(t *testing.T) {
	const keys = 200

	for _, drained := range []string{"b", "c"} {
		t.Run(drained, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Gossip = NewGossipNet(s.Net)
				withPlacement(s, t.TempDir(), "unsharded")
				place := s.Change
				s.Change = func(o *node.Options) {
					place(o)
					o.Replicas = 2
					o.WarmRate = 20
					o.OnShutdown = func(string) {} // Stop follows
				}

				for _, name := range []string{"a", "b", "c"} {
					s.Add(name, "a")
				}
				for i := range keys {
					s.Follow(3, "a", "SET", fmt.Sprint("session:", i), "v")
				}
				pass(30 * time.Second)

				s.Kill("a")
				if reply := s.Do(drained, "RING", "DRAIN", drained+":7001"); reply.Text() != "OK" {
					t.Fatalf("the order to drain gets %q, want OK", reply.Text())
				}
				s.Stop(drained)
				pass(10 * time.Second)

				survivor := map[string]string{"b": "c", "c": "b"}[drained]
				if left := s.Do(survivor, "DBSIZE").Int; left != keys {
					t.Errorf("%d keys are left, want all %d", left, keys)
				}
			})
		})
	}
}
