package clustertest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/node"
)

// listing is a discovery whose answer a test changes.
type listing struct {
	mu    sync.Mutex
	names string
}

func (l *listing) set(names string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.names = names
}

func (l *listing) Seeds(context.Context) (addrs []string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.names == "" {
		return nil, errors.New("DNS does not answer")
	}
	for name := range strings.FieldsSeq(l.names) {
		addrs = append(addrs, name+":7001")
	}

	return addrs, nil
}

// registry is a listing in which the nodes enter themselves.
type registry struct{ *listing }

func (registry) Register(context.Context, string) error { return nil }

type seedSource = interface {
	Seeds(context.Context) ([]string, error)
}

// discovered runs a test on the nodes a, b and c.
func discovered(t *testing.T, d seedSource, test func(s watchedSim)) { expecting(t, "", d, test) }

// expecting is discovered with a value for expected-members.
func expecting(t *testing.T, members string, d seedSource, test func(s watchedSim)) {
	simulate(t, func(t *testing.T, sim *Sim) {
		s := watchedSim{Sim: sim, t: t}
		s.Change = func(o *node.Options) {
			o.Discovery = d
			o.Discovers = true
			o.ExpectedMembers = members
		}
		for _, name := range []string{"a", "b", "c"} {
			s.Add(name)
		}
		s.Settled(watched()...)
		s.pass(10)

		test(s)
	})
}

func (s watchedSim) wantRule(when, rule string) {
	s.t.Helper()

	if f := s.status().Finding; f.Rule != rule {
		s.t.Errorf("%s: %+v, want %s", when, f, rule)
	}
}

func TestScaleInRaisedAWarningForAnHour(t *testing.T) {
	for name, test := range map[string]struct {
		before, after string // what discovery lists
		isRegistry    bool
		finding       string
	}{
		"scale-in":                    {before: "a b c", after: "a b", finding: "ok"},
		"still listed":                {before: "a b c", after: "a b c", finding: "stopped"},
		"fails at a new address":      {before: "a b c", after: "a b d", finding: "stopped"},
		"was never listed":            {before: "a b", after: "a b", finding: "stopped"},
		"discovery fails":             {before: "a b c", after: "", finding: "stopped"},
		"has taken its own entry out": {before: "a b c", after: "a b", isRegistry: true, finding: "stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			pods := &listing{names: test.before}
			run := func(s watchedSim) {
				s.Stop("c")
				pods.set(test.after)
				s.pass(62)
				s.wantRule("after a minute", test.finding)
			}

			if test.isRegistry {
				discovered(t, registry{pods}, run)
			} else {
				discovered(t, pods, run)
			}
		})
	}
}

func TestPodThatIsScheduledLateAndFailsStillWarns(t *testing.T) {
	pods := &listing{names: "a b c"}

	discovered(t, pods, func(s watchedSim) {
		s.Stop("c")
		pods.set("a b")
		s.pass(70)
		s.wantRule("without an address", "ok")

		pods.set("a b d")
		s.pass(10)
		s.wantRule("with one", "stopped")
	})
}

func TestAlertOfACrashResolvedItselfWhenDiscoveryDroppedTheNode(t *testing.T) {
	pods := &listing{names: "a b c"}

	discovered(t, pods, func(s watchedSim) {
		s.Kill("c")
		s.Rumours.Bury(s.ID("a"), s.ID("c"))
		s.Rumours.Bury(s.ID("b"), s.ID("c"))
		pods.set("a b")

		s.pass(50)
		s.wantRule("at first", "out")
		s.pass(120)
		s.wantRule("later", "out")
	})
}

func TestNothingDismissedANodeThatIsGoneForGood(t *testing.T) {
	for rule, end := range map[string]func(watchedSim){
		"stopped": func(s watchedSim) { s.Stop("c") },
		"out": func(s watchedSim) {
			s.Kill("c")
			s.Rumours.Bury(s.ID("a"), s.ID("c"))
			s.Rumours.Bury(s.ID("b"), s.ID("c"))
		},
	} {
		discovered(t, &listing{names: "a b c"}, func(s watchedSim) {
			for name, refusal := range map[string]string{"c:7001": "is a member", "z:7001": "no node called", "": "give a node ID"} {
				if got := s.Do("b", "RING", "FORGET", name).Text(); !strings.Contains(got, refusal) {
					s.t.Errorf("FORGET %q: %s", name, got)
				}
			}

			// The word holds for one absence, and not for the next.
			for _, name := range []string{"c:7001", s.ID("c").String()[:6]} {
				end(s)
				s.pass(62)
				s.wantRule("before", rule)

				wantText(s.t, s.Do("b", "RING", "FORGET", name), "OK")
				s.pass(2)
				s.wantRule("afterwards", "ok")
				if st := s.status(); len(st.Absent)+len(st.Lost) > 0 {
					s.t.Errorf("%s: absent %v, lost %v", rule, st.Absent, st.Lost)
				}

				s.Add("c")
				s.Settled(watched()...)
				s.pass(20)
			}
		})
	}
}
