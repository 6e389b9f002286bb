package control

import (
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// trustAll answers TRUST: all members serve the entries of warm files that wait to be verified.
// It returns the number of their slots.
func (s *Service) trustAll(user string) (slots int64, err error) {
	counts, lacking := trustTopic.Gather(s.o.Members, peer.Author(user))
	for _, count := range counts {
		slots += int64(count)
	}
	if len(lacking) > 0 {
		return 0, replyError(replycode.Unavailable + " not done by " + strings.Join(lacking, ", ") + ", which did not answer")
	}
	return slots, nil
}

// trust does this node's part of TRUST.
func (s *Service) trust(user string) int {
	var slots int
	s.o.Barrier.With(func(b *handoff.Barrier) { slots = b.Trust() })
	if slots > 0 {
		s.warn(event.New(event.Trusted, slots).By(user))
	}
	return slots
}
