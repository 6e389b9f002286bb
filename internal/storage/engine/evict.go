package engine

import (
	"fmt"
	"runtime"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// A write reserves memory before it takes it.
//
// Goal: the limit holds at every moment, and yet a write never fails while anything can be evicted.
// The difficulty is that a writer cannot release its shard while it looks for room, because its
// caller's command must be atomic, and that the memory it needs may lie in any other shard.
//
// A writer (prepare) copies its key and value, which may be borrowed from a record that will move.
// It reserves all that it lacks at once, by compare-and-swap on Engine.used. If that fails it
// evicts: from a clearly older shard, its own, or any other. If nothing is within reach, it adds
// its need to Engine.deficit and spins, and every unlock of a shard evicts to cover that. Then it
// checks again, since eviction may have taken a place that it counted on.
//
// Invariants:
//   - used counts every block that is taken or promised, and a reservation never raises it above
//     the ceiling.
//   - A writer takes a second lock only with TryLock, so there is no cycle of waiting.
//   - A writer that keeps pages from eviction (shard.retained) fails rather than wait for them.
//   - Any other waiting writer holds no reservation, and its shard is empty. All memory therefore lies in
//     shards that are free, or whose holders will unlock and cover the deficit: the wait ends. A
//     Span keeps that true by lending the shards that it holds (borrow).
//   - Limit and policy are read anew in each round, so a write that can never fit ends with an error.
//   - The record that a write replaces is evicted last, so a refused write leaves the old value.
//
// Why not a fixed budget for each shard, with no sharing at all? One busy hash tag, or one value
// larger than a shard's part, would evict warm entries or be refused while other shards keep cold
// ones. And why not write first and evict afterwards? A burst of writers would overshoot the limit
// by as much as they are ahead of the evictor, which in a container ends the process.
//
// Who evicts:
//
//   - Usually the cleaner goroutine (cleanFor). Once the limit has been reached, it keeps a
//     little memory free, so that writers seldom wait.
//   - A writer that finds no free memory (reserve). If its own shard is empty and all others
//     are locked, their holders evict for it when they unlock (await, coverDeficit).
//   - Whoever lowers the limit (evictHold), in short holds.
//
// Entries that arrive from elsewhere make room by another rule: displace.go.
//
// All three drop replica entries first, down to their share (replica.go). Then makeRoom picks a shard, victim
// picks a segment in it, and evictSome empties that segment.

// olderSamples is how many other shards a writer compares its own with.
const olderSamples = 4

// reserve takes n bytes for a writer, evicting as much as that needs. least is the minimum
// that the entry needs. The shard lock is held.
func (s *shard) reserve(kind writeKind, n, least int64) error {
	e := s.e
	if kind == replicaWrite {
		return s.reserveForReplica(n)
	}
	if kind == expansion {
		return s.reserveToExpand(n)
	}
	if kind == gentleArrival {
		return s.reserveUnused(n)
	}
	if e.KeepsReplicas() && kind != forcedArrival {
		if err := s.leaveShare(n); err != nil {
			return err
		}
	}
	if e.tryReserve(n) {
		s.notifyCleaner()
		return nil
	}
	e.markLimitReached()
	now := e.now()
	if !e.policy.Load().evicts {
		s.tidy(n, now)
	}
	for !e.tryReserve(n) {
		if err := e.checkNeed(int(least >> e.arena.BlockShift)); err != nil {
			return err
		}
		if s.evictReplicas(now) {
			continue
		}
		if p := e.policy.Load(); p.volatile && s.makeVolatileRoom(p, now) {
			continue
		}
		p, err := e.checkPolicy()
		if err != nil {
			return err
		}
		if !s.makeRoom(p, now) && (!e.sparesAny() || !s.makeRoom(e.asLastResort(p), now)) {
			return s.await(n, least)
		}
	}
	s.notifyCleaner()
	return nil
}

// outrunsReplicas evicts replica entries that have no share until w has room for a segment of want
// blocks, and reports whether those within reach were too few. The write should then do with a short
// segment: a long one would cost several segments of served entries, of which it needs one at most.
func (s *shard) outrunsReplicas(w *write, want int) bool {
	e := s.e
	evictsByPolicy := w.kind != replicaWrite && w.kind != expansion && w.kind != gentleArrival
	if !evictsByPolicy || e.KeepsReplicas() || !e.replicasExceed() || !e.policy.Load().evicts {
		return false
	}

	for e.used.Load()+int64(s.needs(w, want))<<e.arena.BlockShift > e.ceiling.Load() {
		e.markLimitReached()
		if !s.evictReplicas(e.now()) {
			return true
		}
	}

	return false
}

// tryReserve takes n bytes if they fit under the ceiling. The second check closes a race:
// either enforceLimit sees these bytes, or they are given back here.
func (e *Engine) tryReserve(n int64) bool {
	for {
		used := e.used.Load()
		if used+n > e.ceiling.Load() {
			return false
		}
		if e.used.CompareAndSwap(used, used+n) {
			break
		}
	}
	if e.used.Load() > e.ceiling.Load() {
		e.used.Add(-n)
		return false
	}
	return true
}

func (e *Engine) checkPolicy() (*policy, error) {
	p := e.policy.Load()
	if !p.evicts {
		return nil, fmt.Errorf("%d of %d bytes are used and the policy is %s: %w",
			e.used.Load(), e.limit.Load(), p.name, errs.ErrNoMemory)
	}
	return p, nil
}

// cleanFor is the cleaner's job for a shard that has taken memory. It evicts what the writer
// would have evicted, only earlier.
func (e *Engine) cleanFor(s *shard) {
	for range cleanerSteps {
		p := e.policy.Load()
		if !p.evicts || e.closed.Load() || e.used.Load() <= e.ceiling.Load()-e.headroom() {
			return
		}
		s.mu.Lock()
		now := e.now()
		done := s.evictReplicas(now) || s.makeRoom(p, now)
		s.unlock()
		if !done {
			return
		}
	}
}

// makeRoom evicts one segment. It prefers another shard whose next victim is clearly worse
// than this shard's, if that shard's lock is free.
func (s *shard) makeRoom(p *policy, now int64) bool {
	var other *shard
	switch {
	case p.cost != nil:
		other = s.cheaper(p)
	case p.classed && s.evictLowerClass(p, now):
		return true
	default:
		other = s.older()
	}
	return other != nil && s.tryEvict(other, p, now) || s.evictSegment(p, now) || s.evictElsewhere(p, now)
}

// tryEvict is evictSegment in another shard, if that can be borrowed.
func (s *shard) tryEvict(o *shard, p *policy, now int64) (done bool) {
	s.borrow(o, func() { done = o.evictSegment(p, now) })
	return done
}

// older returns a sampled shard whose oldest segment is clearly older than this shard's. So a
// busy shard does not lose warm entries while others keep cold ones, and similar shards leave
// each other alone.
func (s *shard) older() *shard {
	bar := s.oldest.Load()
	if bar != emptyStamp {
		bar -= max(0, int64(s.e.births.Load())-bar) / 8
	}
	var best *shard
	for range olderSamples {
		o := &s.e.shards[s.rand.below(len(s.e.shards))]
		if stamp := o.oldest.Load(); o != s && stamp < bar {
			best, bar = o, stamp
		}
	}
	return best
}

// cheaper returns a sampled shard whose next victim costs less than this shard's.
func (s *shard) cheaper(p *policy) (best *shard) {
	low, any := p.cost(s)
	for range olderSamples {
		o := &s.e.shards[s.rand.below(len(s.e.shards))]
		if o == s || o.oldest.Load() == emptyStamp {
			continue
		}
		s.borrow(o, func() {
			if c, ok := p.cost(o); ok && (!any || c < low) {
				best, low, any = o, c, true
			}
		})
	}
	return best
}

// evictElsewhere evicts a segment of any other shard whose lock is free.
func (s *shard) evictElsewhere(p *policy, now int64) bool {
	first := s.rand.below(len(s.e.shards))
	for i := range s.e.shards {
		o := &s.e.shards[(first+i)&int(s.e.mask)]
		if o != s && o.oldest.Load() != emptyStamp && s.tryEvict(o, p, now) {
			return true
		}
	}
	return false
}

// await reserves n bytes for a writer whose shard is empty. It records them as a deficit, which
// the holders of other shards cover when they unlock. So it ends even if it never finds a free
// lock.
func (s *shard) await(n, least int64) error {
	e := s.e
	e.deficit.Add(n)
	defer e.deficit.Add(-n)
	retained := int64(0)
	defer func() { e.retained.Add(-retained) }()
	for !e.tryReserve(n) {
		was := retained
		retained = s.retained()
		if all := e.retained.Add(retained - was); retained > 0 && all+n > e.ceiling.Load() {
			return fmt.Errorf("collections that are being written take %d of %d bytes: %w", all, e.ceiling.Load(), errs.ErrNoMemory)
		}
		if e.closed.Load() {
			return errs.ErrClosed // Close may keep what others have
		}
		if err := e.checkNeed(int(least >> e.arena.BlockShift)); err != nil {
			return err
		}
		p, err := e.checkPolicy()
		if err != nil {
			return err
		}
		if !s.evictElsewhere(e.asLastResort(p), e.now()) {
			s.evictAssemblies()
			runtime.Gosched()
		}
	}
	return nil
}

// coverDeficit evicts from this shard what waiting writers need.
func (s *shard) coverDeficit() {
	e, p := s.e, s.e.policy.Load()
	if !p.evicts {
		return
	}
	now := e.now()
	for {
		deficit := e.deficit.Load()
		if deficit <= 0 || e.used.Load()+deficit <= e.ceiling.Load() {
			return
		}
		if !s.evictSegment(p, now) && !s.evictSegment(e.asLastResort(p), now) && !s.dropAssemblies(maxTime) {
			return
		}
	}
}

// evictSegment frees at least one block of this shard, by compaction or eviction, and reports
// whether it could. The shard lock is held.
func (s *shard) evictSegment(p *policy, now int64) bool {
	if s.reclaim(fullShare) {
		return true
	}
	before := s.e.arenaOf(s)
	var strays strayRounds
	for round := 0; ; round++ {
		id := s.victim(p, now)
		if id == 0 || round > forceAll+s.full && s.sparesLasting(p) {
			return false
		}
		if s.holdsOnlyReplaced(id) {
			if s.compact(id) {
				return true // of a long segment that one record is left of
			}
			id = s.oldestExcept(id)
			if (s.growing != nil || p.keepsReplaced) && s.holdsOnlyReplaced(id) {
				return false
			}
		}
		if strays.excuses(&s.segs[id], round) {
			round--
		}
		s.evictSome(id, p, now, round, unbounded, unbounded)
		if s.e.arenaOf(s) < before {
			return true
		}
	}
}

// victim returns the segment to evict next, 0 if there is none: one whose records have all
// expired, or else the policy's choice.
func (s *shard) victim(p *policy, now int64) uint32 {
	if s.sparesLasting(p) {
		return s.sparingVictim(p, now)
	}
	return s.anyVictim(p, now)
}

// anyVictim is victim without regard to lasting records.
func (s *shard) anyVictim(p *policy, now int64) uint32 {
	for id := 0; s.vols > 0 && id < len(s.segs); id++ {
		if g := &s.segs[id]; g.vols > 0 && g.vols == g.count && g.latest < now && !s.holdsOnlyReplaced(uint32(id)) {
			return uint32(id)
		}
	}
	if p.lastResort && oldestSegment(s) == 0 {
		return s.queues[replicas].oldest
	}
	return p.victim(s)
}

// holdsOnlyReplaced reports whether a segment contains nothing but the record that the current
// write replaces. Evicting it would free nothing.
func (s *shard) holdsOnlyReplaced(id uint32) bool {
	return s.replaced != 0 && s.segs[id].count == 1 && s.segOf(s.replaced) == id
}

// oldestExcept returns the oldest segment but id, or id if it is alone.
func (s *shard) oldestExcept(id uint32) uint32 {
	for q := range s.queues {
		for n := s.queues[q].oldest; n != 0; n = s.segs[n].newer {
			if n != id {
				return n
			}
		}
	}
	return id
}

// evictHold is evictSegment for a limit that was lowered: no writer waits for it, so it does
// one short hold of work. found says that there was work, more that its segment is unfinished.
func (s *shard) evictHold(p *policy, now int64) (found, more bool) {
	if !p.evicts {
		return false, false
	}
	id := s.evicting.seg
	if id == 0 {
		if s.compactionDue(fullShare) {
			done, _ := s.compactSome(holdRecords, holdLooks)
			return true, !done
		}
		id = s.victim(p, now)
		if id == 0 {
			return false, false
		}
		s.evictRound = s.fruitless
		s.fruitless++
	}
	keys := s.keys
	done := s.evictSome(id, p, now, s.evictRound, holdRecords, holdLooks)
	if s.keys < keys {
		s.fruitless = 0
	}
	return true, !done
}

// evictCursor is how far the eviction of a segment has come. Between two holds the segment
// is an ordinary one with a dead hole in it, so the cursor may be dropped at any time.
type evictCursor struct {
	seg  uint32 // 0 = no eviction is under way
	off  uint32 // the next record
	kept uint32 // bytes of survivors at the front
}

// evictSome is the evictor. It removes the records of a segment that have expired or that the
// policy rejects, and moves the survivors to the open segment of the main queue. When that is
// full they slide to the front of this segment instead, so eviction needs no memory. Copies
// with a share go to their own queue in the same way.
//
// It changes and looks at the given numbers of records at most, and reports whether the
// segment is done. round is how many segments in a row have freed nothing.
func (s *shard) evictSome(id uint32, p *policy, now int64, round, changes, looks int) (done bool) {
	g, c := &s.segs[id], evictCursor{seg: id}
	if s.evicting.seg == id {
		c = s.evicting
	}
	s.closeSegment(id)
	s.working, g.floor = id, 0
	from, own := int(g.queue), int(g.lane)
	sparing := s.sparesLasting(p)
	evictsReplaced := round > forceAll && s.growing == nil && !sparing && !p.keepsReplaced
	sparesCopies := g.judged != 0 && round < forceFrom && !p.lastResort
	onlyCopies := c.kept == 0 // stay here
	home := own               // the lane of the survivors that stay here
	c.off, _ = s.someRecords(g, c.off, looks, func(l loc, r record) bool {
		changes--
		gone := expired(s.deadline(r), now)
		lane, freq, stay := own, 0, false
		into := main
		if sparesCopies && s.slot(r.slot()).replica {
			into = replicas
		}
		lease := p.byDeadline && p.spares == nil && round < forceFrom && s.isLease(r)
		switch {
		case lease, sparing && r.lasting():
			freq, stay = r.freq(), true
		case p.spares != nil:
			freq, stay = r.freq(), p.spares(r)
		case into == replicas:
			freq = r.freq()
			stay = true
		case p.custom:
			lane, stay = s.ask(l, r, own, now, round)
		case p.volatile && r.form() == formNone:
			freq, stay = r.freq(), true
		default:
			freq, stay = p.verdict(r.freq(), from, round)
		}
		if (gone || !stay) && (l != s.replaced || evictsReplaced) {
			if r.paged() && home == own {
				changes = 0 // it may free all that is needed, and so may each of its neighbours
			}
			s.expel(l, r, gone, from)
			return changes > 0
		}
		r.setFreq(max(freq, 0))
		size := s.e.arena.sizeOf(r)
		// The segment can follow a demoted record into the class below only if no other
		// survivor is in it yet, and nobody can see it half done.
		if lane != own && home == own && (c.kept > 0 || looks != unbounded) && !s.hasSpace(main, lane, size) {
			lane = own
		}
		if s.hasSpace(into, lane, size) {
			s.reclass(l, r, lane)
			to := &s.segs[s.open[into][lane]]
			to.proven = into == main
			if lease {
				to.postponed = now + spareFor
			}
			s.transfer(g, to, l, r, size)
			return changes > 0
		}
		if c.kept == 0 {
			home = lane
		}
		if lease {
			g.postponed = now + spareFor
		}
		onlyCopies = onlyCopies && into == replicas
		s.reclass(l, r, home)
		s.slide(g, l, c.kept, uint32(size))
		c.kept += uint32(size)
		return changes > 0
	})
	s.working = 0
	switch {
	case g.count == 0:
		s.freeSegment(id)
	case !s.endSlide(g, c.kept, c.off):
		s.evicting = c
		return false
	default:
		into := main
		if onlyCopies {
			into = replicas
		}
		g.proven = into == main
		s.unlinkSegment(id)
		s.pushNewest(id, into, home)
		s.setOpen(into, home, id)
	}
	if p.probes {
		s.fitGhosts()
		s.fitShadow()
	}
	return true
}

// expel removes a record for the evictor. One that leaves the small queue alive leaves a ghost.
func (s *shard) expel(l loc, r record, expired bool, from int) {
	h, why := s.hashOf(r), EventEvict
	if expired {
		why = EventExpire
	} else if from == small || from == shelter {
		s.addGhost(h)
	}
	s.remove(r.slot(), h, l, why)
}
