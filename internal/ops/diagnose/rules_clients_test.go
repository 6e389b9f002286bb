package diagnose

import (
	"fmt"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

func TestRedirectedClientIsToldItsSetting(t *testing.T) {
	c := newCluster(1)
	c.run(120, nil)

	for library, want := range map[string]string{
		"Lettuce(spring-data-redis_v3.5)": "validateClusterNodeMembership(false)",
		"go-redis(,go1.26)":               "NewClusterClient",
		"redis-py":                        "reinitialize_steps",
		"?":                               "phpredis",
	} {
		c.record(event.New(event.Redirected, "10.0.0.9:4711", library))
		c.run(2, nil)
		f := c.ClusterReport(c.State).TopFinding
		if len(f.Steps) == 0 || !strings.Contains(f.Steps[0].Text.EN, want) || !strings.Contains(f.Steps[0].Text.ZH, want) {
			t.Errorf("%s: want %s in %+v", library, want, f)
		}
	}

	c.run(360, nil)
	if f := c.ClusterReport(c.State).TopFinding; f.Rule == "redirected" {
		t.Error("the finding outlasts the reports")
	}
}

func TestSlowNodeNamesItsHeaviestClients(t *testing.T) {
	heavy := event.New(event.HeavyClients, "10.0.0.9 (75%, 40)")
	for rule, happen := range map[string]func(*cluster){
		"throttled": set(h.Values{}, heavy, event.New(event.Throttled, 250)),
		"starved":   set(h.Values{h.Stall: 4e5}, heavy),
		"saturated": set(h.Values{}, heavy.Because(event.CauseSaturated)),
	} {
		c := newCluster(1)
		c.run(120, nil)
		happen(c)
		if f := c.ClusterReport(c.State).TopFinding; f.Rule != rule || strings.Count(fmt.Sprint(f.Details), heavy.Arg(0)) != 2 {
			t.Errorf("want %s with the client in both languages, got %+v", rule, f)
		}

		c.run(90, nil)
		if c.ClusterReport(c.State).TopFinding.Rule == rule {
			t.Errorf("%s outlasts the reports", rule)
		}
	}
}
