package collection

// This file decides which collections are packed. Pages cost some KiB even if they hold little, while
// a packed form is searched from its beginning and often copied whole. The bounds are no part of the
// format: every release reads a packed form of any size.

const (
	// PackedBytes is the size up to which only the number of elements matters.
	PackedBytes = 16 << 10
	// MaxPackedBytes is about the most that a packed form takes. The engine keeps that in one piece.
	MaxPackedBytes = 60 << 10

	// Clients of Redis may rely on the order of a hash or set of integers up to packedFields, and of
	// any set up to fewElements.
	packedFields  = 512
	packedMembers = 256
	packedItems   = 1024
	fewElements   = 128

	// shortField is the mean size of fields up to which Redis searches a hash from its beginning too.
	shortField = 96
	// amplification is how many times its own bytes a command may copy to keep a collection packed.
	amplification = 16
	// itemsPerCheck is after how many new items a list is asked again whether it is quick to walk.
	itemsPerCheck = 256
)

// mostPacked returns how many elements the packed form may have.
func (c *Collection) mostPacked() int {
	switch c.kind {
	case Hash:
		return packedFields
	case List:
		return packedItems
	case SortedSet:
		return fewElements
	}

	if c.packed.flags&packedIntegers != 0 {
		return packedFields
	}
	return packedMembers
}

// staysPacked reports whether the packed form may get more elements, and written bytes in place of freed ones.
func (c *Collection) staysPacked(more, written, freed int) bool {
	p := &c.packed
	count := p.count + more
	size := p.size + written - freed

	switch {
	case count > c.mostPacked(), size > MaxPackedBytes:
		return false
	case size <= PackedBytes:
		return true
	case count > fewElements && (c.kind != Hash || size > count*shortField):
		return false
	}

	return size <= amplification*(p.written+written) || (c.kind == Hash && c.Home.EditsInPlace())
}

// slowToWalk reports whether a packed list that has just got some items changes their length so often
// that finding the last one takes longer than in pages.
func (c *Collection) slowToWalk(added int) bool {
	p := &c.packed
	if (p.count-1)/itemsPerCheck == (p.count-1-added)/itemsPerCheck {
		return false
	}

	run := p.run()
	changes := 0
	for at, previous := 0, 0; at < len(run); at = skipValue(run, at) {
		if run[at] != run[previous] {
			changes++
		}
		previous = at
	}

	return changes > fewElements
}
