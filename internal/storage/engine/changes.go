package engine

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// The change log tells which keys of a slot clients have changed, and when: writes,
// deletions (of absent keys too) and earlier deadlines. Later ones are listed apart (renewal.go).
// Reads, expiry, eviction and entries that arrive from other nodes are no changes. When two nodes
// have served a slot without knowing of each other, each side's log says which entries of the other are out of date.
//
// Keys are listed only on request (ListChanges) and in slots with an import window. At all
// other times a change costs one store: the time of the slot's latest unlisted change.

const (
	// ChangeBytes is about what one listed key takes on the Go heap.
	ChangeBytes = 16
	// Listed keys take a listShare of the memory limit, and between minListed and
	// maxListed of them fit. Further changes count as unlisted.
	listShare = 32
	minListed = 1 << 19
	maxListed = 1 << 25
	// clockLag is how far the coarse clock may be behind, in ms.
	clockLag = 250
)

// fingerprinter is the same hash in every process and release: fingerprints are sent and stored.
var fingerprinter = newHasher(0x72696e6763616368)

// Fingerprint stands for a name (package dbkey) in a change log.
func Fingerprint(name []byte) uint32 { return fingerprintOf(dbkey.Split(name)) }

func fingerprintOf(db DB, key []byte) uint32 { return uint32(fingerprinter.sum(key) ^ salt(db)) }

func (rs *records) fingerprint(r record) uint32 { return fingerprintOf(rs.e.dbOf(r), rs.key(r)) }

// Change is the latest change of one key. Times are ms on the engine's clock.
type Change struct {
	Fingerprint uint32
	Blind       bool // its value was stored without having read any; a change of the deadline leaves that as it is
	At          int64
	Written     int64 // when a client last stored a value (but see doubt.go and standstill.go); 0: not that the log knows
}

// Changes is the change log of one slot. The zero value says that nothing was changed.
type Changes struct {
	Keys     []Change  // in no order
	Renewals []Renewal // likewise; a key may be in both
	Unlisted int64     // the latest change or renewal that those lack
	Flushed  int64     // the latest Flush
	// FlushedDBs has the latest FlushDB of each database, in their order. It is immutable, since
	// most slots share theirs.
	FlushedDBs []DBFlush
	Purges     []Purge // immutable too: purge_log.go
}

// DBFlush says when a database was flushed.
type DBFlush struct {
	DB DB
	At int64
}

// Unlist forgets the keys, and keeps only the time of the latest change.
func (c *Changes) Unlist() {
	for _, k := range c.Keys {
		c.Unlisted = max(c.Unlisted, k.At)
	}
	for _, r := range c.Renewals {
		c.Unlisted = max(c.Unlisted, r.At)
	}
	c.Keys = nil
	c.Renewals = nil
}

// Len is the number of listed changes and renewals.
func (c *Changes) Len() int { return len(c.Keys) + len(c.Renewals) }

// LastFlush returns the latest flush of one database or of all; 0 if there was none.
func (c *Changes) LastFlush() int64 {
	last := c.Flushed
	for _, f := range c.FlushedDBs {
		last = max(last, f.At)
	}
	return last
}

// FlushOf returns the latest flush that has emptied a database; 0 if there was none.
func (c *Changes) FlushOf(db DB) int64 {
	if i := slices.IndexFunc(c.FlushedDBs, func(f DBFlush) bool { return f.DB == db }); i >= 0 {
		return max(c.Flushed, c.FlushedDBs[i].At)
	}
	return c.Flushed
}

// ForgetFlushes takes the flushes up to a time out of the log, and reports whether there were any.
func (c *Changes) ForgetFlushes(until int64) (forgot bool) {
	if c.Flushed != 0 && c.Flushed <= until {
		c.Flushed, forgot = 0, true
	}
	old := func(f DBFlush) bool { return f.At <= until }
	if slices.ContainsFunc(c.FlushedDBs, old) {
		c.FlushedDBs, forgot = slices.DeleteFunc(slices.Clone(c.FlushedDBs), old), true
	}
	return forgot
}

// JoinDBFlushes returns the later flush of each database. It changes neither list.
func JoinDBFlushes(a, b []DBFlush) []DBFlush {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y DBFlush) int { return cmp.Or(cmp.Compare(x.DB, y.DB), cmp.Compare(y.At, x.At)) })
	return slices.CompactFunc(all, func(x, y DBFlush) bool { return x.DB == y.DB })
}

// MaxCounted is where Listed stops counting changes. While a member is missing, all processors would
// write that word for every change.
const MaxCounted = 1 << 17

