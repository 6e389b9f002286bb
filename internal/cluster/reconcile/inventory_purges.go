package reconcile

import (
	"iter"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Format 4 has purges. A release without them reads only what comes before it, and there the latest
// purge of a slot stands as an unlisted change.

// purgeTable has each prefix and each list of purges of an inventory once, since most slots have the same.
type purgeTable struct {
	prefixes []engine.Prefix
	lists    [][]engine.Purge

	prefixRows map[engine.Prefix]uint64
	listRows   map[*engine.Purge]uint64 // by the first element; one more than the row
}

// row returns one more than the row of a list, which it adds if need be; 0 for an empty one.
func (t *purgeTable) row(purges []engine.Purge) uint64 {
	if len(purges) == 0 {
		return 0
	}
	if t.listRows[&purges[0]] == 0 {
		t.lists = append(t.lists, purges)
		t.listRows[&purges[0]] = uint64(len(t.lists))
		for _, p := range purges {
			if _, known := t.prefixRows[p.Prefix]; !known {
				t.prefixRows[p.Prefix] = uint64(len(t.prefixes))
				t.prefixes = append(t.prefixes, p.Prefix)
			}
		}
	}
	return t.listRows[&purges[0]]
}

// eachPurgeList calls fn for the recent purges, and then for those of each of its parts.
func (r *Inventory) eachPurgeList(parts iter.Seq2[int, *Part], fn func(purges *[]engine.Purge, of *Part)) {
	fn(&r.RecentPurges, nil)
	for _, p := range parts {
		fn(&p.Changes.Purges, p)
	}
}

func (r *Inventory) tableOfPurges() *purgeTable {
	t := &purgeTable{prefixRows: map[engine.Prefix]uint64{}, listRows: map[*engine.Purge]uint64{}}
	r.eachPurgeList(r.All(), func(purges *[]engine.Purge, _ *Part) { t.row(*purges) })
	return t
}

// format4 is the table, and then for each list 0 or one more than its row. A part that has a list
// adds the time of its latest unlisted change, which format 1 could not say.
func (c *coder) format4(r *Inventory) {
	t := r.tableOfPurges()
	if !c.appendix(4, t.lists != nil) {
		return
	}
	list(c, &t.prefixes, len(c.buf), c.prefix)
	list(c, &t.lists, r.Len()+1, func(purges *[]engine.Purge) {
		list(c, purges, engine.MaxPurgeList, func(p *engine.Purge) { c.purge(p, t) })
	})
	r.eachPurgeList(c.eachPart(r), func(purges *[]engine.Purge, of *Part) {
		row := t.row(*purges)
		if !c.index(&row, len(t.lists)+1) || row == 0 {
			return
		}
		if c.reading {
			*purges = t.lists[row-1]
		}
		if of != nil {
			c.time(&of.Changes.Unlisted)
		}
	})
}

func (c *coder) prefix(p *engine.Prefix) {
	c.database(&p.DB)
	size := uint64(len(p.Text))
	if !c.index(&size, dbkey.MaxPrefix+1) {
		return
	}
	text := make([]byte, size)
	copy(text, p.Text)
	c.bytes(text)
	p.Text = string(text)
}

func (c *coder) purge(p *engine.Purge, t *purgeTable) {
	row := t.prefixRows[p.Prefix]
	if c.index(&row, len(t.prefixes)) && c.reading {
		p.Prefix = t.prefixes[row]
	}
	c.time(&p.At)
}

// movePurges gives the inventory copies of its lists, which stay shared, with other times.
func (r *Inventory) movePurges(move func(times ...*int64)) {
	t := r.tableOfPurges()
	for i := range t.lists {
		t.lists[i] = slices.Clone(t.lists[i])
		for j := range t.lists[i] {
			move(&t.lists[i][j].At)
		}
	}
	r.eachPurgeList(r.Edit(), func(purges *[]engine.Purge, _ *Part) {
		if row := t.row(*purges); row != 0 {
			*purges = t.lists[row-1]
		}
	})
}
