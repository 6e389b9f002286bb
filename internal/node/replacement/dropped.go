package replacement

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// droppedFor is how long a silent member may return: as long as membership looks for it.
const droppedFor = time.Hour

// droppedMember is one that this node has taken for dead, and that may be running beyond a cut. It stays a witness.
type droppedMember struct {
	membership.Peer
	at time.Time
}

// noteDropped follows the change to a View of the members next, which is made from peers.
func (m *machine) noteDropped(next []topology.Member, peers []membership.Peer) {
	// A refusal may come from a firewall around this node. That is ruled out while some member stays and is well.
	accompanied := !m.silent() && (count(peers, membership.Alive) > 1)

	m.dropped = slices.DeleteFunc(m.dropped, func(d droppedMember) bool {
		if has(next, d.ID) {
			m.emit(effect{kind: doReconnect, member: d.Member})
			return true
		}

		away := m.now.Sub(d.at)

		return accompanied && ((away > droppedFor) || (d.Refused && (away > timing.Spell)))
	})

	for _, p := range peers {
		if (p.Health == membership.Dead) && m.isMember(p.ID) && !has(next, p.ID) {
			m.dropped = slices.Insert(m.dropped, 0, droppedMember{p, m.now})
		}
	}
	m.dropped = m.dropped[:min(len(m.dropped), maxWitnesses)]
}
