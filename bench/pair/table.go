package main

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// allLoads are the rows of -loads all. "stock" sends the load by redis-benchmark, and x32 is the
// depth of the pipeline.
const allLoads = "get,set,get-x32,set-x32,stock-get,stock-get-x32,stock-set-x32,2000,10000,30000,idle"

// productionLoads are the rows of -loads production. "script" calls the limiter, "connect" opens a
// connection for each request, and 4kb is the size of the values.
const productionLoads = "get,set,get-x32,set-x32,connect,tls-get,tls-get-x32,tls-get-4kb,script,script-x16,get-100kb,set-100kb"

// maxStored bounds the bytes of large values, which every server must keep.
const maxStored = 64 << 20

// named returns l changed by the words of a name.
func (l load) named(name string) (load, error) {
	for word := range strings.SplitSeq(name, "-") {
		digits, deep := strings.CutPrefix(word, "x")
		digits, large := strings.CutSuffix(digits, "kb")
		switch n, _ := strconv.Atoi(digits); {
		case word == "":
		case word == "get":
			l.reads = 100
		case word == "set":
			l.reads = 0
		case word == "stock":
			l.stock = true
		case word == "idle":
			l.idle = true
		case word == "tls":
			l.tls = true
		case word == "script":
			l.script = true
		case word == "connect":
			l.connect = true
		case n > 0 && large && !deep:
			l.size = n << 10
			l.keys = max(min(l.keys, maxStored/l.size), 1)
		case n > 0 && deep:
			l.pipeline = n
		case n > 0:
			l.rate = n
		default:
			return l, fmt.Errorf("unknown load %q; examples are %s", name, allLoads+","+productionLoads)
		}
	}
	if l.stock && (l.rate > 0 || l.reads%100 != 0) {
		return l, fmt.Errorf("load %q: redis-benchmark sends neither a fixed rate nor a mix", name)
	}
	if l.connect && l.rate > 0 {
		return l, fmt.Errorf("load %q: at a fixed rate, a connection would be closed before its reply", name)
	}
	return l, nil
}

// compareLoads prints a row for each load and a column for each server.
func (o *options) compareLoads(progress io.Writer) (err error) {
	switch o.loads {
	case "all":
		o.loads = allLoads
	case "production":
		o.loads = productionLoads
	}
	names := strings.Split(o.loads, ",")
	loads := make([]load, len(names))
	for i, name := range names {
		if loads[i], err = o.load.named(name); err != nil {
			return err
		}
	}
	all, err := o.measure(progress, loads...)
	if err != nil {
		return err
	}
	cpu := report.Table{Title: fmt.Sprintf("%d connections, %d B unless named, %d pairs of %s", o.load.conns, o.load.size, o.pairs, o.block),
		Head: []string{"load", "A: requests/s", "A: CPU"}}
	latency := report.Table{Title: "p50 and p99 until a batch is answered, µs", Head: []string{"load", "A"}}
	peers := len(o.commands) - 1
	for i, line := range o.commands[1:] {
		name := filepath.Base(servers.Split(line)[0])
		if o.before != "" && i == peers-1 {
			name, peers = "before", peers-1
		}
		cpu.Head, latency.Head = append(cpu.Head, "A / "+name), append(latency.Head, name)
	}
	cpu.Head = append(cpu.Head, "A / best peer")
	summary := report.Table{Name: "loads", Title: "CPU time over the better peer's; " + cpu.Title, Head: []string{"load", "ratio"}}
	byName := map[string][]result{}
	for i, results := range all {
		own, ratio := "%.2f µs", "%.2f [%.2f, %.2f]"
		if loads[i].idle {
			own, ratio = "%.3f %%", "%.2[1]f"
		}
		first := results[0]
		best := slices.MaxFunc(results[:peers], func(a, b result) int { return cmp.Compare(a.Ratio, b.Ratio) })
		row := []string{names[i], fmt.Sprintf("%.0f", first.Rate[0]), fmt.Sprintf(own, first.CPU[0])}
		waits := []string{names[i], fmt.Sprintf("%.0f, %.0f", first.P50[0], first.P99[0])}
		for _, r := range results {
			row = append(row, fmt.Sprintf(ratio, r.Ratio, r.Low, r.High))
			waits = append(waits, fmt.Sprintf("%.0f, %.0f", r.P50[1], r.P99[1]))
		}
		cpu.Add(append(row, fmt.Sprintf(ratio, best.Ratio, best.Low, best.High))...)
		if first.P50[0] > 0 {
			latency.Add(waits...)
		}
		summary.Add(names[i], fmt.Sprintf("%.2f", best.Ratio))
		byName[names[i]] = results
	}
	return o.out.Write(report.ThisMachine(), byName, &cpu, &latency, &summary)
}
