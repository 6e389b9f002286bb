package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// "calm full" loads full clusters with production settings all at once and without a pause, so that no periodic work
// falls between two turns.

const (
	fullMachines = 3
	// rowOverhead is about what a row takes beside its value.
	rowOverhead = 40
	// mostWarmReads bounds the reads that follow the preload.
	mostWarmReads = 1_500_000
	// readsAfterCrash are those of 20 seconds.
	readsAfterCrash = 32_000
)

type fullOptions struct {
	products []servers.Product
	sizes    []int // MiB a machine
	rowSize  int
	rate     int
	warm     time.Duration
	turn     time.Duration
	turns    int
	apart    bool
	shift    time.Duration
}

type fullResult struct {
	Turns    []cost  `json:"turns"`
	Resident int64   `json:"resident_bytes"` // of all servers at the end
	Idle     float64 `json:"idle_cpu_milliseconds_a_second"`
	Loads    int     `json:"loads_after_crash,omitempty"`
}

func runFull(args []string, stdout, stderr io.Writer) error {
	var o fullOptions
	out := report.Output{W: stdout}

	f := out.Flags("calm full", stderr)
	products := productFlags(f)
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
	o.products = products()

	table := report.Table{Name: "calm-full", Head: []string{"machines, rows"},
		Title: fmt.Sprintf("Three full machines at %d requests a second; %d turns of %s", o.rate, o.turns, o.turn)}
	results := map[string][]fullResult{}
	for _, size := range o.sizes {
		row := fmt.Sprintf("%s, %d B", report.Bytes(int64(size)<<20), o.rowSize)

		groups := [][]servers.Product{o.products}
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

func addFullRows(t *report.Table, shape string, products []servers.Product, results []fullResult) {
	for i, p := range products {
		r := &results[i]
		row := shape + ": " + p.Name
		ratios := report.Ratios(report.Each(results[0].Turns, cpuOf), report.Each(r.Turns, cpuOf))

		t.Set(row, "CPU, µs", "%.0f", median(r.Turns, cpuOf))
		t.Set(row, "ring-cache over it", "%.2f", report.Median(ratios))
		t.Set(row, "switches", "%.2f", median(r.Turns, func(c cost) float64 { return c.Switches }))
		t.Set(row, "p99, ms", "%.1f", median(r.Turns, func(c cost) float64 { return c.P99 / 1000 }))
		t.Set(row, "hits, %", "%.1f", median(r.Turns, func(c cost) float64 { return 100 * c.HitRatio }))
		t.Set(row, "resident, MiB", "%d", r.Resident/fullMachines>>20)
		t.Set(row, "idle, ms/s", "%.1f", r.Idle)
		if r.Loads > 0 {
			t.Set(row, "loads after a crash", "%d", r.Loads)
		}
	}
}

// fullCluster is a subject with what was measured of it.
type fullCluster struct {
	subject
	result fullResult
}

func (o fullOptions) start(ctx context.Context, p servers.Product, memory int64) (*fullCluster, error) {
	layout := machines.Layout{Machines: fullMachines, Replicas: 1, Memory: memory}
	if p.Kind != servers.Ring {
		layout.Flags = []string{"--cluster-node-timeout", "3000", "--maxmemory-samples", "10"}
	}

	c, err := p.StartCluster(ctx, layout)
	if err != nil {
		return nil, err
	}

	// There are twice as many rows as fit without any replica.
	fitting := int(fullMachines * memory / int64(o.rowSize+rowOverhead))
	owners, err := c.Machines.Owners(ctx)
	app := newApplication(owners, 2*fitting, o.rowSize)
	if err == nil {
		err = app.preload(fitting)
	}
	if err == nil {
		_, err = app.readRows(min(fitting, mostWarmReads), rand.New(rand.NewPCG(1, 1)))
	}
	if err != nil {
		c.Close()
		return nil, err
	}

	return &fullCluster{subject: subject{Cache: c, app: app}}, nil
}

func (o fullOptions) measure(ctx context.Context, products []servers.Product, memory int64) (results []fullResult, err error) {
	var clusters []*fullCluster
	for _, p := range products {
		c, err := o.start(ctx, p, memory)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		}
		defer c.Close()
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
	c.result.Turns, c.result.Resident, err = c.underLoad(ctx, pace{rate: o.rate, seed: 2, warm: o.warm, turn: o.turn, turns: o.turns})
	return err
}

// rest measures a turn without requests.
func (c *fullCluster) rest(ctx context.Context, turn time.Duration) error {
	await.Sleep(ctx, turn/2)
	before := c.read()
	await.Sleep(ctx, turn)
	after := c.read()

	c.result.Idle = (after.CPU - before.CPU).Seconds() * 1000 / after.at.Sub(before.at).Seconds()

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

	c.Machines.Kill(0)
	if err := c.Machines.AwaitOwner(ctx, 0, false, time.Minute); err != nil {
		return err
	}
	await.Sleep(ctx, 3*time.Second) // every survivor has taken its share over by then

	if c.app.owners, err = c.Machines.Owners(ctx); err != nil {
		return err
	}
	c.result.Loads, err = c.app.readRows(readsAfterCrash, rand.New(rand.NewPCG(4, 4)))

	return err
}
