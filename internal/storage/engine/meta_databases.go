package engine

import "github.com/ringcache/ringcache/internal/protocol/dbkey"

// Version 2 of the file has extended records, and behind the shards of its section what the engine
// knows about them. An engine without any writes version 1, which earlier releases read.

// extensionMark begins what version 2 appends to the section.
const extensionMark = 2

func (d *data) encodeCensuses(w *metaWriter) {
	for i := range d.censuses {
		c := &d.censuses[i]
		if c.keys == 0 {
			continue
		}
		w.num(uint64(c.tag) + 1)
		for _, slot := range c.slots {
			w.num(uint64(slot.keys))
			if slot.keys > 0 {
				w.num(uint64(slot.vols))
			}
		}
	}
	w.num(0)
}

// censuses follows shard.
func (r *metaReader) censuses(s *shard) {
	for least := uint64(1); r.err == nil; {
		number := r.num(dbkey.MaxDatabases)
		if number == 0 {
			return
		}
		r.check(number >= least, "shard %d: its databases are out of order", s.id)
		least = number + 1
		c := census{tag: dbTag(number - 1), slots: make([]slotCensus, len(s.slots))}
		for i := range c.slots {
			slot := &c.slots[i]
			slot.keys = int32(r.num(uint64(min(s.keysIn(0, i), 1<<31-1))))
			if slot.keys > 0 {
				slot.vols = int32(r.num(uint64(slot.keys)))
			}
			c.keys += int64(slot.keys)
		}
		s.censuses = append(s.censuses, c)
	}
}

// encode writes the exchanges that lead to the table.
func (t *swapTable) encode(w *metaWriter) {
	var made *swapTable
	for db := range DB(dbkey.MaxDatabases) {
		if other := made.dbOf(t.tagOf(db)); other != db {
			w.num(uint64(other)) // never 0: the databases before db have their tags
			w.num(uint64(db))
			made = made.swapped(db, other)
		}
	}
	w.num(0)
}

func decodeSwaps(r *metaReader) (t *swapTable) {
	for range dbkey.MaxDatabases {
		other := DB(r.num(dbkey.MaxDatabases - 1))
		if other == 0 {
			return t
		}
		t = t.swapped(DB(r.num(uint64(other)-1)), other)
	}
	r.fail("it has too many exchanges of databases")
	return nil
}

// decodeExtension reads what version 2 appends, if it is there.
func (e *Engine) decodeExtension(r *metaReader) {
	if !r.begins(extensionMark) {
		return
	}
	e.swaps.Store(decodeSwaps(r))
	for i := range e.shards {
		r.censuses(&e.shards[i])
	}
}
