package replacement

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A node is isolated when none of several members has answered for so long that they may do without it. If it has
// clients it serves on. But they may be a mere health check, and the users come back with the network. So at the
// first answer of a member, which lookout.go seeks, it makes the check of a secluded node.
//
// Its old entries must be out of reach before the members send their own clients to it. They take it back only after a probe, so
// the first probe begins the check too: on a starved machine, it comes seconds before an answer. If the check has led nowhere,
// the node asks for its slots while it serves, and probes wait for that.

// probeHold bounds that wait, so that the node does not count as slow for it.
const probeHold = timing.Slow - timing.Tick

// restartWithin is for how long a member that has gone still counts as one of several.
const restartWithin = 10 * time.Minute

// The stages of an isolation.
const (
	connected uint32 = iota
	cutOff
	probed // a member has reached this node, which has yet to ask
	oneWay // it has asked in vain, so further probes prove nothing
)

type isolation struct {
	stage   atomic.Uint32
	began   atomic.Int64
	since   atomic.Int64                    // the last answer of a peer before it
	prober  atomic.Pointer[topology.NodeID] // whose probe was the first in it; nil: none has come
	begun   await.Signal                    // wakes the lookout
	changed await.Broadcast                 // the stage has moved on from probed

	accepted atomic.Bool                     // see checkAfterAcceptance
	acceptor atomic.Pointer[topology.NodeID] // whose machine has done so; nil after the check that follows

	// A check holds the node's clients up, so one that has led nowhere is not repeated for the same reason.
	heardInVain atomic.Bool // peers answer, but none is a witness of the cut: a new node has come, say
	apart       atomic.Bool // witnesses answer, but the node cannot rejoin them

	severalUntil time.Duration // see hasSeveralPeers; it belongs to run
}

// watchIsolation follows each tick, and ends an isolation by a check or by recheck.
func (g *Gate) watchIsolation(c cluster, recheck func(Absence)) {
	i := &g.isolation
	secluded := g.secluded() // first, or a check that is just ending could leave its stage behind
	stage := i.stage.Load()
	silent := g.Silent()

	switch {
	case stage == connected:
		if several := i.hasSeveralPeers(c, g.clock.Elapsed()); silent && several && c.suspects {
			i.began.Store(int64(g.clock.Elapsed()))
			i.since.Store(g.heard.Load())
			i.heardInVain.Store(false)
			i.apart.Store(false)
			i.prober.Store(nil)
			i.accepted.Store(false)
			i.acceptor.Store(nil)
			i.stage.Store(cutOff)
			i.begun.Notify()
		}
	case secluded: // its check does the same
	case !silent && !i.heardInVain.Load() && i.awaitsCheck():
		g.checkAfterIsolation()
	case c.members > 1 && (!silent || stage == probed):
		recheck(Absence{Isolated: g.isolatedFor()})
		g.endIsolation()
	}
}

// hasSeveralPeers follows each tick outside of an isolation. Of two nodes, neither is the one that is cut off. But a
// third that is away for a restart may come back on the other side.
func (i *isolation) hasSeveralPeers(c cluster, now time.Duration) bool {
	if c.members > 2 {
		i.severalUntil = now + restartWithin
	}

	return (c.members > 1) && (now < i.severalUntil)
}

// awaitsCheck tells whether the answer of a witness would begin a check.
func (i *isolation) awaitsCheck() bool { return (i.stage.Load() != connected) && !i.apart.Load() }

// checkAfterIsolation says that the network is back. Commands on keys wait from now on, if the node has served in isolation.
func (g *Gate) checkAfterIsolation() {
	if !g.secluded() && g.isolation.awaitsCheck() {
		g.seclusion.seclude(g.isolation.since.Load())
	}

	g.beginCheck()
}

// checkAfterAcceptance is checkAfterIsolation for a member whose machine is reached again. Its process may be frozen, and the
// check would wait long for it, so that happens once in an isolation.
func (g *Gate) checkAfterAcceptance(by topology.NodeID) {
	if i := &g.isolation; !i.accepted.Swap(true) {
		i.acceptor.Store(&by)
		g.checkAfterIsolation()
	}
}

// isolatedFor returns the length of the present isolation; 0 if there is none.
func (g *Gate) isolatedFor() time.Duration {
	if g.isolation.stage.Load() == connected {
		return 0
	}

	return max(g.clock.Elapsed()-time.Duration(g.isolation.began.Load()), 1)
}

// endIsolation follows a recheck.
func (g *Gate) endIsolation() {
	i := &g.isolation
	if g.Silent() {
		i.stage.CompareAndSwap(probed, oneWay)
	} else {
		i.stage.Store(connected)
	}

	i.changed.Notify()
}

// Probed is called before a member's probe is answered. In an isolation it calls first, and then waits briefly for the check or the recheck.
func (g *Gate) Probed(ctx context.Context, by topology.NodeID, first func()) {
	i := &g.isolation
	if g.secluded() { // no command reaches its entries, as long as the check does not give up on this member
		i.prober.CompareAndSwap(nil, &by)
		return
	}

	if i.stage.CompareAndSwap(cutOff, probed) && !i.heardInVain.Load() {
		i.prober.Store(&by)
		g.checkAfterIsolation()
	}
	if i.stage.Load() != probed {
		return
	}

	first()
	g.wake.Notify()

	ctx, cancel := context.WithTimeout(ctx, probeHold)
	defer cancel()
	await.Until(ctx, i.changed.Changed, func() bool { return (i.stage.Load() != probed) || g.secluded() })
}

// wasProbedBy tells whether a member is known to reach this node in its isolation.
func (i *isolation) wasProbedBy(id topology.NodeID) bool {
	prober := i.prober.Load()
	stage := i.stage.Load()

	return ((stage == cutOff) || (stage == probed)) && (prober != nil) && (*prober == id)
}

// isThere tells whether a member that does not answer has shown that the cut has ended, and so may only be slow.
func (i *isolation) isThere(id topology.NodeID) bool {
	acceptor := i.acceptor.Load()

	return i.wasProbedBy(id) || ((acceptor != nil) && (*acceptor == id))
}

// forgetIdleProbe follows a second cut. A probe from the seclusion before it says nothing of the next check.
func (i *isolation) forgetIdleProbe() {
	if i.stage.Load() == cutOff {
		i.prober.Store(nil)
	}
}
