package clustertest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// crashReport is a cluster with replicas, whose status is compared with what a crash has really cost.
type crashReport struct {
	watchedSim
	names []string
}

// withCrashReport starts a node for each letter. The first founds the cluster, and "a" is asked.
func withCrashReport(t *testing.T, names string, change func(*node.Options), story func(s crashReport)) {
	synctest.Test(t, func(t *testing.T) {
		s := crashReport{watchedSim{Sim: NewSim(t), t: t}, strings.Split(names, "")}
		defer s.Close()

		s.Gossip = NewGossipNet(s.Net)
		s.Change = func(o *node.Options) {
			o.Replicas = 1
			change(o)
		}

		s.Add(s.names[0])
		for _, name := range s.names[1:] {
			s.Add(name, s.names[0])
		}
		s.pass(10)

		story(s)
	})
}

// write stores values of a size in ten rounds, between which copies are sent.
func (s crashReport) write(keys, size int) {
	value := make([]byte, size)
	for i := range keys {
		key := fmt.Sprint("key:", i)
		slot := ring.SlotString(key)
		if err := s.Get(s.Servers(slot)[0]).Node.Engine().Set(slot, []byte(key), value, 0); err != nil {
			s.t.Fatal(err)
		}

		if i%(keys/10) == 0 {
			s.pass(0.1)
		}
	}

	s.pass(10)
}

// wantLoss compares the reported loss with the keys that are missing of so many, and returns it.
func (s crashReport) wantLoss(before int64) (reported int64) {
	s.t.Helper()
	s.pass(30)

	st := s.status()
	for _, l := range st.Losses {
		reported += l.Keys
	}
	if missing := before - st.Keys; st.State != controlapi.StateOK || max(reported-missing, missing-reported) > missing/50 {
		s.t.Errorf("%d of %d keys are missing, but the status is %+v\n%s", missing, before, st, s.ring("a", "HISTORY EVENTS"))
	}

	return reported
}

func (s crashReport) wantFinding(text string) {
	s.t.Helper()

	p := s.clusterReport("a", "")
	if all := fmt.Sprint(p.TopFinding, p.Also); !strings.Contains(all, text) {
		s.t.Errorf("no finding says %q: %s", text, all)
	}
}

func TestCopiesThatTookOverAreCounted(t *testing.T) {
	for name, tc := range map[string]struct {
		nodes   string
		restart bool
	}{"it stays out": {"abc", false}, "it is back at once": {"abc", true}, "the founder of two": {"ba", false}} {
		t.Run(name, func(t *testing.T) {
			withCrashReport(t, tc.nodes, func(*node.Options) {}, func(s crashReport) {
				s.write(900, 10)
				had := s.Get("b").Node.Engine().Stats().ServedKeys
				if c := s.status().Copies; c.CopiedKeys != 900 || c.MeasuredKeys != 900 {
					s.t.Errorf("all 900 keys have a copy: %+v", c)
				}

				s.Kill("b")
				if tc.restart {
					s.Add("b", "a")
				}

				s.wantLoss(900)
				s.wantFinding(fmt.Sprintf("needs nothing: replicas took the place of its %d keys", had))
			})
		})
	}
}

func TestFullClusterLostItsKeysAndNeededNothing(t *testing.T) {
	for mode, advice := range map[string]string{"fade": "Raise replica-memory", "keep": "Raise replica-memory"} {
		t.Run(mode, func(t *testing.T) {
			withCrashReport(t, "abc", func(o *node.Options) {
				o.AfterCrash = mode
				o.MaxMemory = 8 << 20
			}, func(s crashReport) {
				s.write(10_000, 4000)
				s.wantFinding(advice)
				before := s.status().Keys

				s.Kill("b")

				// Under keep, the heirs go on to evict keys of their own for new copies. In 40 runs,
				// 19 to 25 % of all keys were lost then, with a deviation of 1.5: lots decide whose cold copies a holder keeps.
				s.pass(15)
				st := s.status()
				if len(st.Losses) != 1 || st.Losses[0].Keys < before/7 || st.Losses[0].Keys > before-st.Keys {
					s.t.Errorf("%d of %d keys are left: %+v", st.Keys, before, st.Losses)
				}
				s.wantFinding("had no replica left and are lost")
			})
		})
	}
}

func TestLossOfTwoNodesWasJudgedByTheSetting(t *testing.T) {
	for _, replicas := range []int{1, 2} {
		t.Run(fmt.Sprint("replicas=", replicas), func(t *testing.T) {
			withCrashReport(t, "abcde", func(o *node.Options) { o.Replicas = cmp.Or(replicas, setting.NoReplicas) }, func(s crashReport) {
				s.write(2000, 10)

				s.Kill("b")
				s.Kill("c")

				if lost := s.wantLoss(2000); replicas == 1 && lost == 0 {
					s.t.Error("nothing was lost, so this shows nothing")
				}
			})
		})
	}
}

func TestCrashInARefillWentUnreported(t *testing.T) {
	for role, victim := range map[string]string{"the taker": "b", "a giver": "c"} {
		t.Run(role, func(t *testing.T) {
			withCrashReport(t, "ac", func(*node.Options) {}, func(s crashReport) {
				s.write(6000, 10)

				usual := s.Change
				s.Change = func(o *node.Options) {
					usual(o)
					o.WarmRate = 2
				}
				s.Add("b", "a")
				s.pass(20)
				if s.status().Changes == 0 {
					s.t.Fatal("the refill is over already")
				}

				s.Kill(victim)
				s.pass(5)
				s.ring("a", "MIGRATE RATE 100000")
				s.pass(60)

				s.t.Log("keys lost:", s.wantLoss(6000))
			})
		})
	}
}
