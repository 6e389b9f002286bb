package quotas

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// seat is the place of a member that has had a share of the slots. It outlasts the member's absence.
// The exported fields are stored, and told to other members.
type seat struct {
	ID        string  `json:"id"`
	Host      string  `json:"host"`
	Port      int     `json:"port"`
	Zone      string  `json:"zone"`
	Weight    float64 `json:"weight"`
	Forgotten bool    `json:"forgotten,omitempty"`
}

// member returns what a View has for the seat while it is taken.
func (s seat) member() (m topology.Member, err error) {
	m = topology.Member{State: topology.Active, Weight: s.Weight, Zone: s.Zone, Host: s.Host, Port: uint16(s.Port)}
	m.ID, err = topology.ParseNodeID(s.ID)
	if err != nil {
		return m, err
	}

	return m, m.Validate()
}

// unseen reads seats that were stored or told, and leaves out what no View would take. All are away until a View has them.
func unseen(seats []seat, now time.Time) (all absence.List) {
	known := map[topology.NodeID]bool{}
	for _, s := range seats[:min(len(seats), topology.MaxMembers)] {
		m, err := s.member()
		if err == nil && m.Weight > 0 && !known[m.ID] {
			known[m.ID] = true
			all = append(all, absence.Entry{ID: m.ID.String(), Addr: m.Addr(), Since: now, Forgotten: s.Forgotten, Member: m, Seat: m.Weight})
		}
	}

	return all
}

func hasSeat(e absence.Entry) bool { return e.Seat > 0 }

// seatsOf returns the cluster as it is when nobody is away, sorted by ID. v may be nil.
func seatsOf(v *topology.View, absent absence.List) (seats []seat) {
	for i := 0; v != nil && i < v.Len(); i++ {
		if m := v.Member(i); absence.HasShare(m) {
			seats = append(seats, seat{m.ID.String(), m.Host, int(m.Port), m.Zone, m.Weight, false})
		}
	}
	for _, e := range absent {
		if hasSeat(e) {
			seats = append(seats, seat{e.ID, e.Member.Host, int(e.Member.Port), e.Member.Zone, e.Seat, e.Forgotten})
		}
	}

	slices.SortFunc(seats, func(a, b seat) int { return cmp.Compare(a.ID, b.ID) })
	return seats
}

// completeMembers returns those of a View with every seat taken, sorted by ID. They have only what decides the
// placement, so that the steps of a drain or a return give the same list.
func completeMembers(v *topology.View, absent absence.List) (members []topology.Member) {
	add := func(m *topology.Member, weight float64) {
		members = append(members, topology.Member{ID: m.ID, State: topology.Active, Weight: weight, Zone: m.Zone, Host: m.Host, Port: m.Port})
	}

	away := map[topology.NodeID]bool{}
	for _, e := range absent {
		if hasSeat(e) {
			away[e.Member.ID] = true
			add(&e.Member, e.Seat)
		}
	}
	for _, m := range v.Members() {
		if !away[m.ID] && m.State == topology.Active { // one without a share may have pinned slots
			add(&m, m.Weight)
		}
	}

	slices.SortFunc(members, func(a, b topology.Member) int { return a.ID.Compare(b.ID) })
	return members
}
