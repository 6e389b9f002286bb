// Command engine measures ring-cache's local package beside other Go caches inside one
// process: operations per second, and what the garbage collector pays for a
// full cache.
//
// Speed is compared in pairs: ring-cache and the other cache run alternately, in
// the order A B B A, and the result is the median of the rounds' ratios, so that
// what the machine does meanwhile falls on both.
package main

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/rivals"
)

// options are the command line.
type options struct {
	kinds   []rivals.Kind // the first is what the others are compared with
	parts   []string
	items   int
	values  []int
	mixes   []mix
	dists   []string
	threads []int
	time    time.Duration
	clock   func() time.Duration
	rounds  int
	gcItems int
	aside   bool // who misses a key stores it
	own     bool // caches of references get a value of its own for each key
	seed    uint64
	out     report.Output
}

func main() { report.Main("engine", run) }

func run(args []string, stdout, stderr io.Writer) error {
	o, err := parse(args, stdout, stderr)
	if err != nil {
		return err
	}
	var results struct {
		Speed []speed `json:"speed,omitempty"`
		GC    []pause `json:"gc,omitempty"`
	}
	var tables []*report.Table
	if slices.Contains(o.parts, "speed") {
		if results.Speed, err = measureSpeed(o); err != nil {
			return err
		}
		tables = append(tables, speedTables(o, results.Speed)...)
	}
	if slices.Contains(o.parts, "gc") {
		if results.GC, err = measureGC(o); err != nil {
			return err
		}
		tables = append(tables, gcTable(o, results.GC))
	}
	return o.out.Write(report.ThisMachine(), results, tables...)
}

func parse(args []string, stdout, stderr io.Writer) (options, error) {
	o := options{out: report.Output{W: stdout}}
	f := o.out.Flags("engine", stderr)
	report.Var(f, &o.kinds, "caches", "ring-cache,otter,ristretto,theine,freecache,bigcache,fastcache", "the first is compared with each of the others", rivals.Select)
	report.Var(f, &o.parts, "parts", "speed,gc", "what to measure: speed, gc", report.List(report.Word("speed", "gc")))
	report.Var(f, &o.values, "values", "64,1024", "bytes of a value", report.List(report.AtLeast(1)))
	report.Var(f, &o.mixes, "mixes", "read,75/25,write", "mixes of reads and writes: read, 75/25, write", report.List(report.Choice(allMixes)))
	report.Var(f, &o.dists, "dists", "zipf,uniform", "distributions of keys: zipf (0.99), uniform", report.List(report.Word("zipf", "uniform")))
	report.Var(f, &o.threads, "threads", "1,0", "goroutines; 0 is one per core", report.List(report.AtLeast(0)))
	report.Var(f, &o.clock, "clock", "wall", "wall, or cpu for the CPU time of the process on a busy machine", report.Choice(clocks))
	report.Var(f, &o.aside, "misses", "store", "after a miss: store (cache-aside), or nothing (favours caches that forget)",
		report.Choice(map[string]bool{"store": true, "nothing": false}))
	report.Var(f, &o.own, "references", "own", "for caches of references: own (a copy per write), or shared (one value for all keys)",
		report.Choice(map[string]bool{"own": true, "shared": false}))
	quick := f.Bool("quick", false, "a tenth of the items, two short rounds: to see that it works")
	f.IntVar(&o.items, "items", 1_000_000, "items of a full cache")
	f.DurationVar(&o.time, "time", 300*time.Millisecond, "length of one sample")
	f.IntVar(&o.rounds, "rounds", 7, "rounds of A B B A")
	f.IntVar(&o.gcItems, "gc-items", 20_000_000, "items of 16+64 B while garbage collections are measured")
	f.Uint64Var(&o.seed, "seed", 1, "of the keys' order")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if *quick {
		o.items, o.time, o.rounds, o.gcItems = o.items/10, 50*time.Millisecond, 2, o.gcItems/20
	}
	if o.items < 1000 || o.gcItems < 1000 || o.time <= 0 || o.rounds < 1 {
		return o, errors.New("want at least 1000 items, one round and a time above 0")
	}
	return o, nil
}
