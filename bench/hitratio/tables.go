package main

import (
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/rivals"
	"github.com/ringcache/ringcache/local"
)

// tables shows hit ratios of the loads counted in items and misses of the sized
// ones: caches down, loads across. The last row compares the default policy with the
// simulations, if both were measured.
func tables(results []result) []*report.Table {
	items := &report.Table{Name: "traces", Title: "Hit ratio in per cent, at a capacity in items", Head: []string{"cache"}}
	sized := &report.Table{Title: "Misses, at a capacity in bytes of values", Head: []string{"cache"}}
	simulated := map[[2]string]result{}
	for _, r := range results {
		t, row, cell := items, r.Cache, fmt.Sprintf("%.2f", 100*r.HitRatio)
		if r.Sized {
			t, cell = sized, fmt.Sprint(r.Misses)
		}
		if !r.Fits {
			cell = "-"
		}
		if r.Simulant {
			row += " (simulated)"
			simulated[[2]string{r.Cache, r.At}] = r
		}
		t.Set(row, r.At, "%s", cell)
	}
	for _, r := range results {
		if r.Cache != rivals.Default+"/"+local.DefaultPolicy || len(simulated) == 0 {
			continue
		}
		of := func(policy string) result { return simulated[[2]string{policy, r.At}] }
		if r.Sized {
			sized.Set(r.Cache+" against S3-FIFO", r.At, "%+.2f %%", 100*(float64(r.Misses)/float64(of("S3-FIFO").Misses)-1))
		} else {
			best := max(of("LRU").HitRatio, of("SIEVE").HitRatio, of("S3-FIFO/1").HitRatio)
			items.Set(r.Cache+" against the best of LRU, SIEVE, S3-FIFO/1", r.At, "%+.2f", 100*(r.HitRatio-best))
		}
	}
	return slices.DeleteFunc([]*report.Table{items, sized}, func(t *report.Table) bool { return len(t.Rows) == 0 })
}
