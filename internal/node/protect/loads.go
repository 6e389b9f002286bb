package protect

import "time"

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
type load struct {
	rule   *Rule
	slot   uint16
	began  int64 // the first miss; 0: there was none
	seen   int64 // the last read
	misses int   // that were answered
	shared bool  // a second reader has wanted it, or it is refilled early

	tickets []*ticket   // the oldest first; some may be taken
	second  *time.Timer // lets one more reader go

	// For early.
	deadline int64 // of the value whose reads are counted
	reads    int
	refilled bool // a reader was sent to refill that value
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

// holds reports whether a reader who misses the key now should wait.
func (l *load) holds(r *Rule, now int64) bool {
	return l.began != 0 && now < l.began+r.collapse && (l.misses > 1 || now < l.began+r.secondAfter())
}

// miss notes that a reader has been sent to the database.
func (l *load) miss(r *Rule, now int64) {
	if l.began == 0 || l.misses < 2 && now >= l.began+r.window() {
		l.began, l.misses = now, 0
	}
	l.misses++
	l.rule, l.seen, l.shared = r, now, l.shared || l.misses > 1
	r.misses.Add(1)
}

// open returns the load of a key, or nil if it has none and the table is full.
func (s *Service) open(st *stripe, r *Rule, at place) *load {
	l := st.loads[at.id]
	switch {
	case l != nil:
	case s.loads.Load() >= maxLoads:
		r.overLimit.Add(1)
	default:
		if st.loads == nil {
			st.loads = map[keyID]*load{}
		}
		l = &load{rule: r, slot: at.slot}
		st.loads[at.id] = l
		s.loads.Add(1)
	}
	return l
}

// held returns until when a reader who misses a key should wait, or 0.
func (s *Service) held(r *Rule, at place, now int64) (until int64) {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := st.loads[at.id]
	if l == nil || !l.holds(r, now) {
		return 0
	}
	l.shared = true
	return l.began + r.collapse
}

// missed notes a miss that was answered.
func (s *Service) missed(r *Rule, at place, now int64) {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	if l := s.open(st, r, at); l != nil {
		l.miss(r, now)
	}
}

// filled ends the load of a key that has been written, and now lives until deadline. adds says
// that the write would not overwrite a value.
func (s *Service) filled(r *Rule, at place, deadline, now int64, adds bool) {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := st.loads[at.id]
	if l == nil {
		return
	}
	s.wake(st, l)
	if took := now - l.began; l.began != 0 && took <= max(longestLoad, r.collapse) {
		r.noteLoad(took)
		switch {
		case !l.shared || !r.Early:
		case adds:
			s.leads.Load().set(at.id, noLead)
		default:
			s.leads.Load().note(at.id, took, deadline-now)
		}
	}
	if l.deadline != 0 && l.deadline == deadline { // SET NX, or one field: it must not miss early again
		l.began, l.misses = 0, 0
		return
	}
	delete(st.loads, at.id)
	s.loads.Add(-1)
}

// noteLoad adds a load that took so many ms to the average. One very slow load moves it little.
func (r *Rule) noteLoad(took int64) {
	sample, mean := max(16*took, 1), r.loadTime.Load()
	if mean != 0 {
		sample = mean + (min(sample, 4*mean+16*100)-mean)/4
	}
	r.loadTime.Store(max(sample, 1))
}

// revived notes a delete. It follows a write to the database, so a barren key may have a row now.
func (s *Service) revived(r *Rule, at place, now int64) {
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	if l := st.loads[at.id]; l != nil && now >= l.began+r.window() {
		l.began, l.misses = 0, 0
	}
}

// forgetLoads drops the loads that are over. A table that is half full keeps only those under way,
// and keys that were read in the last two seconds.
func (s *Service) forgetLoads(st *stripe, now int64) {
	crowded := s.loads.Load() > maxLoads/2
	for id, l := range st.loads {
		until := l.seen + longestLoad
		switch {
		case crowded && l.misses < 2 && l.deadline == 0:
			until = l.seen
		case crowded:
			until = l.seen + 2000
		case l.misses > 1:
			until = l.seen + barrenFor
		}
		if now > max(until, l.began+l.rule.collapse) {
			s.wake(st, l)
			delete(st.loads, id)
			s.loads.Add(-1)
		}
	}
	if len(st.loads) == 0 {
		st.loads = nil // a map never shrinks
	}
}
