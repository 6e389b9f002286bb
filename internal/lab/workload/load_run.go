package workload

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// preload stores every key once.
func (e *loadEngine) preload(ctx context.Context) error {
	e.depth.Store(max(preloadDepth, int64(e.o.Pipeline)))
	defer e.depth.Store(int64(e.o.Pipeline))
	touched := map[*loadNode]bool{}
	for key := 0; ; {
		for ; key < e.o.Keys && e.open.Load() < int64(e.o.Conns*preloadAhead); key++ {
			touched[e.submit(loadRequest{due: -1, key: key, set: true})] = true
		}
		pumpAll(touched)
		e.o.Progress("storing", key, e.o.Keys)
		done := key == e.o.Keys && e.open.Load() == 0
		if err := e.first.Load(); err != nil {
			return *err
		}
		if done || proc.Pause(ctx, time.Millisecond) != nil {
			return context.Cause(ctx)
		}
	}
}

// submit queues a new request at its server, which the caller must pump.
func (e *loadEngine) submit(r loadRequest) *loadNode {
	n := e.route(r)
	e.open.Add(1)
	n.offer(r)
	return n
}

func pumpAll(touched map[*loadNode]bool) {
	for n := range touched {
		n.pump()
	}
	clear(touched)
}

// run measures.
func (e *loadEngine) run(ctx context.Context) *LoadReport {
	o := e.o
	e.from = e.since() + o.Warmup
	e.until.Store(int64(e.from + o.Duration))
	stop := proc.Watch(ctx, loadProgress, func() {
		done := o.Warmup + min(e.since()-e.from, o.Duration)
		o.Progress("measuring", int(done.Milliseconds()), int((o.Warmup + o.Duration).Milliseconds()))
	})
	if o.Rate > 0 {
		e.schedule(ctx)
	} else {
		e.busy.Store(true)
		for _, n := range e.all() {
			n.pump()
		}
		_ = proc.Pause(ctx, e.from+o.Duration-e.since())
	}
	interrupted := e.since() < time.Duration(e.until.Load()) && ctx.Err() != nil
	if interrupted {
		e.until.Store(int64(e.since()))
	}
	e.busy.Store(false)
	stop()
	for limit := time.Now().Add(cmp.Or(o.drain, loadDrain)); e.open.Load() > 0 && time.Now().Before(limit); {
		time.Sleep(time.Millisecond)
	}
	end := e.since()
	e.close()
	return e.report(end, interrupted)
}

// schedule makes the requests of a load with a rate when they are due. It keeps its
// thread: the timers of the runtime are too coarse for high rates.
func (e *loadEngine) schedule(ctx context.Context) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	restore := fineSleep()
	defer restore()
	o := e.o
	begin, end := e.from-o.Warmup, time.Duration(e.until.Load())
	source := e.newSource(0)
	touched := map[*loadNode]bool{}
	due := func(i int64) time.Duration { return begin + time.Duration(float64(i)/o.Rate*1e9) }
	for i := int64(0); ctx.Err() == nil; {
		now := e.since()
		for burst := 0; due(i) <= now && due(i) < end && burst < loadBurst && e.open.Load() < loadBacklog; burst++ {
			r := loadRequest{due: due(i), key: source.key(), set: source.set()}
			if e.counts(r.due) {
				e.late.Record(now - r.due)
			}
			touched[e.submit(r)] = true
			i++
		}
		pumpAll(touched)
		next := due(i)
		now = e.since()
		switch {
		case next >= end:
			return
		case e.open.Load() >= loadBacklog:
			if now >= end {
				e.unsent = uint64(math.Round((end - max(next, e.from)).Seconds() * o.Rate))
				return
			}
			o.sleep(time.Millisecond)
		case next > now:
			o.sleep(min(next-now, 50*time.Millisecond))
		}
	}
}

// tally holds the latencies of requests, answered or not.
type tally struct {
	Histogram
	unanswered uint64
}

func (t *tally) latencies(span time.Duration) Latencies {
	at := func(q float64) float64 { return float64(t.Quantile(q)) / 1e3 }
	l := Latencies{Requests: t.Count(), P50: at(0.5), P90: at(0.9), P99: at(0.99), P999: at(0.999), P9999: at(0.9999), Max: at(1)}
	if span > 0 {
		l.Rate = float64(l.Requests-t.unanswered) / span.Seconds()
	}
	return l
}

// report sums up a load whose goroutines have ended.
func (e *loadEngine) report(end time.Duration, interrupted bool) *LoadReport {
	span := max(time.Duration(e.until.Load())-e.from, 0)
	r := &LoadReport{Cluster: e.cluster, Target: e.o.Rate, Seconds: span.Seconds(), Interrupted: interrupted, Moved: e.moved.Load(),
		LateP99: float64(e.late.Quantile(0.99)) / 1e3}
	if err := e.first.Load(); err != nil {
		r.FirstError = (*err).Error()
	}
	var all, get, set tally
	nodes := make([]tally, len(e.nodes))
	for i, n := range e.nodes {
		unanswered := n.queue.drain()
		for _, c := range n.conns {
			unanswered = append(unanswered, c.pending.drain()...)
			get.Merge(&c.get)
			set.Merge(&c.set)
			nodes[i].Merge(&c.get)
			nodes[i].Merge(&c.set)
			r.Hits += c.hits
			r.Misses += c.get.Count() - c.hits
			if r.Target > 0 { // a server that catches up afterwards has not kept the rate
				span = max(span, c.last-e.from)
			}
		}
		all.Merge(&nodes[i].Histogram)
		for _, x := range slices.DeleteFunc(unanswered, func(x loadRequest) bool { return !e.counts(x.due) }) {
			kind := &get
			if x.set {
				kind = &set
			}
			for _, t := range []*tally{&all, kind, &nodes[i]} {
				t.Record(end - x.due)
				t.unanswered++
			}
		}
	}
	for i, n := range e.nodes {
		r.Errors += n.errors.Load()
		r.Nodes = append(r.Nodes, NodeLatencies{Addr: n.addr, Latencies: nodes[i].latencies(span), Errors: n.errors.Load()})
	}
	r.All, r.Get, r.Set = all.latencies(span), get.latencies(span), set.latencies(span)
	r.Unanswered = all.unanswered + e.unsent
	return r
}
