package engine

import (
	"math/bits"
	"unsafe"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// The index grows by splitting one page, and shrinks by joining two.

// grow makes room for a key of slot and hash h: it gives slots without a page
// one, or splits the page. block is a new block for it.
func (s *shard) grow(slot uint16, h uint64, block uint32) {
	s.pages++
	i := int(slot >> s.e.bits)
	if old, _ := s.pageBlock(slot, h); old != 0 {
		g := s.e.arena.page(old)
		s.narrow(g, i)
		if now, _ := s.pageBlock(slot, h); now == old {
			if g.depth() < s.slotDepth() {
				s.splitSlots(g, i, block)
			} else {
				s.splitHash(i, g, old, h, block)
			}
			return
		}
	}
	first, n, depth := s.vacant(i)
	s.e.arena.page(block).clear(depth)
	s.assign(first, n, block)
}

func (s *shard) assign(first, n int, block uint32) {
	for i := first; i < first+n; i++ {
		s.setBlock(i, block)
	}
}

// free says whether a range of slots has no page.
func (s *shard) free(first, n int) bool {
	for i := first; i < first+n; i++ {
		if s.cells[i].Load()&(cellBlock|cellDir) != 0 {
			return false
		}
	}
	return true
}

// vacant returns the largest range of slots around slot i without a page, and
// the depth of a page for it.
func (s *shard) vacant(i int) (first, n int, depth uint8) {
	first, n, depth = i, 1, s.slotDepth()
	for depth > 0 && s.free(first^n, n) {
		first &^= n
		n *= 2
		depth--
	}
	return first, n, depth
}

// narrow shrinks the range of slots that a page covers to those with keys in it, so that one
// huge slot does not cause a series of splits into empty pages.
func (s *shard) narrow(g page, i int) {
	lowest, highest := Slots, 0
	g.each(func(_ place, _ byte, l loc) {
		at := int(s.e.arena.record(l).slot() >> s.e.bits)
		lowest, highest = min(lowest, at), max(highest, at)
	})
	d := s.slotDepth() - uint8(bits.Len(uint(lowest^highest)))
	was := g.depth()
	if d <= was {
		return
	}
	block := s.blockAt(lowest)
	span := 1 << (s.slotDepth() - was)
	s.assign(i&^(span-1), span, 0)
	n := 1 << (s.slotDepth() - d)
	s.assign(lowest&^(n-1), n, block)
	g.setDepth(d)
}

// splitSlots moves the upper half of a page's slots to a new page. Both begin
// as copies, so no key changes its bucket and none can fail to fit.
func (s *shard) splitSlots(g page, slot int, block uint32) {
	d := g.depth() + 1
	n := s.e.arena.page(block)
	copy(s.e.arena.BlockBytesAt(block, 1), view(g.p, 0, s.e.arena.BlockBytes))
	g.setDepth(d)
	n.setDepth(d)
	bit := s.slotDepth() - d
	g.each(func(at place, _ byte, l loc) {
		r := s.e.arena.record(l)
		home := g.home(s.hashOf(r), 0)
		if r.slot()>>s.e.bits>>bit&1 == 1 {
			g.take(home, at)
		} else {
			n.take(home, at)
		}
	})
	first := slot &^ (2<<bit - 1)
	s.assign(first+1<<bit, 1<<bit, block)
}

// splitHash divides the only page of a slot, or one of them, by the next bit of
// the hash.
func (s *shard) splitHash(slot int, g page, old uint32, h uint64, block uint32) {
	var buf [pagePlaces]found
	all := s.gather(g, buf[:0])
	dir := s.slots[slot].dir.Load()
	if dir == nil {
		dir = &directory{deep: 1, pages: []uint32{old}}
		s.setDir(slot, dir)
	}
	prefix := s.prefixOf(g)
	if prefix == dir.depth {
		dir = dir.doubled()
		s.slots[slot].dir.Store(dir)
	}
	if prefix+1 == dir.depth {
		dir.deep += 2
	}
	n := s.e.arena.page(block)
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
		if !to.insert(to.home(f.h, prefix+1), tagOf(f.h), f.l) {
			s.orphan(f.l, f.h) // hashes of no even spread: never seen, but nothing may break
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

func (s *shard) gather(g page, to []found) []found {
	g.each(func(_ place, _ byte, l loc) {
		to = append(to, found{l, s.hashOf(s.e.arena.record(l))})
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
func (s *shard) join(slot uint16, h uint64) {
	for done := true; done; {
		block, _ := s.pageBlock(slot, h)
		g := s.e.arena.page(block)
		i := int(slot >> s.e.bits)
		switch d := g.depth(); {
		case d > s.slotDepth():
			done = s.joinHash(slot, g, block, h)
		case g.count() == 0:
			n := 1 << (s.slotDepth() - d)
			s.assign(i&^(n-1), n, 0)
			s.freePage(block)
			return
		case d == 0:
			return
		default:
			done = s.joinSlots(g, block, i)
		}
	}
}

func (s *shard) freePage(block uint32) {
	s.pages--
	s.e.free(block, 1)
}

func (s *shard) joinSlots(g page, block uint32, slot int) bool {
	d := g.depth()
	n := 1 << (s.slotDepth() - d)
	first := slot &^ (n - 1)
	other := first ^ n
	if s.free(other, n) {
		g.setDepth(d - 1)
		s.assign(other, n, block)
		return true
	}
	gone := s.blockAt(other)
	if gone == 0 {
		return false
	}
	o := s.e.arena.page(gone)
	if o.depth() != d || !s.mergePages(g, o, d-1) {
		return false
	}
	s.assign(other, n, block)
	s.freePage(gone)
	return true
}

func (s *shard) joinHash(slot uint16, g page, block uint32, h uint64) bool {
	i := int(slot >> s.e.bits)
	prefix, dir := s.prefixOf(g), s.slots[i].dir.Load()
	other, _ := s.pageBlock(slot, h^1<<(64-prefix))
	o := s.e.arena.page(other)
	if o.depth() != g.depth() || !s.mergePages(g, o, g.depth()-1) {
		return false
	}
	if prefix == dir.depth {
		dir.deep -= 2
	}
	first, cells := dir.span(h, prefix-1)
	dir.link(first, cells, block, prefix-1)
	s.freePage(other)
	for dir.deep == 0 && dir.depth > 0 {
		dir = dir.halved(s)
	}
	if dir.depth == 0 {
		s.setBlock(i, block)
		dir = nil
	}
	s.slots[i].dir.Store(dir)
	return true
}

func (d *directory) halved(s *shard) *directory {
	half := &directory{depth: d.depth - 1, pages: make([]uint32, len(d.pages)/2)}
	for i := range half.pages {
		block := d.pages[2*i] & cellBlock
		prefix := s.prefixOf(s.e.arena.page(block))
		half.link(i, 1, block, prefix)
		if prefix == half.depth {
			half.deep++
		}
	}
	return half
}

// mergePages makes g hold what g and o hold, if that is at most half of a page.
func (s *shard) mergePages(g, o page, depth uint8) bool {
	if g.count()+o.count() > g.capacity()/2 {
		return false
	}
	var buf [pagePlaces]found
	all := s.gather(o, s.gather(g, buf[:0]))
	var bytes [arena.MaxBlockBytes]byte
	n := page{unsafe.Pointer(&bytes), g.homes, g.stash}
	n.setDepth(depth)
	prefix := s.prefixOf(n)
	for _, f := range all {
		if !n.insert(n.home(f.h, prefix), tagOf(f.h), f.l) {
			return false
		}
	}
	copy(view(g.p, 0, s.e.arena.BlockBytes), bytes[:])
	return true
}
