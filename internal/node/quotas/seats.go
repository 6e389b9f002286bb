package quotas

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/smallsort"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// seat is the place of a member that has had a share of the slots. It outlasts the member's absence.
// The exported fields are stored, and told to other members.
type seat struct {
	ID     string  `json:"id"`
	Host   string  `json:"host"`
	Port   int     `json:"port"`
	Zone   string  `json:"zone"`
	Weight float64 `json:"weight"`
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

func seatOf(m *topology.Member) seat {
	return seat{ID: m.ID.String(), Host: m.Host, Port: int(m.Port), Zone: m.Zone, Weight: m.Weight}
}

// holder is the member that a seat belongs to.
type holder struct {
	topology.Member
	// awaySince is when it began to give up its share, by this node's clock. It is zero once it has all of it again.
	awaySince time.Time
}

func (h holder) isAway() bool { return !h.awaySince.IsZero() }

// seating is the cluster as it is when nobody is away.
type seating []holder

// seatingOf reads seats that were stored or told, and leaves out what no View would take. All are away until a View has them.
func seatingOf(seats []seat, now time.Time) (all seating) {
	seen := map[topology.NodeID]bool{}
	for _, s := range seats[:min(len(seats), topology.MaxMembers)] {
		m, err := s.member()
		if err == nil && m.Weight > 0 && !seen[m.ID] {
			seen[m.ID] = true
			all = append(all, holder{m, now})
		}
	}

	return all
}

func (all seating) seats() (seats []seat) {
	for i := range all {
		seats = append(seats, seatOf(&all[i].Member))
	}

	return seats
}

func (all seating) anyAway() bool { return slices.ContainsFunc(all, holder.isAway) }

// hasShare tells whether a member owns all that its weight gives it. Weight 0 is an absence too: a node takes it
// by steady-after, and operators give it for maintenance.
func hasShare(m *topology.Member) bool {
	return m.State == topology.Active && m.Weight > 0 && !(m.Weighing() && m.OldWeight == 0)
}

// after returns the seating that follows from a View. removed tells which processes have left for good.
func (all seating) after(v *topology.View, now time.Time, removed func(*topology.Member) bool) (next seating) {
	seated := make([]bool, v.Len())
	for _, h := range all {
		i, there := v.Index(h.ID)
		switch {
		case there:
			seated[i] = true
			next = append(next, h.takenBy(v.Member(i), now))
		case !removed(&h.Member):
			next = append(next, h.left(now))
		}
	}

	for i := range seated {
		if m := v.Member(i); !seated[i] && m.Weight > 0 && m.State < topology.Draining {
			next = next.admit(m, v, now)
		}
	}

	return next
}

// admit gives a member without a seat that of a node which is gone, since it has probably come to replace that one.
// Otherwise it gets a new seat, but only with its whole share: nobody holds slots for it before.
func (all seating) admit(m *topology.Member, v *topology.View, now time.Time) seating {
	free := -1
	for i, h := range all {
		if _, there := v.Index(h.ID); there {
			continue
		}
		if h.Addr() == m.Addr() {
			free = i
			break
		}
		if free < 0 || h.awaySince.Before(all[free].awaySince) {
			free = i
		}
	}

	if free >= 0 {
		all[free] = all[free].takenBy(m, now)
	} else if hasShare(m) {
		all = append(all, holder{Member: *m})
	}

	return all
}

func (h holder) left(now time.Time) holder {
	if !h.isAway() {
		h.awaySince = now
	}

	return h
}

func (h holder) takenBy(m *topology.Member, now time.Time) holder {
	if hasShare(m) {
		return holder{Member: *m}
	}

	weight := h.Weight
	h.Member = *m
	if m.Weight == 0 {
		h.Weight = weight
	}

	return h.left(now)
}

// members returns those of a View with every seat taken, sorted by ID. They have only what decides the placement, so
// that the steps of a drain or a return give the same list.
func (all seating) members(v *topology.View) (members []topology.Member) {
	add := func(m *topology.Member) {
		members = append(members, topology.Member{ID: m.ID, State: topology.Active, Weight: m.Weight, Zone: m.Zone, Host: m.Host, Port: m.Port})
	}

	seated := map[topology.NodeID]bool{}
	for i := range all {
		seated[all[i].ID] = true
		add(&all[i].Member)
	}
	for _, m := range v.Members() {
		if !seated[m.ID] && m.State == topology.Active { // it may have pinned slots
			add(&m)
		}
	}

	smallsort.Sort(members, func(a, b topology.Member) int { return a.ID.Compare(b.ID) })
	return members
}
