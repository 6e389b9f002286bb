package engine

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// Other nodes keep copies of this one's slots. Each change of such a slot gets a stamp, and a record in the log of
// each follower (package keylog). The shard's lock guards those logs. So whoever holds it and finds no record
// waiting has sent the shard as it is at that moment, and no half of a transaction.

// Stamps returns the clock of the changes.
func (e *Engine) Stamps() *keylog.Clock { return &e.stamps }

// Route says who follows which slot from now on; nil: nobody.
func (e *Engine) Route(routes *keylog.Routes) { e.routes.Store(routes) }

// isFollowed reports whether the changes of a slot are logged for anybody.
func (e *Engine) isFollowed(slot uint16) bool {
	routes := e.routes.Load()

	return (routes != nil) && routes.Some.Has(slot)
}

// tellFollowers is the consumer behind toFollowers. It also hears of the changes that have found no key.
func (s *shard) tellFollowers(routes *keylog.Routes, m *mutation, to audience) {
	c := keylog.Change{Key: m.key, Hash: m.h, Slot: m.slot, DB: m.db, Flags: s.flagsOf(m, to)}
	if to&toFollowers == 0 {
		s.tellFollowersOfMiss(routes, &c)
		return
	}

	// During an import, a key that is absent here may have a value elsewhere.
	fetched := (m.origin == byHandoff) && (m.event == EventWrite)
	if (m.effect == created) && (fetched || (s.windows == 0)) {
		c.Flags |= keylog.Created
	}
	if fetched {
		c.Flags |= keylog.Fetched
	}
	if fetched && !m.paged && !s.hasClass(&c) {
		c.Flags |= keylog.Echo
	}

	s.logForAll(routes, &c)
}

// flagsOf returns what a follower needs to keep the change log.
func (s *shard) flagsOf(m *mutation, to audience) (flags keylog.Flags) {
	if m.event == EventTTL {
		flags |= keylog.Redated
	}
	if (to&toLog == 0) || s.txn.expiring {
		return flags
	}

	flags |= keylog.ByClient
	if !m.renewal {
		flags |= keylog.Outdates
	}
	if m.anew && (m.basis == 0) {
		flags |= keylog.Anew
	}
	if m.anew && m.blind {
		flags |= keylog.Blind
	}
	return flags
}

// tellFollowersOfMiss is for a change that has left the key absent. It concerns only other copies: that of the
// follower, or those that it would have to judge after a takeover.
func (s *shard) tellFollowersOfMiss(routes *keylog.Routes, c *keylog.Change) {
	if (c.Flags&keylog.ByClient == 0) || !s.served(s.e.place(c.Slot)) {
		return
	}

	importing := s.slot(c.Slot).win != nil
	wanted := importing || s.e.Lists()
	for _, i := range routes.Slots[c.Slot] {
		wanted = wanted || ((i != 0) && routes.Followers[i].HasOthers.Load())
	}
	if !importing {
		c.Flags |= keylog.Created
	}
	if wanted {
		s.logForAll(routes, c)
		return
	}

	// As a rule the change has just become the floor. No follower hears of it, so ListUnconfirmed cannot name it when it lowers that.
	if s.log.unlisted != nil {
		i := s.e.place(c.Slot)
		s.log.setMissed(i, max(s.log.missedAt(i), s.log.unlisted[i]))
	}
}

// tellFollowersOfPurge gives a slot a record for the keys of a prefix.
func (s *shard) tellFollowersOfPurge(slot uint16, prefix Prefix) {
	if routes := s.e.routes.Load(); routes != nil {
		const flags = keylog.Flush | keylog.Purge | keylog.Outdates | keylog.ByClient
		s.logForAll(routes, &keylog.Change{Key: []byte(prefix.Scope()), Slot: slot, Flags: flags})
	}
}

// ListUnconfirmed lets the change log name what a follower may lack of some slots, although it was not listing keys
// when they changed. The follower's Log must have had all their changes from a stamp on, and must still get them.
//
// leftOut adds those for which that Log had no room. It runs under the shard's lock, with the slot's latest unlisted change.
func (e *Engine) ListUnconfirmed(f *keylog.Follower, slots *ring.SlotSet, since Stamp, leftOut func(slot uint16, unlisted Stamp) changes.Changes) {
	for s := range e.eachShard {
		if s.log.unlisted == nil {
			return
		}

		for r := range f.Unconfirmed(s.id) {
			switch {
			case !slots.Has(r.Slot) || ((r.Flags&keylog.ByClient == 0) && !s.log.mayHideChange(e.place(r.Slot), r)):
			case r.Flags&keylog.Flush != 0:
				s.log.addRemoval(e.place(r.Slot), changes.Removal{Scope: changes.Scope(r.Name), Stamp: r.Last})
			default:
				s.log.addRecord(e.place(r.Slot), unconfirmedRecord(r))
			}
		}

		floor := max(f.Floor(s.id), since, 1)
		for i := range s.slots {
			if slots.Has(s.slotNumber(i)) {
				left := leftOut(s.slotNumber(i), max(s.log.unlisted[i], s.log.missedAt(i)))
				s.log.unlisted[i] = min(s.log.unlisted[i], floor)
				s.log.add(i, left)
			}
		}
	}
}

