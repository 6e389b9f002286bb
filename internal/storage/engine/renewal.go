package engine

import "cmp"

// Applications renew the TTLs of sessions and locks all the time. Such a renewal changes no value, so two nodes that
// have served one slot apart need not take it for a conflict. The change log therefore lists it beside a key's change,
// and its record for followers says that it outdates no copy.
//
// A renewal has found its key, and has not made its life shorter. A first or an earlier deadline is a change: it is
// how clients revoke a token, and a copy that has missed it must not stay.

const (
	// NoDeadline is the Renewal.Deadline of an entry without one. It leaves room for shifts between clocks.
	NoDeadline = 1 << 60
	// renewalBytes is what a listed key takes beyond ChangeBytes in a slot with renewals.
	renewalBytes = 6
)

// Renewal is the latest renewal of one key. Times are ms on the engine's clock.
type Renewal struct {
	Fingerprint uint32
	At          int64
	// Deadline is that of the entry, by FindRenewed; 0: there is none, or nobody has looked.
	Deadline int64
}

// lastsAsLong compares two deadlines, of which 0 means none.
func lastsAsLong(deadline, before int64) bool {
	return deadline == 0 || (before != 0 && deadline >= before)
}

// renewedUntil is Renewal.Deadline for that of an entry.
func renewedUntil(deadline int64) int64 { return min(cmp.Or(deadline, NoDeadline), NoDeadline) }

// Expiring says that this hold removes only what has expired, such as fields of a hash. Every copy of the entry has
// those deadlines too, so its writes are no changes. It is not for a Span.
func (t *Txn) Expiring() {
	t.expiring = true
	t.special = true
}

// outdatesCopies is keylog.Outdates. The shard lock is held.
func (s *shard) outdatesCopies(m *mutation) bool {
	return !m.renewal && !s.txn.expiring && m.event != EventExpire && m.event != EventEvict
}

// Unmark makes changes of the renewals, so that each key has one record.
func (c *Changes) Unmark() {
	renewed := make(map[uint32]int64, len(c.Renewals))
	for _, r := range c.Renewals {
		renewed[r.Fingerprint] = r.At
	}

	keys := make([]Change, 0, c.Len())
	for _, k := range c.Keys {
		k.At = max(k.At, renewed[k.Fingerprint])
		delete(renewed, k.Fingerprint)
		keys = append(keys, k)
	}
	for fingerprint, at := range renewed {
		keys = append(keys, Change{Fingerprint: fingerprint, At: at})
	}

	c.Keys = keys
	c.Renewals = nil
}

// listRenewal leaves a change that is listed under the same fingerprint as it is.
func (l *changeLog) listRenewal(i int, r Renewal) {
	place, listed := l.placeFor(i, r.Fingerprint, r.At)
	if !listed {
		return
	}

	bytes := int64(renewalBytes)
	if l.slots[i].keys > LargeSlot {
		bytes *= 2
	} else {
		r.Deadline = 0
	}

	set := &l.listed[i]
	if timeOf(set.renewedAt(place), r.At) <= r.At {
		set.setRenewed(place, max(stampOf(r.At), 1))
		set.setDeadline(place, r.Deadline)
	}
	if l.e.logs.renews.Load() < bytes { // a store would move the word between processors
		l.e.logs.renews.Store(bytes)
	}
}

// FindRenewed fills in the deadlines of a slot's renewals. That takes a walk over the slot, since the log has only
// fingerprints. An entry that an import may yet bring gets the earliest deadline that has not passed.
//
// A walk over millions of keys would stop a handover for seconds. So in a large slot the log keeps the deadlines. It does not
// hear of evictions, and an evicted entry may then take another node's older one with it.
func (e *Engine) FindRenewed(slot uint16, renewals []Renewal) {
	if len(renewals) == 0 {
		return
	}
	if e.SlotStats(slot).Keys > LargeSlot {
		ageDeadlines(renewals, e.now())
		return
	}

	// First, or an entry could arrive behind the walk and end the import.
	importing := e.Window(slot).Open

	deadlines := make(map[uint32]int64, len(renewals))
	for _, r := range renewals {
		deadlines[r.Fingerprint] = 0
	}

	note := func(s *shard, r record) bool {
		fingerprint := s.fingerprint(r)
		if other, renewed := deadlines[fingerprint]; renewed {
			deadlines[fingerprint] = max(other, renewedUntil(s.deadline(r)))
		}
		return false
	}
	e.slotInHolds(slot&(Slots-1), 0, scanEnd, note, func(*shard, []found) {})

	now := e.now()
	for i := range renewals {
		r := &renewals[i]
		r.Deadline = deadlines[r.Fingerprint]
		if expired(r.Deadline, now) {
			r.Deadline = 0
		} else if r.Deadline == 0 && importing {
			r.Deadline = now
		}
	}
}

// ageDeadlines is FindRenewed for the deadlines that the log has kept. It has none from when the slot was small.
func ageDeadlines(renewals []Renewal, now int64) {
	for i := range renewals {
		r := &renewals[i]
		if r.Deadline == 0 {
			r.Deadline = now
		} else if expired(r.Deadline, now) {
			r.Deadline = 0
		}
	}
}
