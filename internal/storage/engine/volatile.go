package engine

import "github.com/ringcache/ringcache/internal/storage/engine/internal/rank"

// The volatile policies are noeviction for keys without a deadline. The others
// leave when a writer needs their memory, segment by segment in the policy's order.

func volatilePolicy(name string, turn func(*shard, *segment) int64, verdict rank.Verdict) policy {
	p := policy{name: name, volatile: true, deadlines: true, verdict: verdict}
	p.cost = func(s *shard) int64 {
		_, at := s.nextVolatile(turn)
		return at
	}
	p.victim = func(s *shard) uint32 {
		id, _ := s.nextVolatile(turn)
		return id
	}

	return p
}

// The orders of segments.
func bySoonest(s *shard, g *segment) int64 { return s.rankOf(g, g.soonest) }
func byAge(_ *shard, g *segment) int64     { return int64(g.born) }
func byChance(s *shard, _ *segment) int64  { return int64(s.rand.next() >> 1) }

// nextVolatile returns the segment with deadlines whose turn is the lowest, and that
// turn; 0 if nothing can be evicted.
func (s *shard) nextVolatile(turn func(*shard, *segment) int64) (best uint32, at int64) {
	at = maxTime
	if s.vols == 0 {
		return 0, at
	}
	for id := range s.segs {
		g := &s.segs[id]
		if g.vols == 0 || g.queue >= policyQueues {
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

// shrinkVolatile evicts keys with a deadline until limit bytes are used or none is
// left. No shard lock may be held.
func (e *Engine) shrinkVolatile(limit int64) {
	ev := e.newEvictor(rights{entries: true})
	for found := true; found; {
		found = false
		for i := 0; i < len(e.shards) && e.used.Load() > limit && !e.closed.Load(); i++ {
			s := &e.shards[i]
			s.mu.Lock()
			s.fitBars(ev.now)
			found = ev.in(s) || found
			s.unlock()
			s.mu.yield()
		}

		if !found && e.used.Load() > limit && !e.closed.Load() {
			found = e.shrinkVault()
		}
	}
}
