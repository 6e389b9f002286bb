package reconcile

import "github.com/ringcache/ringcache/internal/storage/engine"

// format5 is two lists of nodes, and a row of the second for each part. Format 7 has replaced it, so
// it is skipped and never written.
func (c *coder) format5(r *Inventory) {
	if !c.appendix(5, false) {
		return
	}
	c.ids(new([]uint64), maxClusterNodes)
	c.ids(new([]uint64), engine.Slots)
	for range r.Len() {
		number(c, new(uint64))
	}
}
