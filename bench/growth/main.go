// Command growth shows how each cost of real ring-cache processes grows with the number of keys,
// of connections and of nodes. Each table varies one of the three. It needs Linux.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
)

// size is one column of a table.
type size struct {
	Keys  int `json:"keys"`
	Conns int `json:"connections"`
	Nodes int `json:"nodes"`
}

// options are the command line.
type options struct {
	binary string
	rate   int
	phase  time.Duration
	out    report.Output
}

func main() { report.Main("growth", run) }

func run(args []string, stdout, stderr io.Writer) error {
	o := options{out: report.Output{W: stdout}}
	var axes []string
	var keys, conns, nodes []int
	f := o.out.Flags("growth", stderr)
	report.Var(f, &axes, "run", "keys,connections,nodes", "the tables to measure", report.List(report.Word("keys", "connections", "nodes")))
	report.Var(f, &keys, "keys", "100000,1000000,10000000", "numbers of keys; the other tables use the first", report.List(report.AtLeast(2)))
	report.Var(f, &conns, "connections", "60,600,6000", "numbers of connections; the other tables use the first", report.List(report.AtLeast(1)))
	report.Var(f, &nodes, "nodes", "3,30", "numbers of nodes; the other tables use one node", report.List(report.AtLeast(1)))
	report.Var(f, &o.rate, "rate", "5000", "requests per second to the whole cluster", report.AtLeast(1))
	f.StringVar(&o.binary, "ringcache", "../bin/ringcache", "the binary")
	f.DurationVar(&o.phase, "time", 3*time.Second, "length of the load and of the idle time")
	if err := f.Parse(args); err != nil {
		return err
	}
	if o.phase < time.Second/2 {
		return errors.New("-time must be at least 500ms")
	}
	var results []result
	var tables []*report.Table
	for _, axis := range axes {
		t := &report.Table{Title: "Costs by the number of " + axis, Head: []string{axis}}
		for _, n := range map[string][]int{"keys": keys, "connections": conns, "nodes": nodes}[axis] {
			s := size{keys[0], conns[0], 1}
			*map[string]*int{"keys": &s.Keys, "connections": &s.Conns, "nodes": &s.Nodes}[axis] = n
			r, err := measure(context.Background(), o, s, axis != "connections")
			if err != nil {
				return fmt.Errorf("%d %s: %w", n, axis, err)
			}
			for _, c := range r.Costs {
				t.Set(c.Name, fmt.Sprint(n), "%.*f", decimals(c.Value), c.Value)
			}
			results = append(results, r)
		}
		tables = append(tables, t)
	}
	return o.out.Write(report.ThisMachine(), results, tables...)
}

// decimals keeps at least two digits of most figures.
func decimals(v float64) (n int) {
	for ; v < 10 && n < 3; n++ {
		v *= 10
	}
	return n
}
