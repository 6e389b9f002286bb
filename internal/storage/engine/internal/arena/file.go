package arena

import (
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"
)

// FileHead is how many bytes of a File come before its first chunk: a multiple of every page size.
const FileHead = 64 << 10

// The reasons why the content of a File is of no use.
var (
	ErrTruncated = errors.New("it is truncated")
	ErrContent   = errors.New("its content is damaged")
	errAborted   = errors.New("it took too long")
)

// File keeps the chunks of an arena for the next process, each at its place. The head before them
// and the section behind them are written by the caller.
type File struct {
	*os.File
	Live bool // it lives in memory, and is the memory of the arena itself

	Loaded atomic.Int64 // bytes of chunks that have been read
}

// NewFile wraps an open file.
func NewFile(f *os.File) *File { return &File{File: f, Live: livesInMemory(f)} }

// Chunk is one chunk with blocks in use.
type Chunk struct {
	Index int
	Free  uint64 // a bit for each free block
	Sum   uint64 // of its bytes
}

// What the section that describes an arena takes at most: each block of a chunk
// a segment, and the slots.
const (
	SectionPerChunk = ChunkBlocks * 32
	sectionSlots    = 1 << 20
)

// RoomFor is how many bytes n chunks take in a file, with the section that describes them.
func RoomFor(n int, chunkShift uint8) int64 {
	return int64(n)<<chunkShift + int64(n)*SectionPerChunk + sectionSlots
}

// SumOf is CRC-32C, which processors compute, and the length.
func SumOf(b []byte) uint64 {
	return uint64(crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))) | uint64(len(b))<<32
}

// Adopt takes over a chunk as an earlier process left it.
func (a *Arena) Adopt(c int, free uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.free[c] == ^uint64(0) {
		a.open++
		a.mem.ready(c, 1<<a.ChunkShift)
	}
	a.free[c] = free
	a.file(c)
}

// Kept lists the chunks with blocks in use; chunk 0 is always one.
func (a *Arena) Kept() (chunks []Chunk) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c, free := range a.free {
		if free != ^uint64(0) {
			chunks = append(chunks, Chunk{Index: c, Free: free})
		}
	}
	return chunks
}

// MostChunks returns how many chunks may be open under the limit that Bound was given.
func (a *Arena) MostChunks() int {
	a.mu.Lock()
	defer a.mu.Unlock()

	return a.most
}

// Refill replaces the content of a Live file by what fill stores in the arena. fill can read the old
// content meanwhile. If the file system has no room for the arena, fill is not called.
func (a *Arena) Refill(fill func() error) error {
	if err := a.mem.checkRoom(a.most, a.ChunkShift); err != nil {
		return err
	}

	return a.mem.beside(a.ChunkShift, fill, a.Kept)
}

func (a *Arena) chunkAt(c int) []byte {
	return unsafe.Slice((*byte)(a.BlockAt(uint32(c*ChunkBlocks))), 1<<a.ChunkShift)
}

// Load reads the chunks of an image into the arena and verifies their checksums. A file that is
// mapped is only verified: reading it into a buffer is cheaper than faulting in every page.
func (af *File) Load(a *Arena, chunks []Chunk) error {
	if af.Live {
		return af.Verify(&a.Shape, chunks)
	}
	a.adviseHugeFor(chunks, true)
	defer a.adviseHugeFor(chunks, false)
	return eachChunk(chunks, nil, func(c *Chunk) error { return af.readChunk(a.chunkAt(c.Index), &a.Shape, c) })
}

// Verify checks the chunks of an image against their checksums.
func (af *File) Verify(a *Shape, chunks []Chunk) error {
	buffers := sync.Pool{New: func() any {
		b := make([]byte, 1<<a.ChunkShift)
		return &b
	}}
	return eachChunk(chunks, nil, func(c *Chunk) error {
		b := buffers.Get().(*[]byte)
		defer buffers.Put(b)
		return af.readChunk(*b, a, c)
	})
}

func (af *File) readChunk(b []byte, a *Shape, c *Chunk) error {
	defer af.Loaded.Add(int64(len(b)))

	switch _, err := af.ReadAt(b, a.FileOffset(c.Index)); {
	case errors.Is(err, io.EOF):
		return ErrTruncated
	case err != nil:
		return err
	case SumOf(b) != c.Sum:
		return ErrContent
	}
	return nil
}

// Store writes the chunks to the file, if they are not there already, and
// notes their checksums.
// It counts each chunk in steps.
func (af *File) Store(a *Arena, chunks []Chunk, until <-chan struct{}, steps *atomic.Int64) error {
	return eachChunk(chunks, until, func(c *Chunk) error {
		defer steps.Add(1)

		b := a.chunkAt(c.Index)
		c.Sum = SumOf(b)
		if af.Live {
			return nil
		}
		_, err := af.WriteAt(b, a.FileOffset(c.Index))
		return err
	})
}

// maxWorkers bounds who copies chunks side by side.
const maxWorkers = 8

// eachChunk calls fn for every chunk, on as many goroutines as there are
// processors, until one fails or until is closed. They end before it returns.
func eachChunk(chunks []Chunk, until <-chan struct{}, fn func(c *Chunk) error) error {
	var next atomic.Int64
	var wg sync.WaitGroup
	workers := min(runtime.GOMAXPROCS(0), maxWorkers, len(chunks))
	faults := make([]error, workers)
	for w := range workers {
		wg.Go(func() {
			for i := 0; ; i++ {
				// A huge page's worth at a time: two workers that fault in the same one would both clear it.
				if i%hugeChunks == 0 {
					i = int(next.Add(hugeChunks)) - hugeChunks
				}
				if i >= len(chunks) {
					return
				}
				select {
				case <-until:
					faults[w] = errAborted
				default:
					faults[w] = fn(&chunks[i])
				}
				if faults[w] != nil {
					next.Store(int64(len(chunks)))
					return
				}
			}
		})
	}
	wg.Wait()
	return cmp.Or(faults...)
}
