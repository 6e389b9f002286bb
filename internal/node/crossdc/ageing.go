package crossdc

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// ageWithin is the longest life of an aged entry.
	ageWithin = 10 * time.Minute
	// The deadline of an aged entry is a multiple of agedStep ms. That tells it from nearly all
	// entries that were written since, at no cost in memory, until its slot moves.
	agedStep = 127
	// ageRound is about how many entries one round of upkeep ages.
	ageRound = 100_000
)

// aged reports whether an entry with this deadline may be out of date.
func (st *slotState) aged(deadline int64) bool {
	return deadline != 0 && deadline <= st.agedBy && (deadline%agedStep == 0 || st.shifted)
}

// doubted reports whether a key of a locked slot has been aged here. A twin's value may take its
// place, as it might after an eviction, which spares the database a load.
func (s *Service) doubted(tx *engine.Txn, key []byte) bool {
	if !s.ageing.has(tx.Slot()) {
		return false
	}
	g, ok := tx.Stat(tx.SelectName(key))
	return ok && g.Deadline%agedStep == 0 && s.slots[tx.Slot()].aged(g.Deadline)
}

// Ageing reports whether a slot has entries that a twin has put in doubt.
func (s *Service) Ageing(slot uint16) bool { return s.ageing.has(slot) }

// renewalSaves reports whether a longer TTL takes a key of a locked slot out of its ageing.
func (s *Service) renewalSaves(slot uint16, name []byte) bool {
	spares := s.slots[slot].spares

	return (spares == sparesRenewed) || ((spares == sparesDeclared) && s.isDeclared(name))
}

// orderAgeing has the entries of a locked slot aged; with no reason, they have been already.
//
// Ageing is for changes whose keys nobody knows. Emptying the slot would be exact, but all its misses
// would reach the database at once. Random deadlines spread them over ten minutes.
func (s *Service) orderAgeing(slot uint16, why reason, within time.Duration, now moment) {
	st := &s.slots[slot]
	st.shifted = st.shifted && s.ageing.has(slot)
	st.toAge, st.agedBy = max(st.toAge, why), max(st.agedBy, (now+within).Milliseconds())
	st.spares = sparesNothing
	st.lenient = false
	s.ageing.add(slot)
	if why != 0 {
		s.silence(slot, now)
		s.wake.Notify()
	}
}

// ageSlots carries out the orders. One for a slot that still imports stays, for what is yet to come.
// Without a link all stay, since nothing says which keys to skip.
func (s *Service) ageSlots(now moment) {
	unread, done := s.unread(now), 0
	for slot := range s.ageing.load().And(s.served.load()).All() {
		var order slotState
		var importing bool
		s.locked(slot, func(tx *engine.Txn, st *slotState) {
			order, importing = *st, tx.Window() != 0
			if !st.mustAge() && st.agedBy < now.Milliseconds() {
				s.ageing.remove(slot)
			}
		})
		if !order.mustAge() || !s.Linked() {
			continue
		}
		if !order.lenient {
			s.eng.AddChanges(slot, order.asChanges(s.eng.Stamps().Now(s.eng.Now()))) // a member that is away may bring further entries back
			s.eng.DropWithheld(slot)                                                 // they could not be given a deadline
		}
		changed, kept := s.ageSlot(slot, &order, unread && order.toAge == lost)
		s.locked(slot, func(tx *engine.Txn, st *slotState) {
			if importing || !tx.Serving() || st.opened != order.opened {
				return
			}
			st.toAge, st.dbsToAge = 0, nil
			if kept == 0 {
				st.agedBy = 0
				s.ageing.remove(slot)
			}
		})
		done += changed
		if done > ageRound {
			s.wake.Notify()
			return
		}
	}
}

// asChanges is an order to age as the change log has it.
func (st *slotState) asChanges(now changes.Stamp) (c changes.Changes) {
	if st.toAge != 0 {
		c.Removals = append(c.Removals, changes.Removal{Scope: changes.Everything, Stamp: now})
	}
	for _, db := range st.dbsToAge {
		c.Removals = append(c.Removals, changes.Removal{Scope: engine.Prefix{DB: db}.Scope(), Stamp: now})
	}
	return c
}

// ageSlot gives the entries that an order concerns random deadlines up to its own, or removes them
// at once.
func (s *Service) ageSlot(slot uint16, order *slotState, atOnce bool) (changed, kept int) {
	by := order.agedBy
	s.eng.Disinherit(slot)
	s.eng.KeysInSlot(slot, 1<<31-1, func(name []byte) {
		if !slices.ContainsFunc(s.all(), func(l *clusterLink) bool { return !l.record.Load().skips(name) }) {
			return
		}
		if order.lenient && s.isDeclared(name) {
			if order.spares == sparesNothing { // an earlier order may have aged it
				kept++
			}
			return
		}
		s.locked(slot, func(tx *engine.Txn, st *slotState) {
			key := tx.SelectName(name)
			g, ok := tx.Stat(key)
			concerned := order.toAge != 0 || slices.Contains(order.dbsToAge, tx.DB())
			if !ok || !concerned || !tx.Serving() || !atOnce && st.aged(g.Deadline) {
				kept++
				return
			}
			if g.Deadline == 0 || g.Deadline > by {
				spread := by - tx.Now()
				if order.lenient {
					spread /= 2 // the first half is for the twin to confirm the entry
				}
				g.Deadline = by - rand.Int64N(max(spread, 1))
			}
			changed++
			if !atOnce && tx.SetDeadline(key, g.Deadline-g.Deadline%agedStep) {
				kept++
			} else {
				remove(tx, name)
			}
		})
	})
	return changed, kept
}
