package engine

import "github.com/ringcache/ringcache/internal/protocol/dbkey"

// Heir takes strings over when they expire, and hears of all that would have removed them had they lived.
// To the engine and its other consumers they are gone. Names and values are borrowed. It is called under
// the slot's lock, but for Purged and Listed, and must not call this engine.
type Heir interface {
	// Follows reports whether changes in a slot may matter.
	Follows(slot uint16) bool
	// Claims is told of an expiry, and reports whether Inherit shall follow.
	Claims(slot uint16, name []byte) bool
	Inherit(slot uint16, name, value []byte, deadline int64, heat Heat)
	// Changed is told of any other change, also of an attempt that has found no key.
	Changed(slot uint16, name []byte)
	// Forget says that any key of the slot may have changed.
	Forget(slot uint16)
	FlushedDB(db DB)
	Purged(slot uint16, prefix Prefix)
	// Listed says that a client has looked for the keys of a glob pattern.
	Listed(db DB, pattern []byte)
}

// NoteListing tells the Heir of a client's walk. The client may delete what it was shown, and has not seen what had expired.
func (e *Engine) NoteListing(db DB, pattern []byte) {
	if h := e.heir.Load(); h != nil {
		(*h).Listed(db, pattern)
	}
}

// Disinherit tells the Heir that a client, who was told that a key is missing, might otherwise have deleted it.
func (t *Txn) Disinherit(key []byte) {
	t.turn(key)
	if t.s.e.heir.Load() == nil {
		return
	}

	m := t.mutation(byNode, EventInvalidate, key)
	tellHeir(t.s, &m)
}

// SetHeir makes h the Heir; nil for none. Holds that have begun may still call the previous one.
func (e *Engine) SetHeir(h Heir) {
	if h == nil {
		e.heir.Store(nil)
		return
	}

	e.heir.Store(&h)
}

// BookHeir takes the Heir's bytes from the limit for entries. No shard may be held.
func (e *Engine) BookHeir(bytes int64) {
	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	if e.heirBytes.Swap(bytes) != bytes && e.limit.Load() != unlimited && !e.closed.Load() {
		e.enforceLimit(e.policy.Load())
	}
}

// HeirBytes returns what BookHeir was told last.
func (e *Engine) HeirBytes() int64 { return e.heirBytes.Load() }

// Disinherit tells the Heir that any key of a slot may have changed elsewhere.
func (e *Engine) Disinherit(slot uint16) {
	if e.heir.Load() == nil {
		return
	}

	s, _ := e.hold(slot)
	defer s.unlock()

	e.disinheritHeld(slot)
}

func (e *Engine) disinheritHeld(slot uint16) {
	if h := e.heirOf(slot & (Slots - 1)); h != nil {
		h.Forget(slot & (Slots - 1))
	}
}

// heirOf returns the Heir if it follows a slot, which is held.
func (e *Engine) heirOf(slot uint16) Heir {
	if h := e.heir.Load(); h != nil && (*h).Follows(slot) {
		return *h
	}

	return nil
}

// bequeath offers the Heir a record that expires.
func bequeath(s *shard, m *mutation, l loc, r record) {
	h := s.e.heirOf(m.slot)
	if h == nil {
		return
	}

	s.told = dbkey.Append(s.told[:0], m.db, m.key) // a copy, for the reason given at tell
	claimed := h.Claims(m.slot, s.told)
	if !claimed || r.typ() != TypeString || r.paged() {
		return
	}

	heat := r.heat(s.segs[s.segOf(l)].proven, s.e.tick())
	if value := s.value(r); value != nil { // or it is damaged
		h.Inherit(m.slot, s.told, value, m.deadline, heat)
	}
}

// tellHeir passes an undo log by: a change that is taken back costs only an expired value.
func tellHeir(s *shard, m *mutation) {
	h := s.e.heirOf(m.slot)
	if h == nil || m.kind == expansion || (m.event == EventExpire && m.effect == removed) {
		return
	}

	s.told = dbkey.Append(s.told[:0], m.db, m.key)
	h.Changed(m.slot, s.told)
}

// tellHeirOfFlush follows the flush of a shard, or of one database in it.
func tellHeirOfFlush(s *shard, m *mutation) {
	h := s.e.heir.Load()
	if h == nil {
		return
	}

	if m.event == EventFlushDB {
		(*h).FlushedDB(m.db)
	}

	// The entries of a shard that is empty now may have gone without a mutation.
	if s.keys == 0 {
		s.disinheritAll()
	}
}

func (s *shard) disinheritAll() {
	if s.e.heir.Load() == nil {
		return
	}

	for i := range s.slots {
		s.e.disinheritHeld(s.slotNumber(i))
	}
}

// tellHeir follows the walk over a slot, during which further entries may have expired.
func (p *Purger) tellHeir(slot uint16) {
	if h := p.e.heir.Load(); h != nil && !p.o.DryRun {
		(*h).Purged(slot, p.o.Prefix)
	}
}
