package replacement

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// tick is the time between the steps of a node that has members.
const tick = 200 * time.Millisecond

// Barrier is the part of handoff.Runner that asks the members for the node's slots.
type Barrier interface {
	Recheck(stood time.Duration)
	Counts() handoff.Counts
	Changed() <-chan struct{}
}

// Conns is the part of peer.Conns that does without the connections from before a cut.
type Conns interface {
	DialAnew(ctx context.Context, m topology.Member) (*respclient.Conn, error)
	DialEvery(ctx context.Context, m topology.Member, gap time.Duration) (*respclient.Conn, error)
	Reconnect()
	ReconnectTo(addr string)
}

// Membership knows more than the View, which lags behind it.
type Membership interface {
	Snapshot() membership.Snapshot
	Check(id topology.NodeID)
}

// Absence is a time in which the others may have done without this node. It has just ended.
type Absence struct {
	Stood    time.Duration // how long the process did not run; 0 after a cut
	Isolated time.Duration // how long it was isolated; 0 if it was not
}

// Parts are what a Watch needs of its node.
type Parts struct {
	Self   handoff.Peer
	Gate   *Gate
	Logger *slog.Logger

	// Discovers says that the seeds come from a discovery, which lists the same nodes for all. Only then may the members
	// wait for a stranded node to call: its own list may lack them.
	Discovers bool

	// Published returns the View, and the members of the snapshot from which it was made.
	Published  func() (*topology.View, []membership.Peer)
	Membership func() Membership // nil until it has started
	Barrier    Barrier
	Conns      Conns
	Conn       respclient.Options // of a member's connection

	// AwaitScripts returns when the scripts that are running have stored their writes.
	AwaitScripts func()
	// OnAbsence is called before the barrier asks for the slots again. It must not block.
	OnAbsence func(Absence)
}

// Watch drives the machine of one node. Whoever has an event makes the step, so the Gate shows its result when the
// call returns. A step does not wait for the network or the barrier: that is left to jobs, each with a goroutine.
type Watch struct {
	p    Parts
	gate *Gate

	tenures   tenures
	suspicion suspicion

	ctx     context.Context // of the jobs; it ends with Run
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	machine machine
	jobs    map[job]context.CancelFunc // those that the machine has not cancelled
	tell    func(until time.Time)      // the server in front
}

// NewWatch makes a Watch. Once there are other members, its gate closes unless Run is called.
func NewWatch(p Parts) *Watch {
	w := &Watch{
		p:       p,
		gate:    p.Gate,
		machine: machine{self: p.Self.ID, holdDown: p.Gate.holdDown},
		jobs:    map[job]context.CancelFunc{},
		tell:    func(time.Time) {},
	}
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.gate.demand = func() { w.report(event{kind: evCommand}) }

	return w
}

// Attach makes a server hold its commands too, from the time that it is told on; zero: never.
func (w *Watch) Attach(tell func(until time.Time)) {
	w.mu.Lock()
	w.tell = tell
	w.mu.Unlock()

	w.report(event{kind: evTick})
}

// Run gives the machine its ticks, until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for await.Within(ctx, w.toNextStep(), w.gate.wake) {
		w.step(event{kind: evTick})
	}

	w.mu.Lock() // so that no step is about to start a job
	w.stop()
	w.mu.Unlock()

	w.running.Wait()
}

func (w *Watch) toNextStep() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	wait := time.Hour
	if w.machine.needsTicks() {
		wait = w.gate.clock.ToNextTick(tick)
	}
	if !w.machine.wakeAt.IsZero() {
		wait = min(wait, w.machine.wakeAt.Sub(w.now()))
	}

	return wait
}

// report is step for any goroutine but that of Run, whose timer may have to change.
func (w *Watch) report(ev event) []effect {
	defer w.gate.wake.Notify()

	return w.step(ev)
}

// step gives the machine an event, and carries out the effects.
func (w *Watch) step(ev event) []effect {
	effects := w.decide(ev)

	for _, e := range effects {
		switch e.kind {
		case doDial:
			w.p.Membership().Check(e.member.ID)
		case doReconnect:
			w.p.Conns.ReconnectTo(e.member.Addr())
		case doLogReplaced:
			w.logReplaced(e)
		case doLogApart:
			w.p.Logger.Warn("this node was replaced and cannot rejoin, although members answer; it serves on by itself",
				"advice", "check that the gossip port is open")
		}
	}

	return effects
}