// mayHideChange tells whether a removal that no client has asked for must count as a change. A later delete of an evicted
// key has found nothing, and was not sent. And a purge is noted before it removes its keys.
func (l *changeLog) mayHideChange(i int, r keylog.Record) bool {
	if r.Flags&(keylog.Fetched|keylog.Redated) != 0 {
		return false
	}

	mayBeOf := func(p Purge) bool { return (p.At <= r.Last) && (r.Last < p.At+changes.ClearlyLater) }
	return (r.Last <= l.unlisted[i]) || ((l.purges != nil) && slices.ContainsFunc(l.purges[i], mayBeOf))
}

// unconfirmedRecord never says when the value began: the change log itself knows that better.
func unconfirmedRecord(r keylog.Record) changes.Record {
	record := changes.Record{Key: uint64(Fingerprint(r.Name)), Stamp: r.Last, Kind: changes.Changed}
	if r.Flags&(keylog.ByClient|keylog.Outdates) == keylog.ByClient {
		record.Kind = changes.Renewed
	}
	return record
}

// tellFollowersOfFlush gives each followed slot of the shard a record. name is that of a whole database, or empty for all.
func (s *shard) tellFollowersOfFlush(name []byte) {
	routes := s.e.routes.Load()
	if routes == nil {
		return
	}

	for i := range s.slots {
		s.logForAll(routes, &keylog.Change{Key: name, Slot: s.slotNumber(i), Flags: keylog.Flush | keylog.Outdates | keylog.ByClient})
	}
}

func (s *shard) logForAll(routes *keylog.Routes, c *keylog.Change) {
	places := &routes.Slots[c.Slot]
	for place, i := range places {
		if (i == 0) || slices.Contains(places[:place], i) {
			continue
		}

		f := routes.Followers[i]
		if !f.IsBehind(s.id) {
			s.wake = routes.Wake
		}
		s.logFor(f, c)
	}
}

func (s *shard) logFor(f *keylog.Follower, c *keylog.Change) {
	if f.Crowded() && s.hasClass(c) {
		c.Flags |= keylog.Class
	}

	// The coarse clock is good enough but for the first record, from which the follower's lag counts.
	millis := s.e.clock.now.Load()
	if !s.e.clock.runs() || !f.IsBehind(s.id) {
		millis = s.e.now()
	}
	if f.Note(s.id, c, millis) {
		return
	}

	left := keylog.LeftOut{Fingerprint: fingerprintOf(c.DB, c.Key), Slot: c.Slot, Flags: c.Flags}
	if (s.book != nil) && !s.hasClass(c) {
		left.Classless = s.book.digest
	}
	f.OnLeftOut(left)
}

func (s *shard) hasClass(c *keylog.Change) bool {
	return (s.book != nil) && (s.book.of(c.DB, c.Key) != noClass)
}

// ClassesIfSame returns the test for a key with a class, if the classes are those of a keylog.LeftOut at another node.
// Otherwise it returns nil.
func (e *Engine) ClassesIfSame(digest uint32) func(db DB, key []byte) bool {
	classes := e.promises.Load()
	if (classes == nil) || (classes.digest != digest) {
		return nil
	}

	return func(db DB, key []byte) bool { return classes.of(db, key) != noClass }
}

// ShrinkLogs gives back the memory that the logs of a follower have not needed since the last call. It passes over busy shards.
func (e *Engine) ShrinkLogs(f *keylog.Follower) {
	for shard := range f.Holding() {
		if s := &e.shards[shard]; s.mu.TryLock() {
			f.Shrink(shard)
			s.unlock()
		}
	}
}

// EachUnconfirmed calls fn for the records that a follower has not confirmed, under the lock of their shard.
// taken says that the record has been read for it.
func (e *Engine) EachUnconfirmed(f *keylog.Follower, fn func(r keylog.Record, taken bool)) {
	for shard := range f.Holding() {
		s, _ := e.hold(uint16(shard))
		for r, taken := range f.Unconfirmed(shard) {
			fn(r, taken)
		}
		s.unlock()
	}
}

// Enter turns a hold to another slot of the same shard.
func (t *Txn) Enter(slot uint16) {
	t.check()
	t.slot = slot
	t.st = t.s.slot(slot)
}

// changeOf describes a name of the held slot.
func (t *Txn) changeOf(name []byte) keylog.Change {
	db, key := dbkey.Split(name)
	t.Select(db)

	return keylog.Change{Key: key, Hash: t.hash(key), Slot: t.slot, DB: db}
}

// WaitsFor tells whether a key of the held slot has a record that has yet to be sent to a follower.
func (t *Txn) WaitsFor(f *keylog.Follower, name []byte) bool {
	c := t.changeOf(name)

	return f.Waits(t.s.id, &c)
}

// Repeat gives a key of the held slot a record for one follower, although it has not changed.
func (t *Txn) Repeat(f *keylog.Follower, name []byte) {
	c := t.changeOf(name)
	t.s.logFor(f, &c)
}
