package engine

import (
	"encoding/binary"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// An engine with collections appends one more part to the section of version 2: the counts of
// lasting records, and the tables of bodies. Their blocks stay where they are. Versions begin anew,
// so replicas are sent the pages again. Segments are named by their first blocks.

// collectionsMark begins that part.
const collectionsMark = 3

// reweighAll adds the weights of all bodies to the shard's counts, or with -1 takes them out. A file
// has the counts without them, because the weight of a table is a matter of the release.
func (s *shard) reweighAll(sign int64) {
	for id, bound := range s.bindings {
		if bound.body != nil {
			address{s, uint32(id)}.reweigh(sign * s.e.arena.weight(bound.body))
		}
	}
}

func (d *data) hasCollections() bool {
	return d.lastingKeys > 0 || len(d.bindings) > len(d.freeBindings)
}

func (s *shard) encodeCollections(w *metaWriter) {
	w.num(uint64(s.lastingBytes))
	for id := range s.segs {
		if g := &s.segs[id]; g.lasting > 0 {
			w.num(uint64(g.start))
			w.num(uint64(g.lasting))
		}
	}
	w.num(0)
	w.num(uint64(len(s.bindings)))
	for _, bound := range s.bindings {
		if bound.body == nil {
			w.num(0)
			continue
		}
		w.num(uint64(s.segs[bound.seg].start))
		place := uint64(s.e.place(bound.slot)) << 1
		if bound.lasting {
			place |= 1
		}
		w.num(place)
		bound.body.encode(w)
	}
}

// encode writes the number of pages, each slab with its blocks and pages, and the pages in chains.
func (b *body) encode(w *metaWriter) {
	w.num(uint64(len(b.refs)))
	for i := range b.slabs {
		l := &b.slabs[i]
		w.num(uint64(len(l.pages)))
		for _, block := range l.blocks {
			w.num(uint64(block))
		}
		for _, n := range l.pages {
			w.num(uint64(n))
			w.num(uint64(b.refs[n].size))
		}
	}
	for n := range b.refs {
		if p := &b.refs[n]; p.isChain() {
			w.num(uint64(p.at))
			w.num(uint64(p.room))
			w.num(uint64(n))
			w.num(uint64(p.size))
		}
	}
	w.num(0)
}

// decodeCollections reads the part, if it is there, and returns the bytes of the chains of pages.
func (e *Engine) decodeCollections(r *metaReader) (chains int64) {
	if !r.begins(collectionsMark) {
		return 0
	}
	for i := 0; i < len(e.shards) && r.err == nil; i++ {
		chains += r.collections(&e.shards[i])
	}
	return chains
}

func (r *metaReader) collections(s *shard) (chains int64) {
	ids := make(map[uint64]uint32, len(s.segs))
	for id := 1; id < len(s.segs); id++ {
		ids[uint64(s.segs[id].start)] = uint32(id)
	}
	segment := func() uint32 {
		start := r.num(cellBlock)
		r.check(start == 0 || ids[start] != 0, "shard %d: no segment begins at block %d", s.id, start)
		return ids[start]
	}
	lasting := int64(r.num(2 * MaxBytesLimit))
	for id := segment(); id != 0; id = segment() {
		s.segs[id].lasting = uint32(r.num(uint64(s.segs[id].count)))
		s.lastingKeys += int64(s.segs[id].lasting)
	}
	s.addLasting(lasting)
	s.bindings = make([]binding, r.count(len(r.b)))
	for id := range s.bindings {
		seg := segment()
		if seg == 0 {
			s.freeBindings = append(s.freeBindings, uint32(id))
			continue
		}
		place, b := r.num(uint64(2*len(s.slots)-1)), newBody()
		b.users, b.home = 1, address{s, uint32(id)}
		chains += b.decode(r, &s.e.arena)
		s.bindings[id] = binding{b, seg, s.slotNumber(int(place >> 1)), place&1 != 0, noClass}
	}
	return chains
}

func (b *body) decode(r *metaReader, a *memory) (chains int64) {
	b.refs = make([]pageRef, r.num(maxPages))
	page := func(w storage) uint32 {
		n, size := uint32(r.num(maxPages)), uint32(r.num(uint64(w.room)))
		r.check(int(n) < len(b.refs) && b.refs[n].size == 0 && size > 0, "page %d is empty, unknown or there twice", n)
		if r.err == nil {
			b.refs[n].storage, b.refs[n].size = w, size
			b.size += int(size)
			b.changed(n)
		}
		return n
	}
	for i := range uint8(len(b.slabs)) {
		l, cells := &b.slabs[i], uint32(r.count(len(b.refs)))
		for range (cells + cellsPerBlock[i] - 1) / cellsPerBlock[i] {
			block := r.num(cellBlock)
			r.claim(block, 1)
			l.blocks = append(l.blocks, uint32(block))
		}
		for at := range cells {
			l.pages = append(l.pages, page(storage{at, a.cellBytes(i), i}))
		}
		b.blocks += len(l.blocks)
	}
	for at := r.num(cellBlock); at != 0; at = r.num(cellBlock) {
		w := storage{uint32(at), uint32(r.num(2 * maxValueLimit)), inChain}
		page(w)
		b.blocks += a.blocksOf(w)
		chains += int64(a.blocksOf(w)) << a.BlockShift
	}
	return chains
}

// resumeBodies counts the bodies of a file that was taken over as it is.
func (s *shard) resumeBodies() {
	s.reweighAll(1)
	for _, bound := range s.bindings {
		if bound.body != nil {
			s.e.used.Add(tableBytes(len(bound.body.refs)))
		}
	}
}

// copyPages stores a paged entry of the file, whose arrival has the value of its record. It goes
// through the blocks of the body, so that a file in memory shrinks as the new body grows.
func (c *conversion) copyPages(s *shard, slot uint16, a Arrival, now int64) error {
	if len(a.Value) != bindingBytes {
		return arena.ErrContent
	}
	id := binary.LittleEndian.Uint32(a.Value)
	if int(id) >= len(s.bindings) || s.bindings[id].body == nil {
		return arena.ErrContent
	}
	b := s.bindings[id].body
	head := partHead{after: Cursor{ID: b.id}, size: uint64(b.size)}
	return c.e.restoreParts(slot, a, head, now, func(add func(uint32, []byte)) error { return c.eachPage(b, add) })
}

// restoreParts is restore for an entry whose pages come from eachPage, and returns the error of that.
func (e *Engine) restoreParts(slot uint16, a Arrival, h partHead, now int64, eachPage func(add func(uint32, []byte)) error) error {
	a.Key, a.Paged = slices.Clone(a.Key), true
	fits := true
	var pages []byte
	send := func(last bool) {
		h.before, h.after.Version, h.last = h.after.Version, h.after.Version+1, last
		a.Value, pages = append(h.append(nil), pages...), pages[:0]
		fits = fits && e.restore(slot, &a, now)
	}
	err := eachPage(func(n uint32, page []byte) {
		pages = appendPartPage(pages, n, page)
		if len(pages) >= PartBytes {
			send(false)
		}
	})
	if err == nil {
		send(true)
	}
	return err
}

// eachPage reads the pages of a body from the file.
func (c *conversion) eachPage(b *body, fn func(n uint32, page []byte)) error {
	block := make([]byte, c.old.arena.BlockBytes)
	for i := range b.slabs {
		l := &b.slabs[i]
		for at, n := range l.pages {
			cell := uint32(at) % cellsPerBlock[i]
			if cell == 0 {
				if err := c.read(block, l.blocks[uint32(at)/cellsPerBlock[i]], 1); err != nil {
					return err
				}
			}
			fn(n, block[cell*b.refs[n].room:][:b.refs[n].size])
		}
	}
	for n := range b.refs {
		if p := &b.refs[n]; p.isChain() {
			if err := c.readChain(p.at, int(p.size)); err != nil {
				return err
			}
			fn(uint32(n), c.large)
		}
	}
	return nil
}
