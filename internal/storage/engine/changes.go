package engine

import (
	"math"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// The change log tells which keys of a slot its present owner has changed, and at which stamps: writes,
// deletions (of absent keys too), deadlines, flushes and purges. Reads, expiry, eviction and entries that
// arrive from other nodes are no changes. A follower keeps that log too, from the owner's stream. Package changes
// has the rule by which it outdates the entries of other copies.
//
// Keys are listed only on request (ListChanges) and in slots with an import window. At all
// other times a change costs one store: the slot's floor, which is the stamp of its latest unlisted change.

// Stamp is the time of a change.
type Stamp = changes.Stamp

const (
	// ChangeBytes is about what one listed key takes on the Go heap.
	ChangeBytes = 21

	// Listed keys take a listShare of the memory limit, and between minListed and
	// maxListed of them fit. Further changes count as unlisted.
	listShare = 32
	minListed = 1 << 19
	maxListed = 1 << 25

	// removalsFor is for how long a flush or a purge is kept at least. A node that has just had the
	// same flush looks for it when it takes the slot.
	removalsFor = 10_000 * keylog.StampsPerMilli
)

// fingerprinter is the same hash in every process and release: fingerprints are sent and stored.
var fingerprinter = newHasher(0x72696e6763616368)

// Fingerprint stands for a name (package dbkey) in a change log.
func Fingerprint(name []byte) uint32 { return fingerprintOf(dbkey.Split(name)) }

func fingerprintOf(db DB, key []byte) uint32 { return uint32(fingerprinter.sum(key) ^ salt(db)) }

func (rs *records) fingerprint(r record) uint32 { return fingerprintOf(rs.e.dbOf(r), rs.key(r)) }

// VerdictOf asks a Judge about a key.
func VerdictOf(j *changes.Judge, db DB, key []byte) changes.Verdict {
	return j.Verdict(uint64(fingerprintOf(db, key)), func(s changes.Scope) bool { return PrefixOf(s).Covers(db, key) })
}

// MaxCounted is where Listed stops counting changes. While a member is missing, all processors would
// write that word for every change.
const MaxCounted = 1 << 17

// changeLogs is what the shards share of their logs.
type changeLogs struct {
	until   atomic.Uint64 // keys are listed while notes is less
	keys    atomic.Int64  // listed now
	notes   atomic.Uint64 // changes that were listed, or would have been with more room
	trimmed atomic.Int64  // see ListsFrom

	// renews is what renewals add to each key: the most since TrimChanges has last found the list empty.
	renews atomic.Int64

	purges purgeLog
	jumps  atomic.Pointer[clockJumps]

	date func(now int64) int64 // see DateWrites
}

// changeLog is that of a shard, by the place of a slot in it; the shard lock guards it.
type changeLog struct {
	unlisted []Stamp // nil: changes are not tracked
	missed   []Stamp // see changes.Changes; nil until the first
	flushed  []Stamp
	purges   [][]Purge // nil until the first; the flush of a database is one without a text
	listed   []changeSet
	awaited  int64 // when AwaitHolds has last had the shard
	shedding bool  // lists have given way to those of lent slots: changes_loan.go

	e     *Engine
	slots []slotState
}

// TrackChanges turns the change log on. Call it before any slot is served.
func (e *Engine) TrackChanges() {
	for s := range e.eachShard {
		n := len(s.slots)
		s.log = changeLog{e: e, slots: s.slots, unlisted: make([]Stamp, n), flushed: make([]Stamp, n), listed: make([]changeSet, n)}
	}
}

// ListChanges says whether changed keys are listed from now on. Whoever turns it on calls
// TrimChanges at least once a day.
func (e *Engine) ListChanges(on bool) {
	if on {
		e.ListUntil(math.MaxUint64)
	} else {
		e.ListUntil(0)
	}
}

// ListUntil is ListChanges(true) that ends by itself when Listed has counted that many changes,
// which must be at most MaxCounted.
func (e *Engine) ListUntil(changes uint64) { e.logs.until.Store(changes) }

// Lists tells whether changed keys are listed in all slots.
func (e *Engine) Lists() bool { return e.logs.notes.Load() < e.logs.until.Load() }

// ListsFrom returns the stamp of the latest TrimChanges, which is above 0.
func (e *Engine) ListsFrom() Stamp { return max(Stamp(e.logs.trimmed.Load()), 1) }

// Listed returns how many keys are listed, how many fit, and how many changes were made
// while listing since the start.
func (e *Engine) Listed() (keys, most int64, changes uint64) {
	return e.logs.keys.Load(), e.listCapacity(), e.logs.notes.Load()
}

// ListedIn returns how many keys of a slot are listed.
func (e *Engine) ListedIn(slot uint16) int64 {
	s, _ := e.hold(slot)
	defer s.unlock()

	if s.log.listed == nil {
		return 0
	}
	return int64(s.log.listed[e.place(slot)].n)
}

// ListBytes returns about how much of the Go heap the list takes.
func (e *Engine) ListBytes() int64 {
	return e.logs.keys.Load() * (ChangeBytes + e.logs.renews.Load())
}

func (e *Engine) listCapacity() int64 {
	return min(max(e.limit.Load()/listShare/ChangeBytes, minListed), maxListed)
}

// Writing says that the hold executes a command that may write. From then on a key that it
// finds absent counts as changed: elsewhere the command might have changed it.
func (t *Txn) Writing() { t.writing, t.special = true, true }

// stamp returns that of a change which is made now.
func (e *Engine) stamp() Stamp { return e.stamps.Now(e.now()) }

// logChange notes a client's change of a key. The shard lock is held.
func (s *shard) logChange(m *mutation) {
	e := s.e
	i := int(m.slot >> e.bits)
	if !e.Lists() && (s.cells[i].Load()&cellWindow == 0) && (s.withholding.Load() == 0) {
		now := e.recent()
		if stamp := e.stamps.Now(now); !s.log.followsStandstill(i, stamp, now) {
			s.log.unlisted[i] = stamp
			return
		}
	}

	if e.logs.notes.Load() < MaxCounted {
		e.logs.notes.Add(1)
	}

	now := e.now()
	stamp := e.stamps.Now(now)
	fingerprint := fingerprintOf(m.db, m.key)
	if m.renewal {
		s.log.listRenewal(i, fingerprint, stamp)
		return
	}

	k := s.log.list(i, fingerprint, stamp)
	if (k != nil) && m.anew {
		k.begin(s.begunAt(m, stamp, now), m.blind && (m.basis == 0))
	}
}

// list notes a change of a key in slot i of the shard, and returns where; nil if there was no room.
func (l *changeLog) list(i int, fingerprint uint32, stamp Stamp) *listedKey {
	place, listed := l.placeFor(i, fingerprint, stamp)
	if !listed {
		return nil
	}

	set := &l.listed[i]
	k := &set.places[place]
	k.change(stamp)

	// Whatever a renewal would mean elsewhere, a later change outdates the entry there.
	if set.renewedAt(place) <= stamp {
		set.setRenewed(place, 0)
	}
	return k
}

// placeFor returns where slot i of the shard lists a key. Without room, it notes an unlisted change instead.
func (l *changeLog) placeFor(i int, fingerprint uint32, stamp Stamp) (place int, listed bool) {
	set := &l.listed[i]
	if set.n > 0 {
		if place := set.place(fingerprint); set.places[place].at != 0 {
			return place, true
		}
	}

	if !l.roomInList(i) {
		l.unlisted[i] = max(l.unlisted[i], stamp)
		return 0, false
	}
	l.e.logs.keys.Add(1)
	return set.add(listedKey{fingerprint: fingerprint, at: onlyRenewed}), true
}

// lastChange returns what the log knows of a key in slot i of the shard; zero if nothing.
func (l *changeLog) lastChange(i int, fingerprint uint32) listedKey {
	if l.listed == nil {
		return listedKey{}
	}
	return l.listed[i].get(fingerprint)
}

// Changes returns the log of a slot; with take, the slot has an empty one afterwards.
func (e *Engine) Changes(slot uint16, take bool) changes.Changes {
	s, _ := e.hold(slot)
	defer s.unlock()
	return s.log.changes(e.place(slot), take)
}

// Changes is Engine.Changes for the held slot. It also returns a stamp that divides them from all later ones.
func (t *Txn) Changes() (changes.Changes, Stamp) {
	t.check()
	e := t.s.e
	return t.s.log.changes(e.place(t.slot), false), e.stamps.Tick(e.now())
}

func (l *changeLog) changes(i int, take bool) (c changes.Changes) {
	if l.unlisted == nil {
		return c
	}

	set := &l.listed[i]
	c.Floor = l.unlisted[i]
	c.Records = set.records()
	c.Missed = l.missedAt(i)
	if l.flushed[i] != 0 {
		c.Removals = append(c.Removals, changes.Removal{Scope: changes.Everything, Stamp: l.flushed[i]})
	}
	for _, p := range l.purgesOf(i) {
		c.Removals = append(c.Removals, p.Removal())
	}

	for j, r := range c.Removals {
		c.Removals[j].Reach = l.e.pastJumps().reachOf(r.Stamp)
	}

	if take {
		l.e.logs.keys.Add(-int64(set.n))
		l.setPurges(i, nil)
		l.unlisted[i] = 0
		l.flushed[i] = 0
		*set = changeSet{}
		l.setMissed(i, 0)
	}
	return c
}

// AddChanges adds changes to the log of a slot that were not made through this engine.
func (e *Engine) AddChanges(slot uint16, c changes.Changes) {
	s, _ := e.hold(slot)
	defer s.unlock()
	s.log.add(e.place(slot), c)
}

// NoteUnlisted says that the owner of the held slot has changed a key by a stamp.
func (t *Txn) NoteUnlisted(stamp Stamp) {
	t.s.log.add(t.s.e.place(t.slot), changes.Changes{Floor: stamp})
}

func (l *changeLog) add(i int, c changes.Changes) {
	if l.unlisted == nil {
		return
	}

	l.unlisted[i] = max(l.unlisted[i], c.Floor)
	for _, r := range c.Records {
		l.addRecord(i, r)
	}
	for _, r := range c.Removals {
		l.addRemoval(i, r)
	}
}

func (l *changeLog) addRecord(i int, r changes.Record) {
	if r.Kind == changes.Renewed {
		l.listRenewal(i, uint32(r.Key), r.Stamp)
		return
	}

	k := l.list(i, uint32(r.Key), r.Stamp)
	if (k != nil) && (r.Kind != changes.Changed) && (r.Stamp >= k.begun()) {
		k.begin(r.Stamp, r.Kind == changes.Set)
	}
}

func (l *changeLog) addRemoval(i int, r changes.Removal) {
	if r.Scope == changes.Everything {
		l.flushed[i] = max(l.flushed[i], r.Stamp)
	} else {
		l.addPurges(i, l.e.logs.purges.listOf(Purge{PrefixOf(r.Scope), r.Stamp}))
	}
}

// TrimChanges makes the changes before a stamp unlisted in the served slots, except in those with an import window.
func (e *Engine) TrimChanges(before Stamp) {
	e.logs.trimmed.Store(int64(min(before, e.stamp())))
	for s := range e.eachShard {
		for i := range s.log.listed {
			if s.served(i) {
				s.log.trimSlot(i, before)
			}
		}
	}

	if e.logs.keys.Load() == 0 {
		e.logs.renews.Store(0)
	}
}

// TrimSlot is TrimChanges for one slot, which need not be served. It reports whether anything is left to trim.
func (e *Engine) TrimSlot(slot uint16, before Stamp) (left bool) {
	s, _ := e.hold(slot)
	defer s.unlock()

	if s.log.listed == nil {
		return false
	}

	i := e.place(slot)
	s.log.trimSlot(i, before)
	return (s.log.listed[i].n > 0) || (len(s.log.purgesOf(i)) > 0)
}

func (l *changeLog) trimSlot(i int, before Stamp) {
	if l.slots[i].win != nil {
		return
	}

	if l.listed[i].n > 0 {
		l.trim(i, before)
	}
	l.trimPurges(i, before-removalsFor)
}

func (l *changeLog) trim(i int, before Stamp) {
	set := &l.listed[i]
	had := set.n
	l.unlisted[i] = max(l.unlisted[i], set.trim(before))
	l.e.logs.keys.Add(int64(set.n - had))
}

// RedateChanges follows a jump of the clock by some ms. The listed changes keep their ages, by which they are compared with
// those of the node whose clock is ahead. That goes for a follower's too, since its report may be the first to arrive.
func (e *Engine) RedateChanges(jump int64) {
	// A change from since the jump is far beyond its middle.
	by := Stamp(jump) * keylog.StampsPerMilli
	upTo := e.stamp() - (by / 2)
	e.logs.jumps.Store(new(e.pastJumps().with(jumpOfClock{upTo, by})))

	for s := range e.eachShard {
		for i := range s.log.listed {
			s.log.listed[i].redate(by, upTo, max(s.slots[i].withheld, s.slots[i].doubted))

			// The stamp of a floor stays, or the copies that have seen it would be behind it again.
			if reach := max(s.log.unlisted[i], s.log.missedAt(i)); (reach > 0) && (reach <= upTo) {
				s.log.setMissed(i, reach+by)
			}
		}
	}
}

func (l *changeLog) missedAt(i int) Stamp {
	if l.missed == nil {
		return 0
	}
	return l.missed[i]
}

func (l *changeLog) setMissed(i int, stamp Stamp) {
	if (l.missed == nil) && (stamp != 0) {
		l.missed = make([]Stamp, len(l.unlisted))
	}
	if l.missed != nil {
		l.missed[i] = stamp
	}
}
