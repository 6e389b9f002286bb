package crossdc

import (
	"bytes"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// A mark takes markBytes beside its key. Together they may take as much as the backlog, or minMarks.
	markBytes = 64
	minMarks  = 16 << 20
	// valueOverhead is about what a name or a value takes on the wire beside its bytes.
	valueOverhead = 6
)

// invalidate executes what a twin has told, and returns the slots that are not served here any more.
func (s *Service) invalidate(l *clusterLink, batches []batch) (missed slotSet) {
	r, now, count := l.record.Load(), s.now(), int64(0)
	served := func(tx *engine.Txn) bool {
		if !tx.Serving() {
			missed.Add(tx.Slot())
		}
		return tx.Serving()
	}
	prefixes := purges{}
	for _, d := range batches {
		for key := range d.keys.all() {
			if prefixes.add(key, d.slot) {
				l.recent.addUnnamed(d.slot)
				continue
			}
			s.locked(d.slot, func(tx *engine.Txn, st *slotState) {
				name, digest, isComparison := dbkey.SplitUnless(key)

				switch {
				case !served(tx):
				case isComparison:
					if !r.skips(name) && s.compare(l, tx, name, digest, now) {
						s.rememberHeard(l, d.slot, name, true)
						count++
					}
				case messageIn(key) == takenOver:
					s.hearOfTakeover(l, tx, now)
				case messageIn(key) == ageCopies:
					s.orderLenientAgeing(l, d.slot, sparesDeclared, now)
				case dbkey.IsWhole(key):
					l.recent.addUnnamed(d.slot)
					s.orderAgeingOf(key, d.slot, ageWithin, now)
					l.counters.aged.Add(1)
				case !r.skips(key):
					s.rememberHeard(l, d.slot, key, remove(tx, key))
					s.refills.forget(key)
					s.setMark(d.slot, key, conflictRules.invalidate(st.marks[string(key)], l.serial, now))
					count++
				}
			})
		}
		if d.age == 0 {
			continue
		}
		s.locked(d.slot, func(tx *engine.Txn, _ *slotState) {
			if served(tx) {
				l.recent.addUnnamed(d.slot)
				s.orderAgeing(d.slot, d.age, ageWithin, now)
				l.counters.aged.Add(1)
			}
		})
	}
	s.purge(l, prefixes, &missed)
	l.counters.invalidationsReceived.Add(count)
	return missed
}

// remove is a client's DEL.
func remove(tx *engine.Txn, name []byte) (found bool) {
	key := tx.SelectName(name)
	found = tx.Delete(key)
	if found {
		tx.Announce(engine.OpDelete, key)
	}

	return found
}

// setMark marks a key of a locked slot. Without room for that, the key counts as changed here.
func (s *Service) setMark(slot uint16, key []byte, m mark) {
	st := &s.slots[slot]
	if _, ok := st.marks[string(key)]; !ok {
		if s.markBytes.Load() > max(s.o.Backlog, minMarks) {
			s.changes.note(key, m.at)
			return
		}
		s.markBytes.Add(int64(markBytes + len(key)))
	}
	if st.marks == nil {
		st.marks = map[string]mark{}
		s.marked.add(slot)
	}
	st.marks[string(key)] = m
	if st.oldest == 0 || m.at < st.oldest {
		st.oldest = m.at
	}
}

func (s *Service) unmark(slot uint16, key string) {
	st := &s.slots[slot]
	s.markBytes.Add(-int64(markBytes + len(key)))
	delete(st.marks, key)
	if len(st.marks) == 0 {
		st.marks, st.oldest = nil, 0
		s.marked.remove(slot)
	}
}

// endMarks removes the marks that are over, and with them the keys that were rewritten.
func (s *Service) endMarks(now moment) {
	for slot := range s.marked.load().And(s.served.load()).All() {
		s.locked(slot, func(tx *engine.Txn, st *slotState) {
			if !tx.Serving() || !conflictRules.over(mark{at: st.oldest}, now) {
				return
			}
			st.oldest = now
			for key, m := range st.marks {
				if !conflictRules.over(m, now) {
					st.oldest = min(st.oldest, m.at)
				} else {
					s.unmark(slot, key)
					if m.rewritten {
						remove(tx, []byte(key))
					}
				}
			}
		})
	}
}

