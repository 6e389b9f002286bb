package diagnose

import (
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

func TestDatabaseWasBlamedWhenOnlyTheTrafficGrew(t *testing.T) {
	for name, test := range map[string]struct {
		gauge          float64 // 0: misses stand for the database
		traffic, query float64 // by how much they grow
		victimMisses   int64   // 0: as the traffic has it
		first          string
	}{
		"misses follow the traffic":    {traffic: 3, first: "traffic"},
		"a gauge follows the traffic":  {gauge: 1000, traffic: 3, query: 3, first: "traffic"},
		"the hit ratio falls":          {traffic: 1, victimMisses: 4000, first: "database"},
		"misses outgrow the traffic":   {traffic: 2, victimMisses: 6000, first: "database"},
		"a gauge outgrows the traffic": {gauge: 1000, traffic: 2, query: 6, first: "database"},
	} {
		c := newCluster(1)
		c.gauge = test.gauge
		c.run(120, nil)

		c.reads *= test.traffic
		c.gauge *= test.query
		c.run(11, func(v *h.Values) { v[h.Misses] = max(v[h.Misses], test.victimMisses) })
		c.kill(event.CauseRefused)

		p := c.ClusterReport(c.State)
		if p.TopFinding.Rule != "out" || p.First != test.first {
			t.Errorf("%s: %s, first %q: %s", name, p.TopFinding.Rule, p.First, p.Order.EN)
		}
		if test.first == "traffic" && p.Order != (Words{}) {
			t.Errorf("%s: want no sentence that links the traffic to a crash, got %q", name, p.Order.EN)
		}
	}
}
