package crossdc

import (
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// reason says why a slot has to age; 0 is none. Of two the greater counts.
type reason uint8

const (
	lost    reason = iota + 1 // nobody knows which keys were changed
	flushed                   // perhaps by mistake

	// unsent is for changes that the link has missed. The cluster that made them may have lost its own
	// content, as after a flush, so the twin must not give up its entries at once either.
	unsent = flushed
)

// slotBacklog is what one twin has yet to hear about one slot.
type slotBacklog struct {
	adverts, invalidations keyQueue
	since                  moment // no invalidation that is pending is much older
	orders                 uint32 // counts the orders to age
	age                    reason
}

// batch is a part of a slotBacklog on its way.
type batch struct {
	slot uint16
	age  reason
	keys packed
}

// receipt says what leaves the backlog once a batch has arrived.
type receipt struct {
	slot   uint16
	orders uint32
	end    int64
	whole  bool // it is for all that the slot had pending
}

// queueInvalidation adds a key to the backlog, or has its slot aged if that is full. The slot is locked.
//
// Waiting for room would make clients wait for the twin, and discarding the key would leave an old
// value there. The order to age costs no memory, however many keys follow.
func (s *Service) queueInvalidation(l *clusterLink, slot uint16, key []byte, now moment) {
	q := &l.backlog[slot].invalidations
	switch {
	case q.waiting(key):
	case l.backlogBytes.Load()+q.cost(key) > s.o.Backlog:
		l.counters.overflows.Add(1)
		s.queueAgeing(l, slot, lost, now)
	default:
		before := q.bytes()
		q.push(key)
		l.backlogBytes.Add(q.bytes() - before)
		l.backlogKeys.Add(1)
		s.markPending(l, slot, now)
	}
}

// queueAgeing orders the twin to age a slot, which is locked.
func (s *Service) queueAgeing(l *clusterLink, slot uint16, why reason, now moment) {
	a := &l.backlog[slot]
	if a.age == 0 {
		l.backlogSlots.Add(1)
	}
	a.age, a.orders = max(a.age, why), a.orders+1
	s.markPending(l, slot, now)
}

func (s *Service) markPending(l *clusterLink, slot uint16, now moment) {
	if l.pending.add(slot) {
		l.backlog[slot].since = now
		l.news.Notify()
	}
	if !l.watched.Load() {
		l.everPending.Store(true)
		l.watched.Store(true)
		s.wake.Notify()
	}
}

// collect copies about room bytes of what is pending in some slots, beginning behind one of them. It
// stays pending until acknowledge is called. complete says that nothing was left out.
func (s *Service) collect(l *clusterLink, slots *slotSet, after uint16, room int) (batches []batch, receipts []receipt, complete bool) {
	complete = true
	var copies packed
	for slot := range l.pending.load().And(*slots).After(after) {
		if len(copies) >= room {
			return batches, receipts, false
		}
		s.locked(slot, func(*engine.Txn, *slotState) {
			a := &l.backlog[slot]
			keys, end := a.invalidations.handOut(room - len(copies))
			copies, complete = append(copies, keys...), len(keys) == len(a.invalidations.keys)
			batches = append(batches, batch{slot, a.age, copies[len(copies)-len(keys):]})
			receipts = append(receipts, receipt{slot, a.orders, end, complete})
		})
	}
	return batches, receipts, complete
}

// acknowledge forgets what has arrived for some slots, and counts the keys, comparisons aside.
func (s *Service) acknowledge(l *clusterLink, receipts []receipt, slots *slotSet) (keys int64) {
	now := s.now()
	for _, r := range receipts {
		// A node that no longer asks about the slot may not have executed the batch.
		if !slots.Has(r.slot) {
			continue
		}
		s.locked(r.slot, func(*engine.Txn, *slotState) {
			a := &l.backlog[r.slot]
			count, bytes := a.invalidations.count, a.invalidations.bytes()
			keys += countUnconditional(a.invalidations.before(r.end))
			s.rememberTold(l, r.slot, a.invalidations.before(r.end))
			a.invalidations.cut(r.end)
			l.backlogKeys.Add(a.invalidations.count - count)
			l.backlogBytes.Add(a.invalidations.bytes() - bytes)
			// An order that was given after the batch had left is still pending.
			if a.age != 0 && a.orders == r.orders {
				a.age = 0
				l.recent.addUnnamed(r.slot)
				l.backlogSlots.Add(-1)
			}
			if r.whole {
				a.since = now
			}
			if a.age == 0 && a.invalidations.count == 0 {
				l.pending.remove(r.slot)
			}
		})
	}
	return keys
}
