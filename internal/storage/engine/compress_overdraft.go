package engine

// The overdraft is memory within the limit that only removals and rollbacks may use up (compress_write.go).
// It is a part of what compression has saved, so it never costs a write that would fit without compression.
//
// A row that loses a field matches its dictionary less well, grows by a few bytes, and leaves a hole.
// When that happens to all rows of a node, they need about a tenth more memory.
const (
	overdraftOfSaving = 4

	// These are parts of the limit, as divisors.
	overdraftPart      = 8
	smallOverdraftPart = 32 // while few collections are safe from eviction
	fewLastingPart     = 4

	// gatherSegments is how many segments gatherHoles rewrites at most.
	gatherSegments = 16
)

// wantedOverdraft returns the overdraft of an engine in which compression saves so many bytes.
func (e *Engine) wantedOverdraft(saved int64) int64 {
	limit := e.limit.Load()
	p := e.policy.Load()
	most := limit / overdraftPart
	if p.evicts || (p.volatile && e.lastingBytes.Load() < limit/fewLastingPart) {
		most = limit / smallOverdraftPart
	}

	return min(max(saved, 0)/overdraftOfSaving, most)
}

// countSaving brings the shard's part of compression.saved up to date. To do so for each record would make
// all writers share a cache line.
func (s *shard) countSaving() {
	saved := int64(0)
	for id := 0; s.uses != nil && id < maxDictionaries; id++ {
		saved += s.uses[id].saved()
	}

	s.e.compression.saved.Add(saved - s.countedSaving)
	s.countedSaving = saved
}

// growOverdraft books a part of the latest savings, before writers can fill the room. Its caller may hold a
// shard, so it neither waits nor evicts. The next call makes up for one that has found the limit changing.
func (e *Engine) growOverdraft() {
	c := &e.compression
	if e.policy.Load().evicts || !e.limitMu.TryLock() {
		return
	}
	defer e.limitMu.Unlock()

	if wanted := e.wantedOverdraft(c.saved.Load()); wanted > c.overdraft.Load() {
		c.overdraft.Store(wanted)
		e.ceiling.Store(min(e.ceiling.Load(), e.allowed()))
	}
}

// overdraft returns the bytes between the ceiling and the limit that are kept for storeTightly.
func (e *Engine) overdraft() int64 {
	bytes := e.compression.overdraft.Load()
	if bytes == 0 || e.policy.Load().evicts || e.limit.Load() == unlimited {
		return 0
	}

	return min(bytes, e.limit.Load()/overdraftPart)
}

// overdraw reserves need bytes, up to most above the ceiling, and reports whether it could. Earlier such
// writes have left holes, which it closes if it must.
func (s *shard) overdraw(need, most int64) bool {
	return s.overdrawTo(need, s.e.ceiling.Load()+most, func(o *shard) bool { return o.reclaim(replicaShare) || o.gatherHoles(packPart) })
}

// overdrawTo is overdraw up to a use. closeHoles reports whether it has freed a block of a shard.
func (s *shard) overdrawTo(need, end int64, closeHoles func(*shard) bool) bool {
	e := s.e

	for tried := 0; tried < len(e.shards); {
		used := e.used.Load()
		if used+need <= end {
			if e.used.CompareAndSwap(used, used+need) {
				return true
			}
			continue
		}

		o := &e.shards[(s.id+tried)&int(e.mask)]
		gained := false
		s.within(o, func() { gained = closeHoles(o) })
		if !gained {
			tried++
		}
	}

	return false
}

// gatherHoles frees a block where reclaim cannot, because each segment has less than one to spare. Repeated
// removals leave many such segments. Each takes records from the next, until the holes add up to a block.
// It does nothing unless the shard's dead bytes exceed 1/share of its live bytes.
func (s *shard) gatherHoles(share int64) (gained bool) {
	if s.dead*share <= s.live {
		return false
	}

	id := s.mostDead()
	for step := 0; step < gatherSegments && id != 0; step++ {
		if s.compact(id) {
			return true
		}

		next := s.neighbour(id, func(g *segment) uint32 { return g.newer })
		if next == 0 || s.isOpen(next) {
			return false
		}

		c := compaction{seg: id, from: next}
		moves := unbounded
		looks := unbounded
		s.drainSome(&c, &s.segs[id], &moves, &looks)
		if c.gained {
			return true
		}
		id = next
	}

	return false
}

// mostDead returns the closed segment with the most dead bytes, or 0.
func (d *data) mostDead() (best uint32) {
	most := uint32(0)
	for id := range d.segs {
		g := &d.segs[id]
		if g.blocks > 0 && g.size-g.live > most && !d.isOpen(uint32(id)) {
			best = uint32(id)
			most = g.size - g.live
		}
	}

	return best
}
