package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	mostCell      = time.Second // resolution of the curves
	leastCell     = 100 * time.Millisecond
	cellsPerBin   = 10
	progressEvery = 200 * time.Millisecond
	askLimit      = 20 * time.Second // for an answer of a node that was just frozen
	calmAfter     = time.Second      // of settling, until an old value has no excuse any more
	// spareTime is what start, filling and a script that takes longer than planned may
	// need beside twice the planned time.
	spareTime = 10 * time.Minute
)

var errTooLong = errors.New("the drill took far longer than planned")

// run is one drill under way.
type run struct {
	o             *Options
	main, control *side // with Options.NoControl the control has no system and stays empty
	rnd           *rand.Rand
	flapping      *node    // the node that flap always takes
	probes        []string // a key of every slot

	mu     sync.Mutex
	events []Event
	slots  slotTimes

	// Written by the script, and after it has ended.
	faults     int
	times      map[string][]time.Duration // how long something took, by what it was
	owners     fleet.SlotTable            // before the latest fault
	absent     [ring.Slots]bool           // slots of nodes that were cut off or frozen
	away       time.Duration              // length of the next absence
	healed     time.Duration              // when the network last came back, from the first request on
	recoveries []time.Duration            // the same of every split whose recovery is measured
	kept       Kept
	locks      *Locks

	until time.Duration // how long the load has lasted, from its first request on
}

// Run starts two clusters, puts the load on both, runs the scenario on one and
// reports. Errors: every invalid option at once, a process that does not start, a
// cluster that does not settle, the context's. A violation or a missed limit is no
// error but part of the report.
func Run(ctx context.Context, o Options) (report *Report, err error) {
	if err := o.setDefaults(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.longest(), errTooLong)
	defer cancel()
	if o.has(twinned) {
		return runTwins(ctx, &o, func() ground { return &processes{o: &o} })
	}
	width := min(mostCell, max(leastCell, (o.bin()/cellsPerBin).Truncate(leastCell)))
	o.Before = (o.Before + width - 1).Truncate(width)
	r := &run{o: &o, away: o.Away, rnd: rand.New(rand.NewPCG(o.Seed, 1)), times: map[string][]time.Duration{}}
	begin := time.Now()
	r.main, r.control = newSide(&o, begin, width), newSide(&o, begin, width)
	for _, s := range r.sides() {
		if s.nodeSet, err = newNodeSet(&o); err != nil {
			return nil, err
		}
		defer s.close()
		if s.sys, err = newSystem(s.nodeSet); err != nil {
			return nil, err
		}
	}
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	zipf, err := workload.NewZipf(o.Seed, o.Keys, o.Theta)
	if err != nil {
		return nil, err
	}
	if err := r.load(ctx, zipf); err != nil {
		return nil, err
	}
	r.sweep(ctx)
	if o.Kept > 0 {
		if err := r.countKept(ctx); err != nil {
			return nil, fmt.Errorf("reading the kept keys: %w", err)
		}
	}
	return r.report(), ctx.Err()
}

// sides returns the clusters that run.
func (r *run) sides() []*side {
	if r.o.NoControl {
		return []*side{r.main}
	}
	return []*side{r.main, r.control}
}

// prepare starts the clusters and fills them.
func (r *run) prepare(ctx context.Context) error {
	r.o.Progress("starting", 0, len(r.sides())*r.o.Nodes)
	err := together(r.sides(), func(s *side) error {
		if err := s.sys.start(ctx, r.o.Nodes); err != nil {
			return err
		}
		return s.connect(ctx)
	})
	if err != nil {
		return err
	}
	if _, noSlots := r.main.sys.(*sharded); !noSlots && !r.o.has(keeps) {
		r.probes = workload.SlotKeys()
	}
	if r.o.Full { // first, so that these keys are the oldest and make room for those of the load
		r.o.Progress("filling the nodes", 0, 1)
		if err := together(r.sides(), func(s *side) error { return s.storeKept(ctx) }); err != nil {
			return fmt.Errorf("filling the nodes: %w", err)
		}
	}
	var stored atomic.Int64
	stop := r.watch(ctx, "storing keys", len(r.sides())*r.o.Keys, func() int { return int(stored.Load()) })
	err = together(r.sides(), func(s *side) error {
		if err := s.preload(ctx, &stored); err != nil || r.probes == nil {
			return err
		}
		return s.storeProbes(ctx, r.probes)
	})
	stop()
	if err != nil {
		return err
	}
	if r.o.Kept > 0 && !r.o.Full {
		if err := r.main.storeKept(ctx); err != nil {
			return fmt.Errorf("storing the kept keys: %w", err)
		}
	}
	// A fault that comes before the copies are complete would say nothing about copies.
	r.o.Progress("waiting for the clusters to settle", 0, 1)
	return together(r.sides(), func(s *side) error {
		err := await(ctx, s.sys.settled)
		if err != nil || !r.o.Full {
			return err
		}
		return s.takeStock(ctx)
	})
}

// watch reports progress until stop.
func (r *run) watch(ctx context.Context, phase string, total int, done func() int) (stop func()) {
	return proc.Watch(ctx, progressEvery, func() { r.o.Progress(phase, min(done(), total), total) })
}

