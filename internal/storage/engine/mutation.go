package engine

import (
	"github.com/ringcache/ringcache/internal/lib/invariant"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Every change of a key is described by one mutation, and passes two functions: before, which
// looks the key up, and after, which tells the consumers.
//
// Goal: a writer says what it does and for whom, and never who has to know. Ten mechanisms depend
// on changes, each on another subset. One that misses a change fails far from the writer and long
// after it: a replica keeps an old value, an import revives a deleted key, a split loses a write.
//
// Invariants:
//   - Both functions run in the hold that makes the change. So all consumers see a key's changes
//     in one order, and before any reader can.
//   - A client's before is followed by exactly one after, also when nothing was written. A DEL
//     that finds no key still outdates the value that another node may have.
//   - What the engine does by itself, such as expiry, has its record already and needs no before.
//   - Only this file calls the consumers. An undo log stands in front of all of them but the
//     departure log, which explains misses and so has to know what a script has evicted, and the
//     sample of the miss-ratio curve.
//
// Why not a list of subscribers behind one interface? The key and value of every write would
// escape to the heap, and each consumer would cost a call even while it is off. Here that costs
// one test of a field.

// origin says on whose behalf a key changes.
type origin uint8

const (
	// byNode: expiry, eviction, invalidation, and values that are copies of another holder's.
	byNode origin = iota
	// byClient: a command. Only these changes count when two histories of a slot are merged.
	byClient
	// byHandoff: the move of a slot brings or discards the entry, and may bring another later.
	byHandoff
	// byFlush: the key goes with its database, which afterFlushDB reports as a whole.
	byFlush
)

// writeKind says what a write stores. It decides which queue the record enters, and whose memory it
// may take (rightsOf).
type writeKind uint8

const (
	// ordinaryWrite evicts by the policy.
	ordinaryWrite writeKind = iota
	// acquiringWrite is ordinary, but begins in the shelter: see Txn.Acquire.
	acquiringWrite
	// guestWrite is ordinary, but always begins in the small queue: see Txn.Adopt.
	guestWrite
	// replicaWrite stores a copy, within the memory that copies may have.
	replicaWrite
	// gentleArrival comes with its heat from another node or a warm file, and evicts only copies.
	gentleArrival
	// forcedArrival comes with its heat too, but evicts by the policy and may take the share for copies.
	forcedArrival
	// expansion stores a compressed entry plain again, and is told to nobody: compress_expand.go.
	expansion
)

func (k writeKind) arrives() bool { return k == gentleArrival || k == forcedArrival }

// effect is what has come of a mutation.
type effect uint8

const (
	refused   effect = iota // there was no room for the value
	unchanged               // nothing has happened here, but on another node it might have
	absent                  // there is no entry, and none from before may come back
	lapsed                  // the same, after a write whose deadline had passed
	created
	updated
	removed
)

// audience is a set of consumers.
type audience uint8

const (
	toLog    audience = 1 << iota // the change log and the fences
	toWindow                      // the filter of the import window
	toWatches
	toObserver
	toFollowers

	toWatchers = toWatches | toObserver
	toAll      = toLog | toWindow | toWatchers | toFollowers
)

// A consumer hears of a mutation if both its origin and its effect concern it.
var (
	audienceOfOrigin = [4]audience{byNode: toAll &^ toLog, byClient: toAll, byHandoff: toWatchers | toFollowers, byFlush: toWatches}
	audienceOfEffect = [8]audience{
		unchanged: toLog,
		absent:    toLog | toWindow,
		lapsed:    toLog | toWindow | toWatchers,
		created:   toAll,
		updated:   toAll,
		removed:   toAll,
	}
)

// mutation is one change of one key. It holds no pointer into the shard: one that escapes would
// take the caller's key and value with it.
type mutation struct {
	key, value []byte
	h          uint64
	deadline   int64
	now        int64 // unread until it is needed
	basis      Stamp // see Txn
	known      loc   // where this hold has just found the record; 0: it has to be sought
	slot       uint16
	db         DB
	tag        dbTag // of db
	typ        Type  // of the value
	paged      bool  // the value is that of a paged record
	unaudited  bool  // the Auditor is not told
	kind       writeKind
	origin     origin
	event      EventKind // what is meant, and in the end what is reported

	// The writer fills these in for after.
	effect  effect
	cause   Cause // for the departure log; 0: none
	written bool  // a client has stored a value,
	blind   bool  // without having read any,
	anew    bool  // or its beginning has to be noted for another reason; after fills this in
	redated bool  // only the deadline has changed,
	renewal bool  // and is no earlier: renewal.go
}

// mutation begins the description of a change in a hold.
func (t *Txn) mutation(by origin, event EventKind, key []byte) mutation {
	t.turn(key)
	t.check()
	return mutation{key: key, h: t.hash(key), now: t.now, slot: t.slot, db: t.db, tag: t.tag, origin: by, event: event}
}

// lapses reports whether m gives its key a deadline that has passed. before has been called.
func (m *mutation) lapses() bool { return expired(m.deadline, m.now) }

// before returns the record that m is about to change; the location is 0 if there is none. It
// moves no record, so key and value may be borrowed.
func (s *shard) before(m *mutation) (loc, record) {
	if m.deadline != 0 {
		m.now = s.writeTime(m.now)
	}
	if s.withholding.Load() != 0 && (m.origin == byClient || m.event == EventInvalidate) {
		s.clearWithheld(m)
		m.known = 0
	}
	l, r := m.known, record{}
	if l == 0 || invariant.Enabled {
		l, r = s.find(m.slot, m.tag, m.h, m.key)
	} else {
		r = s.e.arena.record(l)
	}
	if invariant.Enabled {
		invariant.Check(m.known == 0 || m.known == l, "slot %d: a record has moved since Find", m.slot)
	}
	m.known = 0
	if l != 0 && r.form() != formNone {
		m.now = s.e.timed(m.now)
		switch deadline := s.deadline(r); {
		case !expired(deadline, m.now):
		case s.rewindLateEdit(deadline, m.now):
			m.now = s.txn.now
		default:
			s.remove(m.slot, m.h, l, EventExpire)
			l, r = 0, record{}
		}
	}
	if s.audit != nil && m.origin == byClient {
		s.auditMutation(m, l)
	}
	return l, r
}

// beforeOutdating is before for Txn.Outdate, whose command may find no value and then change nothing.
func (s *shard) beforeOutdating(m *mutation) {
	if (s.withholding.Load() != 0) && !s.holder().renewing {
		s.clearWithheld(m)
	}
	if s.audit != nil {
		s.auditMutation(m, 0)
	}
}

// after tells what has come of m. Its key must still be readable.
func (s *shard) after(m *mutation, what effect) {
	m.effect = what
	m.anew = m.written && (m.blind || (what == created) || !s.holder().edits || (m.basis != 0))
	if m.cause != 0 && s.departed.size != 0 {
		s.noteDeparture(m)
	}
	if m.h < s.e.curve.writesBelow.Load() {
		s.sampleChange(m)
	}
	if s.e.returns.Samples(m.h) && m.origin == byClient {
		s.e.returns.Changed(m.h, !m.blind && m.event != EventDelete)
	}
	if s.e.heir.Load() != nil {
		tellHeir(s, m)
	}
	to := audienceOfOrigin[m.origin&3] & audienceOfEffect[what&7]
	if s.undo != nil {
		to = s.undo.holdMutation(m, to)
	}
	s.deliver(m, to)
	if s.e.listener.Load() != nil && m.origin == byClient {
		s.announceMutation(m)
	}
}

// deliver is the part of after that an undo log puts off.
func (s *shard) deliver(m *mutation, to audience) {
	if to&toLog != 0 {
		if s.fenced {
			s.fenceOff(s.e.place(m.slot), m.h)
		}
		if s.log.unlisted != nil && !s.txn.expiring {
			s.logChange(m)
		}
	}
	// An entry that expires here may have been renewed at the node from which the slot imports.
	if (s.windows > 0) && (to&toWindow != 0) && ((m.event != EventExpire) || (to&toLog != 0)) {
		s.touch(m)
	}
	if s.watched != nil && to&toWatches != 0 {
		s.watched.noteChange(m)
	}
	if routes := s.e.routes.Load(); (routes != nil) && (to&(toFollowers|toLog) != 0) && routes.Some.Has(m.slot) {
		s.tellFollowers(routes, m, to)
	}
	if o := s.e.observer.Load(); o != nil && to&toObserver != 0 {
		s.tell(o, m)
	}
}

// afterFlush is after for the removal of all entries of the shard. detach has ended its import
// windows and fences.
func (s *shard) afterFlush() {
	stamp := s.e.stamp()
	for i := range s.slots {
		if s.served(i) && s.log.flushed != nil {
			s.log.flushed[i] = stamp
		}
		if s.served(i) && s.audit != nil {
			s.audit.Flushed(s.slotNumber(i))
		}
	}
	s.watched.noteFlush(func(_ watchedKey, there bool) bool { return there })
	s.afterBulk(&mutation{event: EventFlush, slot: AllSlots})
}

// beforeFlushDB begins the removal of all entries of a database from the shard. From here on none
// from before comes in, be it from a previous owner, an old cache or a member that was away.
func (s *shard) beforeFlushDB(db DB) {
	flush := s.e.logs.purges.listOf(Purge{Prefix{DB: db}, s.e.stamp()})
	bySlot := s.fenced || s.windows > 0 || s.log.flushed != nil || s.audit != nil
	for i := 0; bySlot && i < len(s.slots); i++ {
		s.endFences(i)
		if win := s.slots[i].win; win != nil {
			win.bar(db)
		}
		if s.served(i) && s.log.flushed != nil {
			s.log.addPurges(i, flush)
		}
		if s.served(i) && s.audit != nil {
			s.audit.FlushedDB(s.slotNumber(i), db)
		}
	}
	s.watched.noteFlush(func(k watchedKey, there bool) bool { return k.db == db && (there || s.has(k.slot, db, k.key)) })
}

// afterFlushDB ends it. Keys that were written meanwhile may have gone too.
func (s *shard) afterFlushDB(db DB) {
	s.afterBulk(&mutation{event: EventFlushDB, slot: AllSlots, db: db})
}

// afterSwap is after for an exchange of two databases. To others it is a flush of both.
func (s *shard) afterSwap(a, b DB) {
	for _, db := range []DB{a, b} {
		s.beforeFlushDB(db)
		s.afterFlushDB(db)
	}

	s.disinheritAll() // the Heir knows live keys by names that now belong to others
}

// afterBulk tells the Observer and the followers of a change of many keys.
func (s *shard) afterBulk(m *mutation) {
	s.e.forgetSample()
	tellHeirOfFlush(s, m)
	if m.event == EventFlushDB {
		s.tellFollowersOfFlush(dbkey.Whole(m.db))
	} else {
		s.tellFollowersOfFlush(nil)
	}
	if o := s.e.observer.Load(); o != nil {
		s.tell(o, m)
	}
}

// afterLoss is after for a slot that is not served any more: its keys may now change unseen.
func (s *shard) afterLoss(slot uint16) {
	s.slot(slot).losses++
	s.e.disinheritHeld(slot)
	s.endFences(s.e.place(slot))
	s.watched.noteFlush(func(k watchedKey, _ bool) bool { return k.slot == slot })
	if o := s.e.observer.Load(); o != nil {
		(*o).Lost(s.id, slot)
	}
}
