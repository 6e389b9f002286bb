package engine

// When a member stops for a restart or falls silent, its copies here become served entries. If their part of the share were
// filled with other copies, a full node would evict as many of its own entries, which exist nowhere else. So
// cold keys get no copies in the place of these stand-ins until those are copies again, or the loan has run out.
// Hot and new keys keep the whole share: a second crash must not cost them.

// standIn is what a slot had as copies when it was lent to this node.
type standIn struct {
	bytes   int64
	counted bool // in replicaTotals.standIns
}

// beginStandIn notes what a slot has before the lender's entries arrive.
func (s *shard) beginStandIn(slot uint16) {
	if !s.e.KeepsReplicas() || s.slot(slot).bytes == 0 {
		return
	}

	if s.standIns == nil {
		s.standIns = map[uint16]standIn{}
	}
	s.countStandIn(slot, false)
	s.standIns[slot] = standIn{bytes: s.slot(slot).bytes}
	s.countStandIn(slot, true)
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
