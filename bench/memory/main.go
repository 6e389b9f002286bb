// Command memory measures what a cache server needs per item beside the key and the
// value: (resident memory - resident memory of the same binary started empty
// with the smallest limit) / items - key - value. One server is filled step by
// step; the worst of several item counts is the result, so that a table that has
// just doubled counts.
//
//	go run ./memory -peer valkey-server -peer memcached
package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// shape is the size of a key and a value.
type shape struct {
	Key   int `json:"key"`
	Value int `json:"value"`
}

func (s shape) String() string { return fmt.Sprintf("%d+%d B", s.Key, s.Value) }

// options are the command line.
type options struct {
	shapes    []shape
	counts    []int
	ttls      []time.Duration
	processes int
	limit     int // MiB that the servers may use
	smallest  int // MiB: the smallest limit
	settle    time.Duration
	out       report.Output
}

func main() { report.Main("memory", run) }

func run(args []string, stdout, stderr io.Writer) (err error) {
	o := options{out: report.Output{W: stdout}}
	var own servers.Product
	var others []servers.Product
	f := o.out.Flags("memory", stderr)
	report.Var(f, &o.shapes, "shapes", "16+16,24+64,40+270", "comma-separated key+value sizes in bytes", report.List(parseShape))
	from := f.Int("from", 1_000_000, "smallest number of items")
	to := f.Int("to", 2_000_000, "largest number of items")
	steps := f.Int("steps", 8, "numbers of items between -from and -to")
	report.Var(f, &o.ttls, "ttl", "0s,1h", "comma-separated TTLs; 0s is none", report.List(parseTTL))
	report.Var(f, &o.processes, "processes", "1", "fresh processes for each cell; it then shows the best and the worst", report.AtLeast(1))
	servers.OwnFlag(f, &own)
	servers.BeforeFlag(f, &others)
	servers.PeerFlag(f, &others)
	f.IntVar(&o.limit, "limit", 8192, "memory limit of the servers in MiB; must be above what the items need")
	f.IntVar(&o.smallest, "smallest", 1, "limit in MiB with which the empty server is started")
	f.DurationVar(&o.settle, "settle", 8*time.Second, "how long to wait at most until resident memory stands still")
	if err := f.Parse(args); err != nil {
		return err
	}
	if o.counts, err = spread(*from, *to, *steps); err != nil {
		return err
	}
	results, err := measure(o, append([]servers.Product{own}, others...))
	if err != nil {
		return err
	}
	return o.out.Write(report.ThisMachine(), results, table(o, results))
}

func parseShape(s string) (sh shape, err error) {
	if _, err := fmt.Sscanf(s, "%d+%d", &sh.Key, &sh.Value); err != nil || sh.Key < 12 || sh.Value < 1 {
		return sh, fmt.Errorf("%q is not key+value with a key of at least 12 bytes", s)
	}
	return sh, nil
}

func parseTTL(s string) (time.Duration, error) {
	d, err := time.ParseDuration(s)
	if err != nil || d != 0 && d < time.Minute {
		return 0, fmt.Errorf("%q must be 0s or at least 1m, so that nothing expires during the run", s)
	}
	return d, nil
}

// spread returns n numbers from the first to the last, in even steps.
func spread(first, last, n int) ([]int, error) {
	if first < 1 || last < first || n < 1 || n > 1 && last-first < n-1 {
		return nil, fmt.Errorf("-from %d, -to %d and -steps %d give no numbers of items", first, last, n)
	}
	out := make([]int, n)
	for i := range out {
		out[i] = first + (last-first)*i/max(1, n-1)
	}
	return out, nil
}

// table shows the worst overhead per shape and TTL, servers across.
func table(o options, results []result) *report.Table {
	t := &report.Table{
		Title: fmt.Sprintf("Bytes per item beside key and value, the worst of %d counts from %d to %d items", len(o.counts), o.counts[0], o.counts[len(o.counts)-1]),
		Head:  []string{"key+value, TTL"},
	}
	if o.processes > 1 {
		t.Title += fmt.Sprintf(", in the best and the worst of %d processes", o.processes)
	} else {
		t.Name = "overhead"
	}
	byOverhead := func(a, b result) int { return cmp.Compare(a.Overhead, b.Overhead) }
	for cell := range slices.Chunk(results, len(o.counts)*o.processes) {
		worst := slices.MaxFunc(cell, byOverhead)
		best := worst.Overhead
		for steps := range slices.Chunk(cell, len(o.counts)) {
			best = min(best, slices.MaxFunc(steps, byOverhead).Overhead)
		}
		row := worst.Shape.String()
		if ttl := time.Duration(worst.TTL * float64(time.Second)); ttl > 0 {
			row += ", " + strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(ttl.String())
		}
		if o.processes > 1 {
			t.Set(row, worst.Server, "%.1f to %.1f", best, worst.Overhead)
		} else {
			t.Set(row, worst.Server, "%.1f", worst.Overhead)
		}
	}
	return t
}
