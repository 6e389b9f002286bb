// Command calm compares the cost of a request at the rates at which most caches run: far from saturation, and
// without pipelines. Nearly every request wakes a thread there, so it also counts the switches of threads.
//
//	go run ./calm -ringcache ../bin/ringcache -valkey valkey-server
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// load is one row of the tables.
type load struct {
	name            string
	nodes, replicas int
	rate            int     // requests a second, to all nodes together
	writes          float64 // their share of SET; the others are GET
	size            int     // average bytes of a value
}

var loads = []load{
	{"one node, 1,500 GET/s", 1, 0, 1500, 0, 100},
	{"one node, 10,000 GET/s", 1, 0, 10_000, 0, 100},
	{"one node, 30,000 GET/s", 1, 0, 30_000, 0, 100},
	{"three nodes, 10 % writes", 3, 0, 3000, 0.1, 1000},
	{"with replicas, 10 % writes", 3, 1, 3000, 0.1, 1000},
	{"with replicas, 50 % writes", 3, 1, 3000, 0.5, 1000},
	{"with replicas, 45 % writes of 5 KB", 3, 1, 3000, 0.45, 5000},
}

type options struct {
	products []servers.Product // ring-cache, Valkey, and other builds of ring-cache
	turn     time.Duration
	turns    int
}

func main() { report.Main("calm", run) }

func run(args []string, stdout, stderr io.Writer) error {
	if len(args) > 0 && args[0] == "full" {
		return runFull(args[1:], stdout, stderr)
	}

	var o options
	out := report.Output{W: stdout}
	var only *regexp.Regexp

	f := out.Flags("calm", stderr)
	products := productFlags(f)
	f.DurationVar(&o.turn, "turn", time.Second, "how long one product is measured at a time; whole seconds include all periodic work")
	report.Var(f, &o.turns, "turns", "5", "turns of each product under each load", report.AtLeast(1))
	report.Var(f, &only, "only", "", "a regular expression for the names of the loads", regexp.Compile)
	if err := f.Parse(args); err != nil {
		return err
	}
	o.products = products()

	t := newTables(o)
	results := map[string][][]cost{}
	for _, l := range loads {
		if !only.MatchString(l.name) {
			continue
		}

		costs, err := o.measure(context.Background(), l)
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		t.add(l.name, o.products, costs)
		results[l.name] = costs
	}
	if len(results) == 0 {
		return fmt.Errorf("-only %s matches no load; one is %q", only, loads[0].name)
	}

	return out.Write(report.ThisMachine(), results, &t.cpu, &t.latency)
}

// productFlags returns a function for after the parsing. It lists ring-cache, Valkey and the other builds.
func productFlags(f *flag.FlagSet) func() []servers.Product {
	both := []servers.Product{{}, {Name: "Valkey", Kind: servers.Redis}}
	var others []servers.Product

	servers.OwnFlag(f, &both[0])
	f.StringVar(&both[1].Binary, "valkey", "valkey-server", `its peer; "" leaves it out`)
	servers.BeforeFlag(f, &others)

	return func() []servers.Product {
		return slices.DeleteFunc(slices.Concat(both, others), func(p servers.Product) bool { return p.Binary == "" })
	}
}
