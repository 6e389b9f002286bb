package engine

import (
	"fmt"
	"math"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// With Options.ReplicaShare, a full engine keeps the copies of hot keys.
//
// Goal: copies and served entries never compete. Whoever needs memory takes it from copies while
// they exceed their share, and otherwise by the policy. So this works alike under every policy.
//
// Copies have a queue of their own, from which no policy picks victims. Their segments are judged in
// turn, as by the hand of a clock. Hot copies stay (replica_bar.go), and the others go. A new copy
// enters just behind the hand, so it has a whole turn in which to be read.
//
// Invariants:
//   - The queue of copies has no other entries. When a slot's copies become ordinary entries, the
//     shard's whole queue joins the main one. Sorting its records would need memory and time.
//   - Every segment with a copy has segment.judged set. So the hand also finds the strays, which
//     are the copies that were carried into the main queue. Evictions bring them back.
//   - A writer that finds nothing else to evict takes copies (evictor.lastResort), so it never waits
//     for memory that they hold.

const (
	// trimRecords is how many records one eviction of copies looks at, at most. If all were hot, those
	// of the next segment go all the same. That bounds a write. A segment counts as segmentCost more.
	trimRecords = 64 << 10
	segmentCost = 64
	// trimSegments is after how many segments it is content with evictions that have freed no block.
	trimSegments = 32
	// strayShare is fullShare for the holes that strays leave, which the policy would be slow to come to.
	strayShare = 64
	// onlySparedStamp is the published age of a shard that has nothing but copies and sheltered keys.
	onlySparedStamp = emptyStamp - 1
)

// replicaTotals is what the engine knows of the copies in all shards.
type replicaTotals struct {
	bytes     atomic.Int64 // their charges
	trimmedAt atomic.Int64 // ms: when they last had to make room
	evictions atomic.Int64 // see EvictedReplicas
	evictedAt atomic.Int64 // the same
	survey    replicaSurvey
	mirror    mirror
}

// KeepsReplicas reports whether copies have a share of the memory.
func (e *Engine) KeepsReplicas() bool { return e.replicaShare > 0 }

// replicaLimit is the share in bytes.
func (e *Engine) replicaLimit() int64 { return int64(float64(e.ceiling.Load()) * e.replicaShare) }

// replicasExceed reports whether there are copies that go before any other entry.
func (e *Engine) replicasExceed() bool {
	if e.KeepsReplicas() {
		return e.replicas.bytes.Load() > e.shareLeft()
	}

	return e.hasReplicas.Load() > 0
}

// chargeSlot adds to the bytes of a slot.
func (s *shard) chargeSlot(st *slotState, bytes int64) {
	standIns := st.standInBytes()
	st.bytes += bytes
	if st.replica {
		s.chargeReplicas(bytes)
	} else if st.promoted != 0 {
		s.e.absence.standIns.Add(st.standInBytes() - standIns)
	}
}

func (s *shard) chargeReplicas(bytes int64) {
	s.replicaBytes += bytes
	s.e.replicas.bytes.Add(bytes)
}

// putBehindHand makes a segment with copies the last to be judged.
func (s *shard) putBehindHand(g *segment) {
	g.judged = s.e.births.Load()
	if s.nextJudged.Load() == 0 {
		s.nextJudged.Store(g.judged)
	}
}

// leaveShare refuses a client's write that would take memory from the share, once copies have needed
// it. It is for policies under which they could not get it back: they would lose some for good each
// time that they make room for each other.
func (s *shard) leaveShare(n int64) error {
	e := s.e
	p := e.policy.Load()
	if p.evicts || e.replicas.trimmedAt.Load() == 0 || e.hasReplicas.Load() == 0 {
		return nil
	}

	intrudes := func() bool {
		unused := e.replicaLimit() - e.replicas.bytes.Load()
		return unused > 0 && e.used.Load()+n+unused > e.ceiling.Load()
	}
	if !intrudes() {
		return nil
	}

	now := e.now()
	if s.makeRoom(rights{entries: true}, n) {
		return nil
	}
	s.tidy(n+e.replicaLimit()-e.replicas.bytes.Load(), now)
	if !intrudes() || s.raidVault(rights{entries: true}, &waiter{e: e}) {
		return nil
	}

	return fmt.Errorf("%d of %d bytes are used, %d are for copies and the policy is %s: %w",
		e.used.Load(), e.limit.Load(), e.replicaLimit(), p.name, errs.ErrNoMemory)
}

// yieldReplicas evicts some copies even within their share. No shard lock may be held.
func (e *Engine) yieldReplicas() bool {
	if !e.KeepsReplicas() {
		return false
	}

	s := &e.shards[e.pick(len(e.shards))]
	s.mu.Lock()
	defer s.unlock()
	return s.trimReplicas(e.now())
}

// trimReplicas evicts cold copies until a block is free, and reports whether it got any closer to
// that. The shard lock is held.
func (s *shard) trimReplicas(now int64) (gained bool) {
	e := s.e
	e.replicas.trimmedAt.Store(now)
	bar := s.replicaBar(now)

	freed := false
	looked := 0
	judge := func(o *shard) {
		keys := o.keys
		bytes := e.arenaOf(o)
		looked += o.judgeNext(bar, now) + segmentCost
		freed = e.arenaOf(o) < bytes
		gained = gained || freed || o.keys < keys
	}

	for round := 0; !freed && looked < trimRecords && (!gained || round < trimSegments); round++ {
		if !s.atHand(judge) {
			return gained
		}
	}
	if !gained {
		bar = 0
		s.atHand(judge)
	}

	return gained
}

// atHand calls work for the shard whose copies have waited longest to be judged, or for another with
// copies if that one is busy. It returns false if there is none.
func (s *shard) atHand(work func(o *shard)) bool {
	shards := s.e.shards
	first := 0
	least := uint64(math.MaxUint64)
	for i := range shards {
		if judged := shards[i].nextJudged.Load(); judged != 0 && judged < least {
			first = i
			least = judged
		}
	}

	for i := range shards {
		o := &shards[(first+i)&int(s.e.mask)]
		if o.nextJudged.Load() != 0 && s.within(o, func() { work(o) }) {
			return true
		}
	}

	return false
}

// within is borrow for a shard that may be s itself.
func (s *shard) within(o *shard, work func()) bool {
	if o != s {
		return s.borrow(o, work)
	}

	work()
	return true
}

// nextToJudge returns the segment whose copies have waited longest; 0 if there is none.
func (s *shard) nextToJudge() (next uint32, judged uint64) {
	for id := range s.segs {
		if own := s.segs[id].judged; own != 0 && (next == 0 || own < judged) {
			next = uint32(id)
			judged = own
		}
	}

	return next, judged
}

// judgeNext moves the hand over one segment. If the one that the shard had published has gone or was
// written to since, it only publishes the next: another shard's may be older.
func (s *shard) judgeNext(bar rank.Bar, now int64) (records int) {
	id, judged := s.nextToJudge()
	if id != 0 && (judged <= s.nextJudged.Load() || bar == 0) {
		records = int(s.segs[id].count)
		s.e.births.Add(1)
		if s.segs[id].queue == replicas {
			s.judgeReplicas(id, bar, now)
		} else {
			s.judgeStrays(id, bar, now)
		}
		_, judged = s.nextToJudge()
	}

	s.nextJudged.Store(judged)
	return records
}

// judgeReplicas evicts the cold copies of a segment in their queue, and closes its holes.
func (s *shard) judgeReplicas(id uint32, bar rank.Bar, now int64) {
	g := &s.segs[id]
	s.putBehindHand(g)

	intact := g.count > 0 && g.live == g.size
	s.eachRecord(g, 0, func(_ loc, r record) bool {
		intact = intact && (bar.Admits(s.heatOfReplica(r), rank.GradeStep-1) || s.promised(r))
		return intact
	})
	if intact {
		return
	}

	ev := evictor{policy: &policy{}, now: now, keeps: func(r record) bool { return s.isHotReplica(r, bar) }}
	ev.empty(s, id, unbounded, unbounded)
}

// judgeStrays evicts the cold copies of a segment that has other entries too. Those keep their place
// in the policy's order.
func (s *shard) judgeStrays(id uint32, bar rank.Bar, now int64) {
	g := &s.segs[id]
	g.judged = 0

	mixed := false
	s.working = id
	s.eachRecord(g, 0, func(l loc, r record) bool {
		switch {
		case !s.slot(r.slot()).replica:
			mixed = true
		case l == s.replaced || s.isHotReplica(r, bar):
			s.putBehindHand(g)
		default:
			s.expel(l, r, expired(s.deadline(r), now), replicas)
		}
		return true
	})
	s.working = 0

	if g.count == 0 {
		s.freeSegment(id)
		return
	}
	if !mixed {
		s.unlinkSegment(id)
		s.pushNewest(id, replicas, int(g.lane))
	}
	s.reclaim(strayShare)
}
