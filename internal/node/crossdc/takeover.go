package crossdc

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Replicas that take over from a crashed owner stay, although they may lack its last changes. Between a cluster A
// with such a crash and its twin B, that can leave three kinds of old values:
//
//  1. B changed a key. A's owner confirmed the invalidation, but its replica kept the old value.
//  2. A changed a key. B heard of it, but the replica did not, and would give B the old value again.
//  3. A changed a key. The replica heard of it, but B did not.
//
// So A tells B of the takeover, slot by slot. Against 1 and 2, B repeats the invalidations that the link has lately
// carried either way. Against 3 it ages the slot, and A confirms the entries that are right. If B cannot name all recent
// changes, it has A age the slot instead, and confirms the entries itself. Were both to age, neither could confirm any.
//
// Nearly all of these entries are right, so this ageing spares what a user would miss: see leniency.

// The two messages are names that stand for a whole database, so they are queued, handed over and confirmed as any
// invalidation is. A twin that does not know them ages database 0 of the slot.
const (
	takenOver = "taken over"
	ageCopies = "age copies"
)

func messageName(message string) []byte { return append(dbkey.Whole(0), message...) }

// messageIn returns "" for the name of a key.
func messageIn(name []byte) string {
	if !dbkey.IsWhole(name) {
		return ""
	}

	return string(dbkey.Key(name))
}

// leniency says which entries an ageing spares. Of two the smaller counts.
type leniency uint8

const (
	sparesNothing  leniency = iota
	sparesDeclared          // the keys of classes, such as sessions
	sparesRenewed           // those too, and any entry whose TTL a client prolongs in time
)

// spares returns the leniency of the ageing in a note, which names it among its marks by the message that causes it.
func (n *slotNote) spares() leniency {
	for name := range n.marked.all() {
		switch messageIn(name) {
		case ageCopies:
			return sparesDeclared
		case takenOver:
			return sparesRenewed
		}
	}

	return sparesNothing
}

// TookOver is called before a slot is served from copies that stay, and that may lack their owner's last changes.
func (s *Service) TookOver(slot uint16) {
	if !s.Linked() {
		return
	}

	now := s.now()
	s.locked(slot, func(*engine.Txn, *slotState) {
		for _, l := range s.all() {
			s.queueInvalidation(l, slot, messageName(takenOver), now)
		}
	})
}

// hearOfTakeover answers the message takenOver, in a locked slot.
func (s *Service) hearOfTakeover(l *clusterLink, tx *engine.Txn, now moment) {
	slot := tx.Slot()
	keys, complete := l.recent.of(slot)
	for from, names := range keys {
		for name := range names.all() {
			s.repeatInvalidation(l, tx, name, origin(from), now)
		}
	}

	if complete {
		s.orderLenientAgeing(l, slot, sparesRenewed, now)
		return
	}

	s.silence(slot, now)
	s.queueInvalidation(l, slot, messageName(ageCopies), now)
}

// repeatInvalidation makes the twin remove a key, unless it has the value that is here.
func (s *Service) repeatInvalidation(l *clusterLink, tx *engine.Txn, name []byte, from origin, now moment) {
	key := tx.SelectName(name)
	g, present := tx.Stat(key)

	switch {
	case present && (from == changedAtTwin) && s.isDeclared(name):
		// A session that is in use at the twin may have been rewritten there again, and must not end for that.
	case present && !g.Paged && !s.doubted(tx, name):
		it, _ := tx.Peek(key)
		s.queueInvalidation(l, tx.Slot(), dbkey.AppendUnless(nil, name, digestOf(it.Type, it.Value)), now)
	default:
		s.queueInvalidation(l, tx.Slot(), name, now)
	}
}

func (s *Service) orderLenientAgeing(l *clusterLink, slot uint16, spares leniency, now moment) {
	s.orderAgeingThatSpares(spares, slot, unsent, ageWithin, now)
	l.counters.aged.Add(1)
}

// orderAgeingThatSpares is orderAgeing with a leniency. A stricter ageing that is under way stays as strict about
// renewals, but once it has been carried out, it is no reason to age the declared keys that it has left alone.
func (s *Service) orderAgeingThatSpares(spares leniency, slot uint16, why reason, within time.Duration, now moment) {
	st := &s.slots[slot]
	lenient := (spares != sparesNothing) && (st.lenient || !st.mustAge())
	if s.ageing.has(slot) {
		spares = min(spares, st.spares)
	}

	s.orderAgeing(slot, why, within, now)
	st.spares = spares
	st.lenient = lenient
}

// rememberTold notes the invalidations of a slot that the twin has confirmed.
func (s *Service) rememberTold(l *clusterLink, slot uint16, names packed) {
	for name := range names.all() {
		if compared, _, isComparison := dbkey.SplitUnless(name); isComparison {
			name = compared
		}

		switch {
		case messageIn(name) == takenOver:
		case dbkey.IsWhole(name):
			l.recent.addUnnamed(slot)
		default:
			l.recent.add(slot, changedHere, name, s.isDeclared(name))
		}
	}
}

// rememberHeard notes a key that the twin has invalidated. A declared key that was not here is left out: to repeat
// that would end every session that the twin has rewritten and never given.
func (s *Service) rememberHeard(l *clusterLink, slot uint16, name []byte, removed bool) {
	if declared := s.isDeclared(name); removed || !declared {
		l.recent.add(slot, changedAtTwin, name, declared)
	}
}

func (s *Service) isDeclared(name []byte) bool { return s.eng.HasClass(string(name)) }
