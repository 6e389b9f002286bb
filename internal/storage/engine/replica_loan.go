package engine

// When a member stops for a restart or falls silent, its copies here become served entries. If their part of the share were
// filled with other copies, a full node would evict as many of its own entries, which exist nowhere else. So
// cold keys get no copies in the place of these stand-ins until those are copies again, or the loan has run out.
// After a fault, hot and new keys keep the whole share: a second crash must not cost them. In a restart they get
// only what the stand-ins leave of it, since the member will be back before the copies could be of use.

// restartsWithin is for how many ms that holds.
const restartsWithin = 120_000

// ExpectReturn says that a member is restarting.
func (e *Engine) ExpectReturn() { e.replicas.expectedUntil.Store(e.now() + restartsWithin) }

// standInsFillShare reports whether copies of so many more bytes would take the stand-ins' part of the share in a restart.
func (e *Engine) standInsFillShare(more int64) bool {
	limit := e.replicaLimit()

	// What the move takes of the heap is at the cost of copies too, and new writes need some of the share.
	standIns := min(e.replicas.standIns.Load()+e.outside.Load(), limit/4*3)

	return standIns > 0 && e.replicas.bytes.Load()+standIns+more > limit && e.now() < e.replicas.expectedUntil.Load()
}

// standIn is what a slot had as copies when it was lent to this node.
type standIn struct {
	bytes   int64
	counted bool // in replicaTotals.standIns
}

// beginStandIn notes what a slot has when its copies become ordinary entries.
func (s *shard) beginStandIn(slot uint16) {
	if !s.e.KeepsReplicas() || s.slot(slot).bytes == 0 {
		return
	}

	if s.standIns == nil {
		s.standIns = map[uint16]standIn{}
	}
	s.countStandIn(slot, false)
	s.standIns[slot] = standIn{bytes: s.slot(slot).bytes}
}

// countStandIn says whether the stand-ins of a slot, if it has any, count against the share.
func (s *shard) countStandIn(slot uint16, on bool) {
	in, ok := s.standIns[slot]
	if !ok || in.counted == on {
		return
	}

	in.counted = on
	s.standIns[slot] = in
	if on {
		s.e.replicas.standIns.Add(in.bytes)
	} else {
		s.e.replicas.standIns.Add(-in.bytes)
	}
}

func (s *shard) endStandIn(slot uint16) {
	s.countStandIn(slot, false)
	delete(s.standIns, slot)
}
