package collection

import (
	"math/rand/v2"
	"slices"
)

// A new collection that gets many elements at once gathers them in a run, and builds its pages from that.

// These bound the buffers of a builder. Further elements are put one by one.
const (
	maxGatheredBytes   = 256 << 10
	maxGatheredEntries = 32 << 10
)

// Load is Put for a collection that was empty when it was opened. Only EndLoad may follow, or Close.
func (c *Collection) Load(el *Element) {
	if c.pages != nil || c.err != nil {
		c.Put(el)
		return
	}

	var e entry
	c.entryOf(el, &e)
	if c.loading == nil {
		if c.loadPacked(&e) {
			return
		}
		c.loading = c.newBuilder()
	}

	b := c.loading
	size := len(b.run) + len(e.name) + len(e.value)
	if size > maxGatheredBytes || c.packed.count == maxGatheredEntries {
		c.EndLoad()
		c.Put(el)
		return
	}

	if size > MaxPackedBytes { // append would get there in many steps, and leave each as garbage
		const framing = 32
		b.run = slices.Grow(b.run, maxGatheredBytes+framing-len(b.run))
	}
	b.run = c.shape.encode(b.run, &e)
	c.packed.count++
}

// loadPacked reports false, without a change, if e does not fit into the packed form.
func (c *Collection) loadPacked(e *entry) bool {
	if c.Expected > c.mostPacked() {
		return false
	}
	if c.kind != List {
		_, fits := c.putPacked(e, notFound)
		return fits
	}
	if !c.staysPacked(1, len(e.value), 0) {
		return false
	}

	end := c.packed.size - packedHead
	c.packed.splice(end, end, c.encode(e), 1)
	c.changed = true
	return true
}

// EndLoad follows the last Load.
func (c *Collection) EndLoad() {
	if b := c.loading; b != nil {
		c.loading = nil
		c.check(b.build(rand.Uint64()))
	} else if c.kind == List && c.pages == nil && c.slowToWalk(c.packed.count) {
		c.check(c.spread())
	}
}
