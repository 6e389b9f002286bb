package engine

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// All databases share the slots, the index and the memory. A record says by its tag which one it
// belongs to, and the tag is mixed into the hash of its key. So whatever knows a key by its hash,
// such as windows, ghosts and latches, tells databases apart without knowing of them.

// DB is the number of a database, as clients know it.
type DB = dbkey.DB

// dbTag is the number by which records name a database. It is that of the database until SwapDB
// exchanges two, which therefore touches no record. Tags never leave the engine.
type dbTag uint16

// salt is what a tag or a database changes in a hash; nothing for 0.
func salt[T dbTag | DB](n T) uint64 { return uint64(n) * 0x9e3779b97f4a7c15 }

// swapTable relates databases and tags. It is immutable; nil stands for no swap at all.
type swapTable struct {
	tags [dbkey.MaxDatabases]dbTag
	dbs  [dbkey.MaxDatabases]DB
}

func (w *swapTable) tagOf(db DB) dbTag {
	if w == nil {
		return dbTag(db)
	}
	return w.tags[db%dbkey.MaxDatabases]
}

func (w *swapTable) dbOf(tag dbTag) DB {
	if w == nil {
		return DB(tag)
	}
	return w.dbs[tag%dbkey.MaxDatabases]
}

// swapped returns the table after an exchange of two databases.
func (w *swapTable) swapped(a, b DB) *swapTable {
	next, differs := new(swapTable), false
	for db := range DB(dbkey.MaxDatabases) {
		tag := w.tagOf(db)
		switch db {
		case a:
			tag = w.tagOf(b)
		case b:
			tag = w.tagOf(a)
		}
		next.tags[db], next.dbs[tag] = tag, db
		differs = differs || tag != dbTag(db)
	}
	if !differs {
		return nil
	}
	return next
}

// dbOf returns the database of a record. A shard lock is held.
func (e *Engine) dbOf(r record) DB { return e.swaps.Load().dbOf(r.tag()) }

// Select makes the keys that follow those of a database, below dbkey.MaxDatabases. A hold begins in
// database 0.
func (t *Txn) Select(db DB) {
	t.db, t.tag = db, t.s.e.swaps.Load().tagOf(db)
}

// SelectName selects the database of a name (package dbkey), and returns its key.
func (t *Txn) SelectName(name []byte) (key []byte) {
	db, key := dbkey.Split(name)
	if db != t.db {
		t.Select(db)
	}
	return key
}

// DB returns the database that is selected.
func (t *Txn) DB() DB { return t.db }

// hash returns the hash of a key of the selected database.
func (t *Txn) hash(key []byte) uint64 { return t.s.e.hash.sum(key) ^ salt(t.tag) }

// SwapDB exchanges the entries of two databases, in a time that does not depend on their number
// unless a key class names one of the two.
// The hold must be Whole.
func (t *Txn) SwapDB(a, b DB) {
	if !t.Whole() {
		panic("engine: SwapDB without all shards")
	}
	if a == b {
		return
	}
	e := t.s.e
	e.swaps.Store(e.swaps.Load().swapped(a, b))
	t.Select(t.db)
	for i := range e.shards {
		e.shards[i].afterSwap(a, b)
		e.shards[i].bookSwap(a, b)
	}
	e.flushed()
}

// census counts the extended records of one tag in a shard. With tag 0 those are only the typed ones.
type census struct {
	tag   dbTag
	keys  int64
	slots []slotCensus // by the place of a slot in the shard
}

type slotCensus struct{ keys, vols int32 }

// censusOf returns nil for a tag that the shard has never had.
func (d *data) censusOf(tag dbTag) *census {
	if i, ok := d.searchCensus(tag); ok {
		return &d.censuses[i]
	}
	return nil
}

func (d *data) searchCensus(tag dbTag) (int, bool) {
	return slices.BinarySearchFunc(d.censuses, tag, func(c census, tag dbTag) int { return int(c.tag) - int(tag) })
}

// recount counts a new record in place of the one at old, which may be 0.
func (s *shard) recount(old loc, r record) {
	var was record
	if old != 0 {
		was = s.e.arena.record(old)
	}
	if was.extended() && r.extended() && (was.form() == formNone) == (r.form() == formNone) && s.uses == nil {
		return
	}

	if r.extended() {
		s.countExtended(r, 1)
	}
	if was.extended() {
		s.countExtended(was, -1)
	}
}

