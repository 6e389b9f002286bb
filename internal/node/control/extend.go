package control

import (
	"cmp"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// This file lets another package answer RING subcommands for the whole cluster.

// Extend has answer reply to RC.RING <topic> [<arg> ...]. It must be called before Run.
func (s *Service) Extend(topic string, answer func(args []string) (any, error)) {
	s.topics[topic] = answer
}

// Gather asks all members about a topic. It returns their answers, and the addresses of those that
// gave none.
func Gather[T any](s *Service, topic string, args ...string) (answers []T, silent []string) {
	return GatherWithin[T](s, GatherWait, topic, args...)
}

// GatherWithin is Gather for a question that takes work to answer.
func GatherWithin[T any](s *Service, wait time.Duration, topic string, args ...string) (answers []T, silent []string) {
	view := s.node.View()
	for i, reply := range s.gatherWithin(s.o.Conns, wait, view, append([]string{topic}, args...)...) {
		var answer T
		if reply == nil || controlapi.Read(*reply, &answer) != nil {
			silent = append(silent, view.Member(i).Addr())
			continue
		}
		answers = append(answers, answer)
	}
	return answers, silent
}

// Order asks one member about a topic, and returns only whether that failed.
func (s *Service) Order(m *topology.Member, topic string, args ...string) error {
	reply, err := s.askMember(m, append([]string{topic}, args...)...)
	return cmp.Or(err, reply.Err())
}

// Ask asks one member about a topic.
func Ask[T any](s *Service, m *topology.Member, topic string, args ...string) (answer T, err error) {
	reply, err := s.askMember(m, append([]string{topic}, args...)...)
	if err == nil {
		err = controlapi.Read(reply, &answer)
	}
	return answer, err
}
