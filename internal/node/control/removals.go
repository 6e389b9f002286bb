package control

import (
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Gossip shows the same state for a node that an operator removes and for one that stops for a restart. But the
// slots that move in a drain come back only after a restart, so the members have to know which it is from the start.

// removalTopic names a process that is about to drain for good. A release without it refuses, and expects a restart.
var removalTopic = peer.Topic[string, peer.None]{Name: "REMOVAL"}

// AnnounceRemoval tells all members if this node drains for good. Call it before the first slot moves.
func (s *Service) AnnounceRemoval() {
	if !s.Removed() {
		return
	}

	state := s.node.State()
	removalTopic.AskAll(s.o.Members, state.View, processOf(&state.Self))
}

// IsBeingRemoved tells whether a process has announced that it drains for good.
func (s *Service) IsBeingRemoved(m *topology.Member) bool {
	_, announced := s.removals.of(m)

	return announced
}

func (s *Service) noteRemoval(process string) (peer.None, error) {
	s.removals.add(goodbye{process: process, forGood: true})

	return peer.None{}, nil
}
