package node

import (
	"errors"

	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/operate"
	"github.com/ringcache/ringcache/internal/ring"
	"github.com/ringcache/ringcache/internal/topology"
)

var (
	errJoining    = errors.New("the node is joining its cluster")
	errWaiting    = errors.New("the node waits until it is its turn to take slots over: one member does at a time")
	errDraining   = errors.New("the node is draining: others take its slots over")
	errStopping   = errors.New("the node is stopping and will be back")
	errSuperseded = errors.New("another process has taken over the ID of this node")
)

// Ready returns nil while the node serves clients: from the end of Start, and the
// first step of its join, until it drains, is superseded or closed. A member that
// waits for some slots of a new View is ready; it answers for them all the same.
func (n *Node) Ready() error {
	switch {
	case n.ctx.Err() != nil:
		return errs.ErrClosed
	case n.superseded.Load():
		return errSuperseded
	case n.draining.Load():
		return errDraining
	case n.stay.Load(), n.control.Frozen():
		return errStopping
	}
	p := n.pub.Load()
	i, ok := p.view.Index(n.id)
	switch {
	case !n.running.Load() || !ok || !p.isSelf(i) || p.view.Member(i).State == topology.Joining:
		return errJoining
	case p.view.Member(i).Presence() == 0:
		return errWaiting
	}
	return nil
}

// Replicated returns nil from the first time that it finds the cluster's copies
// complete, and after Steps.JoinTime at the latest. Until then it asks all members.
func (n *Node) Replicated() error {
	if n.o.Replicas == 0 || n.replicated.Load() || n.clock.time().Sub(n.started) > n.o.Steps.JoinTime {
		return nil
	}
	if why := operate.Unreplicated(n.control.Nodes()); why != "" {
		return errors.New("the copies are not complete yet: " + why)
	}
	n.replicated.Store(true)
	return nil
}

// copiesMissing counts the copies of this node's slots that are not complete.
func (n *Node) copiesMissing() int {
	v := n.View()
	if n.copies.streams == nil || n.o.Replicas == 0 {
		return 0
	}
	want, missing := make([]int, v.Len()), 0
	var room [topology.MaxReplicas]int
	for slot := range uint16(ring.Slots) {
		if m := v.OwnerMember(slot); m != nil && m.ID == n.id {
			for _, i := range v.Successors(room[:0], slot, n.o.Replicas) {
				want[i]++
				missing++
			}
		}
	}
	for _, to := range n.copies.streams.Figures().Targets {
		if i, ok := v.Index(to.Peer.ID); ok && v.Member(i).Boot == to.Peer.Boot {
			missing -= min(to.Full, want[i])
		}
	}
	return missing
}
