package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	ringcache  = "ringcache"
	valkey     = "valkey"
	production = "production" // ring-cache from the production files
	earlier    = "earlier"    // another executable of ring-cache
)

var products = []string{ringcache, production, earlier, valkey}

// The periods that are no events.
const (
	filling     = "fill"
	peaceBefore = "peace before"
	peaceAfter  = "peace after"
)

const (
	tick       = time.Millisecond // how often requests are sent
	maxPending = 50_000           // requests that wait for an answer
	// leadIn is the traffic before an event, so that the event meets requests under way.
	leadIn     = time.Second
	auditLimit = 3 * time.Minute
)

// run is the life of one cluster.
type run struct {
	*setting
	result      *result
	binary      string
	proxyBinary string
	files       string
	records     recordSets
	progress    *log.Logger
	offer       *float64 // commands a second in an overload; the first one of a comparison sets it

	cluster *machines.Cluster
	app     *application
	pools   []*pool
	meter   *meter
	period  *period        // the current one
	victim  int            // the machine that its event hits
	trained map[string]int // dictionaries so far, by process
}

// execute fills in the result. After an error, that has the periods which were complete.
func (r *run) execute(ctx context.Context) (err error) {
	r.period = &period{Name: "start"}
	if r.cluster, err = r.startCluster(ctx); err != nil {
		return err
	}
	defer r.cluster.Close()

	r.noteStart()
	r.meter = startMeter(ctx, r.cluster, r.interval(sampleEvery))
	defer r.meter.stop()
	r.app = newApplication(r.setting, r.cluster.Addrs())
	defer r.app.close()
	defer func() { r.result.Losses = r.app.tally.allLosses() }()

	if err := r.fill(ctx); err != nil {
		return err
	}
	if err := r.age(ctx); err != nil {
		return err
	}
	if err := r.measureIdle(ctx); err != nil {
		return err
	}

	if err := r.moveBehindProxy(ctx); err != nil {
		return fmt.Errorf("proxy: %w", err)
	}

	defer r.closePools()
	if err := r.openPools(ctx); err != nil {
		return err
	}
	if r.Millicores > 0 {
		defer r.cluster.Throttle(ctx, float64(r.Millicores)/1000)()
	}

	if err := r.live(ctx, peaceBefore, r.Peace); err != nil {
		return err
	}
	victims := rand.New(rand.NewPCG(0, r.Seed))
	for _, name := range r.events() {
		members := r.cluster.Members()
		r.victim = members[victims.IntN(len(members))]
		if err := r.live(ctx, name, r.Watch); err != nil {
			return err
		}
	}

	if r.SkipAfter {
		return nil
	}
	return r.live(ctx, peaceAfter, r.Peace)
}

func (r *run) startCluster(ctx context.Context) (*machines.Cluster, error) {
	layout := machines.Layout{Binary: r.binary, Machines: r.Machines, Replicas: r.Replicas, Memory: int64(r.Memory) << 20}
	layout.Networked = true
	layout.RoundTrip = r.RoundTrip

	if r.result.Product == valkey {
		layout.Flags = append([]string{"--maxmemory-policy", r.ValkeyPolicy}, strings.Fields(r.ValkeyFlags)...)
		layout.Memory = int64(float64(layout.Memory) * r.ValkeyFactor)
		return machines.StartValkey(ctx, layout)
	}

	if r.result.Product == production {
		layout.Files = r.files
		layout.Flags = r.profileFlags()
	}
	if r.compresses() {
		layout.Flags = append(layout.Flags, "--compress", "row:*")
	}
	layout.Flags = append(layout.Flags, strings.Fields(r.RingFlags)...)
	layout.Patience = r.Settle
	layout.Impatient = func(err error) { r.remark("went on before the cluster had settled: %v", err) }

	return machines.StartRing(ctx, layout)
}

// fill is the first period. It lasts until the replicas are complete, since they are part of its cost.
func (r *run) fill(ctx context.Context) error {
	r.period = &period{Name: filling}
	r.app.rows.records = r.records
	if r.compresses() {
		if err := r.records.train(ctx, r.cluster.Addrs(), r.bytes()); err != nil {
			return fmt.Errorf("training: %w", err)
		}
	}

	err := r.measure(func() error {
		if err := r.app.fill(ctx, r.cluster.Addrs()); err != nil {
			return err
		}
		return r.cluster.Settle(ctx)
	})
	if err != nil {
		return err
	}

	r.period.Took = r.period.Seconds
	if err := r.finish(ctx); err != nil {
		return err
	}
	return r.app.warm(ctx, r.cluster.Addrs(), newRequests(r.setting, 0, 0))
}

