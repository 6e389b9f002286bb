package handoff

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A node that has handed its slots over and saved their entries comes back as a new node joins, View by View. So its clients
// stay with the stand-ins until it can serve them. Meanwhile most slots of its file have other owners, and their entries
// would be exported there and fetched back. So they stay parked. For the others that is as if the file were still away.

// KeepFile has the copies of the warm file stay here for as long as this node is joining. Call it before the first step.
func (r *Runner) KeepFile() { r.With(func(b *Barrier) { b.returning = true }) }

// keepsFile tells whether the copies of the warm file wait here for their slots.
func (b *Barrier) keepsFile() bool {
	if b.o.Unsharded && (b.cur != nil) && b.cur.isIn(b.self.ID, topology.Active) { // no slot will come, and the file would keep replicas out
		return false
	}

	return !b.owning || (b.returning && b.cur.joins(b.self.ID))
}

// joins tells whether a member is taking its share in steps.
func (t *Targets) joins(id topology.NodeID) bool { return t.isIn(id, topology.Warming) }

func (t *Targets) isIn(id topology.NodeID, state topology.State) bool {
	i := t.index(id)

	return t.View != nil && i >= 0 && t.View.Member(i).State == state
}

// awaitsMoves tells whether slots have yet to come or go, now or in a later step of a join.
func (b *Barrier) awaitsMoves() bool {
	if !b.lost.Empty() || !b.gained.Empty() || !b.later.Empty() {
		return true
	}

	for i := 0; b.cur != nil && i < len(b.cur.Members); i++ {
		if b.cur.joins(b.cur.Members[i].ID) {
			return true
		}
	}

	return false
}

// noteSaver follows the import of entries that a draining member keeps for its warm file. What is kept for its return
// then outlasts KeepFor, if the operator says that it needs more.
func (b *Barrier) noteSaver(id topology.NodeID) (backWithin time.Duration) {
	if b.o.ReturnWithin != nil {
		backWithin = b.o.ReturnWithin()
	}

	if backWithin > KeepFor {
		b.saverUntil = b.now().Add(backWithin)
		b.awaiting(id, backWithin)
	}

	return backWithin
}
