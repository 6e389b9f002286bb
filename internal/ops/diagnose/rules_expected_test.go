package diagnose

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

func TestNoGuessHidesAMemberThatTheStatedNumberLacks(t *testing.T) {
	joinThenStop := func(c *cluster) {
		c.addNode()
		c.leave("", 70)
	}

	// The cluster begins with four members.
	for name, test := range map[string]struct {
		expected int
		alert    string
		happen   func(*cluster)
	}{
		"one joins, and the next stops": {5, stoppedRule, joinThenStop},
		"its replacement came first":    {4, "", joinThenStop},
		"one stops, and another is added": {5, tooFewRule, func(c *cluster) {
			c.leave("", 70)
			c.addNode()
		}},
		"one dies, and another is added": {5, tooFewRule, func(c *cluster) {
			c.kill(event.CauseRefused)
			c.run(70, nil)
			c.addNode()
		}},
		"one stays away for hours": {4, tooFewRule, func(c *cluster) {
			c.leave("", 70)
			c.AtMS += 2 * hour
			c.run(6, nil)
		}},
		"one never starts": {5, tooFewRule, func(c *cluster) { c.run(70, nil) }},
		"one is starting":  {5, "", func(c *cluster) { c.run(50, nil) }},
		"one is restarting": {4, "", func(c *cluster) {
			c.run(70, nil)
			c.leave("", 50)
		}},
		"one was drained": {4, "", func(c *cluster) { c.leave(event.CauseOrder, 70) }},
		"one was forgotten": {4, "", func(c *cluster) {
			c.leave("", 70)
			c.record(event.New(event.Forgotten))
			c.run(6, nil)
		}},
		"there are more": {3, "", func(c *cluster) { c.run(70, nil) }},
	} {
		c := newCluster(1)
		c.record(event.New(event.Joined, "active"))
		c.run(120, nil)
		c.Expected = Expected{Members: test.expected, SinceMS: c.AtMS}
		test.happen(c)

		report := c.ClusterReport(c.State)
		alerts := ""
		for _, f := range append(report.Also, report.TopFinding) {
			if f.Incident() {
				alerts += f.Rule
			}
		}
		if alerts != test.alert {
			t.Errorf("%s: the alerts are %q, want %q", name, alerts, test.alert)
		}
	}
}
