// Package arena owns the engine's memory. It reserves address space outside the Go heap, hands it
// out in runs of blocks, and returns unused memory to the system. It never looks at what the
// blocks hold. Under the race detector, with the tag heaparena, and on systems other than Linux, the
// memory is on the Go heap.
//
// Start reading at TakeRun and Put in arena.go. shape.go converts between bytes, blocks and
// locations, and file.go keeps blocks over a restart.
//
// Concurrency: methods lock by themselves, except those that only compute an address. The bytes
// of a block are guarded by whoever has taken it.
package arena

import (
	"math/bits"
	"sync"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/invariant"
)

const (
	// Unlimited stands for the limit of an arena that has none.
	Unlimited = 1<<62 - 1
	// ChunkBlocks is the number of blocks of a chunk: the bits of its mask.
	ChunkBlocks = 64
	// MaxBlockBytes makes a chunk 256 KiB, the largest segment; MinBlockBytes
	// is an index page of 8 buckets.
	MaxBlockBytes = 4 << 10
	MinBlockBytes = 512
	// blocksPerShard is how many blocks a shard should have at the limit, so
	// that its queues are fine enough.
	blocksPerShard = 64
	// defaultReach is the arena of an engine without a limit, or with a small
	// one that may be raised: what 4-byte locations of 4-byte units reach.
	defaultReach = 16 << 30
	minUnit      = 2
	// trimKeep is the part of an arena's use that may stay behind as taken but
	// free chunks, as a divisor.
	trimKeep = 16
)

// Arena hands out blocks of one reservation: index pages, ghost tables, runs of
// blocks for segments and for large values. A run lies within one chunk, so a
// mask of 64 bits describes it. It does not count against the limit: whoever
// takes blocks has reserved their bytes before, and more blocks
// exist than any limit allows.
type Arena struct {
	Shape
	mem backing

	mu    sync.Mutex
	free  []uint64 // per chunk: 1 = free block
	rows  rows     // chunks that are neither full nor empty
	empty []uint64 // bit per chunk: all its blocks are free
	taken []uint64 // bit per empty chunk: its memory was written and not given back
	slack int      // number of bits in taken
	open  int      // chunks whose memory may be taken
	most  int      // bound of open: what the limit needs, and one

	gapsReleased bool // by releaseGaps, and none has become resident since

	stretches int // calls of Stretch that have not ended
	stretched int // the bound of open while there are any, if it is above most

	huge huge
}

// Open reserves the address space for a limit that some shards share. If file is Live, it becomes
// the arena's memory; it may be nil.
func (a *Arena) Open(limit int64, shards int, file *File) error {
	a.mem.share(file)
	a.Shape, _ = ShapeOf(blockSize(limit, shards), minUnit, 1)
	reach := int64(defaultReach)
	if limit != Unlimited {
		for limit > reach-reach/8 {
			reach *= 2
			a.Unit++
		}
	}
	if a.BlockBytes < MaxBlockBytes { // for small limits: their arena need not reach far
		reach = min(reach, int64(a.BlockBytes)<<22)
	}
	chunks := int(reach >> a.ChunkShift)
	for {
		err := a.mem.open(chunks, a.BlockBytes)
		if err == nil {
			break
		}
		// Where address space is rationed, take what the limit needs.
		chunks /= 2
		if int64(chunks-2)<<a.ChunkShift < limit {
			return err
		}
	}
	a.Chunks = chunks
	a.most = chunks
	words := (chunks + 63) / 64
	a.free = make([]uint64, chunks)
	a.empty, a.taken = make([]uint64, words), make([]uint64, words)
	a.rows.init(chunks)
	a.vacate()
	return nil
}

// OwnerBytes is the size of the owner words for so many bytes of blocks.
func (a *Arena) OwnerBytes(blockBytes int64) int64 { return (blockBytes >> a.BlockShift) * 4 }

// vacate makes all blocks free.
func (a *Arena) vacate() {
	clear(a.taken)
	a.slack = 0
	for i := range a.free {
		a.free[i] = ^uint64(0)
		a.rows.enter(i, 0)
		a.empty[i/64] |= 1 << (i % 64)
	}
	a.free[0] &^= 1 // location 0 means nothing
	a.mem.ready(0, 1<<a.ChunkShift)
	a.open = 1
	a.file(0)
}

// Reset gives all memory back and makes all blocks free.
func (a *Arena) Reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c, free := range a.free {
		if free != ^uint64(0) {
			a.mem.release(c, 1, a.ChunkShift)
		}
	}
	a.vacate()
	a.mem.shrink(0)
}

// TakeRun takes want contiguous blocks for records of size bytes. If no chunk has that many,
// it takes the longest run there is, cut to whole records. got is 0 if not even one record
// fits.
func (a *Arena) TakeRun(want, size int) (block uint32, got int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	want = min(want, ChunkBlocks)
	c, at, got := a.search(want)
	if got < want {
		got = a.whole(got, size)
	}
	if got == 0 {
		return 0, 0
	}
	a.take(c, at, got)
	return uint32(c*ChunkBlocks + at), got
}