// changeLogs is what the shards share of their logs.
type changeLogs struct {
	until atomic.Uint64 // keys are listed while notes is less
	keys  atomic.Int64  // listed now
	notes atomic.Uint64 // changes that were listed, or would have been with more room
	// renews is what renewals add to each key: the most since TrimChanges has last found the list empty.
	renews atomic.Int64

	purges purgeLog

	date func(now int64) int64 // see DateWrites
}

// changeLog is that of a shard, by the place of a slot in it; the shard lock guards it.
type changeLog struct {
	unlisted []int64 // nil: changes are not tracked
	flushed  []int64
	dbs      [][]DBFlush // nil until the first
	latest   flushJoin   // that a slot has got, for the next to share
	purges   [][]Purge   // nil until the first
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
		s.log = changeLog{e: e, slots: s.slots, unlisted: make([]int64, n), flushed: make([]int64, n), listed: make([]changeSet, n)}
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

// Listed returns how many keys are listed, how many fit, and how many changes were made
// while listing since the start.
func (e *Engine) Listed() (keys, most int64, changes uint64) {
	return e.logs.keys.Load(), e.listCapacity(), e.logs.notes.Load()
}

// ListedIn returns the Len of a slot's Changes.
func (e *Engine) ListedIn(slot uint16) int64 {
	s, _ := e.hold(slot)
	defer s.unlock()
	if s.log.listed == nil {
		return 0
	}
	changes, renewals := s.log.listed[e.place(slot)].count()
	return int64(changes + renewals)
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

// logChange notes a client's change of a key. The shard lock is held.
func (s *shard) logChange(m *mutation) {
	e, i := s.e, int(m.slot>>s.e.bits)
	if e.logs.notes.Load() >= e.logs.until.Load() && s.cells[i].Load()&cellWindow == 0 && s.withholding.Load() == 0 {
		if at := e.recent(); !s.log.followsStandstill(i, at) {
			s.log.unlisted[i] = at
			if e.hasSweeper {
				s.log.unlisted[i] += clockLag
			}
			return
		}
	}
	if e.logs.notes.Load() < MaxCounted {
		e.logs.notes.Add(1)
	}
	now := e.now()
	c := Change{Fingerprint: fingerprintOf(m.db, m.key), At: now}
	if win := s.slots[i].win; win != nil {
		c.At = max(now, win.listsFrom)
	}
	if m.renewal {
		s.log.listRenewal(i, Renewal{Fingerprint: c.Fingerprint, At: c.At, Deadline: renewedUntil(m.deadline)})
		return
	}
	if m.written {
		c.Written = s.writtenAt(m, now)
		c.Blind = m.blind
	} else if m.redated { // as in SET and then EXPIRE: the value is still the one that was stored
		c.Blind = s.log.lastChange(i, c.Fingerprint, now).Blind
	}
	s.log.list(i, c)
}

func (l *changeLog) list(i int, c Change) {
	place, listed := l.placeFor(i, c.Fingerprint, c.At)
	if !listed {
		return
	}

	set := &l.listed[i]
	k := &set.places[place]
	k.at = max(stampOf(c.At), 1)
	k.written = cmp.Or(stampOf(c.Written), k.written)
	if c.Blind {
		k.at |= blindBit
	}

	// Whatever a renewal would outdate elsewhere, a later change outdates too.
	if renewed := set.renewedAt(place); renewed != 0 && timeOf(renewed, c.At) <= c.At {
		set.setRenewed(place, 0)
	}
}

// placeFor returns where slot i of the shard lists a key. Without room, it notes an unlisted change instead.
func (l *changeLog) placeFor(i int, fingerprint uint32, at int64) (place int, listed bool) {
	set := &l.listed[i]
	if set.n > 0 {
		if place := set.place(fingerprint); set.places[place].at != 0 {
			return place, true
		}
	}

	if !l.roomInList(i) {
		l.unlisted[i] = max(l.unlisted[i], at)
		return 0, false
	}
	l.e.logs.keys.Add(1)

	return set.add(listedKey{fingerprint: fingerprint, at: onlyRenewed}), true
}

// lastChange returns what the log knows of a key in slot i of the shard; zero if nothing.
func (l *changeLog) lastChange(i int, fingerprint uint32, now int64) Change {
	if l.listed == nil {
		return Change{}
	}
	return l.listed[i].get(fingerprint).change(now)
}

// logDBFlushes adds to the flushes of slot i of the shard.
func (l *changeLog) logDBFlushes(i int, flushes []DBFlush) {
	if len(flushes) == 0 {
		return
	}
	if l.dbs == nil {
		l.dbs = make([][]DBFlush, len(l.slots))
	}
	l.dbs[i] = l.latest.join(l.dbs[i], flushes)
}

// flushJoin remembers a call of JoinDBFlushes, since a FLUSHDB makes the same one for nearly every slot.
type flushJoin struct{ a, b, all []DBFlush }

func (j *flushJoin) join(a, b []DBFlush) []DBFlush {
	if slices.Equal(a, j.a) && slices.Equal(b, j.b) {
		return j.all
	}

	j.a = append(j.a[:0], a...)
	j.b = append(j.b[:0], b...)
	if all := JoinDBFlushes(a, b); !slices.Equal(all, j.all) {
		j.all = all
	}

	return j.all
}

// Changes returns the log of a slot; with take, the slot has an empty one afterwards.
func (e *Engine) Changes(slot uint16, take bool) (c Changes) {
	s, _ := e.hold(slot)
	i := e.place(slot)
	defer s.unlock()
	if s.log.unlisted == nil {
		return c
	}
	now := e.now()
	c = Changes{Unlisted: min(s.log.unlisted[i], now), Flushed: s.log.flushed[i], Purges: s.log.purgesOf(i)}
	if s.log.dbs != nil {
		c.FlushedDBs = s.log.dbs[i]
		if take {
			s.log.dbs[i] = nil
		}
	}
	set := &s.log.listed[i]
	changes, renewals := set.count()
	c.Keys = slices.Grow(c.Keys, changes)
	c.Renewals = slices.Grow(c.Renewals, renewals)
	for place, k := range set.places {
		if k.isChanged() {
			c.Keys = append(c.Keys, k.change(now))
		}
		if stamp := set.renewedAt(place); stamp != 0 {
			c.Renewals = append(c.Renewals, Renewal{Fingerprint: k.fingerprint, At: timeOf(stamp, now), Deadline: set.deadlineAt(place)})
		}
	}
	if take {
		e.logs.keys.Add(-int64(set.n))
		s.log.setPurges(i, nil)
		s.log.unlisted[i], s.log.flushed[i], *set = 0, 0, changeSet{}
	}
	return c
}

// AddChanges adds changes that were made elsewhere to the log of a slot.
func (e *Engine) AddChanges(slot uint16, c Changes) {
	s, _ := e.hold(slot)
	i := e.place(slot)
	defer s.unlock()
	if s.log.unlisted == nil {
		return
	}
	now := e.now()
	s.log.unlisted[i] = max(s.log.unlisted[i], c.Unlisted)
	s.log.flushed[i] = max(s.log.flushed[i], c.Flushed)
	s.log.logDBFlushes(i, c.FlushedDBs)
	s.log.addPurges(i, c.Purges)
	for _, k := range c.Keys {
		if now-k.Written > maxStampAge {
			k.Written, k.Blind = 0, false
		}
		switch {
		case now-k.At > maxStampAge:
			s.log.unlisted[i] = max(s.log.unlisted[i], k.At)
		case k.At >= s.log.lastChange(i, k.Fingerprint, now).At:
			s.log.list(i, k)
		}
	}
	for _, r := range c.Renewals {
		if now-r.At > maxStampAge {
			s.log.unlisted[i] = max(s.log.unlisted[i], r.At)
		} else {
			s.log.listRenewal(i, r)
		}
	}
}

// TrimChanges makes the changes before a time unlisted, except in slots with an import window.
func (e *Engine) TrimChanges(before int64) {
	for slot := uint16(0); slot < Slots && e.logs.keys.Load() > 0; slot++ {
		e.TrimSlot(slot, before)
	}
	if e.logs.keys.Load() == 0 {
		e.logs.renews.Store(0)
	}
}

func (l *changeLog) trim(i int, before int64) {
	set, now, left := &l.listed[i], l.e.now(), 0
	for j := range set.places {
		renewed := timeOf(set.renewedAt(j), now)
		if renewed != 0 && renewed < before {
			l.unlisted[i] = max(l.unlisted[i], renewed)
			set.setRenewed(j, 0)
		}

		k := &set.places[j]
		changed := k.change(now).At
		if changed < before {
			l.unlisted[i] = max(l.unlisted[i], changed)
		}

		switch {
		case changed != 0 && changed >= before:
			left++
			if now-timeOf(k.written, now) > maxStampAge {
				k.at, k.written = k.at&^blindBit, 0
			}
		case set.renewedAt(j) != 0:
			left++
			*k = listedKey{fingerprint: k.fingerprint, at: onlyRenewed}
		default:
			*k = listedKey{}
		}
	}
	l.e.logs.keys.Add(int64(left - set.n))
	if left == 0 {
		*set = changeSet{}
	} else if left < set.n {
		set.rebuild(left)
	}
}
