package arena

import "math/bits"

// Loc is a place in an arena, in steps of its unit. 0 is none.
type Loc uint32

// Shape is how an arena is divided. It follows from the memory limit at the start, and never changes.
type Shape struct {
	BlockBytes int
	BlockShift uint8 // log2 of BlockBytes
	ChunkShift uint8 // log2 of the bytes of a chunk
	Unit       uint8 // log2 of the bytes that one step of a Loc is
	Chunks     int   // in the reserved address space
}

// ShapeOf returns the shape that a file names, and whether an arena can have it.
func ShapeOf(blockBytes, unit, chunks int) (Shape, bool) {
	shape := Shape{
		BlockBytes: blockBytes,
		BlockShift: log2(blockBytes),
		ChunkShift: log2(blockBytes * ChunkBlocks),
		Unit:       uint8(unit),
		Chunks:     chunks,
	}

	validBlock := blockBytes >= MinBlockBytes && blockBytes <= MaxBlockBytes && blockBytes&(blockBytes-1) == 0
	validUnit := unit >= minUnit && unit <= int(shape.BlockShift)
	return shape, validBlock && validUnit && chunks >= 1
}

// Reach is the most bytes that the arena can hold.
func (a *Shape) Reach() int64 { return int64(a.Chunks-1) << a.ChunkShift }

func log2(n int) uint8 { return uint8(bits.TrailingZeros64(uint64(n))) }

// blockSize returns the block size for a limit over some shards.
func blockSize(limit int64, shards int) int {
	per := limit / int64(shards) / blocksPerShard
	b := MinBlockBytes
	for b < MaxBlockBytes && int64(b) < per {
		b *= 2
	}
	return b
}

func (a *Shape) chunksFor(limit int64) int {
	if limit >= a.Reach() {
		return a.Chunks
	}
	return int((limit+1<<a.ChunkShift-1)>>a.ChunkShift) + 1
}

// LocOf returns the location of byte off of a block's run.
func (a *Shape) LocOf(block, off uint32) Loc {
	return Loc((uint64(block)<<a.BlockShift + uint64(off)) >> a.Unit)
}

// BlockOf returns the block that a location lies in.
func (a *Shape) BlockOf(l Loc) uint32 { return uint32(uint64(l) << a.Unit >> a.BlockShift) }

// BlocksFor returns how many blocks n bytes need.
func (a *Shape) BlocksFor(n int) int { return (n + a.BlockBytes - 1) >> a.BlockShift }

// Pad rounds n up to whole steps of a location.
func (a *Shape) Pad(n int) int { return (n + 1<<a.Unit - 1) &^ (1<<a.Unit - 1) }

// Coarse tells whether what a segment of such records wastes at its end matters.
func (a *Shape) Coarse(size int) bool { return size<<6 > a.BlockBytes }

// whole returns how many of n blocks records of a size fill. Where they are small it is
// a power of two, as segments of them have it: so the next one fits, too.
func (a *Shape) whole(n, size int) int {
	k := n << a.BlockShift / size
	switch {
	case k == 0:
		return 0
	case a.Coarse(size):
		return a.BlocksFor(k * size)
	}
	return 1 << (bits.Len(uint(n)) - 1)
}

// FileOffset returns where a chunk lies in a File.
func (a *Shape) FileOffset(c int) int64 { return FileHead + int64(c)<<a.ChunkShift }
