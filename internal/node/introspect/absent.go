package introspect

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// absentListed is long enough for a machine to reboot. It is not for ever, since a cluster also
// shrinks by SIGTERM, and some clients dial every address that is listed.
const absentListed = 10 * time.Minute

// Absentees are the former members that may return, the oldest first. CLUSTER NODES goes on listing
// them, because Lettuce 6 reads it once and refuses a redirect to any other address. A list is immutable.
type Absentees []absentee

type absentee struct {
	topology.Member
	since    time.Time
	replaced bool // a new member has come since, which is how a pod returns
}

func (a *absentee) end() time.Time {
	if a.replaced {
		return a.since.Add(membership.DeadListed)
	}

	return a.since.Add(absentListed)
}

// is reports whether clients would take m for the absentee.
func (a *absentee) is(m topology.Member) bool {
	return m.ID == a.ID || (m.Host == a.Host && m.Port == a.Port)
}

// After returns the list after a change of the View. removed tells who has left for good.
func (list Absentees) After(old, v *topology.View, now time.Time, removed func(*topology.Member) bool) Absentees {
	list = slices.Clone(list)
	for _, m := range old.Members() {
		if m.State != topology.Joining && !hasJoined(v, m.ID) && !removed(&m) {
			list = append(list, absentee{Member: m, since: now})
		}
	}

	for _, m := range v.Members() {
		own := slices.IndexFunc(list, func(a absentee) bool { return a.is(m) })
		switch {
		case own >= 0 && m.State == topology.Joining: // it may wait long for its turn
			list[own] = absentee{Member: m, since: now}
		case own >= 0:
			list = slices.DeleteFunc(list, func(a absentee) bool { return a.is(m) })
		case m.State != topology.Joining && !hasJoined(old, m.ID):
			if i := slices.IndexFunc(list, func(a absentee) bool { return !a.replaced }); i >= 0 {
				list[i].replaced = true
			}
		}
	}

	list = slices.DeleteFunc(list, func(a absentee) bool { return !now.Before(a.end()) })

	return list[max(len(list)-membership.MaxDeadListed, 0):]
}

// hasJoined reports whether CLUSTER NODES shows a node as a member.
func hasJoined(v *topology.View, id topology.NodeID) bool {
	i, ok := v.Index(id)

	return ok && v.Member(i).State != topology.Joining
}

// NextEnd is the time until After would drop one of them; 0 if the list is empty.
func (list Absentees) NextEnd(now time.Time) time.Duration {
	if len(list) == 0 {
		return 0
	}

	first := slices.MinFunc(list, func(a, b absentee) int { return a.end().Compare(b.end()) })

	return max(first.end().Sub(now), time.Millisecond)
}

// ListAbsent adds the absentees to CLUSTER NODES. Call it before t is shared.
func (t *Topology) ListAbsent(list Absentees) { t.absent = list }

// failed lists the absentees and the members that died lately, each once.
func (t *Topology) failed() (members []topology.Member) {
	for _, a := range t.absent {
		if a.ID != t.self {
			members = append(members, a.Member)
		}
	}

	for _, d := range t.snap.Members {
		if _, member := t.view.Index(d.ID); member || d.Health != membership.Dead {
			continue
		}
		if !slices.ContainsFunc(t.absent, func(a absentee) bool { return a.is(d.Member) }) {
			members = append(members, d.Member)
		}
	}

	return members
}