// take stores the values that were asked for at one moment, and read at the twin after another.
func (s *Service) take(l *clusterLink, values []value, asked, read moment, standby bool) {
	// A TTL counts from the earliest moment at which the twin can have read it, so that no copy outlives
	// its original.
	from := (read - time.Millisecond).Milliseconds() // both clocks are rounded
	for _, v := range values {
		s.locked(slotOf(v.key), func(tx *engine.Txn, _ *slotState) {
			now := max(asked, millis(tx.Now()))
			if !s.mayTake(l, tx, v.key, asked, now) || l.unaware(tx.Slot(), now) {
				return
			}
			key := tx.SelectName(v.key)
			if s.doubted(tx, v.key) {
				if it, _ := tx.Peek(key); it.Type == v.typ && !it.Paged && bytes.Equal(it.Value, v.data) && tx.SetDeadline(key, from+v.ttl) {
					l.counters.valuesReceived.Add(1)
					return
				}
				remove(tx, v.key)
			}
			if stored, err := tx.Adopt(key, v.typ, v.data, from+v.ttl, !standby); err != nil {
				l.counters.leftOut.Add(1)
			} else if stored {
				s.refills.forget(v.key)
				l.counters.valuesReceived.Add(1)
				if standby {
					mirror(tx, key, v.reads)
				}
			}
		})
	}
}

// unaware reports whether the twin is late to hear of changes in a locked slot. It gives no values then,
// unless it does not know that this node exists.
func (l *clusterLink) unaware(slot uint16, now moment) bool {
	a := &l.backlog[slot]
	return l.pending.has(slot) && (a.age != 0 || now-a.since > fresh)
}

// standsBy reports whether a node has so few reads beside those of a twin's node that its memory
// belongs to the twin's users. Otherwise their values get only what the own users leave.
func standsBy(reads, twinReads int64) bool { return reads <= twinReads/10 }

// mirror makes a key count as read at least as often as at the twin.
func mirror(tx *engine.Txn, key []byte, reads int) {
	if reads == 0 {
		return
	}
	for g, ok := tx.Stat(key); ok && g.Reads < reads; g.Reads++ {
		tx.Touch(key)
	}
}

func (s *Service) mayTake(l *clusterLink, tx *engine.Txn, key []byte, asked, now moment) bool {
	r := l.record.Load()
	return tx.Serving() && tx.Window() == 0 && !r.Paused && !r.skips(key) && conflictRules.mayTake(s.pastOf(tx, key), l.serial, asked, now)
}

// choose counts the sampled names that are present, and wants the values that are missing or aged.
//
// Names travel before values because most values are not needed: the other side has them, or has no
// room.
func (k *asker) choose(names []name, sampled int, standby bool) {
	s, now := k.s, k.s.now()
	_, united := k.link.size(k.node)
	credit, spent := s.budget.spend(0, now)+s.budget.rate, int64(0)
	// Values that are not known to be popular would take the place of the own users' newest.
	crowded := !standby && s.eng.Full()
	k.had = 0
	for i, n := range names {
		if i >= sampled {
			spent += int64(len(n.key) + valueOverhead)
		}
		s.locked(slotOf(n.key), func(tx *engine.Txn, _ *slotState) {
			key := tx.SelectName(n.key)
			if standby {
				mirror(tx, key, n.reads)
			}
			doubted := s.doubted(tx, n.key)
			switch {
			case i < sampled && tx.Touch(key):
				k.had++
			// Not available, not needed, or not safe to take.
			case n.size == 0 || !united || tx.Has(key) && !doubted || !s.mayTake(k.link, tx, n.key, now, now):
			// Needed, but beyond the budget or the memory.
			case n.size > min(s.budget.rate, int64(len(n.key)+s.eng.MaxValue())), len(k.wants) > maxWants,
				crowded && !doubted && (i >= sampled || n.reads < leastReads[hot]),
				i < sampled && n.size > credit-spent: // the others were named because there was room
				k.link.counters.leftOut.Add(1)
			default:
				k.wants, spent = k.wants.with(n.key), spent+n.size+valueOverhead
			}
		})
	}
	s.budget.spend(spent, now)
}
