package reconcile

import "slices"

// format6 is History.After and History.Filed: a table of each, and then the rows of each part. The
// carriers of the open stops follow.
func (c *coder) format6(r *Inventory) {
	known := func(p Part) bool { return len(p.After) > 0 || p.Filed.Ending != nil }
	carried := func(s Stop) bool { return s.Carrier != 0 }
	if !c.appendix(6, r.Any(known) || slices.ContainsFunc(r.Roster.Open, carried)) {
		return
	}
	afters, endings := table[[]uint64]{equal: slices.Equal[[]uint64]}, table[*Ending]{equal: sameEnding}
	for i := 0; i < r.Len() && !c.reading; i++ {
		p := r.open(i)
		afters.rowOf(p.After)
		endings.rowOf(p.Filed.Ending)
	}
	list(c, &afters.rows, r.Len(), func(after *[]uint64) { c.ids(after, maxAfter) })
	list(c, &endings.rows, r.Len(), c.ending)
	for _, p := range c.eachPart(r) {
		afters.code(c, &p.After)
		endings.code(c, &p.Filed.Ending)
		if p.Filed.Ending != nil {
			c.time(&p.Filed.Until)
			c.time(new(int64)) // no longer used
		}
	}
	for i := range r.Roster.Open {
		number(c, &r.Roster.Open[i].Carrier)
	}
}

func (c *coder) ending(e **Ending) {
	present := *e != nil
	c.flag(&present)
	if !present {
		return
	}
	if c.reading {
		*e = new(Ending)
	}
	number(c, &(*e).Process)
	c.ids(&(*e).Members, maxMembers)
}

func sameEnding(a, b *Ending) bool {
	return a == b || a != nil && b != nil && a.Process == b.Process && slices.Equal(a.Members, b.Members)
}

// table holds the few values that the parts of an inventory share.
type table[T any] struct {
	rows  []T
	equal func(a, b T) bool
}

// rowOf returns the row of a value, which is added if it is new.
func (t *table[T]) rowOf(v T) uint64 {
	for i, row := range t.rows {
		if t.equal(row, v) {
			return uint64(i)
		}
	}
	t.rows = append(t.rows, v)
	return uint64(len(t.rows) - 1)
}

// code writes or reads a value as its row.
func (t *table[T]) code(c *coder, v *T) {
	var row uint64
	if !c.reading {
		row = t.rowOf(*v)
	}
	if c.index(&row, len(t.rows)) && c.reading {
		*v = t.rows[row]
	}
}
