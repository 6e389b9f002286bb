package diagnose

import (
	"fmt"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// news records an event about any node, and lets two seconds pass.
func (c *cluster) news(id, addr string, e event.Event) {
	c.id++
	e.ID, e.AtMS, e.Node, e.Addr = c.id, c.AtMS, id, addr
	c.Add(source("n0:7001"), h.Decode(nil), []event.Event{e}, 0)
	c.run(2, nil)
}

func TestFindingsThatMisled(t *testing.T) {
	unlimited := func(v *h.Values) { v[h.MemoryLimit] = 0 }
	joined := event.New(event.Joined, "active")
	for name, tc := range map[string]struct {
		want, never string
		happen      func(*cluster)
	}{
		"an unlimited cache was to shrink to 1mb": {"maxmemory 1536mb", " 1mb", func(c *cluster) {
			c.run(6, func(v *h.Values) { v[h.MemoryLimit], v[h.MachineFree] = 0, 1e8 })
		}},
		"an empty cache was to shrink": {"short of memory", "maxmemory", set(h.Values{h.Memory: 1 << 20, h.MachineFree: 1e8})},
		"lifting the limit lowered it": {"All is well", "lowered", func(c *cluster) {
			c.record(event.New(event.Configured, "maxmemory", "0").By("chen"))
			c.run(6, unlimited)
		}},
		"a first limit was blamed on writes": {"from unlimited to 1 GiB", "More is written", func(c *cluster) {
			c.run(6, unlimited)
			set(h.Values{h.Evicted: 900, h.MemoryLimit: 1 << 30}, event.New(event.Configured, "maxmemory", "1gb").By("chen"))(c)
		}},
		"a crash was blamed on the restart before it": {"process_ended", "chen", func(c *cluster) {
			c.news(victim, victim, event.New(event.Shutdown).By("chen"))
			c.news(victim, victim, event.New(event.Restarted))
			c.kill(event.CauseRefused)
		}},
		"an address was out like itself": {"is out", "like", func(c *cluster) {
			c.kill(event.CauseRefused)
			c.news("new", victim, joined)
			c.news("new", victim, event.New(event.Dead))
		}},
		"a node was out again when its replacement restarted": {"All is well", "is out", func(c *cluster) {
			c.kill(event.CauseRefused)
			c.Members = append(c.Members, Member{ID: "n4:7001", Addr: "n4:7001", Health: "alive"})
			c.news("n4:7001", "n4:7001", joined)
			c.news("n4:7001", "n4:7001", event.New(event.Restarted))
			c.run(70, nil)
		}},
		"one copy made up for two nodes": {"no replica left", "needs nothing", func(c *cluster) {
			c.Replicas = 1
			c.kill(event.CauseRefused)
			c.news("n4:7001", "n4:7001", event.New(event.Dead))
		}},
		"the first misses were as usual": {"db_qps is at", "outside", func(c *cluster) {
			*c = *newCluster(1)
			c.reads, c.gauge = 0, 1000
			c.run(100, nil)
			c.reads, c.gauge = 5000, 2200
			c.run(6, nil)
		}},
		"an idle node with room was full and evicted": {"has evicted keys", "is full", func(c *cluster) {
			set(h.Values{h.Evicted: 900, h.Memory: 4 << 30}, event.New(event.MemoryFull))(c)
			c.run(3, nil)
		}},
		"refusals that had stopped were given as present": {"until 5 s ago, now 0/s", "9/s, usually", func(c *cluster) {
			set(h.Values{h.Refused: 9})(c)
			c.run(5, nil)
		}},
		"a cache that missed had a hit ratio of 100%": {"ratio 99.", "100%", func(c *cluster) {
			c.Members = c.Members[1:2]
			c.run(20, func(v *h.Values) { v[h.Misses] = 15 })
		}},
		"a single node was to get another": {"--addr n0:7001 --tls", "plan add", func(c *cluster) {
			c.Single, c.TLS = true, true
			set(h.Values{h.Evicted: 900})(c)
		}},
		"a command did not speak TLS": {"redis-cli --tls -h", "redis-cli -h", func(c *cluster) {
			c.TLS = true
			set(h.Values{h.Slowest: 3e5})(c)
		}},
		"an IPv6 address was a pattern to the shell": {"--addr '[::1]:7001'", "--addr [", func(c *cluster) {
			c.Members[0].Addr = "[::1]:7001"
			set(h.Values{h.Refused: 1})(c)
		}},
	} {
		c := newCluster(1)
		c.run(120, nil)
		tc.happen(c)
		if got := fmt.Sprint(c.ClusterReport(c.State).TopFinding); !strings.Contains(got, tc.want) || strings.Contains(got, tc.never) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAJoinWasBlamedForTheFirstTraffic(t *testing.T) {
	for before, rose := range map[float64]bool{0: true, 1000: true, 5000: false} {
		c := newCluster(1)
		c.reads = before
		c.run(30, nil)
		c.record(event.New(event.Joined, "active"))
		c.reads = 5000
		c.run(10, nil)
		if r := c.ClusterReport(c.State).Summaries[0]; r.TrafficRose != rose || strings.Contains(r.Text.EN, "/s before") == rose {
			t.Errorf("after %g reads a second: %+v", before, r)
		}
	}
}

func TestAJoinJustBeforeAnotherTookNoSlots(t *testing.T) {
	c := newCluster(1)
	c.record(event.New(event.Joined, "active"))
	c.run(1, func(v *h.Values) { v[h.Slots] = 0 })
	c.news("n3:7001", "n3:7001", event.New(event.Joined, "active"))
	c.run(5, nil)
	if r := c.ClusterReport(c.State).Summaries[1]; r.Addr != victim || r.Slots != 4096 {
		t.Errorf("%+v", r)
	}
}
