package timing

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// estimate is what a node knows of the speed of one peer.
type estimate struct {
	// heardAt is when it last answered a call. Probes do not count, since their connection may be the only one that works.
	heardAt time.Time
	// slowAt is when it last answered, if that was Slow. Silence never sets it, so a cut does not pass for load.
	slowAt time.Time
	// overdueSince is the start of the first call that has timed out since its last answer; zero if none has.
	overdueSince time.Time
}

// Peers has the estimate of each peer, and what follows from all of them.
type Peers struct {
	// Handovers has the answers to Asks alone. They decide on long agreements, which delay
	// verdicts, so no other slow call may count.
	Handovers Peak

	calls Peak // of every kind

	mu        sync.Mutex
	of        map[topology.NodeID]estimate
	starvedAt time.Time // when a peer last took a whole Answer, while another was slow too
}

// NewPeers knows of no peer yet.
func NewPeers() *Peers { return &Peers{of: map[topology.NodeID]estimate{}} }

// Shows is what an answer is evidence of.
type Shows uint8

// An ordinary call shows both.
const (
	Reach Shows = 1 << iota // calls get through; a probe does not show that
	Load                    // its time is the peer's doing; not so if it may have waited for the end of a cut
)

// Note takes an answer that has just come.
func (p *Peers) Note(from topology.NodeID, took time.Duration, shows Shows) {
	p.mu.Lock()
	defer p.mu.Unlock()

	e := p.of[from]
	if shows&Reach != 0 {
		e.heardAt = time.Now()
		p.calls.Note(took)
	}
	if shows&Load != 0 {
		e = estimate{heardAt: e.heardAt}
		if took >= Slow {
			e.slowAt = time.Now()
		}
	}
	p.of[from] = e

	if shows&Load != 0 && took >= Answer && p.countSlow() > 1 {
		p.starvedAt = time.Now()
	}
}

// Overdue takes a call that has timed out, and returns for how long its peer has answered nothing.
func (p *Peers) Overdue(to topology.NodeID, began time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	e := p.of[to]
	e.overdueSince = cmp.Or(e.overdueSince, began)
	p.of[to] = e

	return time.Since(e.overdueSince)
}

// HeardSince tells whether a peer has answered a call after a time.
func (p *Peers) HeardSince(from topology.NodeID, since time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.of[from].heardAt.After(since)
}

// Slowness returns how many peers' last answers were Slow, and whether calls may take seconds. One slow peer
// does not say that, since the fault may be in its connection.
func (p *Peers) Slowness() (slow int, starved bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.countSlow(), time.Since(p.starvedAt) < Spell
}

func (p *Peers) countSlow() (slow int) {
	for _, e := range p.of {
		if !e.slowAt.IsZero() && time.Since(e.slowAt) < Spell {
			slow++
		}
	}

	return slow
}

// Timeout is the silence after which a peer counts as cut off: four times the slowest recent call, from one Answer to four.
func (p *Peers) Timeout() time.Duration { return max(4*min(p.calls.Within(Spell), Answer), Answer) }

// Prune forgets the peers of which nothing is known that is younger than any call.
func (p *Peers) Prune() {
	p.mu.Lock()
	defer p.mu.Unlock()

	maps.DeleteFunc(p.of, func(_ topology.NodeID, e estimate) bool {
		return min(time.Since(e.heardAt), time.Since(e.slowAt), time.Since(e.overdueSince)) > 3*Patience
	})
}
