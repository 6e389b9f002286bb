package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func slotsServedBy(s *Sim, name string) int { return s.Get(name).Node.Engine().Stats().ServedSlots }

// silenceThird cuts c off from a and b, which must serve all slots six seconds later.
func silenceThird(t *testing.T, s *Sim) {
	t.Helper()

	s.Net.Block("a", "c", true)
	s.Net.Block("b", "c", true)
	pass(6 * time.Second)
	if served := slotsServedBy(s, "a") + slotsServedBy(s, "b"); served != ring.Slots {
		t.Errorf("the others serve %d slots", served)
	}

	pass(2 * time.Second)
	s.Net.Block("a", "c", false)
	s.Net.Block("b", "c", false)
	pass(25 * time.Second)
}

func TestSickMachineGotItsSlotsBackAgainAndAgain(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *Sim){
		"steady": func(t *testing.T, s *Sim) {
			silenceThird(t, s)
			pass(20 * time.Second)
			if slotsServedBy(s, "c") > 0 {
				t.Error("a third silence has not restarted the minute")
			}
			pass(20 * time.Second)
		},
		"ordered back": func(t *testing.T, s *Sim) {
			if err := s.Get("c").Node.SetWeight(1); err != nil {
				t.Error(err)
			}
		},
		"last owner": func(_ *testing.T, s *Sim) {
			s.Kill("a")
			s.Kill("b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Gossip = NewGossipNet(s.Net)
				s.Change = func(o *node.Options) {
				}
				for _, name := range []string{"a", "b", "c"} {
					s.Add(name, "a")
				}
				pass(5 * time.Second)

				problems := func(at string) (all string) {
					list, _ := s.Do(at, "RING", "STATUS").Find("problems")
					for _, e := range list.Elems {
						all += e.Text()
					}
					return all
				}
				explained := func(at string) bool {
					return strings.Contains(problems(at), "c:7001 has weight 0 because")
				}

				silenceThird(t, s)
				if slotsServedBy(s, "c") == 0 {
					t.Fatal("one silence keeps it out")
				}

				silenceThird(t, s)
				if served := slotsServedBy(s, "c"); served > 0 || !explained("a") {
					t.Fatalf("it serves %d slots after the second; status: %s", served, problems("a"))
				}

				end(t, s)
				pass(5 * time.Second)
				if slotsServedBy(s, "c") == 0 || explained("c") {
					t.Error("it stays out")
				}
			})
		})
	}
}
