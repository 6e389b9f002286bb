package membership

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

func withTakeover(o *Options) { o.TakeoverAfter = 5 * time.Second }

// cutOff separates the first nodes from the others, or ends that.
func (c *cluster) cutOff(first int, on bool) {
	for i := range first {
		for j := first; j < len(c.nodes); j++ {
			c.net.Block(ipOfNode(i), ipOfNode(j), on)
		}
	}
}

// awaitVerdicts returns how long the others take to drop the first nodes. It passes verdicts on, as the barrier does.
func (c *cluster) awaitVerdicts(first int) time.Duration {
	began := c.now()
	told := make([]bool, first)

	for missing := true; missing && c.now()-began < time.Minute; {
		c.wait(timing.Tick)
		missing = false
		for by := first; by < len(c.nodes); by++ {
			for i, p := range c.nodes[ipOfNode(by)].Snapshot().Members[:first] {
				missing = missing || p.Health != Dead
				if p.Health != Dead || told[i] {
					continue
				}

				told[i] = true
				for j := first; j < len(c.nodes); j++ {
					c.nodes[ipOfNode(j)].Out(p.ID, idOf(by))
				}
			}
		}
	}

	return c.now() - began
}

// One of 48 is out after 5.3 to 5.7 s. Its limit allows for a member that all early hints miss by chance.
func TestSilentMachinesKeptTheirSlotsForLong(t *testing.T) {
	for _, tc := range []struct {
		nodes, lost int
		within      time.Duration
	}{{2, 1, 6}, {3, 1, 6}, {6, 2, 7}, {48, 1, 7}, {48, 16, 12}} {
		if (tc.nodes > 10 && testing.Short()) || (tc.lost > 10 && os.Getenv("RINGCACHE_LONG") == "") {
			continue
		}

		t.Run(fmt.Sprint(tc.lost, "of", tc.nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, tc.nodes, withTakeover)
				defer c.close()

				for _, fault := range []func(bool){
					func(on bool) { c.cutOff(tc.lost, on) },
					func(on bool) { c.net.Pause(ipOfNode(0), on) },
				} {
					fault(true)
					c.wait(3 * time.Second)
					fault(false)
					c.wait(5 * time.Second)
				}
				c.net.Lose(20)
				c.wait(10 * time.Second)
				c.net.Lose(0)
				c.wait(5 * time.Second)
				if deaths := c.find(0, "", "", "dead"); len(deaths) > 0 {
					t.Fatalf("short faults have removed members: %v", deaths)
				}

				c.cutOff(tc.lost, true)
				took := c.awaitVerdicts(tc.lost)
				t.Logf("out after %s", took)
				if took > tc.within*time.Second {
					t.Errorf("want at most %d s", tc.within)
				}
				if tc.nodes > 2 && c.alive(ipOfNode(0)) != tc.nodes {
					t.Error("the minority has dropped members too")
				}
			})
		})
	}
}

func TestMajorityLeavesDoubtfulCasesToTheOtherRules(t *testing.T) {
	for name, tc := range map[string]struct {
		hold  time.Duration
		fault func(*cluster)
	}{
		"even split":       {fault: func(c *cluster) { c.cutOff(2, true) }},
		"one broken link":  {fault: func(c *cluster) { c.net.Block(ipOfNode(0), ipOfNode(1), true) }},
		"stated hold-down": {hold: 20 * time.Second, fault: func(c *cluster) { c.cutOff(1, true) }},
		"sudden overload":  {fault: func(c *cluster) { c.setDelay(ipOfNode(0), 8*time.Second) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 4, func(o *Options) {
					withTakeover(o)
					o.HoldDown = tc.hold
				})
				defer c.close()

				tc.fault(c)
				c.wait(15 * time.Second)
				if deaths := c.find(0, "", "", "dead"); len(deaths) > 0 {
					t.Error(deaths)
				}
			})
		})
	}
}
