package engine

import (
	"iter"
	"math"
	"slices"
)

// A slot can withhold the entries that were written before a time: they may be out of date, and
// it is not known yet which. To whoever is served they are absent, but they stay in memory, so
// that they can be served again or handed to the slot's next owner. The change log tells them
// from the later ones, and lists every change in such a slot. If it has no room, they go.

// Withhold sets the stamp before which the entries of a slot are withheld; 0: none are.
func (e *Engine) Withhold(slot uint16, since Stamp) {
	s, st := e.hold(slot)
	defer s.unlock()
	s.setWithheld(st, since)
	if since != 0 {
		e.disinheritHeld(slot)
	}
}

func (s *shard) setWithheld(st *slotState, since Stamp) {
	switch {
	case st.withheld == 0 && since != 0:
		s.withholding.Add(1)
	case st.withheld != 0 && since == 0:
		s.withholding.Add(-1)
	}
	st.withheld = since
}

// withholds tells whether the entry of a key is withheld. The shard lock is held.
func (s *shard) withholds(slot uint16, db DB, key []byte) bool {
	return s.withholding.Load() != 0 && s.isWithheld(slot, db, key)
}

func (s *shard) withholdsRecord(r record) bool {
	return s.withholding.Load() != 0 && s.isWithheld(r.slot(), s.e.dbOf(r), s.key(r))
}

func (s *shard) isWithheld(slot uint16, db DB, key []byte) bool {
	i := s.e.place(slot)
	since := s.slots[i].withheld
	if since == 0 || !s.served(i) {
		return false
	}

	// An undo log holds a script's writes back from the change log. When it saved the key, it cleared the withheld entry.
	if s.undo != nil && s.undo.find(s.e.hash.sum(key)^salt(s.e.swaps.Load().tagOf(db)), key) != nil {
		return false
	}

	return s.log.lastChange(i, fingerprintOf(db, key)).begun() < since
}

// clearWithheld removes the entry of a key if it is withheld, so that a change finds none.
func (s *shard) clearWithheld(m *mutation) {
	slot := m.slot
	if !s.isWithheld(slot, m.db, m.key) {
		return
	}
	if l, _ := s.find(slot, m.tag, m.h, m.key); l != 0 {
		s.remove(slot, m.h, l, EventInvalidate)
	}
	if s.e.logs.keys.Load() >= s.e.listCapacity() { // a new value could not be told from the old ones
		s.dropWithheld(slot)
		s.closeWindow(s.e.place(slot))
		s.setWithheld(s.slot(slot), 0)
	}
}

// MissesUnchanged tells whether clients find no entry at a key although, for all that the change log knows, none of them
// has changed it since a time. Like Glance, it leaves no trace.
func (t *Txn) MissesUnchanged(key []byte, since int64) bool {
	t.turn(key)
	t.check()

	l, _, _ := t.s.alive(t.slot, t.tag, t.hash(key), key, t.now)
	if l != 0 { // any change would have removed an entry that is withheld
		return t.s.withholds(t.slot, t.db, key)
	}

	return !t.s.changedSince(t.slot, t.db, key, t.s.e.stamps.EarliestOf(since))
}

// changedSince tells whether the log has a change of a key, or a flush or a purge that covers it.
func (s *shard) changedSince(slot uint16, db DB, key []byte, since Stamp) bool {
	if s.log.unlisted == nil {
		return false
	}

	i := s.e.place(slot)
	purged := func(p Purge) bool { return p.At >= since && p.Covers(db, key) }

	return (s.log.lastChange(i, fingerprintOf(db, key)).at >= since) || (s.log.flushed[i] >= since) || slices.ContainsFunc(s.log.purgesOf(i), purged)
}

// DropWithheld removes the entries that a slot withholds.
func (e *Engine) DropWithheld(slot uint16) {
	s, st := e.hold(slot)
	defer s.unlock()
	if st.withheld != 0 {
		s.dropWithheld(slot)
	}
}

// dropWithheld walks the whole slot in one hold, which it needs only once.
func (s *shard) dropWithheld(slot uint16) {
	var some []found
	for at := uint64(0); at < scanEnd; some = some[:0] {
		at = s.from(slot, at, func(l loc, r record, h uint64) {
			if s.withholdsRecord(r) {
				some = append(some, found{l, h})
			}
		})
		for _, f := range some {
			s.remove(slot, f.h, f.l, EventInvalidate)
		}
	}
}

// The sample of WithheldKeys. It is taken every second while anything is withheld.
const (
	withheldSampleSlots = 64
	withheldSampleKeys  = 256 // of one slot, about
)

// WithheldKeys estimates how many entries of some served slots are withheld. The others were written since.
func (e *Engine) WithheldKeys(slots iter.Seq[uint16]) int64 {
	var used []uint16
	var keys int64
	for slot := range slots {
		if n := e.SlotStats(slot).Keys; n > 0 {
			used = append(used, slot)
			keys += n
		}
	}

	var sampled, withheld float64
	for i := 0; i < len(used); i += 1 + (len(used)-1)/withheldSampleSlots {
		n, share := e.withheldShare(used[i])
		sampled += float64(n)
		withheld += float64(n) * share
	}
	if sampled == 0 {
		return 0
	}

	return int64(math.Round(float64(keys) * withheld / sampled))
}

func (e *Engine) withheldShare(slot uint16) (keys int64, share float64) {
	s, st := e.hold(slot)
	defer s.unlock()

	seen := 0
	withheld := 0
	for at := uint64(0); at < scanEnd && seen < withheldSampleKeys; {
		at = s.from(slot, at, func(_ loc, r record, _ uint64) {
			seen++
			if s.withholdsRecord(r) {
				withheld++
			}
		})
	}

	return st.keys, float64(withheld) / float64(max(seen, 1))
}
