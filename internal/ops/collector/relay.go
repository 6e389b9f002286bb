package collector

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/ops/history"
)

// Most of what a question costs is waking up for its answer. So in a large cluster the gatherer
// hands the questions for a group of members to one of them, the relay.

const (
	relayGroup = 25
	relayFrom  = 32 // questions in a round
	// relayWait is how long a relay waits for its group. The gatherer allows it twice that. No page
	// waits so long: answers that miss a round count in the next.
	relayWait = 250 * time.Millisecond
)

// relayed is a query for another member.
type relayed struct {
	Addr string `json:"addr"`
	Read query  `json:"read"`
}

// askInGroups asks members that have been answering promptly. They take turns as the relay.
func (g *gatherer) askInGroups(all []*answer) {
	if len(all) < relayFrom {
		for _, a := range all {
			g.ask(a)
		}
		return
	}
	g.turn++
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	for group := range slices.Chunk(all, relayGroup) {
		relay := group[g.turn%len(group)].from.addr
		g.s.start(func() { g.askThrough(relay, group) })
	}
}

// askThrough asks those directly for whom the relay has no answer, so a relay that fails
// never makes another member look silent.
func (g *gatherer) askThrough(relay string, group []*answer) {
	req := request{Relay: make([]relayed, len(group))}
	for i, a := range group {
		req.Relay[i] = relayed{a.from.addr, a.theirs()}
	}
	ctx, cancel := context.WithTimeout(g.s.ctx, 2*relayWait)
	defer cancel()
	sent := g.s.o.Now()
	r, err := g.s.call(ctx, relay, new(history.Clock), req)
	received := g.s.o.Now()
	for i, a := range group {
		assumed := a.clock
		if err == nil && len(r.Relayed) == len(group) && r.Relayed[i] != nil {
			a.reply = r.Relayed[i]
			a.clock.Observe(sent, a.reply.Now, received)
			if !a.clock.Differs(assumed, 0) {
				g.deliver(a)
				continue
			}
		}
		g.ask(a)
	}
}

// relay asks members on behalf of a gatherer.
func (s *Service) relay(queries []relayed) []*reply {
	ctx, cancel := context.WithTimeout(s.ctx, relayWait)
	defer cancel()
	replies, members := make([]*reply, min(len(queries), relayGroup)), s.o.Members()
	var wg sync.WaitGroup
	for i := range replies {
		if q := &queries[i]; slices.ContainsFunc(members, func(m diagnose.Member) bool { return m.Addr == q.Addr }) {
			wg.Go(func() { replies[i], _ = s.call(ctx, q.Addr, new(history.Clock), request{Read: &q.Read}) }) // ends with ctx
		}
	}
	wg.Wait()
	return replies
}