// countExtended adds n to the counts of an extended record.
func (s *shard) countExtended(r record, n int32) {
	if r.compressed() && r.plainHead() == headBytes {
		return // to all others it is a string of database 0
	}
	i, ok := s.searchCensus(r.tag())
	if !ok {
		s.censuses = slices.Insert(s.censuses, i, census{tag: r.tag(), slots: make([]slotCensus, len(s.slots))})
	}
	c := &s.censuses[i]
	slot := &c.slots[s.e.place(r.slot())]
	c.keys += int64(n)
	slot.keys += n
	if r.form() != formNone {
		slot.vols += n
	}
}

// keysIn counts the entries of a tag in slot i of the shard.
func (s *shard) keysIn(tag dbTag, i int) int64 {
	if tag != 0 {
		if c := s.censusOf(tag); c != nil {
			return int64(c.slots[i].keys)
		}
		return 0
	}
	n := s.slots[i].keys
	for j := range s.censuses {
		if c := &s.censuses[j]; c.tag != 0 {
			n -= int64(c.slots[i].keys)
		}
	}
	return n
}

// keysOf counts the entries of a tag in all slots of the shard.
func (s *shard) keysOf(tag dbTag) int64 {
	own, others := int64(0), int64(0)
	for i := range s.censuses {
		if c := &s.censuses[i]; c.tag != 0 {
			others += c.keys
			if c.tag == tag {
				own = c.keys
			}
		}
	}
	if tag == 0 {
		return s.keys - others
	}
	return own
}

// servedKeysOf is keysOf for the slots that are served.
func (s *shard) servedKeysOf(tag dbTag) (n int64) {
	all := s.keysOf(tag)
	if all == 0 || s.serving == len(s.slots) {
		return all
	}
	if all == s.keys {
		s.refreshSums()
		return s.sums.servedKeys
	}

	for i := range s.slots {
		if s.served(i) {
			n += s.keysIn(tag, i)
		}
	}
	return n
}

// DBStats counts the entries of a database, expired ones that were not met yet included.
type DBStats struct {
	DB       DB
	Keys     int64 // in slots that are served
	Volatile int64 // with a deadline, in all slots but replicas
}

// Databases describes the databases that have keys in slots that are served, in their order.
func (e *Engine) Databases() []DBStats { return e.Keyspace(nil).databases() }

func (k Keyspace) databases() []DBStats {
	all := []DBStats{{}}
	of := func(tag dbTag) *DBStats {
		db := k.e.swaps.Load().dbOf(tag)
		for len(all) <= int(db) {
			all = append(all, DBStats{DB: DB(len(all))})
		}
		return &all[db]
	}
	for s := range k.eachShard {
		s.refreshSums()
		keys, vols := s.sums.servedKeys, s.vols-s.sums.replicaVols
		for j := range s.censuses {
			if c := &s.censuses[j]; c.tag != 0 && c.keys > 0 {
				served, volatile := s.sumCensus(c)
				of(c.tag).add(served, volatile)
				keys, vols = keys-served, vols-volatile
			}
		}
		of(0).add(keys, vols)
	}
	return slices.DeleteFunc(all, func(d DBStats) bool { return d.Keys == 0 })
}

func (d *DBStats) add(keys, volatile int64) {
	d.Keys += keys
	d.Volatile += volatile
}

func (x *index) sumCensus(c *census) (served, volatile int64) {
	for i, slot := range c.slots {
		if x.served(i) {
			served += int64(slot.keys)
		}
		if !x.slots[i].replica {
			volatile += int64(slot.vols)
		}
	}
	return served, volatile
}

// CountInSlot returns how many entries a database has in a slot, served or not.
func (e *Engine) CountInSlot(db DB, slot uint16) int64 {
	s, _ := e.hold(slot)
	defer s.unlock()
	return s.keysIn(e.swaps.Load().tagOf(db), e.place(slot))
}

// HasExtended reports whether there is any entry but strings of database 0.
func (e *Engine) HasExtended() bool {
	for s := range e.eachShard {
		if s.hasExtended() {
			return true
		}
	}
	return false
}

func (d *data) hasExtended() bool {
	return slices.ContainsFunc(d.censuses, func(c census) bool { return c.keys > 0 })
}
