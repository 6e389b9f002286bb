package clustertest

import (
	"strings"
	"testing"
	"time"
)

func TestForgottenNodeStayedInClusterNodes(t *testing.T) {
	for name, end := range map[string]func(watchedSim){
		"stopped": func(s watchedSim) { s.Stop("c") },
		"crashed": func(s watchedSim) { dieRefusing(s.Sim, "c") },
	} {
		t.Run(name, func(t *testing.T) {
			discovered(t, &listing{names: "a b c"}, func(s watchedSim) {
				wantListed := func(when string, want bool) {
					s.pass(2)
					for _, at := range []string{"a", "b"} {
						if text := s.Do(at, "CLUSTER", "NODES").Text(); strings.Contains(text, " c:7001@") != want {
							s.t.Errorf("%s, %s has\n%s", when, at, text)
						}
					}
				}

				end(s)
				wantListed("before", true)
				wantText(s.t, s.Do("b", "RING", "FORGET", "c:7001"), "OK")
				wantListed("afterwards", false)

				s.Add("c")
				s.Settled(watched()...)
				end(s)
				wantListed("in its next absence", true)
			})
		})
	}
}

func TestQuotasStayedGrownForAForgottenNode(t *testing.T) {
	shopPlan{weights: equalWeights(3), fill: 0.4}.play(t, func(s *shop) {
		s.crash("c")
		if use := s.use("a"); use.Quota < use.UsualQuota*5/4 {
			s.t.Fatalf("the quota has not grown: %+v", use)
		}

		wantText(s.t, s.Do("a", "RING", "FORGET", "c:7001"), "OK")
		pass(time.Minute)
		s.wantUsualQuotas("forgetting")
		s.check("forgetting")
	})
}

func TestForgettingANodeCostsNoSession(t *testing.T) {
	shopPlan{weights: equalWeights(3), fill: 0.95}.play(t, func(s *shop) {
		s.Get("c").Node.ForgetEntries()
		dieRefusing(s.Sim, "c")
		pass(time.Second)

		wantText(s.t, s.Do("a", "RING", "FORGET", "c:7001"), "OK")
		pass(90 * time.Second)
		s.check("forgetting")

		s.awaitReplicas()
		s.crash("b")
	})
}

func TestReplicasWaitedForAForgottenNode(t *testing.T) {
	dir := t.TempDir()

	simulate(t, func(t *testing.T, s *Sim) {
		h := newFullyCopied(t, s, dir)
		share := func() int64 {
			h.flood("new", 2000)
			pass(15 * time.Second)

			return 100 * h.replicaKeys() / h.servedKeys()
		}

		h.drain("c")
		before := share()
		wantText(t, s.Do("a", "RING", "FORGET", "c:7001"), "OK")

		if after := share(); before >= 90 || after < 90 {
			t.Errorf("%d per cent of the keys had a replica before, and %d afterwards", before, after)
		}
	})
}

func TestRestartOfAnotherPodResolvedTheAlertOfACrash(t *testing.T) {
	pods := &listing{names: "a b c"}

	expecting(t, "3", pods, func(s watchedSim) {
		dieRefusing(s.Sim, "c")
		s.pass(20)
		s.Stop("b")
		pods.set("a d")
		s.Add("d")
		s.pass(70)

		s.wantRule("after the restart", "out")
		if absent := s.status().Absent; len(absent) != 1 || absent[0].Addr != "c:7001" {
			s.t.Errorf("absent: %+v", absent)
		}
	})
}
