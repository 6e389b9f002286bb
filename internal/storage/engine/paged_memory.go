package engine

import (
	"math/rand/v2"
	"slices"
	"unsafe"
)

// The pages of a paged entry lie in blocks that it shares with no other entry.
//
// Goal: a page is read and changed in constant time, and the whole entry changes its key, its shard
// or its fate without a byte being copied.
//
// A block is divided into cells of one size, and a page lies in the smallest cell that holds it. The
// cells of one size form a slab. A slab has no holes, because its last cell fills the one that is
// given up: so memory comes back at once, and nothing is ever compacted. A page above a block has a
// chain (chain.go).
//
// Why not make each page a record in the segments? Every walk over the index and every count would
// have to tell pages from keys, eviction would meet pages long before or after their head, and
// removing an entry would cost a lookup for each page.

// cellsPerBlock has the slabs, by rising size of their cells.
var cellsPerBlock = [...]uint32{16, 8, 6, 5, 4, 3, 2, 1}

// reciprocals are 2^32 / cellsPerBlock, rounded up.
var reciprocals = func() (r [len(cellsPerBlock)]uint64) {
	for i, n := range cellsPerBlock {
		r[i] = (1<<32 + uint64(n) - 1) / uint64(n)
	}
	return r
}()

// perBlock is n / cellsPerBlock[slab] without a division, for n up to 2^28.
func perBlock(n uint32, slab uint8) uint32 { return uint32(uint64(n) * reciprocals[slab] >> 32) }

const (
	// inChain in place of a slab's number says that a page has a chain.
	inChain = uint8(len(cellsPerBlock))
	// maxPages bounds the numbers of pages.
	maxPages = 1 << 24
	// What a body and each of its pages take on the Go heap. It counts against the memory limit.
	bodyBytes, pageRefBytes = 768, 48
)

// body is the value of a paged entry. Whoever holds the shard of the entry may use it.
type body struct {
	refs   []pageRef // by page number
	slabs  [len(cellsPerBlock)]slab
	spare  []uint32 // blocks without a cell in use; they stay as long as there is a journal
	size   int      // bytes of all pages
	blocks int      // of slabs, spare and chains

	// leastRoom is what a page gets however short it is, so that it can grow without moving.
	leastRoom int
	recent    *recentChanges // of a string that has a replica

	versions
	journal *journal // nil while there is nothing to take back
	keeper  *Undo    // that may want it as it was

	draft bool    // it has had no Commit: a failure frees it, so its journal needs no steps
	users int     // its records, and whoever needs it to outlive them
	freed bool    // the last user has gone
	home  address // of its latest record; zero without one
}

// pageRef describes one page. It has no pointer.
type pageRef struct {
	version      uint64 // of its last change; 0: it never had one
	older, newer uint32 // neighbours in the order of versions, plus one
	size         uint32
	storage
}

// storage is where a page lies. An empty page has the zero value.
type storage struct {
	at   uint32 // the cell in its slab, or the first block of the chain
	room uint32 // bytes that it can hold
	slab uint8
}

func (w storage) isChain() bool { return w.slab == inChain }

type slab struct {
	blocks []uint32
	pages  []uint32 // by cell
}

func newBody() *body { return &body{versions: versions{id: rand.Uint64()>>1 | 1}} }

func newDraft() *body {
	b := newBody()
	b.draft = true
	return b
}

// tableBytes is what a body with so many page numbers takes on the Go heap.
func tableBytes(pages int) int64 {
	if pages == 0 {
		return 0
	}
	return bodyBytes + int64(pages)*pageRefBytes
}

// weight is what a body counts against the memory limit.
func (a *memory) weight(b *body) int64 {
	return int64(b.blocks)<<a.BlockShift + tableBytes(len(b.refs))
}

func (a *memory) cellBytes(slab uint8) uint32 { return perBlock(uint32(a.BlockBytes), slab) &^ 7 }

// storageFor returns the kind of storage for a page of n bytes.
func (a *memory) storageFor(n int) storage {
	switch {
	case n == 0:
		return storage{}
	case n > a.BlockBytes:
		return storage{room: uint32(a.chainBlocks(n) * (a.BlockBytes - headBytes)), slab: inChain}
	}
	slab := uint8(0)
	for int(a.cellBytes(slab)) < n {
		slab++
	}
	return storage{room: a.cellBytes(slab), slab: slab}
}

// smallBody is the size below which the partly empty block at the end of each slab matters more than
// the fit of the cells.
const smallBody = 64 << 10

// keepsCell reports whether a page stays in its cell when its length changes to n. It moves to a smaller
// one only with a margin, so that adding and removing one element does not move it each time.
func (a *memory) keepsCell(p *pageRef, n int) bool {
	if p.isChain() || n == 0 || n > int(p.room) {
		return false
	}

	return n >= int(p.size) || p.slab == 0 || n+n/4 > int(a.cellBytes(p.slab-1))
}

