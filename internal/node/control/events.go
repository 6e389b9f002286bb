package control

import (
	"fmt"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// maxEvents is how many events a node keeps; the oldest give way.
const maxEvents = 1024

// defaultEvents is how many EVENTS lists without a count.
const defaultEvents = 32

// eventLog keeps the latest events of this process.
type eventLog struct {
	mu   sync.Mutex
	last int64                        // ID of the latest
	ring [maxEvents]*controlapi.Event // by ID modulo maxEvents
}

// add notes an event at a time in ms; m is whom it is about, nil for the cluster.
func (l *eventLog) add(at int64, m *topology.Member, e event.Event) event.Event {
	if m != nil {
		e.Node, e.Addr = m.ID.String(), m.Addr()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	e.ID, e.AtMS = l.last, at
	l.ring[e.ID%maxEvents] = &e
	return e
}

// since lists the events behind an ID that are still known, count of them at most,
// the latest; the oldest first.
func (l *eventLog) since(id int64, count int) []controlapi.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := max(id+1, l.last-maxEvents+1, l.last-int64(count)+1, 1)
	out := []controlapi.Event{}
	for i := first; i <= l.last; i++ {
		out = append(out, *l.ring[i%maxEvents])
	}
	return out
}

// record records something about a member, or about the cluster if m is nil.
func (s *Service) record(m *topology.Member, e event.Event) {
	e = s.events.add(s.o.Now(), m, e)
	if s.o.OnEvent != nil {
		s.o.OnEvent(e)
	}
}

// Record records something about this node.
func (s *Service) Record(e event.Event) { s.record(new(s.node.State().Self), e) }

// RecordOf records something about another member, or a former one.
func (s *Service) RecordOf(m *topology.Member, e event.Event) { s.record(m, e) }

// warn records something about this node and logs it.
func (s *Service) warn(e event.Event) {
	s.Record(e)
	s.o.Logger.Warn(e.Text)
}

// note answers NOTE <text> ...
func (s *Service) note(user string, words []string) error {
	text := strings.TrimSpace(strings.Join(words, " "))
	if text == "" || len(text) > event.MaxArg {
		return fmt.Errorf("the note has %d bytes; give 1 to %d", len(text), event.MaxArg)
	}
	s.record(nil, event.New(event.Note, text).By(user))
	return nil
}

// listEvents answers EVENTS [count | SINCE id].
func (s *Service) listEvents(args []string) (any, error) {
	since, count, ok := int64(0), int64(defaultEvents), true
	switch {
	case len(args) == 2 && strings.EqualFold(args[0], "since"):
		since, ok = resp.ParseInt([]byte(args[1]))
		count = maxEvents
	case len(args) == 1:
		count, ok = resp.ParseInt([]byte(args[0]))
	case len(args) > 1:
		return nil, errSyntax
	}
	if !ok || since < 0 || count < 0 {
		return nil, errNotInteger
	}
	return s.events.since(since, int(min(count, maxEvents))), nil
}

// ViewChanged records the differences between two Views and between the health of their
// members, and has the shared maps compared with the processes that are new.
func (s *Service) ViewChanged(old, now *topology.View, oldPeers, peers []membership.Peer) {
	if old.Hash() != now.Hash() {
		s.noteMembers(old, now, byID(peers))
	}
	before := byID(oldPeers)
	for i := range peers {
		p := &peers[i]
		was := before[p.ID]
		if was == nil || HealthWord(was) == HealthWord(p) {
			continue
		}
		if _, leaves := s.goodbyes.of(&p.Member); !leaves {
			s.record(&p.Member, event.New(event.Health, HealthWord(p), HealthWord(was)))
		}
	}
}

// noteMembers records who came, went and changed, and how many slots move.
func (s *Service) noteMembers(old, now *topology.View, peers map[topology.NodeID]*membership.Peer) {
	c := topology.Diff(old, now)
	s.inherited.note(s.o.Now(), c.Moves, peers)
	// Departures come first, so that a member which joins in the same View can replace one.
	for _, id := range c.Left {
		i, _ := old.Index(id)
		what := s.departure(old.Member(i), peers[id])
		if what.Code == event.Dead {
			s.lost.Add(1)
		}
		s.record(old.Member(i), what)
	}
	for _, id := range c.Joined {
		i, _ := now.Index(id)
		m := now.Member(i)
		s.o.Shared.CompareWith(id)
		s.record(m, event.New(event.Joined, m.State))
	}
	for _, id := range c.Changed {
		i, _ := old.Index(id)
		j, _ := now.Index(id)
		a, b := old.Member(i), now.Member(j)
		if a.Boot != b.Boot {
			s.o.Shared.CompareWith(id)
			s.noteRestart(a, b)
		}
		if a.State != b.State {
			s.record(b, event.New(event.State, b.State, a.State))
		}
		switch {
		case b.Weighing() && !a.Weighing():
			s.record(b, event.New(event.WeightBegan, b.Weight, b.OldWeight))
		case a.Weighing() && !b.Weighing() && b.State == topology.Active:
			s.record(b, event.New(event.WeightReached, b.Weight))
		case a.Weight != b.Weight:
			s.record(b, event.New(event.WeightChanged, b.Weight, a.Weight))
		}
	}
	moved := 0
	for _, m := range c.Moves {
		moved += int(m.Last-m.First) + 1
	}
	if moved > 0 {
		s.record(nil, event.New(event.View, hex(now.Hash()), moved, now.Len()))
	}
}
