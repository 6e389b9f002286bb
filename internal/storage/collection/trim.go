package collection

import "encoding/binary"

// This file removes ranges of ranks, a leaf at a time.

// sweptShare is the part of a sorted set, as a divisor, from which one walk over all names is
// cheaper than seeking each that goes.
const sweptShare = 12

// RemoveRange removes the n elements from a rank on, which must exist, from a list or sorted set.
// See Remove about failures.
func (c *Collection) RemoveRange(from, n int) {
	if n == 0 || c.err != nil {
		return
	}
	c.changed = true

	switch {
	case c.pages == nil:
		at, end := c.shape.span(c.packed.run(), c.packed.count, from, n)
		c.packed.splice(at, end, nil, -n)
	case c.kind == List:
		c.check(c.removeItems(from, n))
	default:
		c.check(c.removeMembers(from, n))
	}
}

// span returns the bytes [from, to) of n entries from an index on, in a run of count.
func (s shape) span(run []byte, count, index, n int) (from, to int) {
	from = s.skip(run, 0, index)
	if index+n == count {
		return from, len(run)
	}

	return from, s.skip(run, from, n)
}

func (c *Collection) removeItems(rank, n int) error {
	for n > 0 {
		leaf, index, count := c.runAt(rank)
		taken := min(n, count-index)
		from := c.shape.skip(leaf, 0, index)
		to, flags := c.shape.skipSingles(leaf, from, taken)

		// An item with a page of its own ends the step, so that the journal holds few such pages.
		if flags&valueOutside != 0 {
			var e entry
			to = from
			for taken = 0; !e.outside; taken++ {
				to = c.shape.read(leaf, to, &e)
			}

			c.removals += outsideRemovals
			if err := c.freePage(e.page()); err != nil {
				return err
			}
		}

		if err := c.order.cutOut(from, to, taken); err != nil {
			return err
		}
		n -= taken
	}

	return nil
}

// cutOut removes n entries, which are the bytes [from, to) of the leaf that was sought.
func (t *tree) cutOut(from, to, n int) error {
	if err := t.splice(from, to, nil, -n); err != nil {
		return err
	}

	return t.c.tidy()
}

// removeMembers may commit while only one of the trees has lost a member. Nobody sees that, because
// the caller holds the key and the remaining removals cannot fail.
func (c *Collection) removeMembers(rank, n int) (err error) {
	sweeps := n > c.order.count/sweptShare
	if sweeps {
		err = c.sweepNames(rank, n)
	}

	for n > 0 && err == nil {
		leaf, index, count := c.runAt(rank)
		taken := min(n, count-index)
		from, to := c.shape.span(leaf, count, index, taken)
		c.scratch.name = append(c.scratch.name[:0], leaf[from:to]...)

		err = c.order.cutOut(from, to, taken)
		if err == nil && !sweeps {
			err = c.removeNames(c.scratch.name)
		}
		n -= taken
	}

	return err
}

// removeNames removes the members of a run from the tree of names.
func (c *Collection) removeNames(run []byte) (err error) {
	var e entry
	for at := 0; at < len(run) && err == nil; {
		at = c.shape.read(run, at, &e)
		leaf, from := c.names.seekName(e.name)
		err = c.names.cutOut(from, c.shape.skip(leaf, from, 1), 1)
	}

	return err
}

// sweepNames removes n members from a rank on from the tree of names. That tree has their scores too,
// so each of its leaves shows which of its members lie in the range.
func (c *Collection) sweepNames(rank, n int) error {
	t := &c.names
	first := c.probeAt(rank, &c.scratch.name)
	last := c.probeAt(rank+n-1, &c.scratch.entry)

	for hash := uint64(0); n > 0; {
		leaf := t.seekHash(hash)
		hash = t.nextKey()

		rest, removed := t.without(leaf, &first, &last)
		if removed == 0 {
			continue
		}
		if err := t.replaceLeaf(rest, removed); err != nil {
			return err
		}
		n -= removed
	}

	return nil
}

// probeAt returns the place of the member of a rank, whose name it copies to a buffer.
func (c *Collection) probeAt(rank int, buffer *[]byte) probe {
	el := c.At(rank)
	*buffer = append((*buffer)[:0], el.Member...)

	return probe{score: el.Score, name: *buffer}
}

// without returns the leaf of names that was sought, without the members from first to last.
func (t *tree) without(leaf []byte, first, last *probe) (rest []byte, removed int) {
	s := &t.c.scratch
	count := t.path[t.height].count
	rest = s.page[:0]
	starts := s.starts[:0]
	tags := s.halves[:0]

	var e entry
	at := 0
	for _, tag := range leaf[len(leaf)-count:] {
		end := t.c.shape.read(leaf, at, &e)
		score := decodeScore(e.value)
		inside := score > first.score && score < last.score
		if score == first.score || score == last.score {
			toFirst, _ := first.compare(leaf, at)
			toLast, _ := last.compare(leaf, at)
			inside = toFirst >= 0 && toLast <= 0
		}

		if !inside {
			starts = append(starts, len(rest))
			tags = append(tags, tag)
			rest = append(rest, leaf[at:end]...)
		}
		at = end
	}

	for _, start := range starts {
		rest = binary.LittleEndian.AppendUint16(rest, uint16(start))
	}
	s.page = append(rest, tags...)
	s.starts = starts
	s.halves = tags

	return s.page, count - len(tags)
}

// replaceLeaf stores what is left of the leaf that was sought after some entries were removed.
func (t *tree) replaceLeaf(rest []byte, removed int) error {
	if len(rest) == 0 {
		return t.cutOut(0, 0, removed)
	}

	t.count -= removed
	if err := t.recount(-removed); err != nil {
		return err
	}
	if err := t.c.pages.Put(t.path[t.height].page, rest); err != nil {
		return err
	}

	t.sparse = t.isSparse(len(rest))
	return t.c.tidy()
}
