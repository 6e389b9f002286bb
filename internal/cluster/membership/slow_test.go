package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func (c *cluster) setDelay(ip string, delay time.Duration) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()

	c.net.hosts[ip].delay = delay
}

func TestBusyNodeWasDeclaredDead(t *testing.T) {
	for name, then := range map[string]struct {
		recovers bool
		port     dataPort
		within   time.Duration
	}{
		"killed":               {port: dataRefuses, within: 3 * time.Second},
		"stuck":                {port: dataSilent, within: 40 * time.Second},
		"stuck after recovery": {recovers: true, port: dataSilent, within: 13 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3, nil)
				defer c.close()

				ip := ipOfNode(2)
				for _, seconds := range []time.Duration{2, 8, 14} {
					c.setDelay(ip, seconds*time.Second)
					c.wait(30 * time.Second)
				}
				if then.recovers {
					c.setDelay(ip, 0)
					c.wait(15 * time.Second)
				}
				if deaths := c.find(0, "", "", "dead"); len(deaths) > 0 {
					t.Fatalf("it answered every dial: %v", deaths)
				}

				at := c.now()
				c.setData(ip, then.port)
				c.wait(time.Minute)
				if took, missing := c.out(at, ip); len(missing) > 0 || took > then.within {
					t.Errorf("out after %s, not for %v", took, missing)
				}
				if c.alive(ipOfNode(0)) != 2 {
					t.Error("an old answer has revived it")
				}
			})
		})
	}
}

func TestSilenceIgnoredALongHoldDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hold = 45 * time.Second
		c := newCluster(t, 3, func(o *Options) { o.HoldDown = hold })
		defer c.close()

		at := c.now()
		ip := ipOfNode(2)
		c.net.isolate(ip, true)
		c.wait(hold + 3*time.Second)

		if took, missing := c.out(at, ip); len(missing) > 0 || took < hold {
			t.Errorf("out after %s, not for %v", took, missing)
		}
	})
}

func TestStarvedNodeTrustedItsVerdicts(t *testing.T) {
	verdictAfter := func(gap time.Duration, result dialResult) time.Duration {
		s := newScript(t)
		s.line(scriptLine{words: []string{"join", "B"}})
		s.outcome["B"] = result

		for !s.deaths["B"] && s.now < time.Minute {
			s.now += gap - timing.Tick
			s.until(s.now + timing.Tick)
		}
		return s.now
	}

	usual := verdictAfter(timing.Tick, dialSilent)
	if starved := verdictAfter(800*time.Millisecond, dialSilent); starved < 2*usual || starved > 4*usual {
		t.Errorf("silence convicts after %s, and after %s on a starved node", usual, starved)
	}
	if took := verdictAfter(800*time.Millisecond, dialRefused); took > 5*time.Second {
		t.Errorf("refusals convict after %s on a starved node", took)
	}
}

func TestCongestedClusterStillFindsItsDead(t *testing.T) {
	for port, within := range map[dataPort]time.Duration{dataRefuses: 6 * time.Second, dataSilent: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 5, func(o *Options) { o.Congested = func(string) bool { return true } })
			defer c.close()

			began := c.now()
			for i := range 5 {
				c.setDelay(ipOfNode(i), 3*time.Second)
			}
			c.wait(30 * time.Second)
			if suspicions := c.find(began, "", "", "suspect"); len(suspicions) > 0 {
				t.Errorf("all answered every dial: %v", suspicions)
			}

			at := c.now()
			ip := ipOfNode(2)
			c.setData(ip, port)
			c.wait(time.Minute)
			if took, missing := c.out(at, ip); len(missing) > 0 || took > within {
				t.Errorf("port %v: out after %s, not for %v", port, took, missing)
			}
		})
	}
}

func TestPromiseExcusesOnlySilence(t *testing.T) {
	for _, result := range []dialResult{dialSilent, dialRefused} {
		s := newScript(t)
		s.line(scriptLine{words: []string{"join", "B"}})
		s.outcome["B"] = result
		s.p.spared = func(topology.NodeID) bool { return s.now < 30*time.Second }

		s.until(29 * time.Second)
		if s.deaths["B"] != (result == dialRefused) {
			t.Errorf("result %v: dead is %v during the promise", result, s.deaths["B"])
		}
		s.until(33 * time.Second)
		if !s.deaths["B"] {
			t.Errorf("result %v: alive after it", result)
		}
	}
}

func TestLongAgreementOutlivedASplit(t *testing.T) {
	s := newScript(t)
	s.line(scriptLine{words: []string{"join", "B"}})
	s.p.spared = func(topology.NodeID) bool { return s.now < 10*time.Second }
	q := s.p.current[s.member("B").ID]

	s.outcome["B"] = dialRefused
	s.until(3 * time.Second)
	s.outcome["B"] = dialOK
	s.until(9 * time.Second)
	if !q.dead {
		t.Error("it is back while its agreement counts")
	}

	s.until(13 * time.Second)
	if q.dead {
		t.Error("it stays out")
	}
}
