package engine

import "github.com/ringcache/ringcache/eviction"

// classify asks for the class of a write.
func (s *shard) classify(w *write, now int64) (class int) {
	t := s.e.classes
	b := s.e.newBatch()
	defer s.e.freeBatch(b)
	defer t.caught()
	b.bytes = append(b.bytes[:0], w.key...) // a copy: the caller's key would have to be on the heap
	class = t.custom.Class(eviction.Write{Key: b.bytes, Size: w.plainSize(), Deadline: w.deadline, Now: now})
	return max(0, min(class, eviction.MaxClasses-1))
}

// caught ends a panic of the program's policy.
func (t *classTable) caught() {
	if recover() != nil {
		t.faults.Add(1)
	}
}

// score asks for the score of a segment.
func (s *shard) score(g *segment, now int64) (score int64) {
	t := s.e.classes
	info := eviction.Segment{
		Class: classOfLane(g.lane), Age: s.e.births.Load() - g.born, Entries: int(g.count), Bytes: s.heldBy(g),
		Volatile: int(g.vols), Now: now,
	}
	if g.vols > 0 {
		info.Soonest, info.Latest = g.soonest, g.latest
	}
	score = minTime
	defer t.caught()
	return t.custom.Score(info)
}

// byScore returns the segment with the lowest score.
func byScore(s *shard) uint32 {
	best, low := uint32(0), int64(maxTime)
	now := s.e.now()
	for id := range s.segs {
		g := &s.segs[id]
		if g.blocks == 0 || g.queue >= policyQueues || s.holdsOnlyReplaced(uint32(id)) {
			continue
		}
		if v := s.score(g, now); best == 0 || v < low || v == low && g.born < s.segs[best].born {
			best, low = uint32(id), v
		}
	}
	if best == 0 {
		return oldestSegment(s)
	}
	return best
}

// judge asks what becomes of a record.
func (s *shard) judge(l loc, r record, now int64, round int) (verdict eviction.Verdict) {
	t := s.e.classes
	defer t.caught()
	return t.custom.Judge(eviction.Record{
		Key: s.key(r), Size: s.sizeOfValue(r), Class: s.classAt(l), Reads: r.freq(), LastAccess: lastAccess(r, now),
		Deadline: s.deadline(r), Now: now, Pressure: round,
	})
}

// leastScore is the score of the segment to leave next.
func leastScore(s *shard) int64 {
	id := byScore(s)
	if id == 0 {
		return maxTime
	}
	return s.score(&s.segs[id], s.e.now())
}

// ask returns the lane in which a record stays, if it does.
func (s *shard) ask(l loc, r record, lane int, now int64, round int) (to int, stay bool) {
	if round >= forceAll {
		return lane, false
	}
	switch v := s.judge(l, r, now, round); {
	case v == eviction.Demote && lane >= buckets:
		return lane - buckets, true
	case v == eviction.Keep || v == eviction.Demote:
		return lane, true
	}
	return lane, false
}

// reclass counts a record in the class of the lane to which it is about to move.
func (s *shard) reclass(l loc, r record, lane int) {
	from, to := s.classAt(l), classOfLane(uint8(lane))
	if from == to {
		return
	}
	n := s.chargeOf(r)
	s.charge(from, -n)
	s.charge(to, n)
}
