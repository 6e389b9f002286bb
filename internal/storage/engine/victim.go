package engine

import "runtime"

// An evictor picks a shard (near), then segments in it (in, victim), and empties them (evict.go).

const (
	// olderSamples is how many other shards a writer compares its own with.
	olderSamples = 4
	// busyTries is how often a writer looks again at shards that were held, before a volatile policy refuses it.
	busyTries = 256

	// The time of a write is bounded, whatever is hot: from a pressure of forceFrom on only the hottest
	// records survive, and from forceAll on none. It rises by one with every pressureWork records that were
	// moved without freeing a block. Large ones count for several.
	forceFrom    = 8
	forceAll     = 16
	pressureWork = 2048
)

// evictor is one attempt to free memory by the policy.
type evictor struct {
	*policy
	rights
	now        int64
	lastResort bool // it evicts spared records like others, and copies within their share

	breaksPromises bool // see raidVault
	metBusy        bool // near has had to leave a shard out

	// keeps takes the place of the policy's verdict: a record for which it returns true stays with its reads.
	keeps func(r record) bool

	work     int // records moved since the last gain
	pressure int
	searched int // segments that next has looked at since then
}

func (e *Engine) newEvictor(may rights) evictor {
	return evictor{policy: e.policy.Load(), rights: may, now: e.now()}
}

// press sets the pressure after so many segments without gain.
func (ev *evictor) press(s *shard, rounds int) {
	// A few turns use up all reads. Whatever is left then would stay for ever.
	ev.pressure = max(ev.work/pressureWork, rounds-(maxFreq+1)*s.full)
	if ev.custom {
		ev.pressure = rounds // see eviction.Record
	}
}

// near frees a block for a holder of s. It prefers another shard whose next victim is clearly worse
// than this shard's, if that shard's lock is free.
func (ev *evictor) near(s *shard) bool {
	if !ev.evicts && !ev.volatile {
		return s.reclaim(fullShare)
	}

	busy := false
	from := func(o *shard) (done bool) {
		if o != nil && o != s && o.oldest.Load() != emptyStamp && !s.borrow(o, func() { done = ev.in(o) }) {
			busy = true
			ev.metBusy = true
		}
		return done
	}

	if from(ev.worseThan(s)) || ev.in(s) {
		return true
	}

	for range busyTries {
		busy = false
		ev.metBusy = false
		first := s.rand.below(len(s.e.shards))
		for i := range s.e.shards {
			if from(&s.e.shards[(first+i)&int(s.e.mask)]) {
				return true
			}
		}

		if !busy || !ev.volatile {
			break
		}
		runtime.Gosched()
	}

	return false
}

// worseThan returns a sampled shard whose next victim costs less than that of s, or is clearly older. So a
// busy shard does not lose warm entries while others keep cold ones, and similar shards leave
// each other alone.
func (ev *evictor) worseThan(s *shard) (worst *shard) {
	least := s.oldest.Load()
	if ev.cost != nil {
		least = ev.cost(s)
	} else if least != emptyStamp {
		least -= max(0, int64(s.e.births.Load())-least) / 8
	}

	for range olderSamples {
		o := &s.e.shards[s.rand.below(len(s.e.shards))]
		cost := o.oldest.Load()
		if o == s || cost == emptyStamp || (ev.cost != nil && !s.borrow(o, func() { cost = ev.cost(o) })) {
			continue
		}
		if cost < least {
			worst = o
			least = cost
		}
	}

	return worst
}

// in frees a block of a shard that is held, by compaction or eviction, and reports whether it could.
// A patient evictor is content with having come closer to that.
func (ev *evictor) in(s *shard) bool {
	if s.reclaim(fullShare) {
		return true
	}

	before := s.e.arenaOf(s)
	ev.work = 0
	ev.searched = 0
	for round := 0; s.e.arenaOf(s) >= before; round++ {
		ev.press(s, round)
		if ev.patient && ev.pressure >= forceFrom && !ev.custom {
			break
		}

		id := ev.next(s)
		if id == 0 || round > 2*forceAll+(maxFreq+2)*s.full {
			return false
		}
		if s.holdsOnlyReplaced(id) {
			if s.compact(id) {
				return true // of a long segment that one record is left of
			}
			id = s.oldestExcept(id)
			if (s.growing != nil || !ev.insists) && s.holdsOnlyReplaced(id) {
				return false
			}
		}

		ev.empty(s, id, unbounded, unbounded)
	}

	return true
}

