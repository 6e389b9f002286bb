package clustertest

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func (s watchedSim) status() controlapi.Status {
	return ringOf[controlapi.Status](s.t, s.Sim, "a", "STATUS")
}

// filled writes keys, waits until history has them, and returns how many b holds.
func (s watchedSim) filled() int64 {
	fill(s.t, s.Sim, s.Get("a"), s.Get("b"), s.Get("c"))
	s.pass(3)
	return s.Get("b").Node.Engine().Stats().ServedKeys
}

func TestStatusWasSilentAboutTheKeysOfACrash(t *testing.T) {
	for name, away := range map[string]float64{"taken for dead": 20, "back at once": 0} {
		t.Run(name, func(t *testing.T) {
			withHistoryOf(t, withoutReplicas, func(t *testing.T, s watchedSim) {
				keys := s.filled()
				s.Kill("b")
				s.pass(away)
				if st := s.status(); away > 0 && (st.State != controlapi.StateOK || st.Finding.Rule != "out" || len(st.Absent) != 1 || len(st.Losses) != 1) {
					t.Errorf("%+v", st)
				}
				s.Add("b", "a")
				s.pass(20)
				st := s.status()
				if len(st.Absent) != 0 || len(st.Losses) != 1 || st.Losses[0].Cause != controlapi.LossCrash || st.Losses[0].Keys != keys {
					t.Errorf("%d keys are lost: %+v", keys, st)
				}
			})
		})
	}
}

func TestACutThatHealsIsNoLoss(t *testing.T) {
	withHistory(t, func(t *testing.T, s watchedSim) {
		s.filled()
		s.pass(20)
		for _, on := range []bool{true, false} {
			s.Net.Block("a", "b", on)
			s.Net.Block("c", "b", on)
			s.pass(40)
		}
		if st := s.status(); st.Members != 3 || len(st.Losses) != 0 {
			t.Errorf("%+v", st)
		}
	})
}

func TestStatusWasSilentAboutFading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := watchedSim{Sim: NewSim(t), t: t}
		defer s.Close()
		s.Change = fading
		s.Add("a")
		s.Add("b", "a")
		s.Add("c", "a")
		s.Settled(watched()...)
		s.filled()
		s.Kill("b")
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		s.Rumours.Bury(s.ID("c"), s.ID("b"))
		s.pass(5)
		if st := s.status(); st.State != controlapi.StateOK || st.Fading.Slots == 0 || len(st.Losses) != 0 {
			t.Errorf("%+v", st)
		}
	})
}

// unheardLeave is a membership whose news of the leave gets lost.
type unheardLeave struct{ node.Members }

func (unheardLeave) Leave(context.Context) error { return nil }

func TestGracefulLeaveWasCalledALoss(t *testing.T) {
	for _, removed := range []bool{false, true} {
		simulate(t, func(t *testing.T, sim *Sim) {
			s := watchedSim{Sim: sim, t: t}
			s.Change = func(o *node.Options) {
				o.OnShutdown = func(string) {}
				o.StartMembership = func(o membership.Options) (node.Members, error) {
					m, err := s.Rumours.Start(o)
					return unheardLeave{m}, err
				}
			}
			a, b := s.Add("a"), s.Add("b", "a")
			s.Settled(watched()...)
			fill(t, sim, a, b)
			s.pass(3)
			if removed {
				wantText(t, s.Do("a", "RING", "DRAIN", "b:7001"), "OK")
			}
			if err := b.Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.Kill("b")
			s.Rumours.Bury(s.ID("a"), s.ID("b"))
			s.pass(3)
			st := s.status()
			if st.Members != 1 || len(st.Lost)+len(st.Losses)+len(st.Notes) > 0 || st.Finding.Level != "ok" || (len(st.Absent) == 0) != removed {
				t.Fatalf("removed %v: %+v", removed, st)
			}
			s.Open("b", nil)
			s.pass(3)
			if !removed && !s.status().Absent[0].Running {
				t.Error("the next process of b is not noticed")
			}
		})
	}
}

// For a status every member waits for the frozen one. Other questions to them waited behind that.
func TestStatusMadeTheHealthyNodesLookSilent(t *testing.T) {
	simulate(t, func(t *testing.T, sim *Sim) {
		s := watchedSim{Sim: sim, t: t}
		s.Add("a")
		for _, name := range []string{"b", "c", "d"} {
			s.Add(name, "a")
		}
		s.pass(10)
		s.Net.Pause("d", true)
		defer s.Net.Pause("d", false)

		for round := range 4 {
			var operators sync.WaitGroup
			for range 4 {
				operators.Go(func() {
					st := s.status()
					if st.Unreachable != 1 || (round > 1 && st.Finding.Title != "d:7001 does not answer") {
						t.Errorf("round %d: %s; %q", round, st.Finding.Title, st.Problems)
					}
				})
			}
			operators.Wait()
			s.pass(1.5)
		}
	})
}
