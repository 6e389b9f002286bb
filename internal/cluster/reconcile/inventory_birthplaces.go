package reconcile

import "slices"

// format5Mark begins what format 5 appends.
const format5Mark = 5

// format5 is Roster.Former, a table of birthplaces, and then the row of each part.
func (c *coder) format5(r *Inventory) {
	known := func(p Part) bool { return p.Birthplace != 0 }
	if c.reading && (c.bad || len(c.buf) == 0 || c.buf[0] != format5Mark) {
		return
	}
	if !c.reading && r.Roster.Former == nil && !slices.ContainsFunc(r.Parts, known) {
		return
	}
	var table []uint64
	rows := map[uint64]uint64{}
	for i := 0; i < len(r.Parts) && !c.reading; i++ {
		node := r.Parts[i].Birthplace
		if _, listed := rows[node]; !listed {
			rows[node] = uint64(len(table))
			table = append(table, node)
		}
	}
	c.bytes([]byte{format5Mark})
	c.ids(&r.Roster.Former, maxClusterNodes)
	c.ids(&table, len(r.Parts))
	for i := range r.Parts {
		row := rows[r.Parts[i].Birthplace]
		number(c, &row)
		c.bad = c.bad || row >= uint64(len(table))
		if c.reading && !c.bad {
			r.Parts[i].Birthplace = table[row]
		}
	}
}
