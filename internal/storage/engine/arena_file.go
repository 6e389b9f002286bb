package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// The file of an arena: a head of fileHead bytes, then the chunks, each at its
// place, then the section that describes them. Only a process that ends cleanly
// writes the section, and marks the head as clean after it; the next process
// takes the mark away, and waits until the disk has it, before it serves. So a
// file with the mark is complete and nobody has served since. Everything in it
// has a checksum, since after a loss of power a disk may have a part of it.
//
//	 0 magic 16 | version 4 | state 4 | process 8 | layout 7 x 4 | reserved 4
//	64 section: place 8 | length 8 | checksum 8 | checksum of this head 8
const (
	fileMagic    = "ringcache arena\n"
	fileVersion  = 2 // see meta_databases.go
	plainVersion = 1
	fileHead     = 64 << 10 // a multiple of every page size
	headLen      = 96
	maxSection   = 1 << 30

	stateInUse     = 1 // or the process ended without cleaning up
	stateClean     = 2
	stateDiscarded = 3 // ended in order, with nothing to take over
)

// What the section that describes an arena takes at most: each block of a chunk
// a segment, and the slots.
const (
	sectionPerChunk = chunkBlocks * 32
	sectionSlots    = 1 << 20
)

// roomFor is how many bytes n chunks take in a file, with the section that describes them.
func roomFor(n int, chunkShift uint8) int64 {
	return int64(n)<<chunkShift + int64(n)*sectionPerChunk + sectionSlots
}

// fileLayout is what must be equal for one process to take over what another wrote as it is.
type fileLayout [7]uint32

// The places in a fileLayout. Those from layoutShards on follow from the memory limit, and a file
// that differs in them is converted.
const (
	layoutShards = iota + 3
	layoutBlock
	layoutUnit
	layoutChunks
)

var formatNames = [layoutShards]string{"byte order", "format of records", "format of pages"}

func (e *Engine) layout() fileLayout {
	order := [4]byte{1, 2, 3, 4}
	return fileLayout{
		binary.NativeEndian.Uint32(order[:]),
		// Any change of these constants makes another format.
		headBytes | maxFreq<<8 | (31-formShift)<<12 | (31-freqShift)<<16 | (31-timeShift)<<20 | slotBits<<25,
		bucketBytes | ways<<8 | metaAt<<12 | locsAt<<16 | ghostSet<<24,
		uint32(len(e.shards)), uint32(e.arena.blockBytes), uint32(e.arena.unit), uint32(len(e.arena.free)),
	}
}

// readableBy fails if a process with its own layout cannot even convert the file.
func (l fileLayout) readableBy(own fileLayout) error {
	for i, name := range formatNames {
		if l[i] != own[i] {
			return fmt.Errorf("it was written with another %s: %d, here %d", name, l[i], own[i])
		}
	}
	return nil
}

// fileHeader is the head of the file, in little-endian order. Its checksum follows it.
type fileHeader struct {
	Magic              [len(fileMagic)]byte
	Version, State     uint32
	Process            uint64
	Layout             fileLayout
	_                  uint32
	Place, Length, Sum uint64 // of the section
}

func (h *fileHeader) encode() []byte {
	copy(h.Magic[:], fileMagic)
	b, _ := binary.Append(nil, binary.LittleEndian, h) // cannot fail: the size is fixed
	return binary.LittleEndian.AppendUint64(b, sumOf(b))
}

func (h *fileHeader) decode(b []byte) error {
	n, err := binary.Decode(b, binary.LittleEndian, h)
	switch {
	case err != nil || len(b) < headLen || string(h.Magic[:]) != fileMagic:
		return errTruncated
	case binary.LittleEndian.Uint64(b[n:]) != sumOf(b[:n]):
		return errors.New("its head is damaged")
	}
	return nil
}

// sumOf is CRC-32C, which processors compute, and the length.
func sumOf(b []byte) uint64 {
	return uint64(crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))) | uint64(len(b))<<32
}

// arenaFile is the locked file of a running engine.
type arenaFile struct {
	f    *os.File
	path string
	live bool // it is the memory of the arena itself
}

// openArenaFile opens or makes the file and locks it until close.
func openArenaFile(path string) (*arenaFile, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("%w: arena file: %w", errs.ErrConfig, err)
	}
	if st, err := f.Stat(); err != nil || !st.Mode().IsRegular() {
		return nil, errors.Join(fmt.Errorf("%w: arena file: %s is no regular file", errs.ErrConfig, path), err, f.Close())
	}
	af := &arenaFile{f: f, path: path}
	if err := lockFile(f); err != nil {
		if errors.Is(err, errLocked) {
			var h fileHeader
			who := "another process"
			if b, _ := af.head(); h.decode(b) == nil && h.Process != 0 {
				who = fmt.Sprintf("process %d", h.Process)
			}
			err = fmt.Errorf("%w: arena file: %s is in use by %s: end it, or give this one another directory", errs.ErrConfig, path, who)
		} else {
			err = fmt.Errorf("%w: arena file: locking %s: %w", errs.ErrConfig, path, err)
		}
		return nil, errors.Join(err, f.Close())
	}
	af.live = livesInMemory(f)
	return af, nil
}

