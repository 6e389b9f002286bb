package node

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// An absent member keeps its place in the memory of the others (engine/replica_loan.go), until its time is up
// or the cluster has its former size. Of one that drains with a warm file, the engine hears through the imports.

// noteAbsences follows a change of the View, before any slot does.
func (c *copies) noteAbsences(old, v *topology.View, members []membership.Peer) {
	c.endAbsences(old, v)

	for _, m := range members {
		i, was := old.Index(m.ID)
		if m.Health != membership.Dead || !was || old.OwnedBy(i) == 0 {
			continue
		}

		if c.receiver.SealedBy(handoff.Peer{ID: m.ID, Boot: m.Boot}) {
			c.n.keepPlaceOfSaver()
		} else {
			c.n.eng.KeepPlace(m.Refused && setting.RebuildsEagerly(c.n.o.ReplicaRebuild))
		}
	}
}

// endAbsences makes stand-ins this node's own if nobody is missing. Those that have another owner go on counting
// until they have moved: a member is active before it has taken its slots back.
func (c *copies) endAbsences(old, v *topology.View) {
	before := countMembers(old, topology.Active)
	if before > c.formerSize || (!c.n.eng.KeepsPlace() && countMembers(old, topology.Draining) == 0) {
		c.formerSize = before
	}

	for _, m := range old.Members() {
		if _, stays := v.Index(m.ID); !stays && c.n.control.LeftForGood(&m) {
			c.formerSize--
		}
	}

	// The old View counts too, since copies are also promoted without an absence, as when a slot is pinned.
	for _, view := range []*topology.View{old, v} {
		if self, member := view.Index(c.n.id); member && countMembers(view, topology.Active) >= c.formerSize {
			c.n.eng.EndStandIns(func(slot uint16) bool { return view.Owner(slot) == self })
		}
	}
}

func countMembers(v *topology.View, state topology.State) (count int) {
	for _, m := range v.Members() {
		if m.State == state {
			count++
		}
	}

	return count
}
