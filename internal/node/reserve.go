package node

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/feature"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// What the barrier asks about copies. Both run under its lock, under which Views are published too.

// holdsCopies is handoff.RunnerOptions.HoldsCopies.
func (n *Node) holdsCopies(owner handoff.Peer, slot uint16) bool {
	p := n.pub.Load()
	if n.o.Replicas == 0 || !p.features.Of(owner.ID).Has(feature.KeptCopies) {
		return false
	}

	var room [topology.MaxReplicas]int

	return slices.ContainsFunc(p.view.Successors(room[:0], slot, n.o.Replicas), p.isSelf)
}

// missedByCopies is handoff.RunnerOptions.Missed.
func (n *Node) missedByCopies(holder uint64, slot uint16) *reconcile.Missed {
	if n.copies.streams == nil {
		return nil
	}

	return n.copies.streams.Missed(holder, slot)
}
