package engine

import "runtime"

// The volatile policies are noeviction for keys without a deadline. The others
// leave when a writer needs their memory, segment by segment in the policy's order.

func volatilePolicy(name string, turn func(*shard, *segment) int64, verdict func(freq, from, round int) (int, bool)) policy {
	cost := func(s *shard) (int64, bool) {
		id, at := s.nextVolatile(turn)
		return at, id != 0
	}
	return policy{name: name, volatile: true, deadlines: true, turn: turn, cost: cost, victim: func(*shard) uint32 { return 0 }, verdict: verdict}
}

// The orders of segments.
func bySoonest(s *shard, g *segment) int64 { return s.rankOf(g, g.soonest) }
func byAge(_ *shard, g *segment) int64     { return int64(g.born) }
func byChance(s *shard, _ *segment) int64  { return int64(s.rand.next() >> 1) }

// volatileTries is how often a writer looks again at shards that were held, before
// it is refused.
const volatileTries = 256

// nextVolatile returns the segment with deadlines whose turn is the lowest, and that
// turn; 0 if nothing can be evicted.
func (s *shard) nextVolatile(turn func(*shard, *segment) int64) (best uint32, at int64) {
	if s.vols == 0 {
		return 0, 0
	}
	for id := range s.segs {
		g := &s.segs[id]
		if g.vols == 0 || g.queue == replicas {
			continue
		}
		if g.vols == 1 && s.replaced != 0 && s.segOf(s.replaced) == uint32(id) && s.e.arena.record(s.replaced).form() != formNone {
			continue // the running write replaces it
		}
		if own := turn(s, g); best == 0 || own < at {
			best, at = uint32(id), own
		}
	}
	return best, at
}

// evictVolatile evicts keys with a deadline from the shard, which is held, and says whether
// there were any. In the last round no key is read often enough to stay.
func (s *shard) evictVolatile(p *policy, now int64) bool {
	var strays strayRounds
	for round, before := 0, s.keys; round <= forceAll && s.keys == before; round++ {
		id, _ := s.nextVolatile(p.turn)
		if id == 0 {
			return false
		}
		if strays.excuses(&s.segs[id], round) {
			round--
		}
		s.evictSome(id, p, now, round, unbounded, unbounded)
	}
	return true
}

// makeVolatileRoom is makeRoom for a volatile policy.
func (s *shard) makeVolatileRoom(p *policy, now int64) bool {
	busy := false
	from := func(o *shard) (done bool) {
		if !s.borrow(o, func() { done = o.evictVolatile(p, now) }) {
			busy = true
		}
		return done
	}
	if o := s.cheaper(p); o != nil && from(o) || s.evictVolatile(p, now) {
		return true
	}
	for range volatileTries {
		busy = false
		for i := 1; i < len(s.e.shards); i++ {
			if from(&s.e.shards[(s.id+i)&int(s.e.mask)]) {
				return true
			}
		}
		if !busy {
			break
		}
		runtime.Gosched()
	}
	return false
}

// shrinkVolatile evicts keys with a deadline until limit bytes are used or none is
// left. No shard lock may be held.
func (e *Engine) shrinkVolatile(p *policy, limit int64) {
	for found := true; found; {
		found = false
		for i := 0; i < len(e.shards) && e.used.Load() > limit && !e.closed.Load(); i++ {
			s := &e.shards[i]
			s.mu.Lock()
			found = s.evictVolatile(p, e.now()) || found
			s.unlock()
			s.mu.yield()
		}
	}
}
