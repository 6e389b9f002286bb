package selfcheck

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

// AnswersDue returns until when requests wait for the members, whom the node has been asking since a time.
func (g *Gate) AnswersDue(began time.Time) time.Time {
	usual := began.Add(RecheckWait)
	slow := time.Now().Add(min(answerFactor*time.Since(began), maxStarvedWait))
	if !slow.After(usual) {
		return usual
	}

	g.starved.Store(true)

	return slow
}

// AwaitMembers is await.Until for Node.Recheck. However long it waits, that does not pass for another standstill.
func (g *Gate) AwaitMembers(ctx context.Context, until time.Time, changed func() <-chan struct{}, answered func() bool) {
	for ctx.Err() == nil && !answered() && time.Now().Before(until) {
		tick, cancel := context.WithTimeout(ctx, min(gateTick, time.Until(until)))
		await.Until(tick, changed, answered)
		cancel()

		g.noteRunning()
	}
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
