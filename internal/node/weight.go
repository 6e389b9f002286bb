package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/ringcache/ringcache/internal/control"
	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/ring"
	"github.com/ringcache/ringcache/internal/topology"
)

// ownWeight is where this node's weight comes from.
type ownWeight struct {
	*control.Weight
	order sync.Mutex // held by SetWeight: the weight that is kept is the one that is set last
}

// SetWeight changes this node's share of the slots in the background, in steps
// like a join: 0 to topology.MaxWeight, in millionths, 0 owns nothing. A change of
// weight that is under way is first brought to that of its ends which is nearer. With a
// data directory the weight outlives this process, until the configuration says
// another one than now. Its errors wrap ErrConfig, or ErrUnavailable while the node
// joins or leaves. Peers learn the weight with the other facts of a member, of which
// host name and zone may leave no room for the steps: then it changes at once; or for
// any other weight than 1: then the log says so, and the weight stays.
func (n *Node) SetWeight(w float64) error {
	if !(w >= 0 && w <= topology.MaxWeight) {
		return fmt.Errorf("%w: weight is %v, must be 0 to %d", errs.ErrConfig, w, topology.MaxWeight)
	}
	w = ring.RoundWeight(w)
	self := n.selfMember()
	if self.State != topology.Active || n.draining.Load() {
		return fmt.Errorf("%w: the weight of a node that is %s cannot be changed", errs.ErrUnavailable, self.State)
	}
	n.weight.order.Lock()
	defer n.weight.order.Unlock()
	n.weight.Keep(w)
	n.startRamp("weight", func(ctx context.Context) { n.weighInSteps(ctx, w) })
	return nil
}

func (n *Node) weighInSteps(ctx context.Context, to float64) {
	steps := n.o.Steps.Join
	if _, present := others(n.View(), n.id); present == 0 {
		steps = 1 // alone, it owns all slots anyway
	}
	err := n.inSteps(ctx, func(m *topology.Member) (last bool) { return weighStep(m, to, steps) })
	if errors.Is(err, errs.ErrConfig) && steps > 1 {
		n.log.Warn("the weight changes at once: the entry of this node has no room for two weights; a shorter host name or zone would give some", "weight", to)
		err = n.inSteps(ctx, func(m *topology.Member) (last bool) { return weighStep(m, to, 1) })
	}
	if err != nil {
		self := n.selfMember()
		n.weight.Keep(self.Weight)
	}
}

// weighStep takes the next step of a change of weight, and tells whether it is the
// last. Every step but the last leaves the member Weighing, so that each group of slots
// moves from one weight to the other once. A change to another weight that has begun
// goes to the nearer of its ends first.
func weighStep(m *topology.Member, to float64, steps int) (last bool) {
	switch back := math.Abs(to-m.OldWeight) < math.Abs(to-m.Weight); {
	case m.Progress == 0 && m.Weight == to:
	case m.Progress == 0:
		m.OldWeight, m.Weight, m.Progress = m.Weight, to, stepUp(0, steps)
	case back:
		if m.Progress = stepDown(m.Progress, steps); m.Progress == 0 {
			m.Weight = m.OldWeight
		}
	default:
		m.Progress = stepUp(m.Progress, steps)
	}
	if m.Progress == 0 || m.Progress == 1 {
		m.Progress, m.OldWeight = 0, 0
	}
	return m.Progress == 0 && m.Weight == to
}
