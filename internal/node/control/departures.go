package control

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Gossip may lose the news of a leave, and then the member looks dead. So a node that leaves also
// tells each member on the data port, and says whether it was removed for good.

const (
	maxGoodbyes = 256
	// A status knocks at the addresses of the last maxKnocks absent members, for knockWait.
	maxKnocks = 8
	knockWait = 300 * time.Millisecond
)

// goodbye is the word of a process that it leaves in good order.
type goodbye struct {
	process string
	forGood bool
}

// goodbyes are the latest that this node was told.
type goodbyes struct {
	mu   sync.Mutex
	list []goodbye
}

func processOf(m *topology.Member) string {
	return m.ID.String() + "/" + strconv.FormatUint(m.Boot, 10)
}

func (g *goodbyes) add(word goodbye) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.list = append(g.list[max(len(g.list)+1-maxGoodbyes, 0):], word)
}

func (g *goodbyes) of(m *topology.Member) (word goodbye, said bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.IndexFunc(g.list, func(word goodbye) bool { return word.process == processOf(m) })
	if i < 0 {
		return goodbye{}, false
	}
	return g.list[i], true
}

// SaidGoodbye tells whether a process has told this node that it leaves in good order.
func (s *Service) SaidGoodbye(m *topology.Member) bool {
	_, said := s.goodbyes.of(m)

	return said
}

// LeftForGood tells whether a process has told this node that an operator has removed it.
func (s *Service) LeftForGood(m *topology.Member) bool {
	word, _ := s.goodbyes.of(m)

	return word.forGood
}

// Removed tells whether this node drains because an operator has removed it for good.
func (s *Service) Removed() bool { return s.removed.Load() }

// SayGoodbye tells all members that this process is about to leave in good order.
func (s *Service) SayGoodbye() {
	state := s.node.State()
	goodbyeTopic.AskAll(s.o.Members, state.View, goodbyeNotice{processOf(&state.Self), s.removed.Load()})
}

// AnnounceRestart has all members record that a user has ordered a restart in place of this node. Its own
// events end with the process, and whoever sees the next one would take it for a crash.
func (s *Service) AnnounceRestart(user string) {
	restartsTopic.Gather(s.o.Members, restartNotice{peer.Author(user), s.o.ID.String()})
}

// noteRestartOrder follows a member's AnnounceRestart.
func (s *Service) noteRestartOrder(user, id string) error {
	m, err := controlapi.FindMember(s.node.View(), id)
	if err == nil {
		s.record(m, event.New(event.Restart).By(user))
	}

	return err
}

// departure is the event of a member that is no longer in the View. peer is what membership says of
// it, or nil.
func (s *Service) departure(m *topology.Member, peer *membership.Peer) event.Event {
	word, said := s.goodbyes.of(m)
	switch {
	case word.forGood:
		return event.New(event.Left).Because(event.CauseOrder)
	case said || peer == nil || peer.Health != membership.Dead:
		return event.New(event.Left)
	case peer.Refused:
		return event.New(event.Dead).Because(event.CauseRefused)
	}
	return event.New(event.Dead).Because(event.CauseSilent)
}

// Reasons returns a function that tells why a member is no longer in the View, given what membership says.
func (s *Service) Reasons(peers []membership.Peer) func(*topology.Member) absence.Reason {
	index := sync.OnceValue(func() map[topology.NodeID]*membership.Peer { return byID(peers) })

	return func(m *topology.Member) absence.Reason { return absence.ReasonOf(s.departure(m, index()[m.ID])) }
}

// noteRestart records that a new process has taken the place of one whose end nobody had noticed.
func (s *Service) noteRestart(before, now *topology.Member) {
	if _, said := s.goodbyes.of(before); !said {
		s.record(now, event.New(event.Restarted))
		return
	}
	s.record(before, s.departure(before, nil))
	s.record(now, event.New(event.Joined, now.State))
}

// absent lists the members that may come back, and finds out whether they run again.
func (s *Service) absent() (absent []controlapi.Absent) {
	for _, e := range s.vacancies() {
		if e.MayReturn() {
			absent = append(absent, controlapi.Absent{ID: e.ID, Addr: e.Addr, AgoMS: s.ago(e).Milliseconds(), Unlisted: e.Unlisted})
		}
	}

	ctx, cancel := context.WithTimeout(s.ctx, knockWait)
	defer cancel()
	var wg sync.WaitGroup
	for i := max(len(absent)-maxKnocks, 0); i < len(absent); i++ {
		wg.Go(func() { // ends with ctx
			_, err := s.o.Conns.Do(ctx, absent[i].Addr, resp.AppendCommandStrings(nil, "RC.PING"))
			absent[i].Running = err == nil
		})
	}
	wg.Wait()
	return absent
}
