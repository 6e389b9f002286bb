package collection

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// Page 0 is the head: the seed of the hash; root, count and height of each of the two trees; and
// three numbers for the numbers of pages.
const (
	treeBytes = 4 + 4 + 1

	highestAt = 8 + 2*treeBytes // the highest number that was ever used
	unusedAt  = highestAt + 4   // how many up to that are unused
	reusedAt  = unusedAt + 4    // the number that was reused last
	headBytes = reusedAt + 4
)

// maxInside is the longest value that lies in a leaf. A longer one has a page of its own, so that
// its neighbours are read and changed without it.
const maxInside = 440

// pageNumberBytes is what the leaf then has in its place.
const pageNumberBytes = 4

// OpenPaged is OpenPacked for the large form.
func (c *Collection) OpenPaged(kind Kind, pages Pages) {
	c.reset(kind)
	c.pages = pages
	c.loadHead()
	if c.Timed() {
		c.now = c.Home.Now() - c.shift
		c.expired = c.order.rankOf(&probe{score: float64(c.now), bound: beforeScore})
	}
}

func (c *Collection) loadHead() {
	page := c.pages.Page(0)
	copy(c.head[:], page)
	c.shift = shiftOf(page)
	c.openTrees()
}

func (c *Collection) openTrees() {
	c.seed = binary.LittleEndian.Uint64(c.head[:])
	c.names.open(c, c.head[8:], byHash)
	if c.kind == List {
		c.order.open(c, c.head[8+treeBytes:], byPosition)
	} else {
		c.order.open(c, c.head[8+treeBytes:], byScore)
	}
}

// commit ends a round of writes.
func (c *Collection) commit() error {
	if c.reshaped || c.names.count != countIn(c.head[8:]) || c.order.count != countIn(c.head[8+treeBytes:]) {
		c.names.save(c.head[8:])
		c.order.save(c.head[8+treeBytes:])
		if err := c.pages.Splice(0, 0, headBytes, c.head[:]); err != nil {
			return err
		}
	}
	c.grown, c.reshaped, c.removals = false, false, 0
	return c.pages.Commit()
}

// addPage stores a page under an unused number. It looks for a gap only if an eighth of the numbers
// are gaps, so that it finds one soon without a list of them.
func (c *Collection) addPage(data []byte) (uint32, error) {
	c.reshaped = true
	highest, unused := binary.LittleEndian.Uint32(c.head[highestAt:]), binary.LittleEndian.Uint32(c.head[unusedAt:])
	if unused <= highest/8 {
		binary.LittleEndian.PutUint32(c.head[highestAt:], highest+1)
		return highest + 1, c.pages.Put(highest+1, data)
	}
	n := binary.LittleEndian.Uint32(c.head[reusedAt:])%highest + 1
	for len(c.pages.Page(n)) > 0 {
		n = n%highest + 1
	}
	binary.LittleEndian.PutUint32(c.head[unusedAt:], unused-1)
	binary.LittleEndian.PutUint32(c.head[reusedAt:], n)
	return n, c.pages.Put(n, data)
}

func (c *Collection) freePage(n uint32) error {
	c.reshaped = true
	gaps := binary.LittleEndian.Uint32(c.head[unusedAt:]) + 1
	binary.LittleEndian.PutUint32(c.head[unusedAt:], gaps)
	c.thinned = c.thinned || gaps%gapsPerTry == 0
	return c.pages.Put(n, nil)
}

// hash returns the key and the tag of a name. They are stored, so it must not change. The key has
// 32 bits because it is also a cursor, which some clients keep in a double.
func (c *Collection) hash(name []byte) (key uint64, tag byte) {
	sum := xxh3.HashSeed(name, c.seed)
	return sum >> 32, byte(sum)
}

// putPaged is put for the large form.
func (c *Collection) putPaged(e entry, from int) (Outcome, error) {
	var leaf []byte
	if from == notFound {
		leaf, from = c.names.seekName(e.name)
	} else {
		leaf = c.pages.Page(c.names.path[c.names.height].page)
	}
	to, delta, outcome := from, 0, Added
	var old entry
	if from >= 0 {
		to = c.shape.read(leaf, from, &old)
		outcome = c.outcomeOf(&old, &e)
	} else {
		from, to, delta = len(leaf), len(leaf), 1
	}
	if outcome == Same {
		return Same, nil
	}
	c.replaces(&old, &e)
	was, wasOrdered := c.scoreOf(&old)
	score, ordered := c.scoreOf(&e)
	wasOrdered = wasOrdered && delta == 0
	c.grown = c.grown || delta > 0 || ordered || !e.outside && len(e.value) > len(old.value)
	if err := c.placeValue(&e, &old); err != nil {
		return outcome, err
	}
	if err := c.names.splice(from, to, c.encode(&e), delta); err != nil || ordered == wasOrdered && (!ordered || score == was) {
		return outcome, err
	}
	switch {
	case !wasOrdered:
		return outcome, c.insertOrdered(score, e.name)
	case ordered:
		return outcome, c.moveOrdered(was, score, e.name)
	}
	if err := c.removeOrdered(was, e.name); err != nil {
		return outcome, err
	}
	return outcome, c.tidy()
}

