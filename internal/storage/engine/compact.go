package engine

// A shard is compacted when its dead bytes exceed 1/share of its live bytes. The share depends
// on how full the engine is.
const (
	compactShare = 2
	tidyShare    = 4 // for the sweep, from tidyFrom per cent of the limit
	fullShare    = 8 // from tightFrom per cent, and before anything is evicted
	tidyFrom     = 80
	tightFrom    = 95
	// maxCompactions is how many segments one write, or one sweep of a shard, compacts.
	maxCompactions = 4
)

// compaction is how far the compaction of a segment has come. Between two holds the segment is
// an ordinary one with a dead hole in it, so the compaction may be dropped at any time.
type compaction struct {
	seg    uint32 // 0 = none is under way
	slid   bool   // the records of seg lie together; others follow
	from   uint32 // segment whose records follow those of seg, 0 = choose one
	kept   uint32 // bytes of seg that lie together, until all do
	off    uint32 // byte of seg, then of from, where it goes on
	gained bool
}

// reclaim compacts the segment that frees the most blocks, if the shard's dead bytes exceed
// 1/share of its live bytes.
func (s *shard) reclaim(share int64) bool {
	id := s.mostWasteful(share)
	return id != 0 && s.compact(id)
}

// mostWasteful returns the segment that reclaim compacts, 0 if there is none.
func (s *shard) mostWasteful(share int64) (best uint32) {
	a := &s.e.arena
	if s.dead*share <= s.live || s.dead < int64(a.BlockBytes) {
		return 0
	}
	most := uint32(0)
	for id := range s.segs {
		g := &s.segs[id]
		if g.blocks == 0 {
			continue
		}
		gain := g.blocks - uint32(max(1, a.BlocksFor(int(g.live))))
		if n := s.partner(g); n != 0 {
			gain = max(gain, s.segs[n].blocks)
		}
		if gain > most {
			best, most = uint32(id), gain
		}
	}
	return best
}

// partner returns the segment after g if all its records fit into g, else 0. An open segment
// does not qualify.
func (s *shard) partner(g *segment) uint32 {
	n := g.newer
	if n == 0 {
		return 0
	}
	y := &s.segs[n]
	if y.lane != g.lane || s.open[y.queue][y.lane] == n || int(g.live+y.live) > int(g.blocks)<<s.e.arena.BlockShift {
		return 0
	}
	return n
}

// compact slides the records of a segment together, fills it up from those that
// follow it in the queue, and gives back what became empty: segments behind it,
// or its own last blocks. All keep their places in the queue.
func (s *shard) compact(id uint32) bool {
	s.startCompaction(id)
	for {
		if done, gained := s.compactSome(unbounded, unbounded); done {
			return gained
		}
	}
}

// compactionDue reports whether a compaction is under way, and starts one if it is worth it.
func (s *shard) compactionDue(share int64) bool {
	if s.compacting.seg == 0 {
		if id := s.mostWasteful(share); id != 0 {
			s.startCompaction(id)
		}
	}
	return s.compacting.seg != 0
}

func (s *shard) startCompaction(id uint32) {
	s.closeSegment(id)
	s.compacting = compaction{seg: id}
}

// compactSome goes on with the compaction: it moves and looks at so many records
// at most.
func (s *shard) compactSome(moves, looks int) (done, gained bool) {
	c := &s.compacting
	g := &s.segs[c.seg]
	if s.walkSeg == c.seg {
		s.walkSeg, g.soonest = 0, min(g.soonest, s.walkSoonest)
	}
	if !c.slid {
		if !s.slideSome(c, g, moves, looks) {
			return false, false
		}
		if c.kept == 0 {
			s.freeSegment(c.seg)
			return true, true
		}
		c.slid = true
		if moves < unbounded {
			return false, false
		}
	}
	for moves > 0 && looks > 0 {
		if c.from == 0 {
			c.from, c.off = s.partner(g), 0
		}
		if c.from == 0 || !s.drainSome(c, g, &moves, &looks) {
			gained = c.gained || s.trimSegment(g)
			*c = compaction{}
			return true, gained
		}
	}
	return false, false
}

// slideSome moves records to the front and says whether all lie there.
func (s *shard) slideSome(c *compaction, g *segment, moves, looks int) bool {
	a := &s.e.arena
	c.off, _ = s.someRecords(g, c.off, looks, func(l loc, r record) bool {
		size := uint32(a.sizeOf(r))
		if s.slide(g, l, c.kept, size) {
			moves--
		}
		c.kept += size
		return moves > 0
	})
	return s.endSlide(g, c.kept, c.off)
}

// drainSome moves records of one segment behind those of the other, and frees it
// when it is empty: then from is 0. It says whether all had room.
func (s *shard) drainSome(c *compaction, g *segment, moves, looks *int) (fits bool) {
	a := &s.e.arena
	f := &s.segs[c.from]
	fits = true
	off, n := s.someRecords(f, c.off, *looks, func(l loc, r record) bool {
		size := a.sizeOf(r)
		fits = int(g.size)+size <= int(g.blocks)<<a.BlockShift
		if !fits {
			return false // some of g died since, and their bytes are no room
		}
		g.proven = g.proven || f.proven
		g.examined = g.examined && f.examined
		g.passedOver = g.passedOver || f.passedOver
		s.transfer(f, g, l, r, size)
		*moves--
		return *moves > 0
	})
	*looks -= n
	c.off = off
	if fits && off >= f.size {
		id := c.from
		c.from, c.gained = 0, true
		s.freeSegment(id)
	}
	return fits
}

// trimSegment frees the unused blocks at the end of a segment, and reports whether it had any.
func (s *shard) trimSegment(g *segment) bool {
	need := uint32(max(1, s.e.arena.BlocksFor(int(g.size))))
	unused := g.blocks - need
	if unused > 0 {
		s.e.free(g.start+need, int(unused))
		s.queues[g.queue].bytes -= int64(unused) << s.e.arena.BlockShift
		s.queues[g.queue].blocks[g.lane] -= unused
		g.blocks = need
	}
	return unused > 0
}

// compactHold does one hold of the sweep's compaction and reports whether there is more to do.
// first marks the shard's first hold in this sweep.
func (s *shard) compactHold(first bool) (on bool) {
	if first {
		s.compacted = 0
	}
	if !s.compactionDue(s.sweepShare()) {
		return false
	}
	done, gained := s.compactSome(holdRecords, holdLooks)
	if !done {
		return true
	}
	s.compacted++
	return gained && s.compacted < maxCompactions
}

// sweepShare is the share at which the sweep compacts: the fuller the engine, the earlier.
func (s *shard) sweepShare() int64 {
	switch used, limit := s.e.used.Load(), s.e.ceiling.Load(); {
	case used > limit/100*tightFrom:
		return fullShare
	case used > limit/100*tidyFrom:
		return tidyShare
	}
	return compactShare
}
