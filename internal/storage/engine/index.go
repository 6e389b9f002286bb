package engine

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// The index of a shard is an extendible hash table (Fagin et al. 1979) whose
// order is slot, then hash. A page covers a range of slots as long as these
// are small; a slot that outgrows its page gets a directory of its own, by the
// upper bits of the hash. So one slot's keys are contiguous, a split never
// moves a key across a scan position, and growth costs one page.
type index struct {
	records
	cells     []atomic.Uint32 // written under the lock
	readAhead int32           // bytes of a record to prefetch before its length is known; 0: prefetch nothing
	slots     []slotState
	id        int // of the shard
	pages     int
}

// served returns the serving bit of slot i of the shard.
func (x *index) served(i int) bool { return x.cells[i].Load()&cellServing != 0 }

func (x *index) slot(n uint16) *slotState { return &x.slots[n>>x.e.bits] }

// slotNumber is the inverse of Engine.at.
func (x *index) slotNumber(i int) uint16 { return uint16(i<<x.e.bits | x.id) }

// directory is that of one slot with several pages. depth and pages are never
// changed, only the elements: who reads without the lock must not meet a depth
// that belongs to other pages. Another depth is another directory.
type directory struct {
	depth uint8
	deep  int32    // pages whose depth is the directory's
	pages []uint32 // 1 << depth; block, and in the upper bits how much less deep than the directory the page is
}

// A cell is what a lookup needs of a slot, in one word: so the cells of all slots
// stay in the processor's cache.
const (
	cellServing = 1 << 31 // the serving bit
	cellDir     = 1 << 30 // the slot has a directory, and the cell no block
	cellWindow  = 1 << 29 // an import window is open
	cellBlock   = 1<<29 - 1

	// shallowShift is where the difference of depths stands in a directory.
	// maxShallow is the largest that is kept; it means at least as much.
	shallowShift = 29
	maxShallow   = 1<<(32-shallowShift) - 1
)

// mark sets or clears bits of a cell; the shard lock is held.
func (s *shard) mark(i int, bits uint32, on bool) {
	c := s.cells[i].Load() &^ bits
	if on {
		c |= bits
	}
	s.cells[i].Store(c)
	s.sums.valid = false

	slot := s.slotNumber(i)
	word := &s.e.served[slot/64]
	bit := uint64(1) << (slot % 64)
	if c&cellServing != 0 {
		word.Or(bit)
	} else {
		word.And(^bit)
	}
}

// blockAt returns the page of slot i of the shard, 0 if it has none or a
// directory.
func (x *index) blockAt(i int) uint32 { return x.cells[i].Load() & cellBlock }

func (x *index) setBlock(i int, block uint32) {
	x.cells[i].Store(x.cells[i].Load()&^(cellBlock|cellDir) | block)
}

// setDir gives slot i a directory in place of its page.
func (x *index) setDir(i int, dir *directory) {
	x.slots[i].dir.Store(dir)
	x.cells[i].Store(x.cells[i].Load()&^cellBlock | cellDir)
}

const pagePlaces = arena.MaxBlockBytes / bucketBytes * ways

// found is a key of a page with its hash.
type found struct {
	l loc
	h uint64
}

// slotDepth is how many bits number the slots of a shard.
func (x *index) slotDepth() uint8 { return slotBits - x.e.bits }

func (x *index) prefixOf(g page) uint8 {
	if d := g.depth(); d > x.slotDepth() {
		return d - x.slotDepth()
	}
	return 0
}

// prefixInPage in place of a number of bits says that only the page knows it.
const prefixInPage = 0xff

// pageBlock returns the block of a hash's page, and how many bits of the hash
// lead to it.
func (x *index) pageBlock(slot uint16, h uint64) (block uint32, prefix uint8) {
	i := int(slot >> x.e.bits)
	c := x.cells[i].Load()
	if c&cellDir == 0 {
		return c & cellBlock, 0
	}
	block, prefix = x.inDirectory(i, h)
	if prefix == prefixInPage {
		prefix = x.prefixOf(x.e.arena.page(block))
	}
	return block, prefix
}

// inDirectory is pageBlock for a slot with a directory, without a look at the
// page. Without the lock the directory may have gone: then block is 0.
func (x *index) inDirectory(i int, h uint64) (block uint32, prefix uint8) {
	d := x.slots[i].dir.Load()
	if d == nil {
		return 0, 0
	}
	cell := d.pages[h>>(64-d.depth)]
	if cell>>shallowShift == maxShallow {
		return cell & cellBlock, prefixInPage
	}
	return cell & cellBlock, d.depth - uint8(cell>>shallowShift)
}

