package protect

import (
	"cmp"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// This file says how stores and deletes end a load.

const (
	// nextCommand is, in ms, how long waiters give a fill of several commands to send its next one.
	nextCommand = 20
	// maxDoubts is after how many stores in a row that may or may not be old the readers stop waiting.
	maxDoubts = 3
	// keepPooled is, in ms, for how long one sign of a pool counts for all keys.
	keepPooled = 60_000
	// keepCut is, in ms, for how long it is remembered that overtaken has shortened a key's value.
	keepCut = 10 * 60_000
)

// fill is a write that has left its key in place.
type fill struct {
	moment
	write      protection.Write
	existed    bool // the key was there before
	collection bool
	grew       bool
	alone      bool  // no part of a transaction or script
	deadline   int64 // of the key now

	// What judgeStore has found.
	missed    int64 // the earliest miss that it may answer; 0: none
	overtaken bool
}

// stores reports whether a write can be the answer to a miss. One that goes on with the previous
// store, by another field or a TTL, is not.
func (f *fill) stores(previous Caller) bool {
	switch {
	case !f.existed:
		return true
	case f.write == protection.Amends:
		return !f.grew || f.by != previous
	}
	return f.write == protection.Adds || f.write == protection.Replaces
}

// doubt is about a value that may be older than a delete.
type doubt struct {
	deleted, stored uint64 // orders; readers that came in between must not get the value
	unsure          int    // stores in a row of which that is only possible
}

// cut is what the option overtaken keeps for a key.
type cut struct {
	limit  int64 // the last millisecond in which its value may live
	unsure bool  // the old value may be yet to come
	done   bool  // the last load was shortened, and no delete has found a value since
}

// filled notes a write, and returns the last millisecond in which overtaken lets the value live, or 0.
func (s *Service) filled(r *Rule, at place, f *fill) (limit int64) {
	s.markWritten(at, f)
	if s.loads.Load() == 0 {
		return 0
	}

	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := st.loads[at.id]
	if l == nil {
		return 0
	}

	if f.stores(l.storer) {
		s.judgeStore(r, at, l, f)
	}
	if l.doubt.deleted == 0 || len(l.trail.misses) == 0 {
		s.endLoad(r, at, l, f)
	}

	// A collection without a TTL may lack fields yet, and a reader who waits must not get half of it.
	if f.collection && f.alone && f.deadline == 0 && l.awaited {
		l.settles = f.at + nextCommand
		s.schedule(l, f.at)
		return l.cut.limit
	}

	l.settles = 0
	l.awaited = false
	s.wake(st, l)
	if l.idle(f) {
		delete(st.loads, at.id)
		s.loads.Add(-1)
	}
	return l.cut.limit
}

// cutLimit returns the same as filled, for a read that may have renewed the TTL.
func (s *Service) cutLimit(r *Rule, at place) int64 {
	if r.overtaken == 0 {
		return 0
	}

	st := s.lock(at.slot)
	defer st.mu.Unlock()
	if l := st.loads[at.id]; l != nil {
		return l.cut.limit
	}
	return 0
}

// idle reports whether nothing needs to be remembered after a write. A value that keeps its deadline, as
// with SET NX or one field, must not miss early again.
func (l *load) idle(f *fill) bool {
	sameLife := l.deadline != 0 && l.deadline == f.deadline
	return !sameLife && len(l.trail.misses) == 0 && l.doubt == doubt{} && l.cut == cut{}
}

func (s *Service) markWritten(at place, f *fill) {
	switch {
	case f.write == protection.Counts, f.write == protection.Adds && !f.existed:
		s.marks.Load().change(at.id, hadValue|keepsState, crowdLoaded)
	case f.write == protection.Replaces:
		s.marks.Load().change(at.id, hadValue, keepsState|crowdLoaded)
	default:
		s.marks.Load().change(at.id, hadValue, 0)
	}
}

// judgeStore decides whether the value of a store may be older than a delete.
func (s *Service) judgeStore(r *Rule, at place, l *load, f *fill) {
	l.storer = f.by
	l.trail.forget(f.at - r.horizon())
	if f.collection && f.alone {
		l.trail.undoDelete(f.moment)
	}
	if len(l.trail.misses) > 0 {
		f.missed = l.trail.misses[0].at
	}
	o := l.trail.store(f.by, f.at < s.pooledUntil.Load(), f.at-r.lead())
	f.overtaken = o.overtakenBy != 0
	if o.loaded {
		l.judgeWaits(f.at)
	}
	if o.stranger {
		s.pooledUntil.Store(f.at + keepPooled)
	}

	if o.loaded && l.shared && f.alone && f.write == protection.Replaces {
		s.marks.Load().change(at.id, crowdLoaded, 0)
	}

	switch {
	case f.write == protection.Adds && f.existed:
		// The value stays. If it is old, no load can replace it, so waiting for one is of no use.
		if l.doubt.deleted != 0 {
			l.doubt.unsure = maxDoubts
		}
	case o.overtakenBy == 0 || f.write == protection.Counts:
		l.doubt = doubt{}
		if !l.cut.unsure || l.cut.limit < f.at {
			l.cut = cut{}
		}
	default:
		l.doubt.deleted = o.overtakenBy
		l.doubt.stored = f.order
		if !o.sure {
			l.doubt.unsure++
		}
		l.cut.apply(r, o, f.at)
	}
}

// apply limits the life of an overtaken store.
func (c *cut) apply(r *Rule, o origin, now int64) {
	// If the load that repairs a value is overtaken in turn, the loader itself probably deletes before it
	// stores. Shortening that would reload the key for ever.
	habit := c.done && c.limit < now && !o.byOther
	if limit := o.lastDelete.at + r.overtaken - 1; r.overtaken > 0 && limit >= now && !habit {
		*c = cut{limit: limit, unsure: !o.sure, done: true}
	}
}

// endLoad learns from a load that a store has answered.
func (s *Service) endLoad(r *Rule, at place, l *load, f *fill) {
	began := cmp.Or(l.began, l.interrupted)
	l.began = 0
	l.interrupted = 0
	l.misses = 0

	took := f.at - began
	if began == 0 || took > r.horizon() {
		return
	}
	r.noteLoad(took)
	r.noteSlowness(took, f.at)

	switch {
	case !l.shared || !r.Early:
	case f.write == protection.Adds:
		s.leads.Load().set(at.id, noLead)
	default:
		s.leads.Load().note(at.id, took, f.deadline-f.at)
	}
}

// interrupt ends the load of a key that is deleted. The delete follows a write to the database, so what
// is being loaded may be old, and a barren key may have a row now. The stripe is locked.
func (s *Service) interrupt(l *load, m moment, foundValue bool) {
	r := l.rule
	l.trail.forget(m.at - r.horizon())
	if l.barren(m.at) && !l.hadValue {
		l.trail.forget(m.at - max(r.window(), r.overtaken))
	}
	l.trail.delete(m)
	l.contest = contest{}

	if foundValue {
		l.cut = cut{}
	}
	if l.began == 0 {
		return
	}

	if m.at < l.end() {
		l.interrupted = l.began
	}
	l.began = 0
	l.misses = 0

	// The delete may be the first command of the fill, so those who wait do not load just yet.
	if l.awaited {
		l.settles = m.at + nextCommand
		s.schedule(l, m.at)
	}
}

// interruptAll is interrupt for all keys that fit. Those are cut off after maxName bytes.
func (s *Service) interruptAll(fits func(db dbkey.DB, key string) bool) {
	m := s.moment(Caller{}, s.o.Now())
	for i := range uint16(stripes) {
		st := s.lock(i)
		for _, l := range st.loads {
			if fits(l.db, l.key) {
				s.interrupt(l, m, true)
			}
		}
		st.mu.Unlock()
	}
}

// Flushed ends the running loads of one database, or of all.
func (s *Service) Flushed(db dbkey.DB, all bool) {
	s.interruptAll(func(other dbkey.DB, _ string) bool { return all || other == db })
}

// Purging notes that a delete by prefix begins here. It is a delete of each such key, present or not.
// The caller calls ended when the keys are gone.
func (s *Service) Purging(p engine.Prefix) (ended func()) {
	text := p.Text[:min(len(p.Text), maxName)]
	s.interruptAll(func(db dbkey.DB, key string) bool { return db == p.DB && strings.HasPrefix(key, text) })

	s.notePurge(p)
	return func() { s.notePurge(p) }
}