// load runs the requests of both sides and the script of the scenario.
func (r *run) load(ctx context.Context, zipf *workload.Zipf) error {
	running, end := context.WithCancel(ctx)
	zero := time.Now().Add(50 * time.Millisecond)
	var wg sync.WaitGroup
	for _, s := range r.sides() {
		s.zero = zero
		s.check.From(zero.Sub(s.begin))        // as events do
		wg.Go(func() { s.run(running, zipf) }) // ends with running
	}
	for range r.o.Busy {
		wg.Go(func() { r.burn(running) }) // ends with running
	}
	total := r.o.Before + r.o.Duration
	stop := r.watch(ctx, "measuring "+r.o.Scenario, int(total.Milliseconds()), func() int { return int(time.Since(zero).Milliseconds()) })
	err := proc.Pause(ctx, time.Until(zero.Add(r.o.Before)))
	if err == nil {
		err = scenarios[r.o.Scenario].run(r, ctx)
	}
	if err == nil {
		r.until = r.lasts(time.Since(zero))
		err = proc.Pause(ctx, time.Until(zero.Add(r.until)))
	}
	stop()
	end()
	wg.Wait()
	return err
}

// burn keeps a processor busy until ctx ends. It takes a process: a goroutine would
// hold up the drill's own callers more than the nodes.
func (r *run) burn(ctx context.Context) {
	_, err := proc.Output(ctx, "sh", "-c", "while :; do :; done")
	if ctx.Err() == nil {
		r.event("a busy process has ended early: %v", err)
	}
}

// lasts says how long the load goes on, from its first request on, where the script has
// ended after done: what has taken longer than planned is followed by two bins.
func (r *run) lasts(done time.Duration) time.Duration {
	width := r.main.width
	return max(r.o.Before+r.o.Duration, (done + 2*r.o.bin() + width - 1).Truncate(width))
}

// sweep reads every probe key once more, through every client.
func (r *run) sweep(ctx context.Context) {
	_ = together(r.sides(), func(s *side) error {
		for i, d := range *s.clients.Load() {
			if d, ok := d.(*sdk); ok && r.o.Kept > 0 {
				_, _ = s.readBatch(ctx, d.c, r.o.Keys, r.o.firstKept()) // countKept reads what fails here
				continue
			}
			for key := r.o.Keys; key < r.o.Keys+probeKeys && ctx.Err() == nil; key++ {
				mark := s.check.Look(key, s.now())
				if value, found, err := s.client(i).Get(ctx, s.key(key)); err == nil {
					s.check.Judge(mark, value, found)
				}
			}
		}
		return nil
	})
}

// Event is something that happened on the side with the faults.
type Event struct {
	At   float64 `json:"at_s"` // seconds after the first request
	What string  `json:"what"`
}

func (r *run) event(format string, args ...any) {
	r.mu.Lock()
	e := Event{time.Since(r.main.zero).Seconds(), fmt.Sprintf(format, args...)}
	r.events = append(r.events, e)
	r.mu.Unlock()
	r.o.Note(fmt.Sprintf("%7.2f s  %s", e.At, e.What))
}

// fault is an event that counts.
func (r *run) fault(format string, args ...any) {
	r.faults++
	r.event(format, args...)
}

// took notes how long something took.
func (r *run) took(what string, d time.Duration) { r.times[what] = append(r.times[what], d) }

// unclean opens a window in which old values are counted instead of condemned.
func (r *run) unclean() (end func()) {
	closed := r.main.check.Unclean(r.main.now())
	return func() { closed(r.main.now() + calmAfter) }
}

// silent says that a node does not answer for so long that its replicas may take over,
// which may lack its last changes. end allows for calls that began before.
func (r *run) silent() (end func()) {
	if r.o.Replicas == 0 {
		return func() {}
	}
	closed := r.main.check.Silent(r.main.now())
	return func() { closed(r.main.now() + r.o.Timeout) }
}

// settle waits until all nodes that run agree and serve what they own, and notes how
// long that took from the fault on. A cluster of ours must; that another one does not
// is a result.
func (r *run) settle(ctx context.Context, what string, begun time.Time) error {
	err := await(ctx, r.main.sys.settled)
	switch {
	case err == nil:
		took := time.Since(begun)
		r.event("all nodes agree %v after the %s", took.Round(10*time.Millisecond), what)
		r.took(what, took)
	case ctx.Err() != nil:
		return ctx.Err()
	case r.o.Target == TargetRing:
		return fmt.Errorf("after the %s: %w", what, err)
	default:
		r.event("not settled: %v", err)
	}
	return nil
}

// lookAtOwners notes who owns what now.
func (r *run) lookAtOwners(ctx context.Context) error {
	return proc.PollEach(ctx, askEvery, askLimit, func(ctx context.Context) (err error) {
		r.owners, err = r.main.sys.owners(ctx)
		return err
	})
}

// hit applies a fault to a random node that owns slots, or to any node if there are no slots.
func (r *run) hit(ctx context.Context, fault nodeFault) error {
	if err := r.lookAtOwners(ctx); err != nil {
		return err
	}
	list := slices.DeleteFunc(r.nodes(), func(n *node) bool { return r.owners != nil && !slices.Contains(r.owners, n.addr) })
	if len(list) == 0 {
		return errors.New("no node owns slots")
	}
	return fault(r, ctx, list[r.rnd.IntN(len(list))])
}

// nodes returns the running nodes of the side with the faults.
func (r *run) nodes() []*node { return r.main.nodeSet.nodes() }

// ring is the system with the faults, in scenarios that run on no other target.
func (r *run) ring() *ringSystem { return r.main.sys.(*ringSystem) }
