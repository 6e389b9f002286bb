package engine

import (
	"math/bits"
	"unsafe"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// The index grows by splitting one page, and shrinks by joining two.

// grow makes room for a key of slot and hash h: it gives slots without a page
// one, or splits the page. block is a new block for it. orphan gets the records that find no place.
func (x *index) grow(slot uint16, h uint64, block uint32, orphan func(loc, uint64)) {
	x.pages++
	i := int(slot >> x.e.bits)
	if old, _ := x.pageBlock(slot, h); old != 0 {
		g := x.e.arena.page(old)
		x.narrow(g, i)
		if now, _ := x.pageBlock(slot, h); now == old {
			if g.depth() < x.slotDepth() {
				x.splitSlots(g, i, block)
			} else {
				x.splitHash(i, g, old, h, block, orphan)
			}
			return
		}
	}
	first, n, depth := x.vacant(i)
	x.e.arena.page(block).clear(depth)
	x.assign(first, n, block)
}

func (x *index) assign(first, n int, block uint32) {
	for i := first; i < first+n; i++ {
		x.setBlock(i, block)
	}
}

// free says whether a range of slots has no page.
func (x *index) free(first, n int) bool {
	for i := first; i < first+n; i++ {
		if x.cells[i].Load()&(cellBlock|cellDir) != 0 {
			return false
		}
	}
	return true
}

// vacant returns the largest range of slots around slot i without a page, and
// the depth of a page for it.
func (x *index) vacant(i int) (first, n int, depth uint8) {
	first, n, depth = i, 1, x.slotDepth()
	for depth > 0 && x.free(first^n, n) {
		first &^= n
		n *= 2
		depth--
	}
	return first, n, depth
}

// narrow shrinks the range of slots that a page covers to those with keys in it, so that one
// huge slot does not cause a series of splits into empty pages.
func (x *index) narrow(g page, i int) {
	lowest, highest := Slots, 0
	g.each(func(_ place, _ byte, l loc) {
		at := int(x.e.arena.record(l).slot() >> x.e.bits)
		lowest, highest = min(lowest, at), max(highest, at)
	})
	d := x.slotDepth() - uint8(bits.Len(uint(lowest^highest)))
	was := g.depth()
	if d <= was {
		return
	}
	block := x.blockAt(lowest)
	span := 1 << (x.slotDepth() - was)
	x.assign(i&^(span-1), span, 0)
	n := 1 << (x.slotDepth() - d)
	x.assign(lowest&^(n-1), n, block)
	g.setDepth(d)
}

// splitSlots moves the upper half of a page's slots to a new page. Both begin
// as copies, so no key changes its bucket and none can fail to fit.
func (x *index) splitSlots(g page, slot int, block uint32) {
	d := g.depth() + 1
	n := x.e.arena.page(block)
	copy(x.e.arena.BlockBytesAt(block, 1), view(g.p, 0, x.e.arena.BlockBytes))
	g.setDepth(d)
	n.setDepth(d)
	bit := x.slotDepth() - d
	g.each(func(at place, _ byte, l loc) {
		r := x.e.arena.record(l)
		home := g.home(x.hashOf(r), 0)
		if r.slot()>>x.e.bits>>bit&1 == 1 {
			g.take(home, at)
		} else {
			n.take(home, at)
		}
	})
	first := slot &^ (2<<bit - 1)
	x.assign(first+1<<bit, 1<<bit, block)
}

// splitHash divides the only page of a slot, or one of them, by the next bit of
// the hash.
func (x *index) splitHash(slot int, g page, old uint32, h uint64, block uint32, orphan func(loc, uint64)) {
	var buf [pagePlaces]found
	all := x.gather(g, buf[:0])
	dir := x.slots[slot].dir.Load()
	if dir == nil {
		dir = &directory{deep: 1, pages: []uint32{old}}
		x.setDir(slot, dir)
	}
	prefix := x.prefixOf(g)
	if prefix == dir.depth {
		dir = dir.doubled()
		x.slots[slot].dir.Store(dir)
	}
	if prefix+1 == dir.depth {
		dir.deep += 2
	}
	n := x.e.arena.page(block)
	d := g.depth() + 1
	g.clear(d)
	n.clear(d)
	first, cells := dir.span(h, prefix)
	dir.link(first, cells/2, old, prefix+1)
	dir.link(first+cells/2, cells/2, block, prefix+1)
	for _, f := range all {
		to := g
		if f.h<<prefix>>63 == 1 {
			to = n
		}
		if _, ok := to.insert(to.home(f.h, prefix+1), tagOf(f.h), f.l); !ok {
			orphan(f.l, f.h) // hashes of no even spread: never seen, but nothing may break
		}
	}
}

func (d *directory) doubled() *directory {
	wide := make([]uint32, 2*len(d.pages))
	for i, cell := range d.pages {
		if cell>>shallowShift < maxShallow {
			cell += 1 << shallowShift
		}
		wide[2*i], wide[2*i+1] = cell, cell
	}
	return &directory{depth: d.depth + 1, pages: wide}
}

func (x *index) gather(g page, to []found) []found {
	g.each(func(_ place, _ byte, l loc) {
		to = append(to, found{l, x.hashOf(x.e.arena.record(l))})
	})
	return to
}

// span returns the cells that share the upper prefix bits of h.
func (d *directory) span(h uint64, prefix uint8) (first, n int) {
	n = 1 << (d.depth - prefix)
	return int(h>>(64-d.depth)) &^ (n - 1), n
}

// link enters the block of a page in its cells.
func (d *directory) link(first, cells int, block uint32, prefix uint8) {
	cell := block | uint32(min(d.depth-prefix, maxShallow))<<shallowShift
	for i := first; i < first+cells; i++ {
		d.pages[i] = cell
	}
}

// join merges the page of h with its other half when both are sparse, and gives
// an empty one back.
func (x *index) join(slot uint16, h uint64) {
	for done := true; done; {
		block, _ := x.pageBlock(slot, h)
		g := x.e.arena.page(block)
		i := int(slot >> x.e.bits)
		switch d := g.depth(); {
		case d > x.slotDepth():
			done = x.joinHash(slot, g, block, h)
		case g.count() == 0:
			n := 1 << (x.slotDepth() - d)
			x.assign(i&^(n-1), n, 0)
			x.freePage(block)
			return
		case d == 0:
			return
		default:
			done = x.joinSlots(g, block, i)
		}
	}
}

func (x *index) freePage(block uint32) {
	x.pages--
	x.e.free(block, 1)
}

func (x *index) joinSlots(g page, block uint32, slot int) bool {
	d := g.depth()
	n := 1 << (x.slotDepth() - d)
	first := slot &^ (n - 1)
	other := first ^ n
	if x.free(other, n) {
		g.setDepth(d - 1)
		x.assign(other, n, block)
		return true
	}
	gone := x.blockAt(other)
	if gone == 0 {
		return false
	}
	o := x.e.arena.page(gone)
	if o.depth() != d || !x.mergePages(g, o, d-1) {
		return false
	}
	x.assign(other, n, block)
	x.freePage(gone)
	return true
}

func (x *index) joinHash(slot uint16, g page, block uint32, h uint64) bool {
	i := int(slot >> x.e.bits)
	prefix, dir := x.prefixOf(g), x.slots[i].dir.Load()
	other, _ := x.pageBlock(slot, h^1<<(64-prefix))
	o := x.e.arena.page(other)
	if o.depth() != g.depth() || !x.mergePages(g, o, g.depth()-1) {
		return false
	}
	if prefix == dir.depth {
		dir.deep -= 2
	}
	first, cells := dir.span(h, prefix-1)
	dir.link(first, cells, block, prefix-1)
	x.freePage(other)
	for dir.deep == 0 && dir.depth > 0 {
		dir = dir.halved(x)
	}
	if dir.depth == 0 {
		x.setBlock(i, block)
		dir = nil
	}
	x.slots[i].dir.Store(dir)
	return true
}

func (d *directory) halved(x *index) *directory {
	half := &directory{depth: d.depth - 1, pages: make([]uint32, len(d.pages)/2)}
	for i := range half.pages {
		block := d.pages[2*i] & cellBlock
		prefix := x.prefixOf(x.e.arena.page(block))
		half.link(i, 1, block, prefix)
		if prefix == half.depth {
			half.deep++
		}
	}
	return half
}

// mergePages makes g hold what g and o hold, if that is at most half of a page.
func (x *index) mergePages(g, o page, depth uint8) bool {
	if g.count()+o.count() > g.capacity()/2 {
		return false
	}
	var buf [pagePlaces]found
	all := x.gather(o, x.gather(g, buf[:0]))
	var bytes [arena.MaxBlockBytes]byte
	n := page{unsafe.Pointer(&bytes), g.homes, g.stash}
	n.setDepth(depth)
	prefix := x.prefixOf(n)
	for _, f := range all {
		bucket, ok := n.insert(n.home(f.h, prefix), tagOf(f.h), f.l)
		if !ok {
			return false
		}
		x.noteBucket(x.e.arena.record(f.l).slot(), bucket)
	}
	copy(view(g.p, 0, x.e.arena.BlockBytes), bytes[:])
	return true
}