// decide is the part of a step that must keep the order of the events: it shows the state, and starts and cancels jobs.
func (w *Watch) decide(ev event) []effect {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.gate.clock.Refresh() // a machine that was suspended does not show on the monotonic clock
	elapsed := w.gate.clock.Elapsed()
	effects := w.machine.step(w.now(), w.facts(), ev)
	w.gate.show(&w.machine, elapsed, w.tell)

	for _, e := range effects {
		switch e.kind {
		case doAskWitness:
			w.start(e, w.askAfterCut)
		case doRecheck, doReadBarrier:
			w.start(e, w.followBarrier)
		case doCancel:
			w.jobs[e.job]()
			delete(w.jobs, e.job)
		}
	}

	return effects
}

func (w *Watch) facts() facts {
	v, peers := w.p.Published()
	f := facts{
		members:       v.Members(),
		peers:         peers,
		heard:         time.Unix(0, w.gate.heard.Load()),
		probeAnswered: time.Unix(0, w.gate.probeAnswered.Load()),
		used:          w.gate.keys.CompareAndSwap(keysUsed, keysUnused),
	}

	if m := w.p.Membership(); m != nil {
		f.latest = m.Snapshot().Members
	}

	return f
}

// start runs an effect that may block. w.mu is held.
func (w *Watch) start(e effect, run func(context.Context, effect)) {
	ctx := w.ctx
	if e.job != noJob {
		ctx, w.jobs[e.job] = context.WithCancel(ctx)
	}

	if w.ctx.Err() == nil {
		w.running.Go(func() { run(ctx, e) }) // ends with ctx
	}
}

// followBarrier is the job of doRecheck and doReadBarrier. Each call of the barrier can take seconds while it merges.
func (w *Watch) followBarrier(ctx context.Context, e effect) {
	ticker := time.NewTicker(timing.Tick)
	defer ticker.Stop()

	suspensions := w.p.Barrier.Counts().Suspensions
	if e.kind == doRecheck {
		w.recheck(e)
	}

	for (e.job != noJob) && (ctx.Err() == nil) {
		changed := w.p.Barrier.Changed()
		c := w.p.Barrier.Counts()
		r := reading{unconfirmed: c.Unconfirmed, doubted: c.Doubted, suspended: c.Suspensions > suspensions, owesSlots: c.Lost > 0}
		w.report(event{kind: evBarrierRead, job: e.job, barrier: r})

		select {
		case <-changed:
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

func (w *Watch) recheck(e effect) {
	stood := e.absence.Stood
	w.suspicion.stood.Add(int64(stood))
	w.p.OnAbsence(e.absence)

	if stood == 0 {
		w.p.Conns.Reconnect()
	}
	w.p.Barrier.Recheck(stood)
	w.report(event{kind: evBarrierAsked, job: e.job})

	if stood > 0 {
		w.p.AwaitScripts() // they must store their writes behind the closed gate: dispatch/late.go
	}
}

func (w *Watch) logReplaced(e effect) {
	how := slog.String("cut_off", w.now().Sub(e.since).Round(time.Millisecond).String())
	if e.absence.Stood > 0 {
		how = slog.String("stood_still", e.absence.Stood.Round(time.Millisecond).String())
	}

	w.p.Logger.Warn("this node was away and others have taken its slots over; it rejoins and keeps every entry that they did not change", how)
}

// Follow takes a change of the View, and must precede its publication. It tells whether a stranded node has found its
// cluster, and must stop serving until the members have agreed.
func (w *Watch) Follow(old, next *topology.View, members []membership.Peer) (afresh bool) {
	w.tenures.note(old, next, members, w.now())
	effects := w.report(event{kind: evNextView, next: next.Members(), peers: members})

	return slices.ContainsFunc(effects, func(e effect) bool { return e.kind == doStartAfresh })
}

// Adopted follows the publication of each View.
func (w *Watch) Adopted() { w.report(event{kind: evTick}) }

// TriedSeeds takes the result of a starting node's round over its seeds.
func (w *Watch) TriedSeeds(failed bool) { w.report(event{kind: evSeedsTried, failed: failed}) }

// Stranded tells whether the members should leave this node alone, since it has lately failed to reach any seed.
func (w *Watch) Stranded() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.p.Discovers && w.machine.isNewlyStranded(w.now())
}

// Probed must precede the answer to a member's probe, after which that member may send clients to this node.
func (w *Watch) Probed(by topology.NodeID) {
	if w.gate.attentive.Load() {
		w.report(event{kind: evProbe, from: by})
	}
}

func (w *Watch) now() time.Time { return w.gate.clock.Now() }

func (w *Watch) view() *topology.View {
	v, _ := w.p.Published()

	return v
}
