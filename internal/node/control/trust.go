package control

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// trustAll answers TRUST: all members serve the entries of warm files that wait to be verified.
// It returns the number of their slots.
func (s *Service) trustAll(user string) (slots int64, err error) {
	v := s.node.View()
	var lacking []string
	for i, reply := range s.gather(v, "AS", user, "TRUST") {
		if reply == nil {
			lacking = append(lacking, v.Member(i).Addr())
		} else {
			slots += reply.Int
		}
	}
	if len(lacking) > 0 {
		return 0, replyError("RCUNAVAILABLE not done by " + strings.Join(lacking, ", ") + ", which did not answer")
	}
	return slots, nil
}

// trust does this node's part of TRUST.
func (s *Service) trust(user string) int {
	slots := s.o.Barrier.Trust()
	if slots > 0 {
		s.warn(event.New(event.Trusted, slots).By(user))
	}
	return slots
}
