package node

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file connects the node and its server with package replacement, which finds out whether the node was replaced.

// The server finds these by type assertion, and would silently do without them.
var (
	_ server.Replaceable = (*Node)(nil)
	_ server.KeyGuard    = (*Node)(nil)
)

// openWatch needs the barrier and the connections.
func (n *Node) openWatch() {
	n.watch = replacement.NewWatch(replacement.Parts{
		Self:   handoff.Peer{ID: n.id, Boot: n.boot},
		Gate:   n.gate,
		Logger: n.log,
		Published: func() (*topology.View, []membership.Peer) {
			p := n.pub.Load()
			return p.view, p.snap.Members
		},
		Membership:   func() replacement.Membership { return n.membership() },
		Barrier:      n.barrier,
		Conns:        n.conns,
		Conn:         respclient.Options{Dialer: n.o.Dialer, Peer: n.auth, Proto: 2},
		AwaitScripts: n.eng.AwaitHolds,
		OnAbsence:    n.doubtSessions,
		Discovers:    n.o.Discovers,
	})
}

// AwaitFresh returns at once unless this process has stood still; then it returns when the
// members have been asked.
func (n *Node) AwaitFresh() { _ = n.gate.Wait(n.ctx) }

// doubtSessions tells the server that writes may have waited in its sockets. It holds them until ReplacedWithin has answered.
func (n *Node) doubtSessions(a replacement.Absence) {
	switch {
	case n.front == nil:
	case a.Stood > 0:
		n.front.StoodStill(a.Stood)
	case a.Isolated > 0:
		n.wg.Go(func() { n.afterIsolation(a.Isolated) }) // ends within five seconds
	}
}

// afterIsolation covers the clients whose cut the server could not see. Idle clients on this side look the same, so
// it takes a member's word that this node was the one to be replaced.
func (n *Node) afterIsolation(lasted time.Duration) {
	if report := n.watch.Ask(n.ctx, n.clock.Now().Add(-lasted)); report.Replaced() {
		n.front.DoubtSilent(n.clock.Now().Sub(report.Since))
	}
}

// ReplacedWithin implements server.Replaceable. If nobody can tell, it says yes: a refused write is better than a
// wrong value.
func (n *Node) ReplacedWithin(ctx context.Context, d time.Duration) bool {
	since := n.clock.Now().Add(-d)

	return n.watch.SplitSince(since) || !n.watch.Ask(ctx, since).Kept()
}

// AdmitKeys implements server.KeyGuard.
func (n *Node) AdmitKeys() bool { return n.gate.UseKeys() }

// AwaitKeys implements server.KeyGuard.
func (n *Node) AwaitKeys(patient bool) bool {
	if patient {
		return n.gate.AwaitCheck(n.ctx, dispatch.ServeWait)
	}

	return n.gate.AwaitCheck(n.ctx, 0)
}

// BuiltInProxy returns the guard for a proxy in this process. Its clients are on this node's side of any cut, whichever
// node their keys are on. They wait only when a command reaches this one.
func (n *Node) BuiltInProxy() server.KeyGuard { return builtInProxy{n.gate} }

type builtInProxy struct{ gate *replacement.Gate }

func (p builtInProxy) AdmitKeys() bool {
	p.gate.UseKeys()

	return true
}

func (builtInProxy) AwaitKeys(bool) bool { return true }
