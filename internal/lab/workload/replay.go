package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// ErrWrongValue says that the cache answered with another value than the one
// that was stored under the key; a replay stops at the first.
var ErrWrongValue = errors.New("the cache returned a wrong value")

// binCell counts one bin; its requests are spread over all workers.
type binCell struct{ requests, hits atomic.Int64 }

// phaseRun is the state of the running phase, shared by the workers.
type phaseRun struct {
	name                 string
	start, end           int64
	requests, hits, errs atomic.Int64
	bins                 []binCell
	change               func(context.Context) error // of the fleet, before the phase; nil for the first
	settle               time.Duration
}

type job struct {
	index int64
	Access
}

const (
	jobBatch  = 32 // accesses handed to a worker at once
	jobQueues = 4  // batches waiting per worker
)

type replayer struct {
	o     ReplayOptions
	next  func() (Access, error, bool)
	value []byte
	fail  context.CancelCauseFunc
}

// Replay runs a trace as cache-aside traffic: read; on a miss load the object
// from a counted origin and store it. The trace pauses while the fleet changes,
// so that each phase's figures show the effect of the change on the hit ratio
// and not the speed of the machine; Phase.Settle tells how long it took.
func Replay(ctx context.Context, o ReplayOptions) ([]Phase, error) {
	if err := o.setDefaults(); err != nil {
		return nil, err
	}
	next, stop := iter.Pull2(o.Trace)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &replayer{o: o, next: next, value: pattern(MaxReplayValue), fail: cancel}
	var phases []Phase
	for _, p := range o.plan() {
		done, err := r.run(ctx, p)
		if err != nil {
			return phases, err
		}
		phases = append(phases, done)
	}
	return phases, nil
}

// run replays one phase: this goroutine reads the trace, the workers, which
// end with the phase, do the requests.
func (r *replayer) run(ctx context.Context, p *phaseRun) (Phase, error) {
	if p.change != nil {
		begin := time.Now()
		if err := p.change(ctx); err != nil {
			return Phase{}, fmt.Errorf("replay: %s: %w", p.name, err)
		}
		p.settle = time.Since(begin)
	}
	before, err := r.loads(ctx)
	if err != nil {
		return Phase{}, err
	}
	queues := make([]chan []job, r.o.Workers)
	hists := make([]Histogram, r.o.Workers)
	var wg sync.WaitGroup
	for i := range queues {
		queues[i] = make(chan []job, jobQueues)
		wg.Go(func() {
			for batch := range queues[i] {
				for _, j := range batch {
					r.request(ctx, p, j, &hists[i])
				}
			}
		})
	}
	err = r.feed(ctx, p, queues)
	for _, q := range queues {
		close(q)
	}
	wg.Wait()
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return Phase{}, err
	}
	after, err := r.loads(ctx)
	return r.summarise(p, hists, shares(before, after)), err
}

func (r *replayer) loads(ctx context.Context) ([]NodeLoad, error) {
	if r.o.Fleet == nil {
		return nil, nil
	}
	return r.o.Fleet.Loads(ctx)
}

// feed hands the accesses of a phase to the workers, which drain their queues even after ctx ends.
func (r *replayer) feed(ctx context.Context, p *phaseRun, queues []chan []job) error {
	batches := make([][]job, len(queues))
	begin := time.Now()
	for i := p.start; i < p.end && ctx.Err() == nil; i++ {
		a, err, ok := r.next()
		if err != nil {
			return err
		}
		if !ok {
			return fmt.Errorf("replay: the trace ends after %d requests, %d were asked for", i, r.o.Requests)
		}
		if r.o.Rate > 0 {
			due := time.Duration(float64(i-p.start) / r.o.Rate * float64(time.Second))
			_ = proc.Pause(ctx, due-time.Since(begin))
		}
		w := Mix(a.Key) % uint64(len(queues))
		batches[w] = append(batches[w], job{index: i, Access: a})
		if r.o.Rate > 0 || len(batches[w]) >= jobBatch {
			queues[w] <- batches[w]
			batches[w] = make([]job, 0, jobBatch)
		}
		if i%1024 == 0 {
			n := p.requests.Load()
			r.o.Progress(p.start+n, r.o.Requests, p.name, ratio(p.hits.Load(), n))
		}
	}
	for w, batch := range batches {
		queues[w] <- batch
	}
	return nil
}

func (r *replayer) request(ctx context.Context, p *phaseRun, j job, h *Histogram) {
	if ctx.Err() != nil {
		return
	}
	key := j.Name
	if key == "" {
		key = TraceKey(j.Key)
	}
	bin := &p.bins[(j.index-p.start)/r.o.Bin]
	begin := time.Now()
	value, found, err := r.o.Cache.Get(ctx, key)
	h.Record(time.Since(begin))
	p.requests.Add(1)
	bin.requests.Add(1)
	size := cmp.Or(int(j.Size), r.o.ValueSize)
	want := r.value[:min(max(size, 8), len(r.value))]
	switch {
	case err != nil:
		p.errs.Add(1)
	case found:
		if j.Name != "" { // an application's value may have another size each time that it is loaded
			want = r.value[:min(max(len(value), 8), len(r.value))]
		}
		if !sameValue(value, want, j.Key) {
			r.fail(fmt.Errorf("%w: key %s, request %d, %d bytes instead of %d", ErrWrongValue, key, j.index, len(value), len(want)))
			return
		}
		p.hits.Add(1)
		bin.hits.Add(1)
		return
	}
	if err := r.o.Cache.Set(ctx, key, stamped(want, j.Key), 0); err != nil && ctx.Err() == nil {
		p.errs.Add(1)
	}
}

func (r *replayer) summarise(p *phaseRun, hists []Histogram, nodes []NodeShare) Phase {
	var all Histogram
	for i := range hists {
		all.Merge(&hists[i])
	}
	out := Phase{
		Name: p.name, Requests: p.requests.Load(), Hits: p.hits.Load(), OriginLoads: p.requests.Load() - p.hits.Load(),
		Errors: p.errs.Load(), HitRatio: ratio(p.hits.Load(), p.requests.Load()), Settle: p.settle,
		P50: all.Quantile(0.5), P99: all.Quantile(0.99), WorstBin: 1, Nodes: nodes,
	}
	for i := range p.bins {
		n := p.bins[i].requests.Load()
		if i > 0 && n < r.o.Bin { // a cut-off last bin is no measure
			continue
		}
		q := ratio(p.bins[i].hits.Load(), n)
		if i == 0 {
			out.FirstBin = q
		}
		out.WorstBin = min(out.WorstBin, q)
	}
	return out
}

func shares(before, after []NodeLoad) []NodeShare {
	start := make(map[string]uint64, len(before))
	for _, b := range before {
		start[b.Node] = b.Reads
	}
	var total float64
	out := make([]NodeShare, 0, len(after))
	for _, a := range after {
		n := float64(a.Reads - min(start[a.Node], a.Reads))
		total += n
		out = append(out, NodeShare{Node: a.Node, Share: n, Ideal: a.Ideal})
	}
	for i := range out {
		out[i].Share /= max(total, 1)
	}
	return out
}

func ratio(part, whole int64) float64 { return float64(part) / float64(max(whole, 1)) }
