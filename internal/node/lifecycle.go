package node

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/topology"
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
	case n.Staying(), n.control.Frozen():
		return errStopping
	}
	p := n.pub.Load()
	i, ok := p.view.Index(n.id)
	switch {
	case !n.running.Load() || !ok || !p.routes.IsSelf(i) || p.view.Member(i).State == topology.Joining:
		return errJoining
	case p.view.Member(i).Presence() == 0:
		return errWaiting
	}
	return nil
}

// Superseded reports whether a later process has taken over the ID of this node.
func (n *Node) Superseded() bool { return n.superseded.Load() }

// Replicated returns nil from the first time that it finds the cluster's copies
// complete, and after JoinTime at the latest. Until then it asks all members.
func (n *Node) Replicated() error {
	if n.o.Replicas == 0 || n.replicated.Load() || n.clock.Now().Sub(n.started) > n.o.JoinTime {
		return nil
	}
	if why := controlapi.Unreplicated(n.control.Nodes()); why != "" {
		return errors.New("the copies are not complete yet: " + why)
	}
	n.replicated.Store(true)
	return nil
}

// lifecycle is how far a node has come. Each flag is set once.
type lifecycle struct {
	active                      atomic.Bool // it may have served, so its entries may have changed
	joinedEmpty                 atomic.Bool // until it has keys: see startsEmpty
	running                     atomic.Bool // Start has succeeded
	replicated                  atomic.Bool // see Replicated
	superseded                  atomic.Bool // a later process has its ID
	draining                    atomic.Bool
	handedOver                  atomic.Bool // Drain had members to hand the slots to
	keepEntries, discardEntries atomic.Bool

	stopping, closing sync.Once // OnShutdown, Close
	closeErr          error
	saving            saving
}

// Stay says that the node stops in order to come back: Drain hands nothing over, and the entries
// stay in the warm file, if there is one.
func (l *lifecycle) Stay() { l.keepEntries.Store(true) }

// Staying tells whether Stay was called.
func (l *lifecycle) Staying() bool { return l.keepEntries.Load() }

// ForgetEntries makes Close leave no entries for the next process.
func (l *lifecycle) ForgetEntries() { l.discardEntries.Store(true) }
