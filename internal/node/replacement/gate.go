package replacement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
)

// A process that was stopped or starved for seconds wakes up with a View of the past: others
// may own its slots and have newer values. Requests that wait in its sockets are faster than
// gossip. So requests are executed only while a timer keeps the gate open; after a standstill
// they wait until the members have been asked (handoff.Barrier.Recheck). A node that nobody
// answers serves on, as each part of a split cluster does. A cut can leave it with the same old
// View: see isolation.go and seclusion.go.
const (
	gateTick     = 200 * time.Millisecond
	minGateLimit = 2 * time.Second // least limit; membership dials every second
	// defaultHoldDown is membership's.
	defaultHoldDown = 3 * time.Second
	RecheckWait     = time.Second // how long requests wait for the members
	gateOpen        = math.MaxInt64
)

// Gate says until when requests may be executed, as a duration on the node's clock.
type Gate struct {
	clock *selfcheck.Clock
	limit time.Duration
	wake  await.Signal // look now

	until  atomic.Int64 // gateOpen while there are no others
	heard  atomic.Int64 // the last answer of any peer
	probed atomic.Int64 // the last answer to a probe, in ms
	noted  atomic.Bool  // see note
	checks atomic.Uint64
	awake  atomic.Int64 // the last renewal that kept the gate open, in ms; 0 while there are no others
	woke   atomic.Int64 // when the last standstill was noticed, in ms

	starved   atomic.Bool // see answersDue and awaitMembers
	isolation isolation
	seclusion seclusion

	mu      sync.Mutex
	tell    func(until time.Time) // the server in front; zero: no limit
	ran     time.Time             // the last renewal, on a clock that counts suspensions
	renewed chan struct{}         // closed and replaced when a closed gate opens
}

// NewGate makes an open gate. It closes after a standstill as long as holdDown.
func NewGate(c *selfcheck.Clock, holdDown time.Duration) *Gate {
	g := &Gate{clock: c, limit: max(cmp.Or(holdDown, defaultHoldDown), minGateLimit), wake: await.NewSignal(),
		renewed: make(chan struct{}), tell: func(time.Time) {}}
	g.until.Store(gateOpen)
	g.isolation.begun = await.NewSignal()
	g.seclusion.asked = await.NewSignal()
	g.seclusion.excused.Store(-1)
	return g
}

// Attach makes a server hold its commands too.
func (g *Gate) Attach(tell func(until time.Time)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tell = tell
	g.open(g.until.Load())
}

// Passed tells whether requests may be executed now.
func (g *Gate) Passed() bool {
	until := g.until.Load()
	return until == gateOpen || int64(g.clock.Elapsed()) <= until
}

// open lets requests pass until a time. g.mu is held.
func (g *Gate) open(until int64) {
	if !g.Passed() {
		defer close(g.renewed)
		g.renewed = make(chan struct{})
	}
	g.until.Store(until)
	if until == gateOpen {
		g.awake.Store(0)
		g.tell(time.Time{})
	} else {
		g.tell(g.clock.At(time.Duration(until)))
	}
}

// Arm says whether there are other members. Without any there is nobody to ask.
func (g *Gate) Arm(others bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch armed := g.until.Load() != gateOpen; {
	case others && !armed:
		g.ran = g.clock.Now()
		g.awake.Store(g.ran.UnixMilli())
		g.open(int64(g.clock.Elapsed() + g.limit))
		g.Contact()
		g.wake.Notify()
	case armed && !others && g.Passed():
		g.open(gateOpen)
	}
}

// renew keeps the gate open for another limit. If the process has not run since the last call
// for longer than that, it closes the gate instead and returns that time.
func (g *Gate) renew() (stood time.Duration) {
	g.clock.Refresh() // a machine that was suspended does not show on the monotonic clock
	g.mu.Lock()
	defer g.mu.Unlock()
	elapsed, now := g.clock.Elapsed(), g.clock.Now()
	stood, g.ran = now.Sub(g.ran), now
	switch {
	case g.until.Load() == gateOpen:
	case stood > g.limit:
		g.open(0)
		g.woke.Store(now.UnixMilli())
		return stood
	default:
		g.awake.Store(now.UnixMilli())
		g.open(int64(elapsed + g.limit))
		g.noted.Store(false)
		g.starved.Store(false)
	}
	return 0
}

// note says that the slots of this node are marked with the standstill for which the gate has closed.
func (g *Gate) note() { g.noted.Store(true) }

// Unnoted tells whether there was a standstill of which the slots know nothing yet. That ends in a moment.
func (g *Gate) Unnoted() bool {
	if g.Passed() || g.noted.Load() {
		return false
	}
	g.wake.Notify()
	return true
}

