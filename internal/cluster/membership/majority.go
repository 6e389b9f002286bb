package membership

import (
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// The other rules are slow because each allows for a fault on this side: gossip waits for a refutation, and the mass
// guard for this node's network. A node with which most members agree needs neither. See Options.TakeoverAfter.

// maxVoters is the largest cluster with this rule, in which every member tells every other of a silence.
const maxVoters = 100

func (p *detector) votes() bool { return p.takeover > 0 && p.members < maxVoters }

// seemsGone tells whether a majority may convict q. A peer that was slow, or whose gossip still arrives, is more
// likely overloaded or behind a lossy link. It keeps the patience of the other rules.
func (p *detector) seemsGone(q *peer) bool {
	return p.votes() && q.silent && q.fails > 1 && q.slowness == 0 && !q.degraded && q.lastGossip.Sub(q.failSince) < dialGap
}

// checkMajority declares q dead if it has been silent for TakeoverAfter, and is for most members.
func (p *detector) checkMajority(now time.Time, q *peer) {
	// Never less than the hold-down: q's agreements, and its check after a standstill, rest on that.
	// The last dial has begun a while ago, and a cut may have ended since.
	limit := max(p.takeover, p.hold+timing.Answer+silentGap)
	if q.outAt.After(q.failSince) { // its watchers began to count earlier, and the slots wait for the last verdict
		limit = p.hold
	}

	silence := now.Sub(q.failSince)
	if !p.seemsGone(q) || silence < limit+q.leeway() || p.spares(q) {
		return
	}

	votes := 1
	for _, at := range q.reports {
		if at.After(q.lastGood) && now.Sub(at) < silenceLimit {
			votes++
		}
	}

	// The silent members count too, so at most one side of a split has a majority. Of two nodes, each has to decide alone.
	if 2*votes > p.members+1 || p.members == 1 {
		p.declareDead(now, q, fmt.Sprintf("it is silent for %s, as %d of %d members say", silence.Round(time.Second), votes, p.members+1))
	}
}

// ping probes a silent peer by gossip, which does not queue behind its clients. memberlist's own probes reach each
// peer only once in a round over all of them.
func (m *Membership) ping(name, gossip string) {
	addr, _ := netip.ParseAddrPort(gossip) // it comes from memberlist
	if rtt, err := m.list.running().Ping(name, net.UDPAddrFromAddrPort(addr)); err == nil {
		m.in.put(event{kind: evAck, name: name, rtt: rtt})
	}
}
