package engine

import (
	"math"
	"sync/atomic"
	"time"
)

// When a member is away, its copies here become served entries, the stand-ins. If their part of the share were
// filled with other copies, a full node would evict as many of its own entries, which exist nowhere else. And
// the member is usually back soon, whether it has crashed, fallen silent or saved. So it keeps its place: copies
// get only the memory that the other copies had before, and the hottest keys compete for that.

const (
	// PlaceFor is how long an absent member keeps its place by default.
	PlaceFor = 2 * time.Minute
	// lazyFor is for how many ms rows get no new copies after a member has saved. Owners hear of its end with a heartbeat.
	lazyFor = 20_000
	// slackPart is the part of the memory, as a divisor, that the holes and arrivals of a takeover may need.
	slackPart = 8
)

// absence is what the engine knows of absent members. The latest word counts for all of them.
type absence struct {
	// standIns is the sum of slotState.standInBytes. It matters only before until.
	standIns atomic.Int64
	// room is what copies had, or could have had without an eviction, before the first of them stood in.
	room atomic.Int64
	// until is when the place is given up, in ms.
	until atomic.Int64
	// crashUntil is until of the latest member that has not saved.
	crashUntil atomic.Int64
	// lazyUntil is the time before which rows get no refill even if there is room, in ms.
	lazyUntil atomic.Int64
	// holes is how many bytes of dropped slots closeHolesOfDrops may still try to free.
	holes atomic.Int64
	// leaving says that this node is the one to go, and is final.
	leaving atomic.Bool
}

// KeepPlace says that a member is away from now on.
func (e *Engine) KeepPlace() {
	e.absence.until.Store(e.now() + PlaceFor.Milliseconds())
	e.absence.crashUntil.Store(e.absence.until.Load())
}

// KeepPlaceOfSaved is KeepPlace for a member that has its entries in a warm file. It may be given more time than
// PlaceFor, but not beside a member that has crashed: the keys of that one would lack replicas for as long.
func (e *Engine) KeepPlaceOfSaved(within time.Duration) {
	a := &e.absence
	if a.standIns.Load() == 0 {
		a.crashUntil.Store(0)
	}
	if e.now() < a.crashUntil.Load() {
		within = 0
	}

	a.until.Store(e.now() + max(within, PlaceFor).Milliseconds())
	a.lazyUntil.Store(e.now() + lazyFor)
}

// KeepsPlace reports whether the time of the last KeepPlace is still running.
func (e *Engine) KeepsPlace() bool { return e.now() < e.absence.until.Load() }

// NoteLeaving says that this node drains. Its copies are about to end, so they displace no entry.
func (e *Engine) NoteLeaving() { e.absence.leaving.Store(true) }

// EndStandIns gives the share back for the slots that are to stay here.
func (e *Engine) EndStandIns(stays func(slot uint16) bool) {
	if e.absence.standIns.Load() == 0 {
		return
	}

	for slot := range uint16(Slots) {
		if stays(slot) {
			s, _ := e.hold(slot)
			s.setPromoted(slot, 0)
			s.unlock()
		}
	}
}

// standInBytes returns what stands in for members that keep their place.
func (e *Engine) standInBytes() int64 {
	bytes := e.absence.standIns.Load()
	if bytes == 0 || !e.KeepsPlace() {
		return 0
	}

	return bytes
}

// shareOfRows is the part of replicaLimit that refills of ordinary keys may fill. It can be negative.
func (e *Engine) shareOfRows() int64 {
	a := &e.absence
	share := e.replicaLimit()

	switch {
	case !e.Evicts(): // copies could not get their memory back
		return share
	case a.leaving.Load():
		return 0
	case !e.KeepsPlace():
		return share
	}

	if standIns := a.standIns.Load(); standIns > 0 {
		share = min(share, a.room.Load()) - standIns
	}

	return share - e.outside.Load() // what a move takes of the heap is at the cost of copies too
}

// shareLeft is how many bytes of copies a full engine keeps at present.
func (e *Engine) shareLeft() int64 {
	limit := e.replicaLimit()
	share := e.shareOfRows()
	if share < limit {
		share = max(share, e.leastShare())
	}

	// Memory outside lowers the share, but not the quotas in it. New copies still need a little room beside those.
	if outside := e.evictedForOutside(); outside > 0 {
		unlowered := limit + int64(float64(outside)*e.replicaShare)
		share = max(share, min(e.promisedBytes(true)+limit/8, unlowered))
	}

	return share
}

// evictedForOutside returns what entries have given up for memory outside, or 0 under a policy that would refuse writes instead.
func (e *Engine) evictedForOutside() int64 {
	if !e.Evicts() {
		return 0
	}

	return min(e.outside.Load(), e.limit.Load()/outsideShare)
}

// leastShare is for keys of a high class, and has a quarter of the share for new writes, logins and locks.
func (e *Engine) leastShare() int64 {
	limit := e.replicaLimit()

	return min(limit, e.promisedBytes(true)+limit/4)
}

// isLazy reports whether a member that has saved should be back before refills could be of use.
func (e *Engine) isLazy(now int64) bool {
	return now < e.absence.lazyUntil.Load() && e.absence.standIns.Load() > 0
}

// refillsWait reports whether even hot rows get no new copies.
func (s *shard) refillsWait(now int64) bool {
	e := s.e

	// Arrivals would take each block that copies free for a refill, which would then evict served entries.
	importing := s.windows > 0 && e.standInBytes() > 0

	return importing || e.absence.leaving.Load() || e.isLazy(now) || e.shareOfRows() < e.leastShare()
}

// closeHolesOfStandIns frees a block by compacting sooner than usual. The share does not count the holes that
// stand-ins and the copies among them leave, so the node's own entries would pay for those.
func (s *shard) closeHolesOfStandIns() bool {
	return s.e.standInBytes() > 0 && s.reclaim(strayShare)
}

// closeHolesOfDrops is the same for the copies that follow dropped slots, as after a member's restart. A refill
// goes slot by slot, so most holes lie in other shards. Each turn counts for a block: the holes of ordinary
// writes must not keep up this costly compaction.
func (s *shard) closeHolesOfDrops() bool {
	e := s.e
	if e.absence.holes.Load() <= 0 {
		return false
	}

	freed := false
	busy := false
	first := s.rand.below(len(e.shards))
	for i := 0; (i < len(e.shards)) && !freed; i++ {
		o := &e.shards[(first+i)&int(e.mask)]
		if !s.within(o, func() { freed = o.reclaim(strayShare) }) {
			busy = true
		}
	}

	if freed || busy {
		e.absence.holes.Add(-int64(e.arena.BlockBytes))
	} else {
		e.absence.holes.Store(0)
	}

	return freed
}

// beginStandIn notes that the copies of a slot become ordinary entries. They are still charged as copies.
func (s *shard) beginStandIn(slot uint16) {
	e := s.e
	st := s.slot(slot)
	if e.absence.standIns.Load() == 0 {
		e.absence.room.Store(e.replicas.bytes.Load() + max(e.Unused()-e.ceiling.Load()/slackPart, 0))
	}

	s.setPromoted(slot, uint32(min(st.bytes, math.MaxUint32)))
}

func (s *shard) setPromoted(slot uint16, bytes uint32) {
	st := s.slot(slot)
	before := st.standInBytes()
	st.promoted = bytes
	s.e.absence.standIns.Add(st.standInBytes() - before)
	s.recountGuests(slot)
}
