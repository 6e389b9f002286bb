package handoff

import (
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// While a node takes its slots in steps, clients come to it for all of them. Forwarding a request holds its connection up
// for a round trip, and a proxy has all of its clients on that connection. So the node asks its stand-ins which slots they
// serve, and can send such a client there. It could guess from its Views, but after a wrong guess the redirects would loop.

// standIn is a member with the waiting slots that it still serves.
type standIn struct {
	id    topology.NodeID
	slots Set
}

// asksWhich is Ask.Which. Each member is asked once under the same targets.
func (b *Barrier) asksWhich(member topology.NodeID) bool {
	_, known := b.standIns[member]

	return b.step != 0 && !known
}

// servedFor is Answer.Serves.
func (b *Barrier) servedFor(owner topology.NodeID) []Range {
	return b.lost.And(b.cur.owned(b.cur.index(owner))).Ranges()
}

// noteStandIn takes Answer.Serves.
func (b *Barrier) noteStandIn(a *Ask, answer *Answer) {
	if !a.Which || (!answer.Ready && !answer.Agreed) {
		return
	}

	if b.standIns == nil {
		b.standIns = map[topology.NodeID]Set{}
	}
	b.standIns[a.To] = SetOf(answer.Serves)
}

// publishSteps tells requests how far the steps are. mu is held.
func (r *Runner) publishSteps() {
	if r.b.step == 0 {
		r.standIns.Store(nil)
		return
	}

	var list []standIn
	waiting := r.b.gained.Or(r.b.later).Without(r.released)
	for id, slots := range r.b.standIns {
		if left := slots.And(waiting); !left.Empty() {
			list = append(list, standIn{id, left})
		}
	}

	r.standIns.Store(&list)
}

// Stepping tells whether slots are being taken in steps. It takes no lock.
func (r *Runner) Stepping() bool { return r.standIns.Load() != nil }

// StandInFor returns the member that serves a slot until a later step; false if none has said so. It takes no lock.
func (r *Runner) StandInFor(slot uint16) (topology.NodeID, bool) {
	list := r.standIns.Load()
	if list == nil {
		return topology.NodeID{}, false
	}

	for i := range *list {
		if s := &(*list)[i]; s.slots.Has(slot) {
			return s.id, true
		}
	}

	return topology.NodeID{}, false
}
