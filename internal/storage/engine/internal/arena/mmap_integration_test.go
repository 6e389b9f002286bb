//go:build integration && linux && (amd64 || arm64) && !race && !heaparena

package arena

import (
	"encoding/binary"
	"os"
	"testing"
)

// wordAt reads one entry of a table in /proc.
func wordAt(t *testing.T, path string, index uint64) uint64 {
	f, err := os.Open(path)
	if err != nil {
		t.Skip("huge pages cannot be seen here:", err)
	}
	defer f.Close()

	var word [8]byte
	if _, err := f.ReadAt(word[:], int64(index)*8); err != nil {
		t.Skip("huge pages cannot be seen here:", err)
	}

	return binary.NativeEndian.Uint64(word[:])
}

// inHugePage reports whether the byte at off is in a huge page. It stays so when other parts of that page are unmapped.
func inHugePage(t *testing.T, b *backing, off int) bool {
	const frameMask = 1<<55 - 1
	const hugeFlag = 1 << 22

	page := (uint64(uintptr(b.base)) + uint64(off)) / uint64(os.Getpagesize())
	frame := wordAt(t, "/proc/self/pagemap", page) & frameMask

	return wordAt(t, "/proc/kpageflags", frame)&hugeFlag != 0
}

// A huge page is charged to the cgroup as a whole, however little of it is still mapped.
func TestGivingBackAPartOfAHugePageSplitsIt(t *testing.T) {
	for name, giveBack := range map[string]func(*Arena){
		"a chunk": func(a *Arena) { a.mem.release(1, 1, a.ChunkShift) },
		"a block": func(a *Arena) { a.mem.discard(1<<a.ChunkShift, os.Getpagesize()) },
	} {
		// The kernel does not split a page that it is just using, so one success among a few is enough.
		split := false
		for attempt := 0; (attempt < 5) && !split; attempt++ {
			a := open(t, 64<<20)
			for i := range hugeBytes {
				a.mem.regions[0][i] = 1
			}

			a.mem.collapse(0, hugeBytes)
			if !inHugePage(t, &a.mem, 0) {
				t.Skip("huge pages cannot be seen here: the kernel makes none")
			}

			giveBack(a)
			split = !inHugePage(t, &a.mem, 0)
		}

		if !split {
			t.Errorf("the huge page is whole after %s of it was given back; want it split, so that the part is no longer charged", name)
		}
	}
}
