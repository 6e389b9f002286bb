package main

import (
	"fmt"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

type tables struct{ cpu, latency report.Table }

func newTables(o options) *tables {
	title := fmt.Sprintf("CPU time and switches of threads for a request; %d turns of %s", o.turns, o.turn)

	return &tables{
		cpu:     report.Table{Name: "calm", Title: title, Head: []string{"load"}},
		latency: report.Table{Title: "Latency in µs", Head: []string{"load"}},
	}
}

// add makes a row from the turns of each product.
func (t *tables) add(row string, products []servers.Product, costs [][]cost) {
	own := report.Each(costs[0], cpuOf)
	t.cpu.Set(row, "µs", "%.1f", report.Median(own))
	for i := 1; i < len(products); i++ {
		t.cpu.Set(row, "over "+products[i].Name, "%.2f", report.Median(report.Ratios(own, report.Each(costs[i], cpuOf))))
	}

	for i, p := range products {
		t.cpu.Set(row, "switches, "+p.Name, "%.2f", median(costs[i], func(c cost) float64 { return c.Switches }))
		t.latency.Set(row, "p50, "+p.Name, "%.0f", median(costs[i], func(c cost) float64 { return c.P50 }))
		t.latency.Set(row, "p99, "+p.Name, "%.0f", median(costs[i], func(c cost) float64 { return c.P99 }))
	}
}

func median(turns []cost, figure func(cost) float64) float64 {
	return report.Median(report.Each(turns, figure))
}
