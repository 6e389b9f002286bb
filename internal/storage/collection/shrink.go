package collection

import (
	"encoding/binary"
	"slices"
)

// Removals give pages back, but not the fixed cost of the paged form, nor the engine's table, which
// has a row for every page number that was ever used. So a collection that has shrunk enough is written anew.

const (
	// rowBytes is about what a row of that table takes, and leastGaps how many unused rows are worth saving.
	rowBytes  = 48
	leastGaps = 128
	// gapsPerTry keeps a full node, in which writing anew fails, from trying that for each removal.
	gapsPerTry = 32
	// maxRewritten bounds the time and the buffer that writing anew takes.
	maxRewritten = 256 << 10
)

// shrink follows the commit of a command that has removed elements. It does nothing if memory is lacking.
func (c *Collection) shrink() {
	size := c.pages.Size()
	if size > maxRewritten || c.stored() == 0 {
		return
	}

	// A collection is packed at half of the bounds, so that it does not change its form with each command.
	few := fewElements
	if c.kind == SortedSet {
		few /= 2
	}
	packs := c.stored() <= few && size <= PackedBytes/2
	gaps := int(binary.LittleEndian.Uint32(c.head[unusedAt:]))
	if !packs && (!c.thinned || gaps < leastGaps || gaps*rowBytes < size) {
		return
	}

	c.gather()
	if packs {
		_ = c.Home.StorePacked(c.packed.finish())
		return
	}

	// The seed stays, because cursors are hashes.
	if c.newBuilder().build(c.seed) != nil || c.commit() != nil {
		c.pages = nil
	}
}

// gather copies all entries from the pages to a packed form, and goes on with that.
func (c *Collection) gather() {
	p := &c.packed
	p.open(c.kind, nil)
	p.buffer = slices.Grow(p.buffer[:0], c.pages.Size())

	var e entry
	for p.count < c.stored() {
		leaf, _, count := c.runAt(p.count)
		at := 0
		for range count {
			at = c.shape.read(leaf, at, &e)
			c.gatherEntry(e)
		}
	}

	c.pages = nil
	c.now = shifted(c.now, c.shift)
	c.shift = 0
}

func (c *Collection) gatherEntry(e entry) {
	p := &c.packed
	if e.outside {
		e.value = c.pages.Page(e.page())
		e.outside = false
	}
	if e.deadline != 0 {
		e.deadline = shifted(e.deadline, c.shift)
		p.flags |= packedTimed
	}

	at := len(p.run())
	if p.flags&packedIntegers != 0 && p.count < packedFields && isInteger(e.name) {
		at, _ = searchInteger(p.run(), e.name)
	} else {
		p.flags &^= packedIntegers
	}

	p.splice(at, at, c.encode(&e), 1)
}
