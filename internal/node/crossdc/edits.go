package crossdc

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// auditor turns what clients do into invalidations and advertisements. It runs under the lock of the slot.
type auditor struct{ *Service }

// classify says whether an edit outdates what a twin has, and whether it leaves a value to advertise.
//
// Filling a missing key invalidates nothing, and is left to a comparison (comparisons.go). Deleting a
// missing key does invalidate, since the twin may have it.
func classify(e *engine.Edit) (invalidate, advertise bool) {
	shorter := e.Deadline != 0 && (e.OldDeadline == 0 || e.Deadline < e.OldDeadline)
	switch {
	case e.Kind == engine.EditDelete:
		return true, false
	case e.Kind == engine.EditDeadline:
		return shorter, e.Found
	case e.OldType != engine.TypeString || e.Type != engine.TypeString: // their bytes are neither leases nor envelopes
		return e.Found || e.Kind == engine.EditLapse, e.Kind == engine.EditWrite
	case e.Kind == engine.EditLapse: // this is also how a typed cache gives up its lease
		return !loader.IsLease(e.Old), false
	case loader.IsLease(e.New):
		return false, false
	case !e.Found, loader.IsLease(e.Old):
		return false, true
	case bytes.Equal(e.Old, e.New):
		return shorter, true
	}
	return !loader.SameAnswer(e.Old, e.New), true
}

func (s auditor) Edited(e *engine.Edit) {
	invalidate, advertise := classify(e)
	marked := e.Kind == engine.EditWrite && s.marked.has(e.Slot)
	compare := !invalidate && s.needsComparison(e)
	var digest uint64
	if compare && s.Linked() {
		digest = digestOf(e.Type, e.New)
	}
	if invalidate {
		s.refills.forget(e.Key)
	}

	var now moment
	if invalidate || compare || marked { // the clock is not free
		now = millis(s.eng.Now())
	}
	for _, l := range s.all() {
		r := l.record.Load()
		if r.skips(e.Key) {
			continue
		}
		if invalidate {
			s.changes.note(e.Key, now)
			s.queueInvalidation(l, e.Slot, e.Key, now)
		}
		if compare {
			s.changes.note(e.Key, now)
			s.queueComparison(l, e, digest, now)
		}
		if advertise && s.budget.rate > 0 && !r.Paused {
			l.advertise(e.Slot, e.Key)
		}
		if e.Kind == engine.EditDeadline && s.ageing.has(e.Slot) && s.slots[e.Slot].aged(e.OldDeadline) && !invalidate && !s.renewalSaves(e.Slot, e.Key) {
			s.setMark(e.Slot, e.Key, mark{at: s.now(), rewritten: true}) // a longer TTL must not save it
		}
	}
	// A fill does not count as an unsent change. A cluster that starts empty fills all of its slots before it has
	// learned of its link again, and would have the twin age everything just when that is the only warm cache.
	if invalidate { // after the links were read: see adopt
		s.changed.own.add(e.Slot)
	}
	if marked {
		if m, ok := s.slots[e.Slot].marks[string(e.Key)]; ok && !m.rewritten && !m.compared && !conflictRules.over(m, now) {
			m.rewritten = true
			s.setMark(e.Slot, e.Key, m)
		}
	}
}

// Flushed has the twin age the slot rather than empty it, so that a flush by mistake does not send the
// load of both data centres to the database at once.
func (s auditor) Flushed(slot uint16) {
	now := s.now()
	s.silence(slot, now)
	st := &s.slots[slot]
	st.toAge, st.dbsToAge, st.agedBy = 0, nil, 0
	for _, l := range s.all() {
		s.queueAgeing(l, slot, flushed, now)
	}
	s.changed.own.add(slot)
}
