package node

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A machine that freezes again and again would cost its clients a takeover each time. So with SteadyAfter, a process
// that was replaced twice takes weight 0 for a while. It decides that itself: members that kept it out by their own
// counts would disagree about owners, whereas every release follows a weight.

// relapseFactor times SteadyAfter is how long a replacement is held against this node.
const relapseFactor = 10

// steadiness keeps this node without slots while it is unreliable.
type steadiness struct {
	outUntil atomic.Pointer[time.Time] // nil unless the weight was dropped; written under ownWeight.order

	// These belong to run.
	replacedAt time.Time // when it last learned that it had been replaced
	mostOwners int       // in any View since the first of the replacements that count
}

// run looks at every change of slots or health, and once a second. It ends when the node closes.
func (s *steadiness) run(n *Node) {
	for changed := n.barrier.Changed(); await.Within(n.ctx, await.ToAlignedTick(time.Second), changed); {
		changed = n.barrier.Changed()

		since, wasAway := n.watch.EndedAbsence(n.o.HoldDown)
		s.setWeight(n, wasAway, wasAway && s.relapsed(n, since))
	}
}

// relapsed tells whether this node was replaced in an absence, and not for the first time.
func (s *steadiness) relapsed(n *Node, since time.Time) bool {
	// One absence can show both as a standstill and as a cut. And where the sides have dropped each other,
	// all would take the blame.
	if since.Before(s.replacedAt) || n.watch.SplitSince(since) || !n.watch.Ask(n.ctx, since).Replaced() {
		return false
	}

	again := since.Sub(s.replacedAt) < relapseFactor*n.o.SteadyAfter
	s.replacedAt = n.clock.Now()
	if !again {
		s.mostOwners = 0
	}

	return again
}

// setWeight begins, extends or ends the time without slots.
func (s *steadiness) setWeight(n *Node, wasAway, relapsed bool) {
	n.weight.order.Lock()
	defer n.weight.order.Unlock()

	// An unreliable owner is better than none, or than a few with everybody's load.
	others := otherOwners(n.View(), n.id)
	s.mostOwners = max(s.mostOwners, others+1)
	needed := 2*others < s.mostOwners

	now := n.clock.Now()
	until := s.outUntil.Load()
	switch {
	case until == nil:
		if relapsed && !needed && n.weight.Wanted() > 0 && n.self.get().State == topology.Active {
			n.log.Warn("this node fell silent and was replaced again; it takes weight 0 until it is steady", "steady_after", n.o.SteadyAfter.String())
			s.outUntil.Store(new(now.Add(n.o.SteadyAfter)))
			n.steps.SetWeightAtOnce(0)
		}
	case needed:
		n.log.Warn("too few owners are left, so this node takes its slots back before it is steady", "owners", others)
		s.outUntil.Store(nil)
		n.steps.SetWeightAtOnce(n.weight.Wanted())
	case wasAway:
		s.outUntil.Store(new(now.Add(n.o.SteadyAfter)))
	case now.After(*until) && !n.watch.SuspectsMost() && n.gate.Passed(): // else the time has passed in another absence
		n.log.Info("this node is steady again, and takes its slots back")
		s.outUntil.Store(nil)
		n.steps.SetWeight(n.weight.Wanted(), func() {})
	}
}

// otherOwners counts the members beside self that have a share of the slots, and are not leaving.
func otherOwners(v *topology.View, self topology.NodeID) (count int) {
	for _, m := range v.Members() {
		if m.ID != self && m.State < topology.Draining && m.PresentWeight() > 0 {
			count++
		}
	}

	return count
}

// remaining returns how much longer the node has to be steady; 0 if it has its weight.
func (s *steadiness) remaining(now time.Time) time.Duration {
	until := s.outUntil.Load()
	if until == nil {
		return 0
	}

	return max(until.Sub(now), time.Second)
}
