package drill

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
	cachenode "github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/testkit/memnet"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// simulation is a ground in virtual time.
type simulation struct {
	t     *testing.T
	o     *Options
	net   *memnet.Network
	sims  [2]*clustertest.Sim
	dying sync.WaitGroup
}

// hosts lists the nodes of a centre, and last its applications.
func (s *simulation) hosts(c centre) []string {
	return numberedKeys([]string{"east", "west"}[c], s.o.Nodes+1)
}

func (s *simulation) start(_ context.Context, backlog string) error {
	s.net = memnet.New()
	for _, a := range s.hosts(east) {
		for _, b := range s.hosts(west) {
			s.net.Distance(a, b, oneWay)
		}
	}
	dir := s.t.TempDir()
	for _, c := range centres {
		s.sims[c] = clustertest.NewSim(s.t)
		s.sims[c].Net, s.sims[c].Change = s.net, func(o *cachenode.Options) {
			o.LinkSecret, o.DataDir, o.WarmDir = "the secret of a simulation", dir+"/"+o.Host, cachenode.WarmOff
			o.LinkBacklog, _ = bytesize.Parse(backlog)
			o.MaxMemory, _ = bytesize.Parse(s.o.MaxMemory)
			_ = os.Mkdir(o.DataDir, 0o700)
		}
		for i := range s.o.Nodes {
			s.add(c, i)
		}
	}
	return nil
}

func (s *simulation) add(c centre, i int) {
	sim := s.sims[c]
	sim.Add(s.hosts(c)[i], sim.Servers(0)...)
	sim.Settled(0, 1, 4000, 8000, 12000, ring.Slots-1)
	<-time.After(askEvery)
}

func (s *simulation) addrs(c centre) (addrs []string) {
	for _, host := range s.hosts(c)[:s.o.Nodes] {
		addrs = append(addrs, host+":7001")
	}
	return addrs
}

func (s *simulation) dialer(c centre) respclient.Dialer { return s.net.Dialer(s.hosts(c)[s.o.Nodes]) }

func (s *simulation) kill(nodes ...int) {
	sim, hosts := s.sims[east], s.hosts(east)
	for _, i := range nodes {
		s.net.Kill(hosts[i])
	}
	s.dying.Go(func() { // closing a node takes time
		_ = together(nodes, func(i int) error {
			sim.Kill(hosts[i])
			return nil
		})
		for _, i := range nodes {
			sim.Rumours.Forget(sim.ID(hosts[i]))
		}
	})
}

func (s *simulation) restart(_ context.Context, nodes ...int) error {
	s.dying.Wait()
	for _, i := range nodes {
		s.add(east, i)
	}
	return nil
}

func (s *simulation) freeze() (func(), error) {
	s.cut(true)
	return s.heal, nil
}

func (s *simulation) block(twins, applications bool) {
	hosts := s.hosts(east)
	for _, a := range hosts[:s.o.Nodes] {
		s.net.Block(a, hosts[s.o.Nodes], applications)
		for _, b := range s.hosts(west) {
			s.net.Block(a, b, twins)
		}
	}
}

func (s *simulation) cut(applications bool) { s.block(true, applications) }
func (s *simulation) heal()                 { s.block(false, false) }
func (s *simulation) carried() int64        { return s.net.Carried() }

func (s *simulation) close() {
	s.dying.Wait()
	s.sims[east].Close()
	s.sims[west].Close()
	<-time.After(2 * oneWay)
}

