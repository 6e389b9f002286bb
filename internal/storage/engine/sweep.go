package engine

const (
	// sweepSample is how many entries with a deadline are a sample, and sweepWalk
	// how many records it passes on the way. A sample takes several holds.
	sweepSample = 4 * holdRecords
	sweepWalk   = 4 * holdLooks
	// sweepSteps is the most samples of one shard in one Sweep.
	sweepSteps = 16
	// maxExpiredByReads is how many expired entries reads remove on sight between two sweeps;
	// where more are met, the sweep will not be long in coming by, and reads leave
	// the work to it.
	maxExpiredByReads = 64
	// maxEra is how old an era may become: a short deadline reaches 2^32 ms
	// from the era's beginning, so half of that is left for new ones.
	maxEra = 1 << 31
)

// sweep is where the search for expired records stands.
type sweep struct {
	walkSeg     uint32 // segment; 0 = choose one
	walkOff     uint32
	walkSoonest int64 // soonest deadline met in this walk of it

	cur, last   sample // the running one and the one before it, of one Sweep
	samples     int    // that this Sweep has taken
	compacting  compaction
	compacted   int // segments in this Sweep
	evicting    evictCursor
	compressing compressCursor
	fruitless   int // segments that evictor.hold has begun since it last removed a record
	evictRound  int // what that count was when it began the current one
}

// sample is how many entries with a deadline were seen, of those how many had
// expired, and how many records were passed.
type sample struct{ seen, gone, passed int }

// expiryDeferred says whether reads leave expired entries that they meet to the sweep.
func (e *Engine) expiryDeferred() bool {
	return e.hasSweeper && e.expiredByReads.Load() >= maxExpiredByReads
}

// Sweep does one round of the sweeper's work, for an engine with NoBackground. It removes
// expired entries, sampling a shard again while more than a quarter of a sample has expired,
// and then compacts. more says that it stopped at sweepSteps and should be called again.
func (e *Engine) Sweep() (removed int, more bool) { return e.sweepAll(nil) }

func (e *Engine) sweepAll(p *pacer) (removed int, more bool) {
	if e.assemblies.Load() > 0 {
		e.dropAssemblies(e.now() - assemblyTimeout)
	}
	e.inTurns(p, func(s *shard, now int64, first bool) bool {
		gone, on := s.sweepHold(now, first)
		removed += gone
		if on && s.samples == sweepSteps {
			more, on = true, false
		}
		return on
	})
	e.inTurns(p, func(s *shard, _ int64, first bool) bool { return s.compactHold(first) })
	return removed, more
}

// sweepHold is one hold of a sweep, and says whether it goes on; first is the
// first one of the shard.
func (s *shard) sweepHold(now int64, first bool) (gone int, on bool) {
	if first {
		s.cur, s.last, s.samples = sample{}, sample{}, 0
	}
	gone, end := s.sweepSome(now)
	if !end && s.cur.seen < sweepSample && s.cur.passed < sweepWalk {
		return gone, true
	}
	// Two samples together: the share in one alone is off too often.
	on = (s.last.gone+s.cur.gone)*4 > s.last.seen+s.cur.seen
	s.last, s.cur = s.cur, sample{}
	s.samples++
	return gone, on || !end && s.samples < s.e.leastSamples()
}

// leastSamples makes up for shards that are larger than usual, so that a sweep covers as much.
func (e *Engine) leastSamples() int {
	if len(e.shards) < plentyShards || !e.large() {
		return 1
	}
	return int(min(e.limit.Load()/shardBytes, DefaultShards)) / len(e.shards)
}

// sweepSome examines a part of the running sample; end says that nothing is left
// to examine. The shard lock is held.
func (s *shard) sweepSome(now int64) (gone int, end bool) {
	for seen, looks := 0, 0; seen < holdRecords && looks < holdLooks; {
		if s.walkSeg == 0 {
			s.walkSeg = s.nextExpiring(now)
			if s.walkSeg == 0 {
				return gone, true
			}
			s.walkOff, s.walkSoonest = 0, maxTime
		}
		id := s.walkSeg
		g := &s.segs[id]
		off, n := s.someRecords(g, s.walkOff, holdLooks-looks, func(l loc, r record) bool {
			s.cur.passed++
			if r.form() != formNone {
				seen++
				s.cur.seen++
				n := s.sweepRecord(l, r, now)
				s.cur.gone += n
				gone += n
			}
			return seen < holdRecords
		})
		looks += n
		if s.walkSeg != id {
			continue // it went with its last record
		}
		s.walkOff = off
		if off >= g.size {
			g.soonest = s.walkSoonest
			s.walkSeg = 0
		}
	}
	return gone, false
}

func (s *shard) sweepRecord(l loc, r record, now int64) int {
	d := s.deadline(r)
	if !expired(d, now) {
		s.walkSoonest = min(s.walkSoonest, d)
		return 0
	}
	s.remove(r.slot(), s.hashOf(r), l, EventExpire)
	return 1
}

// nextExpiring returns the segment whose first deadline passed the longest ago;
// 0 if there is none. A walk to its end brings that deadline up to date, so
// none is passed over for ever.
func (d *data) nextExpiring(now int64) (best uint32) {
	if d.vols == 0 || now <= d.soonest {
		return 0
	}

	d.soonest = maxTime
	for id := range d.segs {
		if g := &d.segs[id]; g.vols > 0 && g.soonest < d.soonest {
			best = uint32(id)
			d.soonest = g.soonest
		}
	}
	if now <= d.soonest {
		return 0
	}

	return best
}

// expireAll removes every expired entry of the shard. No other record moves:
// values that the hold has lent stay where they are.
func (s *shard) expireAll(now int64) {
	for id := range s.segs {
		if g := &s.segs[id]; g.vols > 0 && g.soonest < now {
			s.eachRecord(g, 0, func(l loc, r record) bool {
				if r.form() != formNone {
					s.sweepRecord(l, r, now)
				}
				return true
			})
		}
	}
}