// Contact says that a peer has answered.
func (g *Gate) Contact() {
	g.heard.Store(int64(g.clock.Elapsed()))
	if g.isolation.stage.Load() != connected || g.secluded() || g.until.Load() == gateOpen {
		g.wake.Notify()
	}
}

// Silent tells whether no peer has answered for so long that this node may have been replaced.
func (g *Gate) Silent() bool { return g.clock.Elapsed()-time.Duration(g.heard.Load()) > g.limit }

// Wait returns when requests may be executed, after twice RecheckWait at the latest unless the node is starved. If
// ctx ends before, they may not, and it says why.
func (g *Gate) Wait(ctx context.Context) error {
	if g.Passed() {
		return nil
	}
	timer := time.NewTimer(2 * RecheckWait)
	defer timer.Stop()
	for extended := false; ; {
		g.mu.Lock()
		renewed, passed := g.renewed, g.Passed()
		g.mu.Unlock()
		if passed {
			return nil
		}
		g.wake.Notify()
		select {
		case <-renewed:
		case <-timer.C:
			if extended || !g.isStarved() {
				return nil
			}
			extended = true
			timer.Reset(2 * maxStarvedWait)
		case <-ctx.Done():
			return fmt.Errorf("%w: this process has stood still, and no other member has said in time whether it still owns its slots; repeat the call: %w",
				errs.ErrUnavailable, ctx.Err())
		}
	}
}

// Stamp is a time, in ms, from before a request was let in. The zero value says nothing.
type Stamp int64

// Awake returns when the process was last known to run. It reads no clock.
func (g *Gate) Awake() Stamp { return Stamp(g.awake.Load()) }

// Stamp returns the present time.
func (g *Gate) Stamp() Stamp { return Stamp(g.clock.Millis()) }

// Age returns how long ago a Stamp was.
func (g *Gate) Age(s Stamp) time.Duration { return time.Duration(g.Stamp()-s) * time.Millisecond }

// Enter admits an embedded call on keys: it waits for the check of a secluded node, and as Wait does. A write
// keeps the Stamp for StoodSince.
func (g *Gate) Enter(ctx context.Context) (Stamp, error) {
	if !g.UseKeys() {
		if err := g.awaitCheckWithin(ctx); err != nil {
			return 0, err
		}
	}

	awake := g.Awake() // first, so that it is from before a standstill that follows the check
	if g.Passed() {
		return awake, nil
	}

	err := g.Wait(ctx)

	return g.Stamp(), err
}

// StoodSince tells whether a standstill has been noticed since a Stamp. It reads no clock.
func (g *Gate) StoodSince(s Stamp) bool { return s != 0 && int64(s) < g.woke.Load() }

// Date returns from when a write may be that is stored at a time, in ms. From the end of a standstill until the gate
// opens again, that is its beginning: whatever runs then was let in before.
func (g *Gate) Date(now int64) int64 {
	if awake := g.awake.Load(); awake != 0 && now-awake >= g.limit.Milliseconds() {
		return awake
	}

	return now
}

// Checks counts the times that the gate has held requests to ask the members.
func (g *Gate) Checks() uint64 { return g.checks.Load() }

// cluster is what a node knows of the others.
type cluster struct {
	members  int  // in its View, with itself
	suspects bool // one of them is suspected
	dropped  bool // it has taken somebody for dead who may be running
}

// watched is what the gate needs of its Watch.
type watched struct {
	cluster func() cluster
	// recheck asks the members for the node's slots, after a standstill or an isolation.
	recheck func(Absence)
	// check finds out whether a secluded node was replaced in its silence, part of which may have been an isolation.
	// It returns within CheckWait, unless members are heard or it has called outdate.
	check func(silent, isolated time.Duration) outcome
}

// run keeps the gate open until ctx ends.
func (g *Gate) run(ctx context.Context, n watched) {
	var checks sync.WaitGroup
	defer checks.Wait()
	checks.Go(func() { g.runChecks(ctx, n.check) }) // ends with ctx

	for watchful := false; g.rest(ctx, watchful); {
		for stood := g.renew(); stood > 0; stood = g.renew() {
			g.checks.Add(1)
			n.recheck(Absence{Stood: stood})
		}

		c := n.cluster()
		g.watchSeclusion(c.suspects || (c.members == 1 && c.dropped))
		g.watchIsolation(c, n.recheck)
		watchful = c.members > 1 || (c.dropped && g.mayBecomeSecluded())
	}
}

// rest waits for the next tick. A node without other members needs none, unless it is watchful.
func (g *Gate) rest(ctx context.Context, watchful bool) bool {
	if g.until.Load() == gateOpen && !watchful {
		return await.Receive(ctx, g.wake)
	}
	return await.Within(ctx, g.clock.ToNextTick(gateTick), g.wake)
}
