package replacement

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// A node that wakes on a starved machine can need seconds just to put its question to the members. If the time for their
// answers ran out meanwhile, it would take its own slowness for their silence, and serve old values.

const (
	// answerFactor is how much longer than putting the question it may take to send it and to act on an answer.
	answerFactor = 4
	// maxStarvedWait bounds that time.
	maxStarvedWait = 10 * time.Second
)

// answersDue returns until when requests wait for the members, whom the node has been asking since a time.
func (g *Gate) answersDue(began time.Time) time.Time {
	usual := began.Add(RecheckWait)
	slow := time.Now().Add(min(answerFactor*time.Since(began), maxStarvedWait))
	if !slow.After(usual) {
		return usual
	}

	g.starved.Store(true)

	return slow
}

// awaitMembers is await.Until for watched.recheck. However long it waits, that does not pass for another standstill.
func (g *Gate) awaitMembers(ctx context.Context, until time.Time, changed func() <-chan struct{}, answered func() bool) {
	// This ends in time unless answered has to wait for the barrier, which may merge one member's slots for seconds.
	// Requests must not give up on the gate meanwhile: the other members' slots still have their old entries.
	g.starved.Store(true)

	for ctx.Err() == nil && !answered() && time.Now().Before(until) {
		tick, cancel := context.WithTimeout(ctx, min(gateTick, time.Until(until)))
		await.Until(tick, changed, answered)
		cancel()

		g.noteRunning()
	}
}

// ProbeAnswered is Contact for the answer to a probe. Other replies may have waited in a socket through a standstill,
// and say nothing about the time after it.
func (g *Gate) ProbeAnswered() {
	g.probed.Store(g.clock.Now().UnixMilli())
	g.Contact()
}

// awaitHeardMembers follows awaitMembers after a standstill. A member that has answered a probe since then is not
// silent: it is slow, or this node is. Requests then wait on, until the answers leave no doubt.
func (g *Gate) awaitHeardMembers(ctx context.Context, stood time.Duration, changed func() <-chan struct{}, answered func() bool) {
	// Membership may have woken a moment before the gate did.
	midway := g.woke.Load() - stood.Milliseconds()/2
	if answered() || g.probed.Load() < midway {
		return
	}

	g.awaitMembers(ctx, time.Now().Add(maxStarvedWait-RecheckWait), changed, answered)
}

// noteRunning leaves a real standstill for renew to find.
func (g *Gate) noteRunning() {
	g.clock.Refresh()
	g.mu.Lock()
	defer g.mu.Unlock()

	if now := g.clock.Now(); now.Sub(g.ran) <= g.limit {
		g.ran = now
	}
}

// isStarved tells whether the gate is still closed because the node is slow, and not because the members are silent.
func (g *Gate) isStarved() bool { return g.starved.Load() || g.Unnoted() }