// search finds n free blocks in a row, in a chunk that is in use if there is one,
// otherwise the longest row, of got blocks. A new chunk is opened only as the limit
// allows: blocks that are free between others are still memory of the process, so the
// limit bounds what was ever touched, not only what is taken.
func (a *Arena) search(n int) (chunk, at, got int) {
	if c := a.rows.fitting(n); c >= 0 {
		return c, placeOf(a.free[c], n), n
	}
	if c := firstOf(a.taken); c >= 0 {
		return c, 0, n
	}
	if a.open < max(a.most, a.stretched) {
		return firstOf(a.empty), 0, n
	}
	if c, got := a.rows.below(n); got > 0 {
		return c, placeOf(a.free[c], got), got
	}
	return 0, 0, 0
}

func firstOf(set []uint64) int {
	for w, word := range set {
		if word != 0 {
			return w*64 + bits.TrailingZeros64(word)
		}
	}
	return -1
}

// Bound sets how many chunks may be open for a limit.
func (a *Arena) Bound(limit int64) {
	a.mu.Lock()
	a.most = a.chunksFor(limit)
	a.gapsReleased = false
	a.mu.Unlock()
}

// Stretch lets so many bytes be in use until EndStretch, whatever the bound. It reports false, and needs
// no EndStretch, if the address space or the file system has no room for them.
func (a *Arena) Stretch(used int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	chunks := a.chunksFor(used)
	if used >= a.Reach() || a.mem.reserve(chunks, a.ChunkShift) != nil {
		return false
	}

	a.stretches++
	a.stretched = max(a.stretched, chunks)
	return true
}

// EndStretch leaves the chunks that were opened meanwhile as a lowered limit would.
func (a *Arena) EndStretch() {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.stretches--
	if a.stretches == 0 {
		a.stretched = 0
	}
}

// Touched returns the bytes of the chunks whose memory was taken and not given
// back, the upper bound of what is resident.
func (a *Arena) Touched() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(a.open) << a.ChunkShift
}

// Provide reserves file space for all chunks that may be open, and for those of a limit at least
// (see backing.reserve). Chunks are opened lowest first, so no other is ever touched.
func (a *Arena) Provide(limit int64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mem.reserve(max(a.chunksFor(limit), a.most), a.ChunkShift)
}

// Shrink gives back what Provide asked for beyond a limit.
func (a *Arena) Shrink(limit int64) {
	most := a.chunksFor(limit)
	a.huge.Lock()
	defer a.huge.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	most = max(most, a.stretched)
	end := a.mem.shrink(most)
	for c := most; c < end; {
		n := 0
		for ; c+n < end && a.empty[(c+n)/64]&(1<<((c+n)%64)) != 0; n++ {
			if w, bit := (c+n)/64, uint64(1)<<((c+n)%64); a.taken[w]&bit != 0 {
				a.taken[w] &^= bit
				a.slack--
				a.open--
			}
		}
		if n > 0 {
			a.mem.release(c, n, a.ChunkShift)
		}
		c += n + 1
	}
}

// MaskOf returns the bits of n blocks of a chunk, from block at on.
func MaskOf(at, n int) uint64 { return ^uint64(0) >> (64 - n) << at }

func (a *Arena) take(c, at, n int) {
	if bit := uint64(1) << (c % 64); a.empty[c/64]&bit != 0 {
		if a.taken[c/64]&bit == 0 {
			a.open++
		}
		a.mem.ready(c, 1<<a.ChunkShift)
	}
	a.free[c] &^= MaskOf(at, n)
	a.file(c)
}

// Put gives n blocks back.
func (a *Arena) Put(block uint32, n int) {
	a.putMask(int(block/ChunkBlocks), MaskOf(int(block%ChunkBlocks), n))
}

// PutBlocks gives single blocks back. They mostly lie side by side, so it takes the lock
// once for each stretch in one chunk.
func (a *Arena) PutBlocks(blocks []uint32) {
	for len(blocks) > 0 {
		chunk, mask := blocks[0]/ChunkBlocks, uint64(0)
		for ; len(blocks) > 0 && blocks[0]/ChunkBlocks == chunk; blocks = blocks[1:] {
			mask |= 1 << (blocks[0] % ChunkBlocks)
		}
		a.putMask(int(chunk), mask)
	}
}

// putMask gives blocks of one chunk back.
func (a *Arena) putMask(c int, m uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if invariant.Enabled {
		invariant.Check(a.free[c]&m == 0, "blocks %b of chunk %d are given back twice", m, c)
	}
	if a.open > a.most { // else writers would fill the gaps of releaseGaps, and leave as many new ones resident
		a.discard(c, m)
	} else {
		a.gapsReleased = false
	}
	a.free[c] |= m
	a.file(c)
}

