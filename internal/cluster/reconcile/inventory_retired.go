package reconcile

import "github.com/ringcache/ringcache/internal/storage/engine"

// format5Mark begins what format 5 appends.
const format5Mark = 5

// format5 is two lists of nodes, and a row of the second for each part. Format 7 has replaced it, so
// it is skipped and never written.
func (c *coder) format5(r *Inventory) {
	if !c.reading || c.bad || len(c.buf) == 0 || c.buf[0] != format5Mark {
		return
	}
	c.bytes([]byte{format5Mark})
	c.ids(new([]uint64), maxClusterNodes)
	c.ids(new([]uint64), engine.Slots)
	for range r.Parts {
		number(c, new(uint64))
	}
}
