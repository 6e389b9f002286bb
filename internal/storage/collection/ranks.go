package collection

import "math/rand/v2"

// This file reaches elements by their rank: the position in a list or sorted set, counted from 0.
// In a hash or set, ranks have no meaning that outlasts a change.

// Each visits all elements in their order, until visit returns false. visit must not call c.
func (c *Collection) Each(visit func(*Element) bool) { c.Range(0, c.stored(), false, visit) }

// Range is Each for the n elements from a rank on, which must exist. Backwards it begins with the last of them.
func (c *Collection) Range(from, n int, backwards bool, visit func(*Element) bool) {
	for more := true; n > 0 && more; {
		var taken int
		if backwards {
			run, index, _ := c.runAt(from + n - 1)
			taken = min(n, index+1, fewElements) // visit may want only the last few
			more = c.visitBackwards(run, index+1-taken, taken, visit)
		} else {
			run, index, count := c.runAt(from)
			taken = min(n, count-index)
			more = c.visitRun(run, index, taken, visit)
			from += taken
		}
		n -= taken
	}
}

// runAt returns the run that has a rank, its index there, and the number of entries in the run.
func (c *Collection) runAt(rank int) (run []byte, index, count int) {
	if c.pages == nil {
		return c.packed.run(), rank, c.packed.count
	}
	t := &c.names
	if c.kind == SortedSet || c.kind == List {
		t = &c.order
	}
	run, index = t.seekRank(rank)
	return run, index, t.path[t.height].count
}

func (c *Collection) visitRun(run []byte, index, n int, visit func(*Element) bool) bool {
	var e entry
	at := c.shape.skip(run, 0, index)
	if c.kind == Set {
		return c.visitMembers(run[at:], n, visit)
	}
	for range n {
		at = c.shape.read(run, at, &e)
		if !c.lapsed(e.deadline) && !visit(c.lend(&e)) {
			return false
		}
	}
	return true
}

// visitMembers is visitRun for a set, whose entries need no decoding.
func (c *Collection) visitMembers(run []byte, n int, visit func(*Element) bool) bool {
	el := &c.element
	*el = Element{}

	for at := 0; n > 0; n-- {
		size, from := number(run, at)
		at = from + size
		el.Member = run[from:at]
		if !visit(el) {
			return false
		}
	}

	return true
}

func (c *Collection) visitBackwards(run []byte, index, n int, visit func(*Element) bool) bool {
	starts := append(c.scratch.starts[:0], c.shape.skip(run, 0, index))
	for i := range n - 1 {
		starts = append(starts, c.shape.skip(run, starts[i], 1))
	}
	c.scratch.starts = starts
	var e entry
	for i := n - 1; i >= 0; i-- {
		c.shape.read(run, starts[i], &e)
		if !c.lapsed(e.deadline) && !visit(c.lend(&e)) {
			return false
		}
	}
	return true
}

// At returns the element of a rank that exists; nil if it is a field that has expired.
func (c *Collection) At(rank int) *Element {
	var e entry
	run, index, _ := c.runAt(rank)
	c.shape.read(run, c.shape.skip(run, 0, index), &e)
	if c.lapsed(e.deadline) {
		return nil
	}

	return c.lend(&e)
}

// Roll returns a random number below n.
func (c *Collection) Roll(n int) int {
	if c.Dice != nil {
		return c.Dice.IntN(n)
	}

	return rand.IntN(n)
}

// Random returns any element with the same probability. Len must not be 0.
func (c *Collection) Random() *Element {
	for {
		if el := c.At(c.Roll(c.stored())); el != nil {
			return el
		}
	}
}

// Sample visits n different elements at random, n at most Len, until visit returns false.
func (c *Collection) Sample(n int, visit func(*Element) bool) {
	left := c.Len()
	if n > left/16 { // selection sampling: Knuth, TAOCP volume 2, algorithm 3.4.2 S
		c.Each(func(el *Element) bool {
			chosen := c.Roll(left) < n
			left--
			if !chosen {
				return true
			}
			n--
			return visit(el) && n > 0
		})
		return
	}
	for seen := map[int]bool{}; len(seen) < n; {
		rank := c.Roll(c.stored())
		if el := c.At(rank); el != nil && !seen[rank] {
			seen[rank] = true
			if !visit(el) {
				return
			}
		}
	}
}

// Rank returns the rank and score of a member of a sorted set, or -1.
func (c *Collection) Rank(name []byte) (int, float64) {
	el := c.Get(name)
	if el == nil {
		return -1, 0
	}
	return c.rankOf(&probe{score: el.Score, name: name}), el.Score
}

// BelowScore counts the members of a sorted set with a lower score, on request also with the same.
func (c *Collection) BelowScore(score float64, orEqual bool) int {
	if orEqual {
		return c.rankOf(&probe{score: score, bound: afterScore})
	}
	return c.rankOf(&probe{score: score, bound: beforeScore})
}

// BelowName is BelowScore for names, in a sorted set whose scores are all equal.
func (c *Collection) BelowName(name []byte, orEqual bool) int {
	if orEqual {
		return c.rankOf(&probe{name: name, bound: afterName})
	}
	return c.rankOf(&probe{name: name, bound: beforeName})
}

func (c *Collection) rankOf(p *probe) int {
	if c.pages != nil {
		return c.order.rankOf(p)
	}
	_, rank := p.search(c.packed.run())
	return rank
}