// file enters chunk c in the set that it belongs to.
func (a *Arena) file(c int) {
	w, bit := c/64, uint64(1)<<(c%64)
	if a.taken[w]&bit != 0 {
		a.taken[w] &^= bit
		a.slack--
	}
	a.empty[w] &^= bit
	longest := longestOf(a.free[c])
	a.rows.enter(c, longest%ChunkBlocks)
	if longest == ChunkBlocks {
		a.empty[w] |= bit
		a.taken[w] |= bit
		a.slack++
	}
}

// Trim returns to the system what an arena with so many bytes in use can do without.
func (a *Arena) Trim(used int64) {
	a.releaseEmpty(used, len(a.free))
	a.releaseGaps(len(a.free))
}

// TrimTo is Trim as if the arena were bound to a lower limit.
func (a *Arena) TrimTo(used, limit int64) {
	a.releaseEmpty(used, a.chunksFor(limit))
	a.releaseGaps(a.chunksFor(limit))
}

// releaseEmpty returns empty chunks to the system, except for a few that will soon be needed again. It
// holds the arena's lock for one chunk at a time.
func (a *Arena) releaseEmpty(used int64, most int) {
	a.huge.Lock()
	defer a.huge.Unlock()
	keep := int(used/trimKeep>>a.ChunkShift) + 1
	for w := len(a.taken) - 1; w >= 0; {
		a.mu.Lock()
		if a.slack == 0 || a.slack <= keep && a.open <= min(a.most, most) { // none stays beyond the limit
			a.mu.Unlock()
			return
		}
		for w >= 0 && a.taken[w] == 0 {
			w--
		}
		if w >= 0 {
			c := w*64 + bits.TrailingZeros64(a.taken[w])
			a.mem.release(c, 1, a.ChunkShift)
			a.huge.narrow(c)
			a.taken[w] &^= 1 << (c % 64)
			a.slack--
			a.open--
		}
		a.mu.Unlock()
	}
}

// releaseGaps returns the free blocks of partly used chunks to the system, while more chunks
// are open than a lowered limit allows. Best fit empties those chunks over time.
func (a *Arena) releaseGaps(most int) {
	a.huge.Lock()
	defer a.huge.Unlock()

	// A full node may stay above its bound for good, and the sweeper comes here ten times a second.
	a.mu.Lock()
	released := a.gapsReleased && a.open > min(a.most, most) && a.stretches == 0
	a.gapsReleased = true
	a.mu.Unlock()
	if released {
		return
	}

	for c := range a.free {
		a.mu.Lock()
		if a.open <= min(a.most, most) {
			a.gapsReleased = false
			a.mu.Unlock()
			return
		}
		if a.rows.what[c] != 0 {
			a.discard(c, a.free[c])
		}
		a.mu.Unlock()
	}
}

// discard returns blocks of a chunk to the system.
func (a *Arena) discard(c int, m uint64) {
	for m != 0 {
		at := bits.TrailingZeros64(m)
		n := bits.TrailingZeros64(^(m >> at))
		m &^= MaskOf(at, n)
		a.mem.discard(uint64(c)<<a.ChunkShift+uint64(at)<<a.BlockShift, n<<a.BlockShift)
	}
}

// At returns the address of a location; n is how many bytes from there on the
// caller will use.
func (a *Arena) At(l Loc, n int) unsafe.Pointer {
	off := uint64(l) << a.Unit
	if invariant.Enabled {
		c := off >> a.ChunkShift
		invariant.Check(l != 0 && int(c) < len(a.free), "location %d is outside of the arena", l)
		invariant.Check((off+uint64(max(n, 1))-1)>>a.ChunkShift == c, "%d bytes at %d cross a chunk", n, l)
	}
	return a.mem.at(off, a.ChunkShift)
}

// BlockAt returns the address of a block.
func (a *Arena) BlockAt(block uint32) unsafe.Pointer {
	return a.mem.at(uint64(block)<<a.BlockShift, a.ChunkShift)
}

// Owner returns a word for each block that is taken, in which its user notes what it belongs to.
func (a *Arena) Owner(block uint32) *uint32 { return a.mem.owner(block) }

// Span returns the mapping, within which readers without a lock must stay. It is nil on the Go heap.
func (a *Arena) Span() (base unsafe.Pointer, size uint64) { return a.mem.span() }

// BlockBytesAt returns the bytes of n blocks in a row.
func (a *Arena) BlockBytesAt(block uint32, n int) []byte {
	return unsafe.Slice((*byte)(a.mem.at(uint64(block)<<a.BlockShift, a.ChunkShift)), n<<a.BlockShift)
}

// MayHold reports whether b may be bytes of the arena, which move when memory is reclaimed.
func (a *Arena) MayHold(b []byte) bool {
	base, size := a.mem.span()
	return base == nil || uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b)))-uintptr(base)) < size
}

// Close gives all memory back; what it returns is for Unmap, once nobody can read
// it any more.
func (a *Arena) Close() (left []byte, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.taken) // nothing is left to trim
	a.slack, a.open = 0, 0
	return a.mem.close()
}