// scoreOf returns the place of an element in the order tree, and whether it has one.
func (c *Collection) scoreOf(e *entry) (float64, bool) {
	if c.kind == SortedSet {
		return decodeScore(e.value), true
	}
	return float64(e.deadline), e.deadline != 0
}

// placeValue moves a long value of e into a page, and frees or reuses that of the entry which e
// replaces. If e is outside already, it keeps that page.
func (c *Collection) placeValue(e, old *entry) (err error) {
	if e.outside {
		return nil
	}
	var page uint32
	if old.outside {
		page = old.page()
	}
	switch {
	case len(e.value) <= maxInside && page == 0:
		return nil
	case len(e.value) <= maxInside:
		return c.freePage(page)
	case page == 0:
		page, err = c.addPage(e.value)
	default:
		err = c.pages.Put(page, e.value)
	}
	e.value, e.outside = binary.LittleEndian.AppendUint32(c.scratch.number[:0], page), true
	return err
}

func (c *Collection) insertOrdered(score float64, name []byte) error {
	p := probe{score: score, name: name}
	at, _ := p.search(c.order.seek(&p))
	e := entry{name: name, value: encodeScore(&c.scratch.score, score)}
	return c.order.splice(at, at, c.encode(&e), 1)
}

// findOrdered returns the leaf of the order tree that has an element, and its bytes [from, to) there.
func (c *Collection) findOrdered(score float64, name []byte) (leaf []byte, from, to int) {
	leaf = c.order.seek(&probe{score: score, name: name})
	from = c.shape.findInLong(leaf, name)
	return leaf, from, c.shape.skip(leaf, from, 1)
}

func (c *Collection) removeOrdered(score float64, name []byte) error {
	_, from, to := c.findOrdered(score, name)
	return c.order.splice(from, to, nil, -1)
}

// moveOrdered gives an element another place. Within its leaf that takes one write, and changes no count.
func (c *Collection) moveOrdered(was, score float64, name []byte) error {
	t := &c.order
	leaf, from, to := c.findOrdered(was, name)

	if next := t.nextKey(); next == 0 || keyOfScore(score) < next {
		// A place before the first entry may belong to an earlier leaf.
		place := probe{score: score, name: name}
		if at := place.searchBeside(leaf, from, to); at > 0 {
			e := entry{name: name, value: encodeScore(&c.scratch.score, score)}
			from, to, ins := c.moved(leaf, from, to, at, &e)
			return t.splice(from, to, ins, 0)
		}
	}

	if err := t.splice(from, to, nil, -1); err != nil {
		return err
	}
	if err := c.tidy(); err != nil {
		return err
	}
	return c.insertOrdered(score, name)
}

// removePaged removes the entry e, which lies at [from, to) of the leaf that names has sought.
func (c *Collection) removePaged(name []byte, e *entry, from, to int) error {
	score, ordered := c.scoreOf(e)
	if e.outside {
		c.removals += outsideRemovals
		if err := c.freePage(e.page()); err != nil {
			return err
		}
	}
	if err := c.names.splice(from, to, nil, -1); err != nil {
		return err
	}
	if ordered {
		if err := c.removeOrdered(score, name); err != nil {
			return err
		}
	}
	return c.tidy()
}

// roundRemovals is after how many removals a round that has done nothing else is committed, so that
// the engine need not remember how to take all of them back. A value with a page of its own counts
// as outsideRemovals.
const roundRemovals, outsideRemovals = 32, 8

// tidy merges the leaves that removals have left sparse. That needs memory, and a removal must
// succeed without any. So a round that has only removed is committed first, and the merge may fail.
func (c *Collection) tidy() error {
	c.removals++
	c.shrunk = true
	if !c.names.sparse && !c.order.sparse && (c.grown || c.removals < roundRemovals) {
		return nil
	}
	if c.grown {
		return c.merge()
	}
	if err := c.commit(); err != nil {
		return err
	}
	if c.merge() != nil {
		c.loadHead()
		return nil
	}
	return c.commit()
}

func (c *Collection) merge() error {
	if err := c.names.merge(); err != nil {
		return err
	}
	return c.order.merge()
}
