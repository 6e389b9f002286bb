package main

import (
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// allLoads are the rows of -loads all. "stock" sends the load by redis-benchmark, and x32 is the
// depth of the pipeline.
const allLoads = "get,set,get-x32,set-x32,stock-get,stock-get-x32,stock-set-x32,2000,10000,30000,idle"

// named returns l changed by the words of a name.
func (l load) named(name string) (load, error) {
	for word := range strings.SplitSeq(name, "-") {
		digits, deep := strings.CutPrefix(word, "x")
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
		case n > 0 && deep:
			l.pipeline = n
		case n > 0:
			l.rate = n
		default:
			return l, fmt.Errorf("unknown load %q; examples are %s", name, allLoads)
		}
	}
	if l.stock && (l.rate > 0 || l.reads%100 != 0) {
		return l, fmt.Errorf("load %q: redis-benchmark sends neither a fixed rate nor a mix", name)
	}
	return l, nil
}

// compareLoads prints a row for each load and a column for each server.
func (o *options) compareLoads(progress io.Writer) (err error) {
	if o.loads == "all" {
		o.loads = allLoads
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
	t := report.Table{Title: fmt.Sprintf("%d connections, %d B, %d pairs of %s", o.load.conns, o.load.size, o.pairs, o.block),
		Head: []string{"load", "A: requests/s", "A: CPU"}}
	for _, line := range o.commands[1:] {
		t.Head = append(t.Head, "A / "+filepath.Base(servers.Split(line)[0]))
	}
	byName := map[string][]result{}
	for i, results := range all {
		own, ratio := "%.2f µs", "%.2f [%.2f, %.2f]"
		if loads[i].idle {
			own, ratio = "%.3f %%", "%.2[1]f"
		}
		row := []string{names[i], fmt.Sprintf("%.0f", results[0].Rate[0]), fmt.Sprintf(own, results[0].CPU[0])}
		for _, r := range results {
			row = append(row, fmt.Sprintf(ratio, r.Ratio, r.Low, r.High))
		}
		t.Add(row...)
		byName[names[i]] = results
	}
	return o.out.Write(report.ThisMachine(), byName, &t)
}
