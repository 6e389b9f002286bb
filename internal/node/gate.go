package node

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/ring"
	"github.com/ringcache/ringcache/internal/topology"
)

// A process that was stopped or starved for seconds wakes up with a View of the past: others
// may own its slots and have newer values. Requests that wait in its sockets are faster than
// gossip. So requests are executed only while a timer keeps the gate open; after a standstill
// they wait until the members have been asked (handoff.Barrier.Recheck). A node that nobody
// answers serves on, as each part of a split cluster does.
const (
	gateTick  = 250 * time.Millisecond
	gateLeast = 2 * time.Second // least limit; membership dials every second
	// defaultHoldDown is membership's.
	defaultHoldDown = 3 * time.Second
	recheckWait     = time.Second // how long requests wait for the members
	gateOpen        = math.MaxInt64
)

// gate says until when requests may be executed, as a duration on the node's clock.
type gate struct {
	clock *clock
	limit time.Duration
	wake  chan struct{} // capacity 1: look now

	until    atomic.Int64 // gateOpen while there are no others
	heard    atomic.Int64 // the last answer of any peer
	isolated atomic.Bool  // nobody has answered for so long that the others may do without this node
	looks    atomic.Uint64

	mu      sync.Mutex
	tell    func(until time.Time) // the server in front; zero: no limit
	ran     time.Time             // the last renewal, on a clock that counts suspensions
	renewed chan struct{}         // closed and replaced when a closed gate opens
}

func newGate(c *clock, holdDown time.Duration) *gate {
	g := &gate{clock: c, limit: max(cmp.Or(holdDown, defaultHoldDown), gateLeast), wake: make(chan struct{}, 1),
		renewed: make(chan struct{}), tell: func(time.Time) {}}
	g.until.Store(gateOpen)
	return g
}

// attach makes a server hold its commands too.
func (g *gate) attach(tell func(until time.Time)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tell = tell
	g.open(g.until.Load())
}

// passed tells whether requests may be executed now.
func (g *gate) passed() bool {
	until := g.until.Load()
	return until == gateOpen || int64(g.clock.elapsed()) <= until
}

// open lets requests pass until a time. g.mu is held.
func (g *gate) open(until int64) {
	if !g.passed() {
		defer close(g.renewed)
		g.renewed = make(chan struct{})
	}
	if g.until.Store(until); until == gateOpen {
		g.tell(time.Time{})
	} else {
		g.tell(g.clock.start.Add(time.Duration(until)))
	}
}

// arm says whether there are other members. Without any there is nobody to ask.
func (g *gate) arm(others bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch armed := g.until.Load() != gateOpen; {
	case others && !armed:
		g.ran = g.clock.time()
		g.open(int64(g.clock.elapsed() + g.limit))
		g.contact()
	case armed && !others && g.passed():
		g.open(gateOpen)
	}
}

// renew keeps the gate open for another limit. If the process has not run since the last call
// for longer than that, it closes the gate instead and returns that time.
func (g *gate) renew() (stood time.Duration) {
	g.clock.refresh() // a machine that was suspended does not show on the monotonic clock
	g.mu.Lock()
	defer g.mu.Unlock()
	elapsed, now := g.clock.elapsed(), g.clock.time()
	stood, g.ran = now.Sub(g.ran), now
	switch {
	case g.until.Load() == gateOpen:
	case stood > g.limit:
		g.open(0)
		return stood
	default:
		g.open(int64(elapsed + g.limit))
	}
	return 0
}

// contact says that a peer has answered.
func (g *gate) contact() {
	if g.heard.Store(int64(g.clock.elapsed())); g.isolated.Load() {
		g.look()
	}
}

func (g *gate) look() {
	select {
	case g.wake <- struct{}{}:
	default: // one is due already
	}
}

// wait returns when requests may be executed, after twice recheckWait at the latest. If
// ctx ends before, they may not, and it says why.
func (g *gate) wait(ctx context.Context) error {
	if g.passed() {
		return nil
	}
	timer := time.NewTimer(2 * recheckWait)
	defer timer.Stop()
	for {
		g.mu.Lock()
		renewed, passed := g.renewed, g.passed()
		g.mu.Unlock()
		if passed {
			return nil
		}
		g.look()
		select {
		case <-renewed:
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("%w: this process has stood still, and no other member has said in time whether it still owns its slots; repeat the call: %w",
				errs.ErrUnavailable, ctx.Err())
		}
	}
}

// AwaitFresh returns at once unless this process has stood still; then it returns when the
// members have been asked, after two seconds at the latest.
func (n *Node) AwaitFresh() { _ = n.gate.wait(n.ctx) }

// gateLoop keeps the gate open, and asks the members after a standstill and at the first
// contact after an isolation. It ends with n.ctx.
func (n *Node) gateLoop() {
	g, t := n.gate, time.NewTicker(gateTick)
	defer t.Stop()
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-g.wake:
		case <-t.C:
		}
		for stood := g.renew(); stood > 0; stood = g.renew() {
			g.looks.Add(1)
			n.recheck(stood)
		}
		p := n.pub.Load()
		switch silent := g.clock.elapsed()-time.Duration(g.heard.Load()) > g.limit; {
		case silent && p.view.Len() > 2 && p.suspects(): // of two nodes neither is the one that is cut off
			g.isolated.Store(true)
		case !silent && p.view.Len() > 1 && g.isolated.Swap(false):
			n.recheck(0)
		}
	}
}

// recheck asks the members for this node's slots, and waits until all agree or one objects.
func (n *Node) recheck(stood time.Duration) {
	ctx, cancel := context.WithTimeout(n.ctx, recheckWait)
	defer cancel()
	before := n.barrier.Counts().Suspensions
	n.barrier.Recheck(stood)
	for changed := n.barrier.Changed(); n.barrier.Counts().Unconfirmed && wait(ctx, nil, changed); {
		changed = n.barrier.Changed()
	}
	if n.barrier.Counts().Suspensions > before {
		n.log.Warn("this node was away and others have taken its slots over; it rejoins and keeps every entry that they did not change",
			"stood_still", stood.Round(time.Millisecond).String())
	}
}

// tenureOf answers RC.TENURE <boot>, by which a node of an earlier release asks for how many
// ms it has been a member here. Anything short of "always" makes it ask for its slots anew.
func (n *Node) tenureOf(peer topology.NodeID, boot string) int64 {
	v := n.View()
	i, ok := v.Index(peer)
	if !ok || strconv.FormatUint(v.Member(i).Boot, 10) != boot {
		return 0
	}
	for slot := range uint16(ring.Slots) {
		if v.Owner(slot) == i && n.eng.Serving(slot) {
			return 0
		}
	}
	return math.MaxInt64
}
