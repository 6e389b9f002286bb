package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// The file of an arena: a head of arena.FileHead bytes, then the chunks, each at its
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
	// latestVersion is version 2 with records that release 46a1007 would misread: paged strings and compressed ones.
	latestVersion = 3
	// unshardedVersion is any of those with all keys in slot 0, where releases up to 0.2.0 would not find them.
	unshardedVersion = 4
	headLen          = 96
	maxSection       = 1 << 30

	stateInUse     = 1 // or the process ended without cleaning up
	stateClean     = 2
	stateDiscarded = 3 // ended in order, with nothing to take over
)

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
		uint32(len(e.shards)), uint32(e.arena.BlockBytes), uint32(e.arena.Unit), uint32(e.arena.Chunks),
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

func (h *fileHeader) sharding() ring.Sharding {
	if h.Version == unshardedVersion {
		return ring.Unsharded
	}

	return ring.Sharded
}

func (h *fileHeader) encode() []byte {
	copy(h.Magic[:], fileMagic)
	b, _ := binary.Append(nil, binary.LittleEndian, h) // cannot fail: the size is fixed
	return binary.LittleEndian.AppendUint64(b, arena.SumOf(b))
}

func (h *fileHeader) decode(b []byte) error {
	n, err := binary.Decode(b, binary.LittleEndian, h)
	switch {
	case err != nil || len(b) < headLen || string(h.Magic[:]) != fileMagic:
		return arena.ErrTruncated
	case binary.LittleEndian.Uint64(b[n:]) != arena.SumOf(b[:n]):
		return errors.New("its head is damaged")
	}
	return nil
}

// arenaFile is the locked file of a running engine.
type arenaFile struct {
	*arena.File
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
	af := &arenaFile{arena.NewFile(f)}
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
	return af, nil
}

// head reads the head of the file, or what there is of it.
func (af *arenaFile) head() ([]byte, error) {
	b := make([]byte, headLen)
	n, err := af.ReadAt(b, 0)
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
	return af.Sync()
}

// markSoon writes the head.
func (af *arenaFile) markSoon(h fileHeader) error {
	h.Version, h.Process = cmp.Or(h.Version, plainVersion), uint64(os.Getpid())
	_, err := af.WriteAt(h.encode(), 0)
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
		return h, fmt.Errorf("%w: arena file: %s is not the file of an arena: remove it, or name another", errs.ErrConfig, af.Name())
	}
	switch err := h.decode(b); {
	case err != nil:
		return h, err
	case h.Version < plainVersion || h.Version > unshardedVersion:
		return h, fmt.Errorf("it has version %d, this process reads up to %d", h.Version, unshardedVersion)
	case h.State == stateDiscarded:
		return h, errDiscarded
	case h.State != stateClean:
		return h, fmt.Errorf("the process before (%d) did not end cleanly", h.Process)
	}
	return h, nil
}

// section reads and checks the description of the content.
func (af *arenaFile) section(h *fileHeader) ([]byte, error) {
	st, err := af.Stat()
	if err != nil {
		return nil, err
	}
	size := uint64(st.Size())
	if h.Length > maxSection || h.Place > size || h.Length > size-h.Place {
		return nil, arena.ErrTruncated
	}
	section := make([]byte, h.Length)
	if _, err := af.ReadAt(section, int64(h.Place)); err != nil {
		return nil, err
	}
	if arena.SumOf(section) != h.Sum {
		return nil, errMeta
	}
	return section, nil
}

// holdsNothing reports whether the file is short enough to be an unfinished arena. A longer
// file that begins with zeros, such as a disk image, belongs to somebody else.
func (af *arenaFile) holdsNothing() bool {
	st, err := af.Stat()
	return err == nil && st.Size() <= arena.FileHead
}

var (
	errNoArena   = errors.New("there was no arena yet")
	errDiscarded = errors.New("the process before gave its entries up")
)
