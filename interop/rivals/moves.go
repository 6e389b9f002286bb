package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// This file makes and reports the runs of moves: planned changes to a busy cluster, which are timed.

const (
	busyTick = 5 * time.Millisecond
	// longestMove bounds the seconds that are counted.
	longestMove = 6 * time.Hour
)

// moveResult is what only the run of a move measures. Times are in seconds.
type moveResult struct {
	Took     float64 `json:"took"`
	PeaceP99 float64 `json:"peace_p99"`
	P99      float64 `json:"p99"`     // of the requests that began during the move
	Longest  float64 `json:"longest"` // of those
	Kept     float64 `json:"kept"`    // share of the witnesses
	HotKept  float64 `json:"hot_kept"`
}

// latencies sorts requests by the phase in which they began. It is safe for concurrent use.
type latencies struct {
	mu                    sync.Mutex
	phase                 *workload.Histogram
	before, during, after workload.Histogram
}

func (l *latencies) enter(phase *workload.Histogram) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.phase = phase
}

// begin times a request until end is called.
func (l *latencies) begin() (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	phase := l.phase
	began := time.Now()

	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if phase != nil {
			phase.Record(time.Since(began))
		}
	}
}

// executeMove is execute for a busy cluster.
func (r *run) executeMove(ctx context.Context) error {
	cluster, err := r.startBusyCluster(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()

	o := *r.options
	o.rows = o.busy.rows
	app, err := newApplication(&o, o.busy.rowSize, 0)
	if err != nil {
		return err
	}
	owners, err := cluster.Owners(ctx)
	if err != nil {
		return err
	}
	if err := app.warmBusy(ctx, owners); err != nil {
		return fmt.Errorf("filling: %w", err)
	}
	r.progress.Printf("%v: warm", r.runID)

	result := &result{runID: r.runID, Before: int(o.busy.peace.Seconds()), Move: &moveResult{}}
	if err := r.watchMove(ctx, cluster, app, result); err != nil {
		return err
	}
	if result.ServersAfter, err = cluster.Servers(ctx); err != nil {
		return err
	}

	client := connect(cluster.Addrs())
	defer client.Close()
	if result.Move.HotKept, err = app.witnessesKept(ctx, client, o.rows/hotPart); err != nil {
		return err
	}
	if result.Move.Kept, err = app.witnessesKept(ctx, client, o.rows); err != nil {
		return err
	}
	return result.save(o.dir)
}

// startBusyCluster gives both products the same keys, and each the memory that it needs for them.
func (r *run) startBusyCluster(ctx context.Context) (*drill.Machines, error) {
	o := r.options
	layout := drill.Layout{Binary: r.binary, Machines: o.machines, Memory: int64(o.busy.memory) << 20}
	if r.Product == valkey {
		layout.Replicas = r.event.replicas
		layout.Memory = int64(float64(layout.Memory)*o.busy.valkeyFactor) * int64(1+layout.Replicas)
		// A primary that has given its slots away would otherwise copy another one.
		layout.Flags = strings.Fields("--cluster-allow-replica-migration no " + o.valkeyFlags)
		return drill.StartValkey(ctx, layout)
	}

	layout.Flags = strings.Fields(r.event.ringFlags + " " + o.ringFlags)
	return drill.StartRing(ctx, layout)
}

// watchMove sends the load from some time before the move until as long after it.
func (r *run) watchMove(ctx context.Context, cluster *drill.Machines, app *application, result *result) (err error) {
	o := r.options
	if result.ServersBefore, err = cluster.Servers(ctx); err != nil {
		return err
	}

	seeds := cluster.Addrs()
	times := &app.latencies
	times.enter(&times.before)
	began := app.tally.begin(longestMove)

	sending, stop := context.WithCancel(ctx)
	plan := schedule{began: began, length: longestMove, stop: sending, tick: busyTick, rate: o.busy.rate, next: app.nextBusy}
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	load.Go(func() { result.Lag = r.send(ctx, seeds, app, plan).Seconds() }) // ends with sending

	if err := proc.Pause(ctx, o.busy.peace); err != nil {
		return err
	}
	times.enter(&times.during)
	stage := r.stage(cluster, result, began)
	stage.note("the move begins")
	if err := r.event.script(stage, ctx); err != nil {
		return err
	}
	stage.note("the cluster has settled")
	result.Move.Took = (time.Since(began) - o.busy.peace).Seconds()
	times.enter(&times.after)

	err = proc.Pause(ctx, o.busy.peace+time.Second)
	app.tally.end()
	stop()
	load.Wait()

	result.Counts = app.tally.counts
	result.Examples = app.tally.examples
	result.Move.PeaceP99 = times.before.Quantile(0.99).Seconds()
	result.Move.P99 = times.during.Quantile(0.99).Seconds()
	result.Move.Longest = times.during.Quantile(1).Seconds()
	return err
}

// loadShares returns the per cent of the reads that went to the database before, during and after a move.
func (r *result) loadShares() (before, during, after float64) {
	end := r.Before + int(math.Ceil(r.Move.Took))
	share := func(from, to int) float64 {
		if len(r.Counts[loads]) < to || len(r.Counts[reads]) < to {
			return 0
		}
		return 100 * float64(sum(r.Counts[loads][from:to])) / float64(sum(r.Counts[reads][from:to]))
	}
	return share(0, r.Before), share(r.Before, end), share(end, end+r.Before)
}

func (results report) printMoves(out io.Writer) error {
	if len(results) == 0 {
		return nil
	}

	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "RUN\tFULL\tTOOK\tP99 BEFORE, DURING\tLONGEST\tLOADS BEFORE, DURING, AFTER\tFAILED\tOLD\tKEPT\tHOT KEPT\tSENT LATE")
	for _, r := range results {
		m := r.Move
		filled := 100 * infoSum(r.ServersBefore, "used_memory") / max(infoSum(r.ServersBefore, "maxmemory"), 1)
		before, during, after := r.loadShares()
		fmt.Fprintf(w, "%v\t%d %%\t%.1f s\t%.1f, %.1f ms\t%.2f s\t%.2f, %.2f, %.2f %%\t%d\t%d\t%.2f %%\t%.2f %%\t%.1f s\n",
			r.runID, filled, m.Took, 1000*m.PeaceP99, 1000*m.P99, m.Longest, before, during, after,
			r.total(failedRequests), r.total(oldValues), 100*m.Kept, 100*m.HotKept, r.Lag)
	}

	fmt.Fprintln(w)
	return w.Flush()
}

// moveGoals is goals for a move of ring-cache.
func (results report) moveGoals(r *result) (goals []goal) {
	m := r.Move
	before, during, after := r.loadShares()

	switch r.Event {
	case "join", "drain":
		goals = []goal{{"seconds", m.Took, 60}, {"p99 over that of peace", m.P99 / m.PeaceP99, 2}}
		if rival := results.find(busy, r.Event, valkey); rival != nil {
			goals = append(goals, goal{"time over Valkey's", m.Took / rival.Move.Took, 1})
		}
		if r.Event == "join" {
			goals = append(goals, goal{"loads over those of peace", during / before, 1.05})
		}
	case "rolling":
		goals = []goal{{"points of hit ratio lost", after - before, 0.5}}
	case "in-place":
		goals = []goal{{"per cent of the keys lost", 100 * (1 - m.Kept), 0}, {"seconds of the longest request", m.Longest, 3}}
	case "preempt":
		goals = []goal{{"per cent of the hot keys lost", 100 * (1 - m.HotKept), 1}}
	}
	return goals
}
