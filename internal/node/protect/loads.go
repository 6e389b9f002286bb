package protect

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

const (
	// maxLoads bounds the keys that are known to be loading, missing for good, or about to expire.
	maxLoads = 1 << 16
	// longestLoad is, in ms, after how long a store is no longer taken for the answer to a miss.
	longestLoad = 10_000
	// barrenFor is, in ms, for how long after its last miss a key is known to have no row.
	barrenFor = 60_000
)

// load is what is known of a key between a miss and its store. Its stripe's lock guards it.
//
// With D for the rule's collapse, it goes through these states:
//
//	loading   less than D since the first miss. Readers wait, but for one more after about D/2.
//	lapsed    D has passed, and only one reader has missed. The next miss begins anew.
//	barren    D has passed, and two or more have missed without a store. Nobody waits.
//
// With slow, a row that probably exists stays loading for that time, and one more reader goes every D.
// A delete ends any state.
type load struct {
	rule   *Rule
	slot   uint16
	db     dbkey.DB
	key    string // up to maxName bytes
	began  int64  // the first miss; 0: there was none
	seen   int64  // the last read
	misses int    // that were answered
	shared bool   // a second reader has wanted it, or it is refilled early

	latest      int64 // the last miss
	interrupted int64 // began, of a load that a delete has ended
	hadValue    bool  // when it began
	patient     bool  // slow applies
	hash        bool  // its reader expects one
	stalled     bool  // a reader has waited for it in vain

	contest   contest
	abandoned bool   // its loaders come back without a row
	round     *round // of its first miss
	lastRound *round // of its last further reader

	trail  trail
	storer Caller // of the last store
	doubt  doubt
	cut    cut

	awaited bool   // a reader was told to wait since the last store
	polled  uint64 // the order of the last reader that began to wait at a proxy
	settles int64  // until then, those who wait expect a further command of the fill

	tickets []*ticket   // the oldest first; some may be taken
	second  *time.Timer // see schedule

	// For early.
	deadline int64 // of the value whose reads are counted
	reads    int
	refilled bool // a reader was sent to refill that value
	checks   []check
}

// window is for how long, in ms, misses count as being about the same load.
func (r *Rule) window() int64 {
	if r.collapse > 0 {
		return r.collapse
	}
	return longestLoad
}

// secondAfter is when one more reader is let go, in ms. It must come after an ordinary load has ended,
// and should leave time for another.
func (r *Rule) secondAfter() int64 {
	return max(r.collapse/2, min(r.loadTime.Load()/16*3/2, r.collapse*7/8), 1)
}

// horizon is for how long, in ms, a miss may be answered by a store.
func (r *Rule) horizon() int64 { return max(longestLoad, r.collapse, r.slow, r.overtaken) }

// longestWait is for how long, in ms, a reader waits for the load.
func (l *load) longestWait() int64 {
	if l.patient {
		return max(l.rule.slow, l.rule.collapse)
	}
	return l.rule.collapse
}

// end is when the load is given up.
func (l *load) end() int64 { return l.began + max(l.longestWait(), l.rule.window()) }

func (l *load) barren(now int64) bool { return l.misses > 1 && now >= l.end() }

// nextMiss is when another reader is sent to the database.
func (l *load) nextMiss() int64 {
	switch {
	case l.misses < 2:
		return l.began + l.rule.secondAfter()
	case l.patient:
		return min(l.latest+l.rule.collapse, l.end())
	}
	return l.end()
}

// holds reports whether a reader who misses the key now should wait.
func (l *load) holds(now int64) bool { return l.began != 0 && !l.abandoned && now < l.nextMiss() }

// miss notes that a reader has been sent to the database. The stripe is locked.
func (s *Service) miss(l *load, id keyID, m moment) {
	r := l.rule
	l.closeContest(m.at)
	if l.began == 0 || (l.misses < 2 && m.at >= l.end()) {
		l.began = m.at
		l.misses = 0
		l.stalled = false
		l.abandoned = false
		l.contest = contest{}
		r.batches.began(l, m.by, m.at)
		l.hadValue = s.marks.Load().has(id, hadValue)
		l.patient = r.slow > 0 && (l.hadValue || r.databaseIsSlow(m.at))
	}
	if l.barren(m.at) {
		s.marks.Load().change(id, 0, hadValue)
	}

	l.misses++
	l.latest = m.at
	l.seen = m.at
	l.shared = l.shared || l.misses > 1
	l.trail.miss(m)
	r.misses.Add(1)
	s.schedule(l, m.at)
}