// pageFor returns the page of a hash and its home in it; ok is false for a slot
// without one.
func (x *index) pageFor(slot uint16, h uint64) (g page, home uint32, ok bool) {
	block, prefix := x.pageBlock(slot, h)
	if block == 0 {
		return page{}, 0, false
	}
	g = x.e.arena.page(block)
	return g, g.home(h, prefix), true
}

// find returns the record of key in the slot; the location is 0 if there is
// none.
func (x *index) find(slot uint16, tag dbTag, h uint64, key []byte) (loc, record) {
	g, home, ok := x.pageFor(slot, h)
	if !ok {
		return 0, record{}
	}
	x.prefetchHome(unsafe.Add(g.p, home*bucketBytes))
	pattern := uint64(tagOf(h)) * lowBits
	l, r, meta := x.findIn(g, home, pattern, slot, tag, key)
	if l != 0 || meta == 0 {
		return l, r
	}
	if meta&0xff != 0 {
		l, r, _ = x.findIn(g, g.next(home), pattern, slot, tag, key)
		if l != 0 {
			return l, r
		}
	}
	if meta>>8 != 0 {
		for b := g.homes; b < g.homes+g.stash; b++ {
			l, r, _ = x.findIn(g, b, pattern, slot, tag, key)
			if l != 0 {
				return l, r
			}
		}
	}
	return 0, record{}
}

// findIn looks through one bucket. meta is how many keys the bucket passed on, to
// the next one (lower byte) and to the stash.
func (x *index) findIn(g page, b uint32, pattern uint64, slot uint16, tag dbTag, key []byte) (l loc, r record, meta uint32) {
	p := unsafe.Add(g.p, b*bucketBytes)
	low, high := read64(p), read64(unsafe.Add(p, 8))
	locs := unsafe.Add(p, locsAt)
	a := &x.e.arena
	want := uint32(len(key))<<slotBits | uint32(slot)
	for m := zeroMarks(low ^ pattern); m != 0; m &= m - 1 {
		l = loc(read32(unsafe.Add(locs, bits.TrailingZeros64(m)>>3*4)))
		x.prefetchRecord(a.At(l, headBytes))
		r = a.record(l)
		if r.hi == want && x.is(r, tag, key) {
			return l, r, 0
		}
	}
	for m := zeroMarks(high^pattern) & (1<<32 - 1); m != 0; m &= m - 1 {
		l = loc(read32(unsafe.Add(locs, 32+bits.TrailingZeros64(m)>>3*4)))
		x.prefetchRecord(a.At(l, headBytes))
		r = a.record(l)
		if r.hi == want && x.is(r, tag, key) {
			return l, r, 0
		}
	}
	return 0, record{}, uint32(high >> 32 & 0xffff)
}

// hasRoom says whether a new key of this hash can be linked.
func (x *index) hasRoom(slot uint16, h uint64) bool {
	g, home, ok := x.pageFor(slot, h)
	return ok && g.room(home)
}

// indexInsert links a record; hasRoom was true.
func (x *index) indexInsert(slot uint16, h uint64, l loc) {
	g, home, _ := x.pageFor(slot, h)
	bucket, _ := g.insert(home, tagOf(h), l)
	x.noteBucket(slot, bucket)
}

// indexDelete unlinks a record and joins pages that became sparse.
func (x *index) indexDelete(slot uint16, h uint64, l loc) {
	g, home, _ := x.pageFor(slot, h)
	at, _ := g.locate(home, tagOf(h), l)
	g.take(home, at)
	if g.count()*4 <= g.capacity() {
		x.join(slot, h)
	}
}

// move makes the index name a record's new place.
func (x *index) move(slot uint16, h uint64, from, to loc) {
	g, home, _ := x.pageFor(slot, h)
	at, _ := g.locate(home, tagOf(h), from)
	g.relocate(at, to)
}

// remove takes a record out of the index and its segment, on the node's own account. why is the
// event that reports it.
func (s *shard) remove(slot uint16, h uint64, l loc, why EventKind) {
	var m mutation
	m.slot, m.h, m.event, m.cause = slot, h, why, causeOfEvent[why]
	s.removeFor(&m, l)
}

// removeFor is remove for any mutation. It takes key, database and deadline from the record, and calls after.
func (s *shard) removeFor(m *mutation, l loc) {
	s.countRemoval(m, l)
	s.indexDelete(m.slot, m.h, l)
	s.kill(l)
	if s.keys == 0 {
		s.closeAll()
	}
}

