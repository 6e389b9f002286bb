package replacement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
)

const (
	// defaultHoldDown is membership's.
	defaultHoldDown = 3 * time.Second
	// minHoldDown is the shortest silence that means anything, since membership dials once a second.
	minHoldDown = 2 * time.Second
	// maxGateWait bounds the wait of a request after a standstill, however busy the barrier is.
	maxGateWait = 2 * (recheckWait + slowWait)
	// deadlineShare says how much of its time an embedded call spends on members that may not exist any more: one part in so many.
	deadlineShare = 4

	forever = math.MaxInt64
)

// Gate.keys is one of these while the node serves, and else the state that holds commands on keys.
const (
	keysUsed   uint32 = iota // a command on keys has run since the machine's last step
	keysUnused               // none has
)

// Gate shows the state of the machine to requests, which read it without a lock. It decides nothing.
//
// A process cannot close a gate before it freezes. So the gate closes by itself, unless a step renews it in time.
type Gate struct {
	clock    *selfcheck.Clock
	holdDown time.Duration
	wake     await.Signal    // asks the Watch for a step
	changed  await.Broadcast // what is held has changed
	demand   func()          // gives the machine an evCommand

	// The Watch reads these at each step.
	heard         atomic.Int64 // the last answer of any peer, in ns since 1970
	probeAnswered atomic.Int64 // the last answer to a probe, likewise

	// keys is all that a command on keys reads. Commands write it once for each step, so event loops do not contend for it.
	keys atomic.Uint32

	// Only show writes these.
	until     atomic.Int64 // until when requests may run, on Clock.Elapsed; forever while there are no other members
	awake     atomic.Int64 // the last step that kept the gate open, in ms; 0 while there are no other members
	woke      atomic.Int64 // when the last standstill was noticed, in ms
	noted     atomic.Bool  // the barrier has marked the slots with that standstill, and the gate is still closed
	entered   atomic.Int64 // when the machine's state began, in ns since 1970
	attentive atomic.Bool  // the answer or probe of a peer may change the state, and cannot wait for a tick
	checks    atomic.Uint64
}

// NewGate makes an open gate. Once a Watch has it, it closes after a standstill as long as holdDown.
func NewGate(c *selfcheck.Clock, holdDown time.Duration) *Gate {
	g := &Gate{clock: c, holdDown: max(cmp.Or(holdDown, defaultHoldDown), minHoldDown), wake: await.NewSignal()}
	g.until.Store(forever)

	return g
}

// show publishes the state after a step, which began at elapsed. It tells the server in front until when it may
// execute commands; zero: without limit.
func (g *Gate) show(m *machine, elapsed time.Duration, tell func(until time.Time)) {
	g.entered.Store(m.entered.UnixNano())
	g.checks.Store(m.checks)
	g.attentive.Store(!m.armed || (m.state != connected))

	// Commands on keys come first, or they could slip through between a standstill and the check that follows it.
	changed := false
	if m.holdsKeys() {
		changed = state(g.keys.Swap(uint32(m.standing()))) != m.standing()
	} else if g.keys.Load() > keysUnused {
		g.keys.Store(keysUnused)
		changed = true
	}

	closesAt := g.until.Load()
	switch {
	case m.state == woken:
		g.until.Store(0)
		tell(g.clock.At(0))
		g.woke.Store(m.entered.UnixMilli())
	case m.armed:
		g.awake.Store(m.now.UnixMilli())
		g.until.Store(int64(elapsed + g.holdDown))
		tell(g.clock.At(elapsed + g.holdDown))
	default:
		g.awake.Store(0)
		g.until.Store(forever)
		tell(time.Time{})
	}
	g.noted.Store((m.state == woken) && !m.barrier.due.IsZero())

	// The clock is read last, since a request may have found the gate closed at any moment before its renewal.
	reopened := (m.state != woken) && (int64(g.clock.Elapsed()) > closesAt)
	if changed || reopened {
		g.changed.Notify()
	}
}

// Contact says that a peer has answered.
func (g *Gate) Contact() {
	g.heard.Store(g.clock.Now().UnixNano())
	if g.attentive.Load() {
		g.wake.Notify()
	}
}

// ProbeAnswered is Contact for the answer to a probe.
func (g *Gate) ProbeAnswered() {
	g.probeAnswered.Store(g.clock.Now().UnixNano())
	g.Contact()
}

// Checks counts the times that the gate has held requests to ask the members.
func (g *Gate) Checks() uint64 { return g.checks.Load() }

