//go:build linux && (amd64 || arm64) && !race && !heaparena

package arena

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// backing is the memory of an arena: one mapping, of which only what was written
// takes memory. The garbage collector never looks at it. It is anonymous, or, if
// the file that keeps the entries lives in memory anyway, that file.
type backing struct {
	base    unsafe.Pointer
	size    uint64 // bytes of the blocks
	owners  unsafe.Pointer
	regions [2][]byte // blocks, and one owner word per block

	file     *File // nil: anonymous
	reserved int   // chunks of the file that have memory
	advised  bool  // adviseHuge was called; under the lock of huge
}

// livesInMemory says whether a file is in a tmpfs.
func livesInMemory(f *os.File) bool {
	var st unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &st) == nil && st.Type == unix.TMPFS_MAGIC
}

// share makes a file in memory the memory of the arena; before open.
func (b *backing) share(f *File) {
	if f != nil && f.Live {
		b.file = f
	}
}

// source returns the arguments of mmap that say where the blocks come from.
func (b *backing) source() (fd int, at int64, flags int) {
	if b.file == nil {
		return -1, 0, unix.MAP_PRIVATE | unix.MAP_ANON | unix.MAP_NORESERVE
	}
	return int(b.file.Fd()), FileHead, unix.MAP_SHARED | unix.MAP_NORESERVE
}

// open reserves address space for chunks; nothing is taken yet.
func (b *backing) open(chunks int, blockBytes int) error {
	size := chunks * ChunkBlocks * blockBytes
	fd, at, flags := b.source()
	blocks, err := unix.Mmap(fd, at, size, unix.PROT_READ|unix.PROT_WRITE, flags)
	if err != nil {
		return fmt.Errorf("reserving %d bytes of address space: %w", size, err)
	}
	owners, err := unix.Mmap(-1, 0, chunks*ChunkBlocks*4,
		unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return errors.Join(fmt.Errorf("reserving address space: %w", err), unix.Munmap(blocks))
	}
	b.regions = [2][]byte{blocks, owners}
	b.size = uint64(size)
	b.base = unsafe.Pointer(unsafe.SliceData(blocks))
	b.owners = unsafe.Pointer(unsafe.SliceData(owners))
	return nil
}

// ready makes a chunk usable before its first block is given out.
func (b *backing) ready(int, int) {}

// at returns the address of the byte at off.
func (b *backing) at(off uint64, _ uint8) unsafe.Pointer { return unsafe.Add(b.base, off) }

// span returns the mapping of the blocks, for readers without a lock. It is the
// same from open on, after close too.
func (b *backing) span() (unsafe.Pointer, uint64) { return b.base, b.size }

func (b *backing) owner(block uint32) *uint32 {
	return (*uint32)(unsafe.Add(b.owners, uint64(block)*4))
}

// reserve takes memory for the first n chunks of a file now: to touch a page of
// it that the file system has no room for ends the process by a signal.
func (b *backing) reserve(n int, chunkShift uint8) error {
	if b.file == nil || n <= b.reserved {
		return nil
	}
	size := RoomFor(n, chunkShift)
	if err := b.file.Allocate(FileHead, size); err != nil {
		return b.errNoRoom(size, err)
	}
	b.reserved = n
	return nil
}

// checkRoom fails if reserve would, once the file's present content is gone.
func (b *backing) checkRoom(n int, chunkShift uint8) error {
	size := RoomFor(n, chunkShift)
	if err := b.file.CheckRoom(FileHead + size); err != nil {
		return b.errNoRoom(size, err)
	}
	return nil
}

func (b *backing) errNoRoom(size int64, err error) error {
	return fmt.Errorf("%w: arena file: the file system of %s has no room for %d bytes (%w): lower the memory limit, or enlarge it",
		errs.ErrConfig, b.file.Name(), size, err)
}

// beside runs fill while the arena is anonymous memory, so that fill can read the file. Then the
// chunks that used returns take the place of the file's content, one by one, and the file is the
// arena again.
func (b *backing) beside(chunkShift uint8, fill func() error, used func() []Chunk) error {
	file := b.file
	b.file = nil
	err := b.remap()
	if err == nil {
		err = fill()
	}
	if err == nil {
		err = b.moveInto(file, chunkShift, used())
	}
	b.file = file
	if failed := b.remap(); failed != nil {
		return &os.PathError{Op: "mmap", Path: file.Name(), Err: failed}
	}
	return err
}

// remap puts the file, or without one zeros, at the addresses of the blocks.
func (b *backing) remap() error {
	fd, at, flags := b.source()
	_, err := unix.MmapPtr(fd, at, b.base, uintptr(b.size), unix.PROT_READ|unix.PROT_WRITE, flags|unix.MAP_FIXED)
	return err
}

