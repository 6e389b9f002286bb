package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Format 3 has the flushes of single databases. A release without databases reads only what comes
// before it, and there a flush of database 0 stands as a flush of everything, which to it is the same.

func (r Remainder) partlyFlushed() bool { return len(r.Flushed) > 0 && !r.needsFormat9() }

func (p *Part) needsFormat3() bool {
	return len(p.Changes.FlushedDBs) > 0 || slices.ContainsFunc(p.Remainders, Remainder.partlyFlushed)
}

// forEarlierReleases returns the flush and the remainders of a part as format 1 has them.
func (p *Part) forEarlierReleases() (*int64, *[]Remainder) {
	later := func(r Remainder) bool { return r.partlyFlushed() || r.needsFormat9() }
	return new(p.Changes.FlushOf(0)), new(slices.DeleteFunc(slices.Clone(p.Remainders), later))
}

// format3 is a table of lists of flushes, since most slots have the same, and then for each part 0,
// or one more than its row in the table and what format 1 could not say.
func (c *coder) format3(r *Inventory) {
	table, rows := r.tableOfFlushes()
	if !c.appendix(3, table != nil) {
		return
	}
	if c.reading {
		rows = make([]uint64, r.Len())
	}
	list(c, &table, r.Len(), func(flushes *[]engine.DBFlush) {
		list(c, flushes, dbkey.MaxDatabases, func(f *engine.DBFlush) {
			c.database(&f.DB)
			c.time(&f.At)
		})
	})
	for i, p := range c.eachPart(r) {
		if c.index(&rows[i], len(table)+1) && rows[i] != 0 {
			c.flushedPart(p, table[rows[i]-1])
		}
	}
}

func (c *coder) flushedPart(p *Part, flushes []engine.DBFlush) {
	if c.reading {
		p.Changes.FlushedDBs = flushes
	}
	c.time(&p.Changes.Flushed)
	var more []Remainder
	for _, r := range p.Remainders {
		if r.partlyFlushed() {
			more = append(more, r)
		}
	}
	list(c, &more, MaxRemainders-len(p.Remainders), func(r *Remainder) {
		c.term(&r.Holder)
		list(c, &r.Changed, len(c.buf)/4, c.fingerprint)
		list(c, &r.Flushed, dbkey.MaxDatabases, c.database)
	})
	if c.reading {
		p.Remainders = append(p.Remainders, more...)
	}
}

func (c *coder) database(db *engine.DB) {
	n := uint16(*db)
	number(c, &n)
	c.bad = c.bad || n >= dbkey.MaxDatabases
	if c.reading {
		*db = engine.DB(n)
	}
}

// tableOfFlushes returns the table and the rows of format3; nil if no part needs that format.
func (r *Inventory) tableOfFlushes() (table [][]engine.DBFlush, rows []uint64) {
	byLatest := map[int64][]uint64{} // rows of the table, to compare with only a few
	for i, p := range r.All() {
		if !p.needsFormat3() {
			continue
		}
		if rows == nil {
			rows = make([]uint64, r.Len())
		}
		latest := p.Changes.LastFlush()
		alike := byLatest[latest]
		if j := slices.IndexFunc(alike, func(row uint64) bool { return slices.Equal(table[row-1], p.Changes.FlushedDBs) }); j >= 0 {
			rows[i] = alike[j]
			continue
		}
		table = append(table, p.Changes.FlushedDBs)
		rows[i] = uint64(len(table))
		byLatest[latest] = append(alike, rows[i])
	}
	return table, rows
}

// moveDBFlushes gives the parts copies of their lists, which they share, with other times.
func (r *Inventory) moveDBFlushes(move func(times ...*int64)) {
	table, rows := r.tableOfFlushes()
	for i := range table {
		table[i] = slices.Clone(table[i])
		for j := range table[i] {
			move(&table[i][j].At)
		}
	}
	for i, row := range rows {
		if row != 0 {
			r.Parts[i].Changes.FlushedDBs = table[row-1]
		}
	}
}
