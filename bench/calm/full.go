package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lib/await"
)

// "calm full" loads full clusters with production settings all at once and without a pause, so that no periodic work
// falls between two turns.

const (
	machines = 3
	// rowOverhead is about what a row takes beside its value.
	rowOverhead = 40
	// mostWarmReads bounds the reads that follow the preload.
	mostWarmReads = 1_500_000
	// readsAfterCrash are those of 20 seconds.
	readsAfterCrash = 32_000
)

type fullOptions struct {
	products []product
	sizes    []int // MiB a machine
	rowSize  int
	rate     int
	warm     time.Duration
	turn     time.Duration
	turns    int
	apart    bool
	shift    time.Duration
}

// fullCost is what one cluster has used in one turn.
type fullCost struct {
	cost
	HitRatio float64 `json:"hit_ratio"`
}

type fullResult struct {
	Turns    []fullCost `json:"turns"`
	Resident int64      `json:"resident_bytes"` // of all servers at the end
	Idle     float64    `json:"idle_cpu_milliseconds_a_second"`
	Loads    int        `json:"loads_after_crash,omitempty"`
}

func runFull(args []string, stdout, stderr io.Writer) error {
	o := fullOptions{products: []product{{name: "ring-cache"}, {name: "Valkey", valkey: true}}}
	out := report.Output{W: stdout}
	var others []product

	f := out.Flags("calm full", stderr)
	f.StringVar(&o.products[0].binary, "ringcache", "../bin/ringcache", "the program to measure")
	f.StringVar(&o.products[1].binary, "valkey", "valkey-server", `its peer; "" leaves it out`)
	f.Func("before", "another build of ring-cache, to be compared too; may be repeated", func(path string) error {
		others = append(others, product{name: filepath.Base(path), binary: path})
		return nil
	})
	report.Var(f, &o.sizes, "memory", "64,1024", "MiB of each machine; one row for each", report.List(report.AtLeast(16)))
	report.Var(f, &o.rowSize, "row-size", "4000", "average bytes of a row", report.AtLeast(2))
	report.Var(f, &o.rate, "rate", "2000", "requests a second to each cluster", report.AtLeast(1))
	report.Var(f, &o.turns, "turns", "6", "turns, of which the median counts", report.AtLeast(1))
	f.DurationVar(&o.turn, "turn", 20*time.Second, "the length of a turn")
	f.DurationVar(&o.warm, "warm", 30*time.Second, "how long the load runs before the first turn")
	f.BoolVar(&o.apart, "apart", false, "run one product after the other, if they do not fit into memory together")
	f.DurationVar(&o.shift, "shift", 0, "at the end, other stored rows become popular for so long, and then a machine crashes")
	if err := f.Parse(args); err != nil {
		return err
	}
	o.products = slices.DeleteFunc(append(o.products, others...), func(p product) bool { return p.binary == "" })

	table := report.Table{Name: "calm-full", Head: []string{"machines, rows"},
		Title: fmt.Sprintf("Three full machines at %d requests a second; %d turns of %s", o.rate, o.turns, o.turn)}
	results := map[string][]fullResult{}
	for _, size := range o.sizes {
		row := fmt.Sprintf("%s, %d B", report.Bytes(int64(size)<<20), o.rowSize)

		groups := [][]product{o.products}
		if o.apart {
			groups = slices.Collect(slices.Chunk(o.products, 1))
		}
		for _, group := range groups {
			some, err := o.measure(context.Background(), group, int64(size)<<20)
			if err != nil {
				return fmt.Errorf("%s: %w", row, err)
			}
			results[row] = append(results[row], some...)
		}

		addFullRows(&table, row, o.products, results[row])
	}

	return out.Write(report.ThisMachine(), results, &table)
}

func addFullRows(t *report.Table, shape string, products []product, results []fullResult) {
	for i, p := range products {
		r := &results[i]
		median := func(of func(turn int) float64) float64 {
			values := make([]float64, len(r.Turns))
			for turn := range values {
				values[turn] = of(turn)
			}

			return report.Median(values)
		}

		row := shape + ": " + p.name
		t.Set(row, "CPU, µs", "%.0f", median(func(turn int) float64 { return r.Turns[turn].CPU }))
		t.Set(row, "ring-cache over it", "%.2f", median(func(turn int) float64 { return results[0].Turns[turn].CPU / r.Turns[turn].CPU }))
		t.Set(row, "switches", "%.2f", median(func(turn int) float64 { return r.Turns[turn].Switches }))
		t.Set(row, "p99, ms", "%.1f", median(func(turn int) float64 { return r.Turns[turn].P99 / 1000 }))
		t.Set(row, "hits, %", "%.1f", median(func(turn int) float64 { return 100 * r.Turns[turn].HitRatio }))
		t.Set(row, "resident, MiB", "%d", r.Resident/machines>>20)
		t.Set(row, "idle, ms/s", "%.1f", r.Idle)
		if r.Loads > 0 {
			t.Set(row, "loads after a crash", "%d", r.Loads)
		}
	}
}

