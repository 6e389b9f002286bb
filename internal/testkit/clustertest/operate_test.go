package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestDrainLosesNothingSilently(t *testing.T) {
	for name, tc := range map[string]struct {
		limit   time.Duration
		migrate string
		says    string
	}{
		"goes on while keys move": {time.Hour, "RATE 1000", ""},
		"ends at its timeout":     {2 * time.Second, "RATE 1000", "drain-timeout"},
		"ends when nothing moves": {time.Hour, "PAUSE", "nothing was fetched for 3s"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = func(o *node.Options) {
					o.DrainTimeout, o.DrainStall = tc.limit, 3*time.Second
					withoutReplicas(o) // with them, the figures are only upper bounds
				}
				a, b := s.Add("a", "a"), s.Add("b", "a")
				s.Settled(watched()...)
				keys := int64(len(fill(t, s, a, b)))
				wantText(t, s.Do("a", strings.Fields("RING MIGRATE "+tc.migrate)...), "OK")
				plan := ringOf[controlapi.Plan](t, s, "a", "PLAN", "REMOVE", "b:7001")
				began := time.Now()
				if err := b.Node.Drain(t.Context()); err != nil || time.Since(began) > time.Minute {
					t.Fatalf("%v after %v", err, time.Since(began))
				}
				pass(time.Millisecond) // the last batch is on its way
				lost := keys - a.Node.Engine().Stats().ServedKeys
				if tc.migrate != "PAUSE" && max(plan.KeysLost-lost, lost-plan.KeysLost) > lost/5 {
					t.Errorf("%d keys are lost, the plan said %d", lost, plan.KeysLost)
				}
				notes := strings.Join(ringOf[controlapi.Status](t, s, "a", "STATUS").Notes, "\n")
				var told int64
				if _, rest, ok := strings.Cut(notes, "b:7001 left without handing over "); ok {
					fmt.Sscan(rest, &told)
				}
				if (lost == 0) != (tc.says == "") || max(told-lost, lost-told) > lost/50 || !strings.Contains(notes, tc.says) {
					t.Errorf("%d keys are lost, the status says %q", lost, notes)
				}
			})
		})
	}
}

func TestStatusSeesABrokenLinkBetweenOthers(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Add("a", "a")
		s.Add("b", "a")
		s.Add("c", "a")
		settled(t, s, "a")
		s.Net.Block("b", "c", true)
		st := ringOf[controlapi.Status](t, s, "a", "STATUS")
		if st.State != controlapi.StateDegraded || !slices.Contains(st.Problems, "b:7001 cannot reach c:7001") {
			t.Errorf("%s: %q", st.State, st.Problems)
		}
		wantText(t, s.Do("b", "RING", "STOP", "DISCARD"), "ERR nothing was stopped: c:7001 does not answer")
		s.Net.Block("b", "c", false)
		settled(t, s, "a")
	})
}

func TestStopThatOneMemberRefusesIsUndone(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Add("a", "a")
		s.Change = func(o *node.Options) { o.OnShutdown = func(string) { t.Error("b stops") } }
		b := s.Add("b", "a")
		settled(t, s, "a")
		for mode, want := range map[string]string{"KEEP": "data-dir", "DISCARD": "a:7001 belongs to another program"} {
			if got := s.Do("a", "RING", "STOP", mode).Text(); !strings.Contains(got, want) || b.Node.Ready() != nil {
				t.Errorf("%s: %q, ready: %v", mode, got, b.Node.Ready())
			}
		}
		pass(2 * time.Second)
	})
}

func TestReplicatedWaitsForCopies(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) { o.Replicas = 1 }
		a := s.Add("a", "a")
		keys := int64(len(fill(t, s, a)))
		b := s.Add("b", "a")
		for began := time.Now(); b.Node.Replicated() != nil; pass(250 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatal(b.Node.Replicated())
			}
		}
		for _, n := range s.Nodes {
			if got := n.Node.Engine().Stats().Keys; got != keys {
				t.Errorf("%s holds %d of %d keys", n.Name, got, keys)
			}
		}
	})
}
