package collection

import (
	"encoding/binary"
	"slices"
)

// This file finds, adds and replaces the items of lists. None of them may be borrowed from a Collection.

// Push adds items one after another at the tail of a list, or at its head.
func (c *Collection) Push(items [][]byte, atTail bool) {
	rank := 0
	if atTail {
		rank = c.Len()
	}

	if c.err == nil && !c.insertPacked(rank, items, !atTail) {
		c.check(c.pushPaged(items, atTail))
	}
}

// Insert adds an item to a list, so that it has the rank, which may be Len.
func (c *Collection) Insert(rank int, item []byte) {
	if c.err == nil && !c.insertPacked(rank, [][]byte{item}, false) {
		c.check(c.insertPaged(rank, entry{value: item}))
	}
}

// insertPacked reports false if the items remain to be written to pages, which the list then has.
func (c *Collection) insertPacked(rank int, items [][]byte, reversed bool) (done bool) {
	c.changed = true
	if c.pages != nil {
		return false
	}

	size := 0
	for _, item := range items {
		size += len(item)
	}
	if !c.staysPacked(len(items), size, 0) {
		c.check(c.spread())
		return c.err != nil
	}

	p := &c.packed
	at := len(p.run())
	if rank < p.count {
		at = c.shape.skip(p.run(), 0, rank)
	}
	p.splice(at, at, c.encodeItems(items, reversed), len(items))

	if c.slowToWalk(len(items)) {
		c.check(c.spread())
	}
	return true
}

func (c *Collection) encodeItems(items [][]byte, reversed bool) []byte {
	run := c.scratch.entry[:0]
	if reversed {
		for _, item := range slices.Backward(items) {
			run = c.shape.encode(run, &entry{value: item})
		}
	} else {
		for _, item := range items {
			run = c.shape.encode(run, &entry{value: item})
		}
	}

	c.scratch.entry = run
	return run
}

// pushPaged writes as many items at once as the leaf at that end has room for.
func (c *Collection) pushPaged(items [][]byte, atTail bool) (err error) {
	t := &c.order
	c.grown = true

	for len(items) > 0 && err == nil {
		rank := 0
		if atTail {
			rank = t.count
		}
		leaf, _ := t.seekRank(rank)
		n := min(fitting(items, leafBytes-len(leaf)), leafItems-t.path[t.height].count)

		switch {
		case n <= 0:
			n = 1
			err = c.insertPaged(rank, entry{value: items[0]})
		case atTail:
			err = t.splice(len(leaf), len(leaf), c.encodeItems(items[:n], false), n)
		default:
			err = t.splice(0, 0, c.encodeItems(items[:n], true), n)
		}
		items = items[n:]
	}

	return err
}

// fitting returns how many of the first items fit into so many bytes of a leaf.
func fitting(items [][]byte, room int) int {
	for i, item := range items {
		room -= valueBytes(len(item))
		if room < 0 || len(item) > maxInside {
			return i
		}
	}

	return len(items)
}

func (c *Collection) insertPaged(rank int, e entry) error {
	c.grown = true
	if err := c.placeValue(&e, &entry{}); err != nil {
		return err
	}

	leaf, index := c.order.seekRank(rank)
	at := len(leaf)
	if rank < c.order.count {
		at = c.shape.skip(leaf, 0, index)
	}

	return c.order.splice(at, at, c.encode(&e), 1)
}

// Replace writes an item in place of that of a rank which exists.
func (c *Collection) Replace(rank int, item []byte) {
	if c.err != nil {
		return
	}
	c.changed = true

	var old entry
	e := entry{value: item}
	run, index, _ := c.runAt(rank)
	from := c.shape.skip(run, 0, index)
	to := c.shape.read(run, from, &old)

	switch {
	case c.pages != nil:
		c.grown = true
		err := c.placeValue(&e, &old)
		if err == nil {
			err = c.order.splice(from, to, c.encode(&e), 0)
		}
		c.check(err)
	case c.staysPacked(0, len(item), to-from):
		c.packed.splice(from, to, c.encode(&e), 0)
	default:
		c.check(c.spread())
		c.Replace(rank, item)
	}
}

// Search visits the ranks of the items that equal one, among the n from a rank on, until visit
// returns false. visit must not call c.
func (c *Collection) Search(item []byte, from, n int, visit func(rank int) bool) {
	for end := from + n; from < end; {
		run, index, count := c.runAt(from)
		at := c.shape.skip(run, 0, index)

		for stop := min(end, from+count-index); from < stop; from++ {
			length, begin := number(run, at)
			at = begin + length>>valueShift
			value := run[begin:at]
			if length&valueOutside != 0 {
				value = c.pages.Page(binary.LittleEndian.Uint32(value))
			}

			// Items tend to share their beginning, so the last byte tells most of them apart.
			if last := len(item) - 1; len(value) != len(item) || (last >= 0 && value[last] != item[last]) {
				continue
			}
			if string(value) == string(item) && !visit(from) {
				return
			}
		}
	}
}
