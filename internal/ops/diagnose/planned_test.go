package diagnose

import (
	"slices"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

func (c *cluster) leave(cause string, seconds int) {
	c.record(event.New(event.Left).Because(cause))
	c.Members = slices.Delete(c.Members, 1, 2)
	c.run(seconds, nil)
}

func (c *cluster) addNode() {
	const addr = "new:7001"

	c.id++
	c.Add(source("n0:7001"), h.Decode(nil), []event.Event{{ID: c.id, AtMS: c.AtMS, Code: event.Joined, Node: addr, Addr: addr, Args: []string{"active"}}}, 0)
	c.Members = append(c.Members, Member{ID: addr, Addr: addr, State: "active", Health: "alive"})
	c.run(20, nil)
}

func TestGoodRestartsAlertedAndFailedOnesDidNot(t *testing.T) {
	slow := set(h.Values{h.Slowest: 3e5, h.RTT: 62_000})
	withhold := func(c *cluster, uptime int64) {
		c.SetStatus(source(victim), Status{StartedMS: c.AtMS + offsets[victim] - uptime, Fading: controlapi.Fading{WithheldSlots: 9}})
	}

	for name, test := range map[string]struct {
		alert  string
		happen func(*cluster)
	}{
		"restarting":    {"", func(c *cluster) { c.leave("", 30) }},
		"never returns": {stoppedRule, func(c *cluster) { c.leave("", 70) }},
		"drained":       {"", func(c *cluster) { c.leave(event.CauseOrder, 70) }},
		"replaced afterwards": {"", func(c *cluster) {
			c.leave("", 70)
			c.addNode()
		}},
		"replaced beforehand": {"", func(c *cluster) {
			c.addNode()
			c.leave("", 70)
		}},
		"checks its file":    {"", func(c *cluster) { withhold(c, second) }},
		"waits for a member": {"fading", func(c *cluster) { withhold(c, 2*minute) }},
		"slow in a restart": {"", func(c *cluster) {
			c.record(event.New(event.Restart).By("chen"))
			slow(c)
		}},
		"stays slow": {"slow_commands", func(c *cluster) {
			c.record(event.New(event.Restart).By("chen"))
			for range 5 {
				slow(c)
			}
		}},
		"a proxy fails a few": {"", set(h.Values{}, event.New(event.ProxyFailed, manyFailed-1, "10.0.0.9:6379"))},
	} {
		c := newCluster(1)
		c.record(event.New(event.Joined, "active"))
		c.run(120, nil)
		test.happen(c)

		f := c.ClusterReport(c.State).TopFinding
		if f.Incident() != (test.alert != "") || (f.Incident() && f.Rule != test.alert) {
			t.Errorf("%s: %s, %s", name, f.Level, f.Title.EN)
		}
	}
}

func TestViewsThatDifferInAChangeMadeTheClusterDegraded(t *testing.T) {
	const view = "n1:7001 has view 1f"
	const moving = "1 nodes are joining, 0 leaving; 9 slots of 16384 are served, 0 wait for agreement; 1 changes run"

	for _, test := range []struct {
		problems []string
		findings int
	}{{[]string{view, moving}, 0}, {[]string{view}, 1}, {[]string{view, "n2:7001 is suspect", moving}, 1}} {
		if got := ofState(&controlapi.Status{State: controlapi.StateDegraded, Problems: test.problems}, ""); len(got) != test.findings {
			t.Errorf("%q: %v", test.problems, got)
		}
	}
}