// moveInto makes anonymous chunks the only content of a file.
func (b *backing) moveInto(file *File, chunkShift uint8, chunks []Chunk) error {
	if err := file.Truncate(FileHead); err != nil {
		return err
	}
	for _, c := range chunks {
		at := int64(c.Index) << chunkShift
		if _, err := file.WriteAt(b.regions[0][at:at+1<<chunkShift], FileHead+at); err != nil {
			return err
		}
		b.release(c.Index, 1, chunkShift)
	}
	return nil
}

// shrink lowers the number of chunks that have memory for sure, and returns
// what it was; release gives the memory of those behind it back.
func (b *backing) shrink(n int) (was int) {
	was = b.reserved
	b.reserved = min(n, was)
	return was
}

// release gives the memory of n chunks back; their content is lost. What is
// reserved stays so, and is only not resident any more.
func (b *backing) release(chunk, n int, chunkShift uint8) {
	at, size := int64(chunk)<<chunkShift, int64(n)<<chunkShift
	b.giveBack(b.regions[0][at : at+size])
	if b.file != nil && chunk >= b.reserved {
		b.file.Punch(FileHead+at, size)
	}
}

// discard is release for the whole pages of n bytes at off, of a chunk in use. Its
// other blocks may be taken at any time, so a file keeps the memory.
func (b *backing) discard(off uint64, n int) {
	page := uint64(unix.Getpagesize())
	first := (off + page - 1) &^ (page - 1)
	if end := (off + uint64(n)) &^ (page - 1); end > first {
		b.giveBack(b.regions[0][first:end])
	}
}

// giveBack returns whole pages to the system. If that fails the memory stays taken, which harms nobody but the gauges.
//
// A part of a huge page that is merely unmapped is no longer resident, but stays charged to the cgroup until the
// kernel is short of memory and splits the page. Containers are judged by that charge. MADV_COLD splits it now.
func (b *backing) giveBack(pages []byte) {
	if b.file == nil {
		_ = unix.Madvise(pages, unix.MADV_COLD)
	}

	_ = unix.Madvise(pages, unix.MADV_DONTNEED)
}

// close gives all memory back. What is left are addresses, at which a reader
// without a lock that is late finds zeros: Unmap is for when there can be none.
func (b *backing) close() (left []byte, err error) {
	blocks, owners := b.regions[0], b.regions[1]
	b.regions, b.owners, b.reserved = [2][]byte{}, nil, 0
	if blocks == nil {
		return nil, nil
	}
	err = unix.Munmap(owners)
	// One mapping in the place of another, at once: there is no moment without.
	_, failed := unix.MmapPtr(-1, 0, b.base, uintptr(len(blocks)), unix.PROT_READ,
		unix.MAP_FIXED|unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	return blocks, errors.Join(err, failed)
}

// Unmap frees the addresses that close has left.
func Unmap(left []byte) { _ = unix.Munmap(left) }

// collapse makes n bytes from off on one huge page, and says whether it is worth
// trying again elsewhere: not where the memory is a file, not before Linux 6.1, nor where the mapping is of a
// kind that has none.
func (b *backing) collapse(off, n int) bool {
	if b.file != nil || uintptr(b.base)%hugeBytes != 0 {
		return false
	}
	if b.advised { // the advice against huge pages forbids this too
		b.adviseHuge(off, n, true)
		defer b.adviseHuge(off, n, false)
	}
	return !errors.Is(unix.Madvise(b.regions[0][off:off+n], unix.MADV_COLLAPSE), unix.EINVAL)
}

// adviseHuge says whether faults in n bytes from off on shall bring huge pages. That must not stay
// on, or the kernel would fill in again what the arena has given back.
func (b *backing) adviseHuge(off, n int, on bool) {
	advice := unix.MADV_NOHUGEPAGE
	if on {
		advice = unix.MADV_HUGEPAGE
	}

	b.advised = true
	_ = unix.Madvise(b.regions[0][off:off+n], advice) // without huge pages it is only slower
}

// resident returns how many of n bytes from off on are memory of the process.
func (b *backing) resident(off, n int) (bytes int) {
	if b.file != nil {
		return n // collapse refuses it
	}

	// mincore would say the same, but systemd's usual filter of system calls kills a process for it.
	pagemap, err := unix.Open("/proc/self/pagemap", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(pagemap)

	// The file has a word for each page, whose highest bit says that the page is present.
	const word = 8
	var pages [hugeBytes / 4096 * word]byte
	size := os.Getpagesize()
	first := (int64(uintptr(b.base)) + int64(off)) / int64(size)
	read, _ := unix.Pread(pagemap, pages[:n/size*word], first*word) // negative after an error

	for last := word - 1; last < read; last += word {
		bytes += int(pages[last]>>7) * size
	}
	return bytes
}