// next returns the segment to evict next, 0 if there is none. Segments that have only spared records
// become the newest on the way, without a look at those. One attempt goes round the shard once at most.
func (ev *evictor) next(s *shard) uint32 {
	if id := s.expiredSegment(ev.now); id != 0 {
		return id
	}
	if id := s.lapsedSegment(); id != 0 {
		return id
	}
	if id := s.queues[vault].oldest; id != 0 && ev.breaksPromises {
		return id
	}
	if !ev.sparesIn(s) {
		return ev.pick(s)
	}

	for s.keys > s.lastingKeys {
		// Between the spared records there may be only minor families, which outlast many turns.
		ev.searched++
		if ev.searched > s.full {
			s.respite = respiteVictims
			break
		}

		id := ev.pick(s)
		if novices := &s.queues[small]; s.respite > 0 && novices.oldest != novices.newest {
			s.respite--
			id = novices.oldest
		}
		if id == 0 {
			break
		}

		g := &s.segs[id]
		if g.count == 0 || g.lasting < g.count {
			return id
		}

		s.renew(id)
	}

	return s.oldestMixed()
}

// expiredSegment returns a segment whose records have all expired, or 0.
func (s *shard) expiredSegment(now int64) uint32 {
	for id := 0; s.vols > 0 && id < len(s.segs); id++ {
		if g := &s.segs[id]; g.vols > 0 && g.vols == g.count && g.latest < now && !s.holdsOnlyReplaced(uint32(id)) {
			return uint32(id)
		}
	}

	return 0
}

// pick returns the policy's choice.
func (ev *evictor) pick(s *shard) uint32 {
	if ev.lastResort && oldestSegment(s) == 0 {
		return s.queues[replicas].oldest
	}

	return ev.victim(s)
}

// sparesIn reports whether the shard has lasting records that must be left alone.
func (ev *evictor) sparesIn(s *shard) bool {
	return s.lastingKeys > 0 && !ev.lastResort && ev.keeps == nil && ev.evicts && s.e.sparesLasting(ev.policy)
}

// holdsOnlyReplaced reports whether a segment contains nothing but the record that the current
// write replaces. Evicting it would free nothing.
func (s *shard) holdsOnlyReplaced(id uint32) bool {
	return s.replaced != 0 && s.segs[id].count == 1 && s.segOf(s.replaced) == id
}

// oldestExcept returns the oldest segment outside the vault but id, or id if it is alone.
func (s *shard) oldestExcept(id uint32) uint32 {
	for q := range vault {
		for n := s.queues[q].oldest; n != 0; n = s.segs[n].newer {
			if n != id {
				return n
			}
		}
	}
	return id
}

// hold is in for a limit that was lowered: no writer waits for it, so it does
// one short hold of work. found says that there was work, more that its segment is unfinished.
func (ev *evictor) hold(s *shard) (found, more bool) {
	id := s.evicting.seg
	if id == 0 {
		if s.compactionDue(fullShare) {
			done, _ := s.compactSome(holdRecords, holdLooks)
			return true, !done
		}
		s.fitBars(ev.now)
		ev.searched = 0
		id = ev.next(s)
		if id == 0 {
			return false, false
		}
		s.evictRound = s.fruitless
		s.fruitless++
	}

	keys := s.keys
	ev.work = 0
	ev.press(s, s.evictRound)
	done := ev.empty(s, id, holdRecords, holdLooks)
	if s.keys < keys {
		s.fruitless = 0
	}

	return true, !done
}
