package diagnose

import (
	"fmt"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// choose gives all members one replica and a choice of after-crash.
func (c *cluster) choose(afterCrash string) {
	c.Replicas = 1
	for _, m := range c.Members {
		c.SetStatus(source(m.ID), Status{AfterCrash: afterCrash})
	}
}

func TestCrashIsJudgedByWhatWasInherited(t *testing.T) {
	for name, tc := range map[string]struct {
		afterCrash string
		last       h.Values
		heirs      []int // the keys that each has found in half of the slots
		lost       int64
		says       string
	}{
		"all were copied":       {"keep", h.Values{}, []int{5000, 5000}, 0, "needs nothing"},
		"but they will fade":    {"fade", h.Values{}, []int{5000, 5000}, 0, "With after-crash: keep"},
		"the heirs were full":   {"keep", h.Values{}, []int{0, 1000}, 9000, "9,000 of its 10,000 keys"},
		"in a refill":           {"keep", h.Values{h.AwaitedKeys: 20_000}, []int{10_000, 10_000}, 10_000, "of its 30,000 keys"},
		"replicas have expired": {"keep", h.Values{h.Expired: 200}, []int{4900, 4900}, 0, "needs nothing"},
		"one heir is silent":    {"keep", h.Values{h.CopiedKeys: 2500, h.MeasuredKeys: 10_000}, []int{1200}, 7500, "About 7,500"},
		"nothing is measured":   {"keep", h.Values{}, nil, 0, "not known"},
	} {
		c := newCluster(1)
		c.choose(tc.afterCrash)
		c.run(60, nil)
		tc.last[h.Keys] = 10_000
		set(tc.last)(c)

		c.kill(event.CauseRefused)
		for _, keys := range tc.heirs {
			c.id++
			e := event.New(event.Inherited, keys, 2048)
			e.ID = c.id
			e.AtMS = c.AtMS
			e.Node = victim
			c.Add(source("n3:7001"), h.Decode(nil), []event.Event{e, e}, 0)
		}
		c.run(2, nil)

		p := c.ClusterReport(c.State)
		var lost int64
		for _, l := range p.Losses {
			lost += l.Keys
		}
		if steps := fmt.Sprint(p.TopFinding.Steps); lost != tc.lost || !strings.Contains(steps, tc.says) {
			t.Errorf("%s: %d keys are lost, want %d and %q: %s", name, lost, tc.lost, tc.says, steps)
		}
	}
}

func TestFadingCopiesRecommendKeep(t *testing.T) {
	for _, choice := range []string{"", "fade", "keep"} {
		c := newCluster(1)
		c.choose(choice)
		c.run(10, nil)
		c.SetStatus(source(victim), Status{AfterCrash: choice, Fading: controlapi.Fading{Slots: 9}})

		steps := fmt.Sprint(c.ClusterReport(c.State).TopFinding.Steps)
		if strings.Contains(steps, "after-crash: keep") == (choice == "keep") {
			t.Errorf("under %q: %s", choice, steps)
		}
	}
}

func TestCopiesOfTheHotKeysAreEnough(t *testing.T) {
	c := newCluster(1)
	c.choose("keep")
	set(h.Values{h.CopiedKeys: 20, h.MeasuredKeys: 100, h.CopiedReads: 95, h.MeasuredReads: 100})(c)

	if p := c.ClusterReport(c.State); p.TopFinding.Level != OK || p.Total.Copies.OfReads() != 0.95 {
		t.Errorf("%+v, %+v", p.TopFinding, p.Total)
	}
}

func TestSurvivorOfSeparateFailuresCalledItselfCutOff(t *testing.T) {
	c := newCluster(1)
	c.Members = c.Members[:3]
	c.run(60, nil)
	c.kill(event.CauseSilent)
	c.run(600, nil)

	c.Members[1].Health = Silent
	c.run(5, nil)

	if f := c.ClusterReport(c.State).TopFinding; f.Rule != "silent" || f.Addr != "n2:7001" {
		t.Errorf("%+v", f)
	}
}

func TestStallingNodeCalledAHealthyOneDegraded(t *testing.T) {
	c := newCluster(1)
	c.run(120, nil)

	e := event.New(event.Health, "degraded", "alive")
	e.AtMS = c.AtMS + offsets[victim]
	e.Node = c.Members[3].ID
	c.Add(source(victim), h.Decode(nil), []event.Event{e}, 0)
	c.Members[3].Health = "degraded"
	set(h.Values{h.Stall: 4e5})(c)

	if p := c.ClusterReport(c.State); p.TopFinding.Addr != victim || len(p.Also) > 0 {
		t.Errorf("%+v, %+v", p.TopFinding, p.Also)
	}
}

func TestCutSoonAfterAStartIsNoLoss(t *testing.T) {
	c := newCluster(1)
	c.SetStatus(source(victim), Status{StartedMS: c.AtMS + offsets[victim]})
	c.run(8, func(v *h.Values) { v[h.Keys], v[h.MeasuredKeys] = 10_000, 10_000 })

	member := c.Members[1]
	c.kill(event.CauseSilent)
	c.run(3, nil)
	c.record(event.New(event.Joined, "active"))
	c.Members = append(c.Members, member)
	c.run(2, nil)

	if losses := c.ClusterReport(c.State).Losses; len(losses) > 0 {
		t.Errorf("want no loss, got %+v", losses)
	}
}
