package replacement

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// This file is the check after a cut. seclusion.go says when it is due for a node without clients, and isolation.go for one with.
//
// After a freeze the barrier alone can ask, since the View still has the members and their connections work. After a cut
// the node may have dropped them all. So it first looks for them, and learns from their answers whether it may give up
// on the barrier after a second, or has to wait until they are back in its View.

// catchUpLimit bounds the time for which a replaced node refuses commands. A partition heals sooner, unless gossip
// stays cut, and then both sides have to serve.
const catchUpLimit = timing.Patience

// rejoinLimit is how long a node that has served through the cut waits for a witness to be back in its View.
const rejoinLimit = timing.Call

// witnesses returns whom a node asks after a cut: some members of its View, and those that it has dropped.
func (w *Watch) witnesses() []topology.Member {
	return append(w.successors(), w.dropped.members()...)
}

// placeCheck is one check. It belongs to the goroutine of checkPlace.
type placeCheck struct {
	*poll
	w *Watch

	rechecking  bool      // the barrier has been told to ask
	askedAt     time.Time // when
	suspensions int       // the barrier's count before that
}

// checkPlace is watched.check.
func (w *Watch) checkPlace(ctx context.Context, silent, isolated time.Duration) outcome {
	began := time.Now()
	c := placeCheck{w: w, poll: beginPoll(ctx, maxStarvedWait, w.now().Add(-silent), w.witnesses(), w.askUnlessSilent)}
	defer c.end()

	// The barrier can be busy for a second, if this node has just dropped its members. The calls must not wait for it.
	c.suspensions = w.p.Barrier.Counts().Suspensions

	tick := time.NewTicker(timing.Tick)
	defer tick.Stop()

	for ctx.Err() == nil {
		changed := w.p.Barrier.Changed()
		c.forgetVoidRecheck()
		if c.mustAsk() && !c.rechecking && c.knowsAWitness() {
			c.rechecking = true
			c.askedAt = w.now()
			w.beginRecheck(Absence{Isolated: isolated})
		}

		overdue := c.open() == 0 && (len(c.reached()) == 0 || time.Since(began) >= CheckWait)
		switch {
		case c.caughtUp(), overdue && !c.outdated():
			return c.conclude(silent)
		case c.outdated() && w.gate.Silent():
			return lostAgain
		case time.Since(began) >= c.limit():
			w.p.Logger.Warn("this node was replaced and cannot rejoin, although members answer; it serves on by itself", "advice", "check that the gossip port is open")
			return apart
		}

		select {
		case a := <-c.arrivals:
			c.hear(a)
		case <-tick.C:
			c.hurryMembership()
		case <-changed:
		case <-ctx.Done():
		}
	}

	return alone
}

// limit returns how long the check may last. The clients of a node that has served feel every second of it. But once
// it has rejoined, only the barrier is still at work, which takes seconds on a starved machine. Giving up then would serve old values.
func (c *placeCheck) limit() time.Duration {
	if c.w.gate.seclusion.served.Load() && c.outdated() && !c.knowsAWitness() {
		return rejoinLimit
	}

	return catchUpLimit
}

// outdated tells whether this node and a witness have done without each other.
func (c *placeCheck) outdated() bool { return c.Replaced() || (c.count(stoodIn) > 0) }

// mustAsk tells whether a witness may have served in this node's place. A stand-in only has slots to give back. If it
// asked for its own, a member whose View lags would object, and make it stop serving them all.
func (c *placeCheck) mustAsk() bool { return c.Replaced() || (c.count(placeKept) > 0) }

func (c *placeCheck) hear(a answer) {
	c.answers = append(c.answers, a)
	if a.says == placeUnknown {
		return
	}

	c.w.gate.Contact()
	if c.outdated() {
		c.w.gate.outdate()
	}
	c.hurryMembership()
}

// hurryMembership has the witnesses dialled. Membership would by itself look for a lost member only every five seconds.
func (c *placeCheck) hurryMembership() {
	for _, id := range c.reached() {
		c.w.p.Membership().Check(id)
	}
}

// knowsAWitness tells whether the barrier has somebody to ask who will answer.
func (c *placeCheck) knowsAWitness() bool {
	v := c.w.view()

	return slices.ContainsFunc(c.reached(), func(id topology.NodeID) bool {
		_, member := v.Index(id)
		return member
	})
}

// Membership may drop the witnesses for their long silence just as the network returns. The barrier then opens every
// slot unasked, and what they have answered so far counts for nothing.

// forgetVoidRecheck has the barrier ask again after that.
func (c *placeCheck) forgetVoidRecheck() {
	if c.rechecking && c.outdated() && (len(c.steadyWitnesses()) == 0) {
		c.rechecking = false
		c.suspensions = c.w.p.Barrier.Counts().Suspensions
	}
}

// steadyWitnesses returns those that have answered, and have been in the View ever since the barrier was told to ask.
func (c *placeCheck) steadyWitnesses() []topology.NodeID {
	v := c.w.view()

	return slices.DeleteFunc(c.reached(), func(id topology.NodeID) bool {
		i, member := v.Index(id)
		return !member || !c.w.hasKept(*v.Member(i), c.askedAt.Add(time.Millisecond))
	})
}

// caughtUp tells whether the serving bits alone keep commands from old entries. Either the barrier has cleared them all,
// or every member has agreed to this node's slots and taken those that the node had served in its absence.
func (c *placeCheck) caughtUp() bool {
	if c.mustAsk() != c.rechecking || !c.knowsAWitness() {
		return false
	}
	if !c.mustAsk() && c.open() > 0 { // a witness that is still to answer may have replaced this node
		return false
	}

	// The counts come first: they wait for a View that is being adopted.
	counts := c.w.p.Barrier.Counts()
	if c.rechecking && c.outdated() && !slices.ContainsFunc(c.steadyWitnesses(), c.w.seesAlive) {
		return false
	}

	return counts.Suspensions > c.suspensions || (!counts.Unconfirmed && (!c.outdated() || counts.Lost == 0))
}

func (c *placeCheck) conclude(silent time.Duration) outcome {
	if c.outdated() && c.mustAsk() {
		c.w.logReplaced("cut_off", silent)
	}
	if c.rechecking {
		return rejoined
	}

	return alone
}