func (s *shard) countRemoval(m *mutation, l loc) {
	st, r := s.slot(m.slot), s.e.arena.record(l)
	body := r.body()
	if r.large() {
		m.key = s.key(r)
	} else {
		m.key = view(r.p, body, r.klen()) // without a call: every eviction comes by here
	}
	m.deadline, m.db = s.deadline(r), s.e.dbOf(r)
	if st.replica {
		m.cause = 0 // the key has not left its owner
		if m.event == EventEvict && !s.e.KeepsReplicas() {
			s.noteEvictedReplica(m.slot)
		}
	}
	if m.event == EventExpire {
		bequeath(s, m, l, r)
	}
	s.removed[m.event]++
	s.after(m, removed)
	st.keys--
	s.keys--
	if r.extended() {
		s.countExtended(r, -1)
	}
	if st.replica && m.deadline != 0 {
		st.replicaVols--
	}
	charge := s.e.arena.charge(body, r.klen(), r.vlen())
	if r.paged() {
		charge += s.weightOf(r)
	} else if s.uses != nil && r.compressed() {
		s.countCompressed(r, -1)
	}
	s.chargeSlot(st, -charge)
	s.chargeKey(r, -charge, m.event == EventEvict)
	s.discharge(r.slot(), l, charge, m.event == EventEvict)
}

// orphan evicts a record that no index page had room for.
func (s *shard) orphan(l loc, h uint64) {
	s.countRemoval(&mutation{slot: s.e.arena.record(l).slot(), h: h, event: EventEvict, cause: CauseEvicted}, l)
	s.kill(l)
}

// room says whether a key with this home can be put in.
func (g page) room(home uint32) bool {
	if g.free(home) != 0 || g.free(g.next(home)) != 0 {
		return true
	}
	for b := g.homes; b < g.homes+g.stash; b++ {
		if g.free(b) != 0 {
			return true
		}
	}
	return false
}

// insert puts l in and says where, if there was room.
func (g page) insert(home uint32, tag byte, l loc) (bucket uint32, ok bool) {
	next := g.next(home)
	at, near := g.free(home), g.free(next)
	switch {
	case at != 0 && bits.OnesCount32(at) >= bits.OnesCount32(near):
		bucket = home
		g.put(home, uint32(bits.TrailingZeros32(at)), tag, l)
	case near != 0:
		bucket = next
		g.put(next, uint32(bits.TrailingZeros32(near)), tag, l)
		*g.displaced(home)++
	default:
		for bucket = g.homes; ; bucket++ {
			if bucket == g.homes+g.stash {
				return 0, false
			}
			if f := g.free(bucket); f != 0 {
				g.put(bucket, uint32(bits.TrailingZeros32(f)), tag, l)
				*g.stashed(home)++
				break
			}
		}
	}
	g.add(1)
	return bucket, true
}

// place is where a location stands in a page.
type place struct{ bucket, way uint32 }

// relocate changes the location at a place.
func (g page) relocate(at place, l loc) {
	write32(unsafe.Add(g.p, at.bucket*bucketBytes+locsAt+at.way*4), uint32(l))
}

// locate returns the place of l, which must be in.
func (g page) locate(home uint32, tag byte, l loc) (place, bool) {
	for _, b := range [2]uint32{home, g.next(home)} {
		for m := g.matches(b, tag); m != 0; m &= m - 1 {
			if w := uint32(bits.TrailingZeros32(m)); g.loc(b, w) == l {
				return place{b, w}, true
			}
		}
	}
	for b := g.homes; b < g.homes+g.stash; b++ {
		for m := g.matches(b, tag); m != 0; m &= m - 1 {
			if w := uint32(bits.TrailingZeros32(m)); g.loc(b, w) == l {
				return place{b, w}, true
			}
		}
	}
	return place{}, false
}

// take removes what stands at a place; home is the home of its key.
func (g page) take(home uint32, at place) {
	g.put(at.bucket, at.way, 0, 0)
	switch {
	case at.bucket >= g.homes:
		*g.stashed(home)--
	case at.bucket != home:
		*g.displaced(home)--
	}
	g.add(-1)
}

// each calls fn for every location with its tag.
func (g page) each(fn func(at place, tag byte, l loc)) {
	for b := range g.homes + g.stash {
		for m := ^g.free(b) & (1<<ways - 1); m != 0; m &= m - 1 {
			w := uint32(bits.TrailingZeros32(m))
			fn(place{b, w}, *g.byteAt(b, w), g.loc(b, w))
		}
	}
}
