package rebalance

import (
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A deploy stops an old node as soon as a new one has taken its first step. If the join waited for that
// drain, the others would evict while the new node is nearly empty. And a drain that waited for the join
// might be killed before it has begun. So where memory is short, both run together: the join stays a step
// ahead. Only the joiner knows of this, so it works beside a drain of any release.

// NeedRoom says that the owners could not take the entries of a draining member without this node.
func (s *Stepper) NeedRoom() { s.needed.Store(true) }

// drainBeside tells whether the join of self has to keep up with a drain, and which part of that is done.
func (s *Stepper) drainBeside(self *topology.Member) (drained float64, beside bool) {
	if !s.needed.Load() || self.State != topology.Warming || self.Progress == 0 {
		return 0, false
	}

	for _, m := range s.o.View().Members() {
		if m.State == topology.Draining && m.Weight > 0 {
			drained = max(drained, 1-m.Progress)
			beside = true
		}
	}
	return drained, beside
}

func (s *Stepper) behindDrain() bool {
	self := s.o.Self()
	drained, beside := s.drainBeside(&self)

	return beside && self.Progress <= drained
}