// TestTwinsInVirtualTime holds each scenario to its limits; with RINGCACHE_LONG at full size.
// Throughput has no meaning in virtual time.
func TestTwinsInVirtualTime(t *testing.T) {
	if testing.Short() {
		t.Skip("a load test")
	}
	const s = time.Second
	for _, c := range []struct {
		Options
		unlinkedMisses string // the figure that shows what the link is for
	}{
		{Options{Scenario: "twin-drop", Duration: s / 2}, "old values left"},
		// Each node samples 100 reads a second at random, so the estimate of one alone scatters by 0.7 points.
		// The kill falls between two pages: at the same instant, chance decides about a page, which is a whole point here.
		{Options{Scenario: "twin-kill", Nodes: 3, Keys: 3000, Rate: 500, Before: 13*s + longestTick/2, Duration: 12 * s}, "database load, worst bin"},
		{Options{Scenario: "twin-blackhole", Duration: 3 * s, NoControl: true}, ""},
		{Options{Scenario: "twin-return", Away: 2 * s, NoControl: true}, ""},
		{Options{Scenario: "twin-pauses", Faults: 5}, ""},
		{Options{Scenario: "twin-deaths", Nodes: 3, Faults: 1}, ""},
		{Options{Scenario: "twin-cut", Rate: 100, Away: 20 * s}, "old values then"},
		{Options{Scenario: "twin-overflow", Keys: 6000, Away: 8 * s, NoControl: true}, ""},
		{Options{Scenario: "twin-memory", Duration: 2 * s}, ""},
	} {
		t.Run(c.Scenario, func(t *testing.T) {
			o := c.Options
			or(&o.Nodes, 1)
			or(&o.Keys, 200)
			or(&o.Before, s)
			if c.Scenario != "twin-drop" {
				or(&o.Rate, 10)
			}
			if os.Getenv("RINGCACHE_LONG") != "" {
				o = Options{Scenario: c.Scenario}
			}
			synctest.Test(t, func(t *testing.T) {
				r := simulated(t, o)
				r.Judge(Limits{})
				if r.Missed != nil {
					t.Error(r.Missed)
				}
				shown := func(r Result) bool { return r.Name == c.unlinkedMisses && *r.Unlinked > *r.Limit }
				if c.unlinkedMisses != "" && !slices.ContainsFunc(r.Results, shown) {
					t.Errorf("%s is within its limit without the link", c.unlinkedMisses)
				}
			})
		})
	}
}

func simulated(t *testing.T, o Options) *Report {
	o.Binary = "none"
	if err := o.setDefaults(); err != nil {
		t.Fatal(err)
	}
	r, err := runTwins(t.Context(), &o, func() ground { return &simulation{t: t, o: &o} })
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range r.Results {
		t.Logf("%-45s %12s %12s %12s %12s", result.Row()...)
	}
	return r
}

// The wire is a lower bound that no busy machine breaks.
func TestTwinsOfProcessesAreApart(t *testing.T) {
	o := short(t, "twin-drop")
	o.Nodes, o.Duration, o.NoControl = 1, 100*time.Millisecond, true
	r, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if median := r.Results[0]; *median.Value < ms(oneWay) {
		t.Error(median.Row())
	}
}

func TestTwinResultsAreJudgedAndShown(t *testing.T) {
	r := &Report{Scenario: "twin-kill", Results: []Result{
		{Name: "load", Unit: "x", Value: new(1.678), Unlinked: new(9.0), Limit: new(1.5)},
		{Name: "old", Value: new(0.0), Unlinked: new(5.0), Limit: new(0.0)},
	}}
	r.Judge(Limits{})
	var page strings.Builder
	if err := WriteHTML(&page, []*Report{r}); err != nil || fmt.Sprint(r.Missed) != "[load: 1.68 x, limit 1.5 x]" || !strings.Contains(page.String(), "<td>9 x</td>") {
		t.Error(r.Missed, err)
	}
	for _, err := range []error{
		Limits{HitDrop: 1}.Validate(Options{Scenario: "twin-kill", Binary: "b"}),
		Limits{}.Validate(Options{Scenario: "twin-kill", Binary: "b", Target: TargetRedis}),
		Limits{}.Validate(Options{Scenario: "twin-cut", Binary: "b", Rate: maxRate}),
		Limits{}.Validate(Options{Scenario: "twin-deaths", Binary: "b", Nodes: 1}),
	} {
		if err == nil || !strings.Contains(err.Error(), "scenario twin-") {
			t.Errorf("options that cannot work: %v", err)
		}
	}
}