// storageIn is storageFor that takes a larger cell where that spares a small body a block.
func (a *memory) storageIn(b *body, p *pageRef, n int) storage {
	if a.keepsCell(p, n) {
		return p.storage
	}

	w := a.storageFor(n)
	if n == 0 || w.isChain() || b.size >= smallBody {
		return w
	}

	for slab := w.slab; slab < inChain; slab++ {
		if !b.slabIsFull(slab) || (p.size > 0 && slab == p.slab) {
			return storage{room: a.cellBytes(slab), slab: slab}
		}
	}

	return w
}

// blocksOf returns the number of blocks of a chain.
func (a *memory) blocksOf(w storage) int { return int(w.room) / (a.BlockBytes - headBytes) }

// cell returns all bytes of a cell.
func (a *memory) cell(b *body, w storage) []byte {
	block := perBlock(w.at, w.slab)
	return unsafe.Slice((*byte)(unsafe.Add(a.BlockAt(b.slabs[w.slab].blocks[block]), (w.at-block*cellsPerBlock[w.slab])*w.room)), w.room)
}

// pageOf returns a page: a view, or a copy if it does not lie in one run.
func (a *memory) pageOf(b *body, n uint32) []byte {
	if int(n) >= len(b.refs) || b.refs[n].size == 0 {
		return nil
	}
	p := &b.refs[n]
	if p.isChain() {
		return a.flat(p.at, 0, int(p.size))
	}
	return a.cell(b, p.storage)[:p.size:p.size]
}

// slabIsFull reports whether another cell needs another block.
func (b *body) slabIsFull(slab uint8) bool {
	l := &b.slabs[slab]
	return len(l.pages) == len(l.blocks)*int(cellsPerBlock[slab])
}

// lacks returns how many blocks the body has to get for new storage.
func (a *memory) lacks(b *body, w storage) int {
	switch {
	case w.isChain():
		return a.blocksOf(w)
	case w.room != 0 && len(b.spare) == 0 && b.slabIsFull(w.slab):
		return 1
	}
	return 0
}

// takeCell returns a new cell for a page. If the slab is full, there is a spare block.
func (b *body) takeCell(slab uint8, page uint32) uint32 {
	l := &b.slabs[slab]
	if b.slabIsFull(slab) {
		last := len(b.spare) - 1
		l.blocks, b.spare = append(l.blocks, b.spare[last]), b.spare[:last]
	}
	l.pages = append(l.pages, page)
	return uint32(len(l.pages) - 1)
}

// putCell gives a cell up, and moves the last one of its slab there.
func (a *memory) putCell(b *body, w storage) {
	l := &b.slabs[w.slab]
	last := uint32(len(l.pages) - 1)
	moved := l.pages[last]
	if w.at != last {
		copy(a.cell(b, w), a.pageOf(b, moved))
		l.pages[w.at], b.refs[moved].at = moved, w.at
	}
	l.pages = l.pages[:last]
	if last%cellsPerBlock[w.slab] == 0 {
		n := len(l.blocks) - 1
		l.blocks, b.spare = l.blocks[:n], append(b.spare, l.blocks[n])
	}
}

// splice replaces del bytes at off of a page by ins, which lies in no page. If the page moves, to
// says where: into a chain that the body has, or a new cell. A chain that it leaves is the caller's.
func (a *memory) splice(b *body, n uint32, off, del int, ins []byte, moves bool, to storage) {
	p, old := &b.refs[n], a.pageOf(b, n)
	from := p.storage
	switch {
	case !moves:
		to = from
	case to.room != 0 && !to.isChain():
		to.at = b.takeCell(to.slab, n)
	}
	switch {
	case to.room == 0:
	case to.isChain() && !moves && del != len(ins):
		a.writeChain(to.at, slices.Concat(old[:off], ins, old[off+del:]))
	case to.isChain():
		a.writeChain(to.at, old[:off], ins, old[off+del:])
	default:
		cell := a.cell(b, to)
		if moves {
			copy(cell, old[:off])
		}
		if moves || del != len(ins) {
			copy(cell[off+len(ins):], old[off+del:])
		}
		copy(cell[off:], ins)
	}
	p.storage, p.size = to, uint32(len(old)-del+len(ins))
	b.size += len(ins) - del
	if moves && from.room != 0 && !from.isChain() {
		a.putCell(b, from)
	}
	b.changed(n)
}

// release ends one use of a body, and frees it after the last.
func (e *Engine) release(b *body) {
	b.users--
	if b.users > 0 {
		return
	}
	a := &e.arena
	e.settle(b)
	weight, chained := a.weight(b), b.blocks
	for i := range b.slabs {
		a.PutBlocks(b.slabs[i].blocks)
		chained -= len(b.slabs[i].blocks)
	}
	for n := 0; chained > 0; n++ {
		if p := &b.refs[n]; p.isChain() {
			chained -= a.putChain(p.at)
		}
	}
	*b = body{freed: true}
	e.used.Add(-weight)
	e.markDirty()
}
