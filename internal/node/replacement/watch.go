package replacement

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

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

	Discovers bool // see Stranded.Discovered

	// Published returns the View, and the members of the snapshot from which it was made.
	Published  func() (*topology.View, []membership.Peer)
	Membership func() Membership // called only once there have been other members
	Barrier    Barrier
	Conns      Conns
	Conn       respclient.Options // of a member's connection

	// AwaitScripts returns when the scripts that are running have stored their writes.
	AwaitScripts func()
	// OnAbsence is called before the barrier asks for the slots again. It must not block.
	OnAbsence func(Absence)
}

// Watch notices the absences of one node, and finds out whether it was replaced in them.
type Watch struct {
	Stranded Stranded

	p    Parts
	gate *Gate

	tenures   tenures
	dropped   droppedMembers
	suspicion suspicion
}

// NewWatch makes a Watch. Its gate closes unless Run is called.
func NewWatch(p Parts) *Watch {
	return &Watch{Stranded: Stranded{Discovered: p.Discovers}, p: p, gate: p.Gate}
}

// Run keeps the gate open until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var looking sync.WaitGroup
	defer looking.Wait()
	l := lookout{gate: w.gate, witnesses: w.witnesses, ask: w.askEvery}
	looking.Go(func() { l.run(ctx) }) // ends with ctx

	w.gate.run(ctx, watched{
		cluster: w.cluster,
		recheck: func(a Absence) { w.recheck(ctx, a) },
		check:   func(silent, isolated time.Duration) outcome { return w.checkPlace(ctx, silent, isolated) },
	})
}

// Follow takes a change of the View, and must precede its publication.
func (w *Watch) Follow(old, next *topology.View, members []membership.Peer) {
	now := w.now()
	w.tenures.note(old, next, members, now)

	for _, addr := range w.dropped.note(old, next, members, now, w.gate.Silent()) {
		w.p.Conns.ReconnectTo(addr)
	}
}

func (w *Watch) now() time.Time { return w.gate.clock.Now() }

func (w *Watch) view() *topology.View {
	v, _ := w.p.Published()

	return v
}

func (w *Watch) cluster() cluster {
	v, members := w.p.Published()

	return cluster{members: v.Len(), suspects: count(members, membership.Suspect) > 0, dropped: w.dropped.any()}
}

func count(members []membership.Peer, health membership.Health) (n int) {
	for _, p := range members {
		if p.Health == health {
			n++
		}
	}

	return n
}

// recheck asks the members for this node's slots, and waits until all agree or one objects.
func (w *Watch) recheck(ctx context.Context, a Absence) {
	barrier := w.p.Barrier
	began := time.Now()
	before := barrier.Counts().Suspensions
	w.beginRecheck(a)

	until := began.Add(RecheckWait)
	if a.Stood > 0 {
		until = w.gate.answersDue(began)
		w.gate.note()
		w.p.AwaitScripts() // they must store their writes behind the closed gate: dispatch/late.go
	}

	w.gate.awaitMembers(ctx, until, barrier.Changed, func() bool { return !barrier.Counts().Unconfirmed })
	if a.Stood > 0 {
		w.gate.awaitHeardMembers(ctx, a.Stood, barrier.Changed, func() bool { return !barrier.Counts().Doubted })
	}

	if barrier.Counts().Suspensions > before {
		w.logReplaced("stood_still", a.Stood)
	}
}

// beginRecheck does not wait for the members.
func (w *Watch) beginRecheck(a Absence) {
	w.suspicion.stood.Add(int64(a.Stood))
	w.p.OnAbsence(a)

	if a.Stood == 0 {
		w.p.Conns.Reconnect()
	}
	w.p.Barrier.Recheck(a.Stood)
}

func (w *Watch) logReplaced(how string, lasted time.Duration) {
	w.p.Logger.Warn("this node was away and others have taken its slots over; it rejoins and keeps every entry that they did not change",
		how, lasted.Round(time.Millisecond).String())
}