// open returns the load of a key, or nil if it has none and the table is full.
func (s *Service) open(st *stripe, r *Rule, at place) *load {
	l := st.loads[at.id]
	switch {
	case l != nil:
		l.follow(r)
	case s.loads.Load() >= maxLoads:
		r.overLimit.Add(1)
	default:
		if st.loads == nil {
			st.loads = map[keyID]*load{}
		}
		l = &load{rule: r, slot: at.slot, db: at.db, key: string(at.key[:min(len(at.key), maxName)])}
		st.loads[at.id] = l
		s.loads.Add(1)
	}
	return l
}

// follow puts a load under the rule that its key has now.
func (l *load) follow(r *Rule) {
	if l.rule.batches != r.batches {
		l.round = nil // another lock guards it
	}

	l.rule = r
}

// doubts reports whether the key's value must not answer a read that has waited.
func (l *load) doubts(q *Read) bool {
	came := l.polled
	if q.waiter != nil {
		came = q.waiter.came
	}
	return l.doubt.deleted < came && came < l.doubt.stored
}

// doubted is load.doubts for a key that may have no load.
func (s *Service) doubted(q *Read, at place) bool {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := st.loads[at.id]
	return l != nil && l.doubts(q)
}

// hold says how a reader waits.
type hold struct {
	until    int64 // 0: it does not
	longest  int64 // in ms, over all loads that it may meet
	hadValue bool
	few      bool // fewer than manyReaders have come
	// ownMiss is the order of the miss of the loader, if that is on the connection of this first waiter.
	ownMiss uint64
}

// held returns how a reader should wait for a key. Only one that has waited may do so for a key that is found.
func (s *Service) held(q *Read, r *Rule, at place, found bool, now int64) hold {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := st.loads[at.id]
	if l == nil {
		return hold{}
	}
	l.follow(r)

	h := hold{until: l.end(), longest: l.longestWait(), hadValue: l.hadValue}
	switch {
	case q.waited() && now < l.settles:
		h.until = now + h.longest
	case !l.holds(now), found && (!l.doubts(q) || l.doubt.unsure >= maxDoubts):
		return hold{}
	case !q.waited() && !s.worthWaiting(st, l, q, now):
		return hold{}
	}

	if n := len(l.trail.misses); n > 0 && !l.awaited && l.trail.misses[n-1].by.is(q.Caller) {
		h.ownMiss = l.trail.misses[n-1].order
	}
	h.few = l.contest.readers < manyReaders
	l.shared = true
	l.awaited = true
	if q.polls() {
		l.polled = s.order.Add(1)
	}
	return h
}

// missed notes a miss that was answered.
func (s *Service) missed(q *Read, r *Rule, at place, now int64) {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := s.open(st, r, at)
	if l == nil {
		return
	}

	if q.waited() && l.began != 0 && now-l.began >= r.collapse/2 && !l.stalled {
		l.stalled = true
		r.stalls.Add(1)
	}
	if q.waited() {
		l.noteRelease(q, now)
	}
	l.hash = q.Cmd != nil && protection.ReadsHash(q.Cmd.ID)
	s.miss(l, at.id, s.moment(q.Caller, now))
}

// noteLoad adds a load that took so many ms to the average. One very slow load moves it little.
func (r *Rule) noteLoad(took int64) {
	sample, mean := max(16*took, 1), r.loadTime.Load()
	if mean != 0 {
		sample = mean + (min(sample, 4*mean+16*100)-mean)/4
	}
	r.loadTime.Store(max(sample, 1))
}

// noteSlowness counts the loads in a row that have outlasted collapse.
func (r *Rule) noteSlowness(took, now int64) {
	if took <= r.collapse {
		r.slowLoads.Store(0)
		return
	}
	r.slowLoads.Add(1)
	r.slowAt.Store(now)
}

// databaseIsSlow reports whether even a key that never had a value is more likely slow than missing.
func (r *Rule) databaseIsSlow(now int64) bool {
	return r.slowLoads.Load() > 1 && now-r.slowAt.Load() < r.horizon()
}

// forgetLoads drops the loads that are over. A table that is half full keeps only those under way,
// and keys that were read in the last two seconds.
func (s *Service) forgetLoads(st *stripe, now int64) {
	crowded := s.loads.Load() > maxLoads/2
	for id, l := range st.loads {
		l.closeContest(now)

		until := l.seen + l.rule.horizon()
		switch {
		case crowded && l.misses < 2 && l.deadline == 0:
			until = l.seen
		case crowded:
			until = l.seen + 2000
		case l.cut.done:
			until = l.seen + keepCut
		case l.misses > 1:
			until = l.seen + barrenFor
		}
		if n := len(l.trail.deletes); n > 0 {
			until = max(until, l.trail.deletes[n-1].at+l.rule.overtaken)
		}
		if now > max(until, l.began+l.longestWait(), l.cut.limit, l.settles) {
			s.wake(st, l)
			delete(st.loads, id)
			s.loads.Add(-1)
		}
	}
	if len(st.loads) == 0 {
		st.loads = nil // a map never shrinks
	}
}