// fullCluster is one product under its application.
type fullCluster struct {
	*cache
	app    *application
	done   tally
	result fullResult
}

func (o fullOptions) start(ctx context.Context, p product, memory int64) (*fullCluster, error) {
	layout := drill.Layout{Binary: p.binary, Machines: machines, Replicas: 1, Memory: memory, Flags: []string{"--profile", "production"}}
	if p.valkey {
		layout.Flags = []string{"--cluster-node-timeout", "3000", "--maxmemory-samples", "10"}
	}

	c, err := p.startLayout(ctx, layout)
	if err != nil {
		return nil, err
	}

	// There are twice as many rows as fit without any replica.
	fitting := int(machines * memory / int64(o.rowSize+rowOverhead))
	owners, err := c.machines.Owners(ctx)
	app := newApplication(owners, 2*fitting, o.rowSize)
	if err == nil {
		err = app.preload(fitting)
	}
	if err == nil {
		_, err = app.readRows(min(fitting, mostWarmReads), rand.New(rand.NewPCG(1, 1)))
	}
	if err != nil {
		c.close()
		return nil, err
	}

	return &fullCluster{cache: c, app: app}, nil
}

func (o fullOptions) measure(ctx context.Context, products []product, memory int64) (results []fullResult, err error) {
	var clusters []*fullCluster
	for _, p := range products {
		c, err := o.start(ctx, p, memory)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		defer c.close()
		clusters = append(clusters, c)
	}

	failures := make([]error, len(clusters))
	each := func(step func(*fullCluster) error) {
		var all sync.WaitGroup
		for i, c := range clusters {
			all.Go(func() { failures[i] = errors.Join(failures[i], step(c)) }) // ends with the step
		}
		all.Wait()
	}

	each(func(c *fullCluster) error { return o.takeTurns(ctx, c) })
	each(func(c *fullCluster) error { return c.rest(ctx, o.turn) })
	if o.shift > 0 {
		each(func(c *fullCluster) error { return o.crashAfterShift(ctx, c) })
	}

	for _, c := range clusters {
		results = append(results, c.result)
	}

	return results, errors.Join(failures...)
}

func (o fullOptions) takeTurns(ctx context.Context, c *fullCluster) (err error) {
	loading, stop := context.WithCancel(ctx)
	failed := make(chan error)
	go func() { failed <- c.app.run(loading, o.rate, 2, &c.done) }() // ends with loading

	await.Sleep(ctx, o.warm)
	c.done.take()
	before := c.read()

	for range o.turns {
		await.Sleep(ctx, o.turn)
		requests, hitRatio, p99 := c.done.take()
		now := c.read()

		c.result.Turns = append(c.result.Turns, fullCost{HitRatio: hitRatio, cost: cost{
			CPU:      float64((now.cpu - before.cpu).Microseconds()) / float64(requests),
			Switches: float64(now.switches-before.switches) / float64(requests),
			P99:      float64(p99.Microseconds()),
		}})
		err = errors.Join(err, now.err)
		before = now
	}

	for _, pid := range c.pids {
		resident, failure := servers.Resident(pid)
		c.result.Resident += resident
		err = errors.Join(err, failure)
	}
	stop()

	return errors.Join(err, <-failed)
}

// rest measures a turn without requests.
func (c *fullCluster) rest(ctx context.Context, turn time.Duration) error {
	await.Sleep(ctx, turn/2)
	before := c.read()
	await.Sleep(ctx, turn)
	after := c.read()

	c.result.Idle = (after.cpu - before.cpu).Seconds() * 1000 / after.at.Sub(before.at).Seconds()

	return errors.Join(before.err, after.err)
}

// crashAfterShift makes rows popular that are stored but cold, so that only their reads can get them a replica.
func (o fullOptions) crashAfterShift(ctx context.Context, c *fullCluster) (err error) {
	c.app.shift = c.app.rows / 5

	loading, stop := context.WithTimeout(ctx, o.shift)
	defer stop()
	if err := c.app.run(loading, o.rate, 3, &c.done); err != nil {
		return err
	}

	c.machines.Kill(0)
	if err := c.machines.AwaitOwner(ctx, 0, false, time.Minute); err != nil {
		return err
	}
	await.Sleep(ctx, 3*time.Second) // every survivor has taken its share over by then

	if c.app.owners, err = c.machines.Owners(ctx); err != nil {
		return err
	}
	c.result.Loads, err = c.app.readRows(readsAfterCrash, rand.New(rand.NewPCG(4, 4)))

	return err
}
