package node

import (
	"fmt"
	"sync"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// ownWeight is where this node's weight comes from.
type ownWeight struct {
	*control.Weight
	order sync.Mutex // held by SetWeight: the weight that is kept is the one that is set last
}

// SetWeight changes this node's share of the slots gradually, in the background. With a data
// directory the weight outlives the process, until the configured one changes. It fails with
// ErrConfig, or with ErrUnavailable while the node joins or leaves.
func (n *Node) SetWeight(w float64) error {
	if !(w >= 0 && w <= topology.MaxWeight) {
		return fmt.Errorf("%w: weight is %v, must be 0 to %d", errs.ErrConfig, w, topology.MaxWeight)
	}
	w = ring.RoundWeight(w)
	self := n.self.get()
	if self.State != topology.Active || n.draining.Load() {
		return fmt.Errorf("%w: the weight of a node that is %s cannot be changed", errs.ErrUnavailable, self.State)
	}
	n.weight.order.Lock()
	defer n.weight.order.Unlock()
	n.health.steadiness.outUntil.Store(nil) // the operator knows better
	n.weight.Keep(w)
	n.steps.SetWeight(w, func() { n.weight.Keep(n.self.get().Weight) })
	return nil
}