// live is one period under traffic: its event, if the name is that of one, and then the watch.
func (r *run) live(ctx context.Context, name string, watch time.Duration) error {
	if watch == 0 {
		return nil
	}

	r.period = &period{Name: name}
	if err := r.rewarm(ctx); err != nil {
		return fmt.Errorf("warming again: %w", err)
	}
	if err := r.inspect(ctx, r.app.prepare); err != nil {
		return fmt.Errorf("storing logins and locks: %w", err)
	}

	event := events[name]
	r.app.sessions.room = r.sessionRoom(event)
	err := r.measure(func() error {
		stop := r.send(ctx, newRequests(r.setting, len(r.result.Periods), event.plainWrites))
		defer stop()
		defer r.sendToPools(ctx)()

		if event.script != nil && proc.Pause(ctx, leadIn) == nil {
			began := time.Now()
			if err := event.script(r, ctx); err != nil {
				return err
			}
			r.period.Took = time.Since(began).Seconds()
			watch = max(watch, r.Least-time.Since(began))
		}

		r.period.BeforeWatch = r.app.tally.snapshot()
		return proc.Pause(ctx, watch)
	})
	if err != nil {
		return err
	}

	if err := r.inspect(ctx, r.app.audit); err != nil {
		return fmt.Errorf("reading logins and locks back: %w", err)
	}
	return r.finish(ctx)
}

// inspect repeats a step between periods until it succeeds, each time with a fresh slot table.
func (r *run) inspect(ctx context.Context, step func(context.Context, *redis.ClusterClient, *period) error) error {
	return proc.PollEach(ctx, time.Second, auditLimit, func(ctx context.Context) error {
		client := connect(r.cluster.Addrs(), batchTimeout)
		defer client.Close()
		return step(ctx, client, r.period)
	})
}

// measure notes what the servers spend while work runs.
func (r *run) measure(work func() error) error {
	r.progress.Printf("%s: %s", r.result.Product, r.period.Name)
	r.app.tally.begin()
	if _, err := r.meter.take(); err != nil {
		return err
	}

	proxyBefore, err := r.proxySpent()
	if err != nil {
		return err
	}

	deaths := r.cluster.Deaths()
	workErr := work()
	r.period.Deaths = r.cluster.Deaths() - deaths
	proxyAfter, proxyErr := r.proxySpent()
	r.period.ProxyCPU = proxyAfter - proxyBefore
	spent, err := r.meter.take()
	r.period.cost = spent
	r.period.Seconds = time.Since(r.app.tally.began).Seconds()

	return cmp.Or(workErr, err, proxyErr)
}

// finish adds the current period to the result.
func (r *run) finish(ctx context.Context) (err error) {
	p := r.period
	p.counted = r.app.tally.counted
	p.P99 = r.app.tally.latencies.Quantile(0.99)
	p.Longest = r.app.tally.latencies.Quantile(1)
	p.Machines = len(r.cluster.Members())
	r.app.tally.begin()
	r.result.Periods = append(r.result.Periods, p)

	if p.Lag > time.Second {
		r.remark("requests were sent up to %.1f s late; the machine was too busy", p.Lag.Seconds())
	}
	if p.Servers, err = r.cluster.Servers(ctx); err != nil {
		return err
	}
	p.Keys = servedKeys(p.Servers)
	_, p.ClassUse = classUse(p.Servers)
	r.noteTrainings()

	return nil
}

// send starts each request at its time, whether or not earlier ones were answered, as users do.
// stop waits for those that are under way.
func (r *run) send(ctx context.Context, requests *requests) (stop func()) {
	var running sync.WaitGroup
	pending := make(chan struct{}, maxPending)
	began := time.Now()
	gap := time.Second / time.Duration(r.Rate)

	stopTicks := proc.Watch(ctx, r.interval(tick), func() {
		elapsed := time.Since(began)
		r.period.Lag = max(r.period.Lag, elapsed-time.Duration(requests.count)*gap)

		for requests.count < int(elapsed/gap) {
			request := requests.next()
			pending <- struct{}{}
			running.Go(func() { // ends with the request's timeout
				r.app.answer(ctx, request, began.Add(elapsed))
				<-pending
			})
		}
	})

	return func() {
		stopTicks()
		running.Wait()
	}
}

func (r *run) sendToPools(ctx context.Context) (stop func()) {
	var stops []func() pooled
	for _, p := range r.pools {
		stops = append(stops, p.send(ctx, len(r.result.Periods)))
	}

	return func() {
		for _, stop := range stops {
			r.period.Pools = append(r.period.Pools, stop())
		}
	}
}

// mark notes a step of an event.
func (r *run) mark(format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	r.period.Steps = append(r.period.Steps, drill.Event{At: time.Since(r.app.tally.began).Seconds(), What: what})
	r.progress.Printf("%s:   %s", r.result.Product, what)
}

// remark notes what a reader of the tables must know.
func (r *run) remark(format string, args ...any) {
	what := r.period.Name + ": " + strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " ")
	r.result.Remarks = append(r.result.Remarks, what)
	r.progress.Printf("%s: %s", r.result.Product, what)
}