// Passed tells whether requests may be executed now.
func (g *Gate) Passed() bool {
	until := g.until.Load()

	return (until == forever) || (int64(g.clock.Elapsed()) <= until)
}

// Unnoted tells whether there was a standstill of which the slots know nothing yet. That ends in a moment.
func (g *Gate) Unnoted() bool {
	if g.Passed() || g.noted.Load() {
		return false
	}

	g.wake.Notify()

	return true
}

// Wait returns when requests may be executed, or after maxGateWait. If ctx ends before, they may not, and it says why.
func (g *Gate) Wait(ctx context.Context) error {
	if g.Passed() {
		return nil
	}

	g.wake.Notify()
	if g.awaitFor(ctx, maxGateWait, g.Passed) || (ctx.Err() == nil) {
		return nil
	}

	return fmt.Errorf("%w: this process has stood still, and no other member has said in time whether it still owns its slots; repeat the call: %w",
		errs.ErrUnavailable, ctx.Err())
}

func (g *Gate) awaitFor(ctx context.Context, limit time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	return await.Until(ctx, g.changed.Changed, done)
}

// UseKeys notes a command on keys, and tells whether it may run without AwaitCheck. It reads no clock.
func (g *Gate) UseKeys() bool { return (g.keys.Load() == keysUsed) || g.firstUse() }

func (g *Gate) firstUse() bool {
	return g.keys.CompareAndSwap(keysUnused, keysUsed) || (g.keys.Load() <= keysUnused)
}

// AwaitCheck is for a command that UseKeys has not let pass, and tells whether it may run. It waits for the members'
// answers and, if they have replaced the node, until patience has passed since its call.
func (g *Gate) AwaitCheck(ctx context.Context, patience time.Duration) bool {
	patient, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	g.demandCheck()
	g.awaitFor(ctx, maxGateWait+slowWait, g.answered)

	return await.Until(patient, g.changed.Changed, g.UseKeys)
}

func (g *Gate) demandCheck() {
	if state(g.keys.Load()) == secluded {
		g.demand()
	}
}

func (g *Gate) answered() bool { return state(g.keys.Load()) != checking }

// awaitCheckBriefly is AwaitCheck for an embedded call. The last survivor of a cluster looks just like a secluded node,
// and its program must not miss a deadline for members that are gone. So the call runs unless they object in time.
func (g *Gate) awaitCheckBriefly(ctx context.Context) error {
	g.demandCheck()
	if err := g.Wait(ctx); err != nil { // after a standstill, the check begins when the gate opens
		return err
	}

	patient, cancel := context.WithTimeout(ctx, recheckWait)
	defer cancel()

	// The wait counts from the start of the check, or many calls under one deadline would use all of it up.
	wait := recheckWait
	if deadline, bounded := ctx.Deadline(); bounded {
		wait = min(wait, time.Until(deadline)/deadlineShare)
	}
	wait -= g.clock.Now().Sub(time.Unix(0, g.entered.Load()))

	if !g.awaitFor(ctx, wait, g.answered) || await.Until(patient, g.changed.Changed, g.UseKeys) {
		return nil
	}

	return fmt.Errorf("%w: this node was cut off and replaced, and is still catching up with the others; repeat the call: %w",
		errs.ErrUnavailable, patient.Err())
}

// Enter admits an embedded call on keys: it waits for a check, and as Wait does. A write keeps the Stamp for StoodSince.
func (g *Gate) Enter(ctx context.Context) (Stamp, error) {
	if !g.UseKeys() {
		if err := g.awaitCheckBriefly(ctx); err != nil {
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

// Stamp is a time, in ms, from before a request was let in. The zero value says nothing.
type Stamp int64

// Awake returns when the process was last known to run. It reads no clock.
func (g *Gate) Awake() Stamp { return Stamp(g.awake.Load()) }

// Stamp returns the present time.
func (g *Gate) Stamp() Stamp { return Stamp(g.clock.Millis()) }

// Age returns how long ago a Stamp was.
func (g *Gate) Age(s Stamp) time.Duration { return time.Duration(g.Stamp()-s) * time.Millisecond }

// StoodSince tells whether a standstill has been noticed since a Stamp. It reads no clock.
func (g *Gate) StoodSince(s Stamp) bool { return (s != 0) && (int64(s) < g.woke.Load()) }

// Date returns from when a write may be that is stored at a time, in ms. From the end of a standstill until the gate
// opens again, that is its beginning: whatever runs then was let in before.
func (g *Gate) Date(now int64) int64 {
	if awake := g.awake.Load(); (awake != 0) && (now-awake >= g.holdDown.Milliseconds()) {
		return awake
	}

	return now
}
