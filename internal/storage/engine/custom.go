package engine

import "github.com/ringcache/ringcache/eviction"

// classify asks for the class of a write.
func (s *shard) classify(w *write, now int64) int {
	b := s.e.newBatch()
	defer s.e.freeBatch(b)
	b.bytes = append(b.bytes[:0], w.key...) // a copy: the caller's key would have to be on the heap
	return s.e.classes.custom.Class(&eviction.Write{Key: b.bytes, Size: w.plainSize(), Deadline: w.deadline, Now: now})
}

// segment returns the part of a segment's description that is the same for all. One choice among segments
// must use one such part, or a class could cross its quota halfway through.
func (t *classTable) segment(e *Engine) eviction.Segment {
	limit := min(e.limit.Load(), e.arena.Reach()) // not the ceiling, which buffers lower for a moment
	g := eviction.Segment{Now: e.now(), MaxBytes: limit - int64(float64(limit)*e.replicaShare)}

	keepsPlace := g.Now < e.absence.until.Load()
	for class := range g.ClassBytes {
		g.ClassBytes[class] = t.use[class].ownBytes(keepsPlace)
	}

	return g
}

// describe fills in the rest.
func (s *shard) describe(d *eviction.Segment, g *segment) {
	d.Class = classOfLane(g.lane)
	d.Age = s.e.births.Load() - g.born
	d.Entries = int(g.count)
	d.Bytes = s.heldBy(g)
	d.Volatile = int(g.vols)

	d.Soonest = 0
	d.Latest = 0
	if g.vols > 0 {
		d.Soonest = g.soonest
		d.Latest = g.latest
	}
}

// describeRecord returns a record as a policy sees it.
func (s *shard) describeRecord(r record, class int, now int64) eviction.Record {
	return eviction.Record{
		Key: s.key(r), Size: s.sizeOfValue(r), Class: class, Reads: r.freq(), LastAccess: lastAccess(r, now),
		Deadline: s.deadline(r), Now: now,
	}
}

// lowestScored returns the segment with the lowest score, or 0. It uses d for their descriptions.
func (s *shard) lowestScored(d *eviction.Segment, withEntries bool) (best uint32, low int64) {
	low = maxTime
	for id := range s.segs {
		g := &s.segs[id]
		if g.blocks == 0 || (withEntries && g.count == 0) || g.queue >= policyQueues || s.holdsOnlyReplaced(uint32(id)) {
			continue
		}

		s.describe(d, g)
		if v := s.e.classes.custom.Score(d); best == 0 || v < low || (v == low && g.born < s.segs[best].born) {
			best = uint32(id)
			low = v
		}
	}

	return best, low
}

// byScore returns the segment with the lowest score.
func byScore(s *shard) uint32 {
	d := s.e.classes.segment(s.e)
	if best, _ := s.lowestScored(&d, false); best != 0 {
		return best
	}

	return oldestSegment(s)
}

// leastScore is the lowest score of a segment.
func leastScore(s *shard) int64 {
	d := s.e.classes.segment(s.e)
	_, low := s.lowestScored(&d, false)

	return low
}

// ask returns the lane in which a record stays, if it does.
func (s *shard) ask(l loc, r record, lane int, now int64, round int) (to int, stay bool) {
	if round >= forceAll {
		return lane, false
	}
	entry := s.describeRecord(r, s.classAt(l), now)
	entry.Pressure = round
	switch v := s.e.classes.custom.Judge(&entry); {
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
	s.charge(r.slot(), from, -n)
	s.charge(r.slot(), to, n)
}
