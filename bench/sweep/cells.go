package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/ringcache/ringcache/bench/internal/report"
)

// cell compares one kind of node with the peers. Costs are ns per request, or bytes per key.
type cell struct {
	Name    string             `json:"name"`
	Node    string             `json:"node"`
	Kind    kind               `json:"kind"`
	Usual   bool               `json:"usual,omitempty"`
	Cost    float64            `json:"cost,omitempty"`
	Peers   map[string]float64 `json:"peers"`
	Ratio   float64            `json:"ratio,omitempty"`   // over the better peer
	Missing string             `json:"missing,omitempty"` // why there is no ratio
}

// compare completes a cell for each node among the entrants. Whoever gave a bad reply has no cost.
func compare(template cell, entrants []*entrant) (cells []cell) {
	var best *entrant
	var peerRefusal error
	template.Peers = map[string]float64{}
	for _, e := range entrants {
		switch {
		case !e.peer:
		case e.refusal != nil:
			peerRefusal = e.refusal
		default:
			template.Peers[e.name] = report.Median(e.samples)
			if best == nil || report.Median(e.samples) < report.Median(best.samples) {
				best = e
			}
		}
	}

	for _, e := range entrants {
		c := template
		c.Node = e.name
		switch {
		case e.peer:
			continue
		case e.refusal != nil:
			c.Missing = e.refusal.Error()
		case best == nil:
			c.Missing = fmt.Sprint("no peer: ", peerRefusal)
		default:
			c.Cost = report.Median(e.samples)
			c.Ratio = report.Median(report.Ratios(e.samples, best.samples))
		}
		cells = append(cells, c)
	}
	return cells
}

func worstFirst(cells []cell) {
	slices.SortStableFunc(cells, func(a, b cell) int { return cmp.Compare(b.Ratio, a.Ratio) })
}

func filter(cells []cell, keep func(cell) bool) []cell {
	return slices.DeleteFunc(slices.Clone(cells), func(c cell) bool { return !keep(c) })
}

func (c cell) measured() bool { return c.Missing == "" }

func (c cell) isUsual() bool { return c.Usual }

// tables prints so many of the worst cells, or all for 0.
func (r results) tables(worst int) []*report.Table {
	cpu := filter(r.CPU, cell.measured)
	memory := filter(r.Memory, cell.measured)

	spread := distribution("cpu", "CPU time over the better peer's, and the number of cells in each range:")
	addRange(spread, "all", cpu)
	for _, node := range []string{single, member} {
		addRange(spread, node, filter(cpu, func(c cell) bool { return c.Node == node }))
	}
	for _, k := range []kind{str, counter, text, hash, list, set, integerSet, sortedSet} {
		addRange(spread, string(k), filter(cpu, func(c cell) bool { return c.Kind == k }))
	}

	memorySpread := distribution("", "Resident memory over the better peer's:")
	addRange(memorySpread, "all", memory)

	missing := &report.Table{Title: "Not measured:", Head: []string{"cell", "node", "reason"}}
	for _, c := range slices.Concat(r.CPU, r.Memory) {
		if !c.measured() {
			missing.Add(c.Name, c.Node, fmt.Sprintf("%.100s", c.Missing))
		}
	}

	all := []*report.Table{
		spread,
		costs("cpu-usual", "The usual commands, in ns per request:", filter(cpu, cell.isUsual), 0),
		costs("cpu-worst", "The worst cells, in ns per request:", cpu, worst),
		memorySpread,
		costs("memory-usual", "The usual sizes, in bytes per key:", filter(memory, cell.isUsual), 0),
		costs("memory-worst", "The worst sizes, in bytes per key:", memory, worst),
		missing,
	}
	return slices.DeleteFunc(all, func(t *report.Table) bool { return len(t.Rows) == 0 })
}

// bounds are the upper ends of the ranges in a distribution.
var bounds = []float64{0.5, 0.8, 1, 1.15, 1.5, 3}

func distribution(name, title string) *report.Table {
	t := &report.Table{Name: name, Title: title, Head: []string{"cells", "geometric mean"}}
	for _, bound := range bounds {
		t.Head = append(t.Head, fmt.Sprint("≤", bound))
	}
	t.Head = append(t.Head, "more")
	return t
}

// addRange adds a row to a distribution, unless there are no cells.
func addRange(t *report.Table, name string, cells []cell) {
	if len(cells) == 0 {
		return
	}

	var logs float64
	counts := make([]int, len(bounds)+1)
	for _, c := range cells {
		logs += math.Log(c.Ratio)
		i, _ := slices.BinarySearch(bounds, c.Ratio)
		counts[i]++
	}

	row := []string{name, fmt.Sprintf("%.2f", math.Exp(logs/float64(len(cells))))}
	for _, count := range counts {
		row = append(row, strconv.Itoa(count))
	}
	t.Add(row...)
}

// costs gives the cells of one name one row, with the cost of the first, which is the worse.
func costs(name, title string, cells []cell, mostRows int) *report.Table {
	peers := map[string]float64{}
	ratios := map[string]bool{}
	for _, c := range cells {
		maps.Copy(peers, c.Peers)
		ratios["ratio, "+c.Node] = true
	}
	head := slices.Concat([]string{"", "ring-cache"}, slices.Sorted(maps.Keys(peers)), slices.Sorted(maps.Keys(ratios)))
	t := &report.Table{Name: name, Title: title, Head: head}

	shown := map[string]bool{}
	for _, c := range cells {
		if !shown[c.Name] && (mostRows == 0 || len(shown) < mostRows) {
			shown[c.Name] = true
			t.Set(c.Name, "ring-cache", "%.0f", c.Cost)
			for peer, cost := range c.Peers {
				t.Set(c.Name, peer, "%.0f", cost)
			}
		}
		if shown[c.Name] {
			t.Set(c.Name, "ratio, "+c.Node, "%.2f", c.Ratio)
		}
	}
	return t
}
