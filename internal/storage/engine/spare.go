package engine

// A lease is an entry with a few seconds to live, so the policies that evict by deadline would take it
// before any value. That frees next to nothing, and throws away the load that it guards. They keep
// leases instead, and put the segments that hold them last for a while, since those would otherwise be
// chosen again at once.

const (
	spareFor = 250 // ms
	// postponedRank comes after all deadlines, and before the segments without any.
	postponedRank = maxTime / 4
)

// isLease tells whether a record is one that Options.Lease knows.
func (s *shard) isLease(r record) bool {
	if s.e.lease == nil || r.large() || r.paged() || r.compressed() || r.form() == formNone {
		return false
	}
	_, value := r.inline()
	return s.e.lease(value)
}

// rankOf returns the place in the order of eviction of a segment with the given deadline.
func (s *shard) rankOf(g *segment, deadline int64) int64 {
	if g.postponed != 0 && g.postponed <= s.e.now() {
		g.postponed = 0
	}
	if g.postponed != 0 {
		return postponedRank + g.postponed
	}
	return deadline
}
