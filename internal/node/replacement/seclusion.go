package replacement

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

// A node that hears no peer cannot tell a partition from an unplugged cable, but its clients can tell it. While they
// send commands on keys there is a second side, and the node serves it. If they are silent too, the node is secluded:
// it is as good as frozen, and its next command is most likely the first through a network that has just returned. So
// that command waits until the members have been asked. A node with clients gets the same check when a member answers again.
//
//	used <-> unused -> due -> checking -> outdated
//	           ^                 |           |
//	           +-----------------+-----------+

const (
	// CheckWait is how long silent members have to answer a secluded node. It leaves a client time for its command
	// within a timeout of one second, which is the proxy's.
	CheckWait = timing.Nested
	// deadlineShare says how much of its time an embedded call spends on members that may not exist any more: one part in so many.
	deadlineShare = 4
)

// The phases. From due on, commands on keys wait.
const (
	used     uint32 = iota // a command on keys has run since the last tick
	unused                 // none has
	due                    // the node is secluded
	checking               // the members are being asked
	outdated               // one has answered that the node was replaced, and it has not caught up yet
)

// outcome is how the check of a secluded node has ended.
type outcome uint8

// The outcomes.
const (
	alone     outcome = iota // no member has answered that could have replaced the node, so it serves on
	rejoined                 // the barrier has asked the members for the node's slots
	lostAgain                // they have fallen silent while the node was outdated
	apart                    // they answer, but it cannot rejoin, and serves on
)

// seclusion is the part of the Gate that holds commands on keys.
type seclusion struct {
	// phase is all that a command reads. Commands write it once for each tick, so event loops do not contend for it.
	phase   atomic.Uint32
	asked   await.Signal    // the phase has become checking
	changed await.Broadcast // it has moved on from there

	since   atomic.Int64 // the last answer of a peer before the seclusion
	began   atomic.Int64 // when the latest check did
	excused atomic.Int64 // a check has let the node serve on; no other is due until a peer answers after this time
	served  atomic.Bool  // the check ends an isolation in which the node had clients

	usedAt time.Duration // the last tick that followed a command; it belongs to run
}

// UseKeys notes a command on keys, and tells whether it may run without AwaitCheck. It reads no clock.
func (g *Gate) UseKeys() bool { return g.seclusion.phase.Load() == used || g.seclusion.use() }

func (s *seclusion) use() bool { return s.phase.CompareAndSwap(unused, used) || s.phase.Load() < due }

// watchSeclusion follows each tick. misses says that membership misses somebody: without that, a silence only means
// that this node is starved, or has nobody to hear.
func (g *Gate) watchSeclusion(misses bool) {
	s := &g.seclusion
	now := g.clock.Elapsed()
	heard := g.heard.Load()
	if s.phase.CompareAndSwap(used, unused) {
		s.usedAt = now
	}

	if !g.Silent() {
		g.beginCheck() // at once, so that no client has to wait for it
		return
	}

	idle := now-s.usedAt >= g.limit
	if misses && idle && heard > s.excused.Load() && s.phase.Load() == unused {
		s.since.Store(heard)
		s.served.Store(false)
		s.phase.CompareAndSwap(unused, due)
	}
}

// mayBecomeSecluded tells whether watchSeclusion needs further ticks although the node is alone.
func (g *Gate) mayBecomeSecluded() bool {
	return g.seclusion.phase.Load() != due && g.heard.Load() > g.seclusion.excused.Load()
}

func (g *Gate) secluded() bool { return g.seclusion.phase.Load() >= due }

// seclude makes a check due although the node has clients. since is the last answer of a peer before the cut.
func (s *seclusion) seclude(since int64) {
	s.since.Store(since)
	s.served.Store(true)

	for phase := s.phase.Load(); phase < due; phase = s.phase.Load() { // commands and ticks change it meanwhile
		s.phase.CompareAndSwap(phase, due)
	}
}

// beginCheck does nothing unless one is due.
func (g *Gate) beginCheck() {
	s := &g.seclusion
	if s.phase.Load() != due {
		return
	}

	s.began.Store(int64(g.clock.Elapsed()))
	if s.phase.CompareAndSwap(due, checking) {
		s.asked.Notify()
	}
}

// outdate says, during a check, that the node was replaced. Commands on keys are then refused until the check ends.
func (g *Gate) outdate() {
	if g.seclusion.phase.CompareAndSwap(checking, outdated) {
		g.seclusion.changed.Notify()
	}
}

// runChecks makes each check, until ctx ends. They have their own goroutine because they can outlast the gate's limit.
func (g *Gate) runChecks(ctx context.Context, check func(silent, isolated time.Duration) outcome) {
	s := &g.seclusion
	for await.Receive(ctx, s.asked) {
		g.checks.Add(1)
		heard := g.heard.Load()
		result := check(g.clock.Elapsed()-time.Duration(s.since.Load()), g.isolatedFor())

		next := unused
		switch result {
		case alone:
			s.excused.Store(heard)
			g.isolation.heardInVain.Store(!g.Silent())
		case apart:
			s.excused.Store(int64(g.clock.Elapsed() + timing.Answer)) // the last dials of the check are still under way
			g.isolation.apart.Store(true)
		case rejoined:
			g.endIsolation()
		case lostAgain:
			g.isolation.forgetIdleProbe()
			next = due
		}

		g.isolation.acceptor.Store(nil)
		s.phase.Store(next)
		s.changed.Notify()
		g.wake.Notify()
	}
}

// AwaitCheck is for a command that UseKeys has not let pass, and tells whether it may run. It waits for the members'
// answers and, if they have replaced the node, until patience has passed since its call.
func (g *Gate) AwaitCheck(ctx context.Context, patience time.Duration) bool {
	patient, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	g.awaitAnswers(ctx)

	return await.Until(patient, g.seclusion.changed.Changed, g.UseKeys)
}

func (g *Gate) awaitAnswers(ctx context.Context) {
	s := &g.seclusion
	g.beginCheck()
	await.Until(ctx, s.changed.Changed, func() bool { return s.phase.Load() != checking })
}

// awaitCheckWithin is AwaitCheck for an embedded call. The last survivor of a cluster looks just like a secluded node,
// and its program must not miss a deadline for members that are gone. So the call runs unless they object in time.
func (g *Gate) awaitCheckWithin(ctx context.Context) error {
	s := &g.seclusion
	g.beginCheck()

	// The wait counts from the start of the check, or many calls under one deadline would use all of it up.
	wait := RecheckWait
	if deadline, bounded := ctx.Deadline(); bounded {
		wait = min(wait, time.Until(deadline)/deadlineShare)
	}
	wait -= g.clock.Elapsed() - time.Duration(s.began.Load())

	patient, cancel := context.WithTimeout(ctx, RecheckWait)
	defer cancel()
	brief, cancelBrief := context.WithTimeout(ctx, wait)
	defer cancelBrief()

	g.awaitAnswers(brief)
	if g.UseKeys() || s.phase.Load() == checking || await.Until(patient, s.changed.Changed, g.UseKeys) {
		return nil
	}

	return fmt.Errorf("%w: this node was cut off and replaced, and is still catching up with the others; repeat the call: %w",
		errs.ErrUnavailable, patient.Err())
}
