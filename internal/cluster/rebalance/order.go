package rebalance

import (
	"math"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Only one node changes at a time, except as replace.go says. Nobody grants the turn: every member sorts all members by
// their entries, in one total order, and takes a step when it comes first. So they never all
// wait. A node that dies leaves the order, and one that stalls is skipped; see stallWatch.

// The ranks of that order; within one, the lower ID comes first.
const (
	rankLeaving     = iota // has given slots up, and shall end before its deadline
	rankLeavingNext        // wants to leave
	rankChanging           // has taken its first step of a join, or of a change of weight
	rankWaiting            // wants to take it
	rankNone               // nothing is to change
)

// rankOf ranks a member by its entry.
func rankOf(m *topology.Member) int {
	part := m.Progress > 0 && m.Progress < 1
	switch {
	case m.State == topology.Draining && part:
		return rankLeaving
	case m.State == topology.Draining && m.Progress == 1:
		return rankLeavingNext
	case m.State == topology.Warming && m.Progress == 0:
		return rankWaiting
	case m.State == topology.Warming, m.State == topology.Active && part:
		return rankChanging
	}
	return rankNone
}

// goesFirst returns a member that takes its steps before self, the first of them;
// nil: it is self's turn. A self that waits without saying so, to change its
// weight, ranks as waiting.
func goesFirst(members []topology.Member, self topology.NodeID, stalled func(*topology.Member) bool) *topology.Member {
	own := rankWaiting
	for i := range members {
		if members[i].ID == self {
			own = min(own, rankOf(&members[i]))
		}
	}
	var first *topology.Member
	best := own
	for i := range members { // by ID
		m := &members[i]
		rank := rankOf(m)
		before := rank < own || rank == own && m.ID.Less(self)
		if m.ID == self || !before || stalled(m) || first != nil && rank >= best {
			continue
		}
		first, best = m, rank
	}
	return first
}

// stallWatch finds members whose entry has not changed for too long. They must not block all
// others for ever.
type stallWatch struct {
	limit time.Duration
	seen  map[topology.NodeID]lastSeen // at most one for each member
}

type lastSeen struct {
	boot, sequence uint64
	since          time.Time
}

// stalled notes what a member says and tells whether that is too old.
func (p *stallWatch) stalled(m *topology.Member, now time.Time) bool {
	s, ok := p.seen[m.ID]
	if !ok || s.boot != m.Boot || s.sequence != m.Sequence {
		if p.seen == nil || len(p.seen) > topology.MaxMembers {
			p.seen = map[topology.NodeID]lastSeen{}
		}
		p.seen[m.ID] = lastSeen{m.Boot, m.Sequence, now}
		return false
	}
	return now.Sub(s.since) >= p.limit
}

// stepUp is the progress after p, of so many steps from 0 to 1. A p between two
// steps, from a time with another number of them, counts as the one below.
func stepUp(p float64, steps int) float64 {
	k := math.Floor(p*float64(steps)+1e-6) + 1
	return min(k/float64(steps), 1)
}

// stepDown is the progress after p on the way from 1 to 0.
func stepDown(p float64, steps int) float64 {
	k := math.Ceil(p*float64(steps)-1e-6) - 1
	return max(k/float64(steps), 0)
}

// others tells what a node that changes needs to know of the other members of a
// View: how many stay in the cluster, and how many of these own slots by now.
func others(v *topology.View, self topology.NodeID) (staying, owners int) {
	for _, m := range v.Members() {
		if m.ID == self || m.State >= topology.Draining {
			continue
		}
		staying++
		if m.Presence() > 0 {
			owners++
		}
	}
	return staying, owners
}

// weighStep takes the next step of a change of weight, and tells whether it is the
// last. Every step but the last leaves the member Weighing, so that each group of slots
// moves from one weight to the other once. A change to another weight that has begun
// goes to the nearer of its ends first.
func weighStep(m *topology.Member, to float64, steps int) (last bool) {
	switch back := math.Abs(to-m.OldWeight) < math.Abs(to-m.Weight); {
	case m.Progress == 0 && m.Weight == to:
	case m.Progress == 0:
		m.OldWeight, m.Weight, m.Progress = m.Weight, to, stepUp(0, steps)
	case back:
		m.Progress = stepDown(m.Progress, steps)
		if m.Progress == 0 {
			m.Weight = m.OldWeight
		}
	default:
		m.Progress = stepUp(m.Progress, steps)
	}
	if m.Progress == 0 || m.Progress == 1 {
		m.Progress, m.OldWeight = 0, 0
	}
	return m.Progress == 0 && m.Weight == to
}
