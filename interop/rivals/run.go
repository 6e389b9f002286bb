package main

import (
	"context"
	"fmt"
	"log"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// How much memory a cluster has.
const (
	full = "full"
	room = "room"
	busy = "busy" // nine tenths full, and under many writes
)

// The products. The first two are ring-cache with that value of after-crash.
const (
	keep      = "keep"
	fade      = "fade"
	ringcache = "ringcache" // without replicas
	valkey    = "valkey"
)

const (
	// tick is how often requests are sent. Several at a time cost less CPU than each by itself.
	tick = 500 * time.Millisecond
	// maxPending bounds the requests of one run that wait for an answer.
	maxPending = 50_000
	// slotReload is how often go-redis fetches the slot table unless it is redirected.
	slotReload = time.Minute
)

// run is one cluster, from its start to the end of the watch.
type run struct {
	runID
	options  *options
	event    event
	binary   string
	progress *log.Logger
}

// execute makes the run and saves its result. It calls warmed when the steady load begins.
func (r *run) execute(ctx context.Context, warmed func()) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.Fill == busy {
		return r.executeMove(ctx)
	}

	cluster, err := r.startCluster(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()

	app, err := newApplication(r.options, r.size().rowSize*r.event.scale, r.event.replicas)
	if err != nil {
		return err
	}
	if r.Fill == full {
		app.rows.records = r.options.records
	}
	if r.compresses() {
		if err := r.options.records.train(ctx, cluster.Addrs(), r.machines()*r.size().memory<<20); err != nil {
			return fmt.Errorf("training: %w", err)
		}
	}
	if err := app.warm(ctx, cluster.Addrs(), r.Fill); err != nil {
		return fmt.Errorf("warming: %w", err)
	}
	warmed()
	r.progress.Printf("%v: warm", r.runID)

	result := &result{runID: r.runID, Replicas: r.event.replicas, Before: int(r.options.before.Seconds())}
	result.Compressed = r.compresses()
	if err := r.watch(ctx, cluster, app, result); err != nil {
		return err
	}
	if result.ServersAfter, err = cluster.Servers(ctx); err != nil {
		return err
	}
	if err := result.noteTrainings(ctx, cluster.Addrs(), r.Event == rolling.name); err != nil {
		return err
	}
	if err := app.audit(ctx, cluster.Addrs()); err != nil {
		return fmt.Errorf("reading logins, locks and tag sets back: %w", err)
	}

	result.Counts = app.tally.counts
	result.Examples = app.tally.examples
	return result.save(r.options.dir)
}

func (r *run) size() size {
	if r.Fill == full {
		return r.options.full
	}
	return r.options.room
}

func (r *run) machines() int { return r.options.machines * r.event.scale }

func (r *run) startCluster(ctx context.Context) (*drill.Machines, error) {
	layout := drill.Layout{Binary: r.binary, Machines: r.machines(), Replicas: r.event.replicas, Memory: int64(r.size().memory) << 20}
	if r.Product == valkey {
		layout.Flags = strings.Fields(r.options.valkeyFlags)
		if r.Fill == full {
			layout.Memory = int64(float64(layout.Memory) * r.options.valkeyFactor)
		}
		return drill.StartValkey(ctx, layout)
	}

	layout.Flags = strings.Fields(r.options.ringFlags)
	layout.Env = []string{"GOMAXPROCS=1"} // dozens of nodes share the processors
	if r.Product == keep {                // fade is the default, also of releases that lack the flag
		layout.Flags = append(layout.Flags, "--after-crash", keep)
	}
	if r.compresses() {
		layout.Flags = append(layout.Flags, "--compress", "row:*")
	}
	return drill.StartRing(ctx, layout)
}

// watch sends the steady load, and lets the event happen meanwhile.
func (r *run) watch(ctx context.Context, cluster *drill.Machines, app *application, result *result) (err error) {
	o := r.options
	seeds := cluster.Addrs()
	began := app.tally.begin(o.before + o.watch)

	ctx, cancel := context.WithCancel(ctx)
	plan := schedule{began: began, length: o.before + o.watch, stop: ctx, tick: tick, rate: o.rate, next: app.next, spread: min(slotReload, o.before)}
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	load.Go(func() { result.Lag = r.send(ctx, seeds, app, plan).Seconds() }) // ends with the watch, or with ctx

	if err := proc.Pause(ctx, o.before); err != nil {
		return err
	}
	if err := result.noteTrainings(ctx, seeds, false); err != nil {
		return err
	}
	if result.ServersBefore, err = cluster.Servers(ctx); err != nil {
		return err
	}

	if err := r.event.script(r.stage(cluster, result, began), ctx); err != nil {
		return err
	}

	load.Wait()
	return ctx.Err()
}

func (r *run) stage(cluster *drill.Machines, result *result, began time.Time) *stage {
	note := func(what string) {
		result.Events = append(result.Events, drill.Event{At: time.Since(began).Seconds(), What: what})
		r.progress.Printf("%v: %s", r.runID, what)
	}
	return &stage{options: r.options, cluster: cluster, machines: r.machines(), note: note}
}

// schedule says when which requests are sent.
type schedule struct {
	began  time.Time
	length time.Duration
	stop   context.Context // ends it early, without failing the requests that are under way
	tick   time.Duration
	rate   int
	next   func() request
	// spread is the time over which the clients start. One may learn of a failover only at its next
	// reload of the slot table, and a crash should be neither just before nor just after all of those.
	spread time.Duration
}

// send starts each request at its time, whether or not earlier ones were answered, as users do. It
// returns how far it fell behind at most.
func (r *run) send(ctx context.Context, seeds []string, app *application, plan schedule) (lag time.Duration) {
	o := r.options
	var clients []*redis.ClusterClient
	var requests sync.WaitGroup
	pending := make(chan struct{}, maxPending)

	sent := 0
	for due := time.Duration(0); due < plan.length; due += plan.tick {
		if proc.Pause(plan.stop, due-time.Since(plan.began)) != nil {
			break
		}
		lag = max(lag, time.Since(plan.began)-due)

		nextClient := plan.spread * time.Duration(len(clients)) / time.Duration(o.clients)
		if len(clients) < o.clients && due >= nextClient {
			clients = append(clients, connect(seeds))
		}

		for ; sent < int((due+plan.tick).Seconds()*float64(plan.rate)); sent++ {
			request := plan.next()
			client := clients[sent%len(clients)]
			answered := app.latencies.begin()
			pending <- struct{}{}
			requests.Go(func() { // ends with go-redis's timeouts
				if err := app.serve(ctx, client, request); err != nil {
					app.tally.note(failedRequests, err.Error())
				}
				answered()
				<-pending
			})
		}
	}

	requests.Wait()
	for _, client := range clients {
		_ = client.Close()
	}
	return lag
}

// connect returns a client with go-redis's defaults.
func connect(seeds []string) *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{Addrs: seeds})
}