// head reads the head of the file, or what there is of it.
func (af *arenaFile) head() ([]byte, error) {
	b := make([]byte, headLen)
	n, err := af.f.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		err = nil // a short head does not decode
	}
	return b[:n], err
}

// mark writes the head and waits until the disk has it.
func (af *arenaFile) mark(h fileHeader) error {
	if err := af.markSoon(h); err != nil {
		return err
	}
	return af.f.Sync()
}

// markSoon writes the head.
func (af *arenaFile) markSoon(h fileHeader) error {
	h.Version, h.Process = cmp.Or(h.Version, plainVersion), uint64(os.Getpid())
	_, err := af.f.WriteAt(h.encode(), 0)
	return err
}

// header reads the head of a complete file. Its error is the reason not to use the file.
func (af *arenaFile) header() (h fileHeader, err error) {
	b, err := af.head()
	switch {
	case err != nil:
		return h, err
	case len(bytes.Trim(b, "\x00")) == 0 && af.holdsNothing():
		return h, errNoArena
	case !strings.HasPrefix(string(b), fileMagic):
		// Somebody else's file by mistake: it would be overwritten.
		return h, fmt.Errorf("%w: arena file: %s is not the file of an arena: remove it, or name another", errs.ErrConfig, af.path)
	}
	switch err := h.decode(b); {
	case err != nil:
		return h, err
	case h.Version < plainVersion || h.Version > fileVersion:
		return h, fmt.Errorf("it has version %d, this process reads up to %d", h.Version, fileVersion)
	case h.State == stateDiscarded:
		return h, errDiscarded
	case h.State != stateClean:
		return h, fmt.Errorf("the process before (%d) did not end cleanly", h.Process)
	}
	return h, nil
}

// section reads and checks the description of the content.
func (af *arenaFile) section(h *fileHeader) ([]byte, error) {
	st, err := af.f.Stat()
	if err != nil {
		return nil, err
	}
	size := uint64(st.Size())
	if h.Length > maxSection || h.Place > size || h.Length > size-h.Place {
		return nil, errTruncated
	}
	section := make([]byte, h.Length)
	if _, err := af.f.ReadAt(section, int64(h.Place)); err != nil {
		return nil, err
	}
	if sumOf(section) != h.Sum {
		return nil, errMeta
	}
	return section, nil
}

// holdsNothing reports whether the file is short enough to be an unfinished arena. A longer
// file that begins with zeros, such as a disk image, belongs to somebody else.
func (af *arenaFile) holdsNothing() bool {
	st, err := af.f.Stat()
	return err == nil && st.Size() <= fileHead
}

var (
	errNoArena   = errors.New("there was no arena yet")
	errDiscarded = errors.New("the process before gave its entries up")
	errAborted   = errors.New("it took too long")
	errTruncated = errors.New("it is truncated")
	errContent   = errors.New("its content is damaged")
)

func (a *arena) chunkAt(c int) []byte {
	return unsafe.Slice((*byte)(a.blockAt(uint32(c*chunkBlocks))), 1<<a.chunkShift)
}

func (a *arena) placeOf(c int) int64 { return fileHead + int64(c)<<a.chunkShift }

// load reads the chunks of an image into the arena and verifies their checksums. A file that is
// mapped is only verified: reading it into a buffer is cheaper than faulting in every page.
func (af *arenaFile) load(a *arena, chunks []keptChunk) error {
	if af.live {
		return af.verify(a, chunks)
	}
	a.adviseHugeFor(chunks, true)
	defer a.adviseHugeFor(chunks, false)
	return eachChunk(chunks, nil, func(c *keptChunk) error { return af.readChunk(a.chunkAt(c.index), a, c) })
}

// verify checks the chunks of an image against their checksums. a gives only their shape.
func (af *arenaFile) verify(a *arena, chunks []keptChunk) error {
	buffers := sync.Pool{New: func() any {
		b := make([]byte, 1<<a.chunkShift)
		return &b
	}}
	return eachChunk(chunks, nil, func(c *keptChunk) error {
		b := buffers.Get().(*[]byte)
		defer buffers.Put(b)
		return af.readChunk(*b, a, c)
	})
}

func (af *arenaFile) readChunk(b []byte, a *arena, c *keptChunk) error {
	switch _, err := af.f.ReadAt(b, a.placeOf(c.index)); {
	case errors.Is(err, io.EOF):
		return errTruncated
	case err != nil:
		return err
	case sumOf(b) != c.sum:
		return errContent
	}
	return nil
}

// store writes the chunks to the file, if they are not there already, and
// notes their checksums.
func (af *arenaFile) store(a *arena, chunks []keptChunk, until <-chan struct{}) error {
	return eachChunk(chunks, until, func(c *keptChunk) error {
		b := a.chunkAt(c.index)
		c.sum = sumOf(b)
		if af.live {
			return nil
		}
		_, err := af.f.WriteAt(b, a.placeOf(c.index))
		return err
	})
}

// maxWorkers bounds who copies chunks side by side.
const maxWorkers = 8

// eachChunk calls fn for every chunk, on as many goroutines as there are
// processors, until one fails or until is closed. They end before it returns.
func eachChunk(chunks []keptChunk, until <-chan struct{}, fn func(c *keptChunk) error) error {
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
