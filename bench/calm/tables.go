package main

import (
	"fmt"

	"github.com/ringcache/ringcache/bench/internal/report"
)

type tables struct{ cpu, latency report.Table }

func newTables(o options) *tables {
	title := fmt.Sprintf("CPU time and switches of threads for a request; %d turns of %s", o.turns, o.turn)

	return &tables{
		cpu:     report.Table{Name: "calm", Title: title, Head: []string{"load"}},
		latency: report.Table{Name: "calm-latency", Title: "Latency in µs", Head: []string{"load"}},
	}
}

// add makes a row from the turns of each product.
func (t *tables) add(row string, products []product, costs [][]cost) {
	own := costs[0]
	median := func(of func(turn int) float64) float64 {
		values := make([]float64, len(own))
		for turn := range values {
			values[turn] = of(turn)
		}

		return report.Median(values)
	}

	t.cpu.Set(row, "µs", "%.1f", median(func(turn int) float64 { return own[turn].CPU }))

	// The machine's speed drifts, so only neighbouring turns are compared.
	for i := 1; i < len(products); i++ {
		t.cpu.Set(row, "over "+products[i].name, "%.2f", median(func(turn int) float64 { return own[turn].CPU / costs[i][turn].CPU }))
	}

	for i, p := range products {
		t.cpu.Set(row, "switches, "+p.name, "%.2f", median(func(turn int) float64 { return costs[i][turn].Switches }))
		t.latency.Set(row, "p50, "+p.name, "%.0f", median(func(turn int) float64 { return costs[i][turn].P50 }))
		t.latency.Set(row, "p99, "+p.name, "%.0f", median(func(turn int) float64 { return costs[i][turn].P99 }))
	}
}
