package introspect

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// CLUSTER NODES goes on listing the members that may return, because Lettuce 6 reads it once and refuses a redirect
// to any other address.

// absentListed is long enough for a machine to reboot. It is not for ever, since a cluster also
// shrinks by SIGTERM, and some clients dial every address that is listed.
const absentListed = 10 * time.Minute

// timeListed returns for how much longer an absent member is listed.
func timeListed(e absence.Entry, now time.Time) time.Duration {
	switch {
	case !e.Served || e.IsDismissed():
		return 0
	case e.ReplacedBy != "":
		return membership.DeadListed - now.Sub(e.Since)
	case e.Reason != absence.Partial:
		return absentListed - now.Sub(e.Since)
	case e.Member.State == topology.Joining: // it may wait long for its turn
		return absentListed
	}

	return 0
}

// ListAbsent adds the absent members to CLUSTER NODES, and returns the time until the first is due to go, or 0.
// Call it before t is shared.
func (t *Topology) ListAbsent(all absence.List, now time.Time) (next time.Duration) {
	t.absent = all

	for _, e := range slices.Backward(all) {
		left := timeListed(e, now)
		if left <= 0 || len(t.listed) == membership.MaxDeadListed || includes(t.listed, e.Member) {
			continue
		}

		if e.Reason == absence.Partial || !includes(t.view.Members(), e.Member) {
			t.listed = slices.Insert(t.listed, 0, e.Member)
			next = min(left, cmp.Or(next, left))
		}
	}

	return next
}

// includes reports whether clients would take m for one of the members.
func includes(members []topology.Member, m topology.Member) bool {
	return slices.ContainsFunc(members, func(o topology.Member) bool { return o.ID == m.ID || (o.Host == m.Host && o.Port == m.Port) })
}

// failed lists the absent members and those that died lately, each once.
func (t *Topology) failed() []topology.Member {
	members := slices.DeleteFunc(slices.Clone(t.listed), func(m topology.Member) bool { return m.ID == t.self })

	for _, d := range t.snap.Members {
		if _, member := t.view.Index(d.ID); member || d.Health != membership.Dead {
			continue
		}
		if !includes(t.listed, d.Member) && !t.absent.Find(d.ID.String()).IsDismissed() {
			members = append(members, d.Member)
		}
	}

	return members
}
