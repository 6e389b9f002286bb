package arena

import (
	"fmt"
	"math/bits"
)

// This file is for the tests of the arena's user.

// Verify compares the chunk masks and sets with the bytes in use; nothing else
// may run. Unless whole is set, it takes a sample of the chunks that were never used.
func (a *Arena) Verify(used int64, whole bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	taken := -1 // block 0
	slack := 0
	var filed [ChunkBlocks]int
	for c := 0; c < len(a.free); c++ {
		if w := c / 64; c%64 == 0 && w%32 != 0 && !whole && a.empty[w] == ^uint64(0) && a.taken[w] == 0 {
			c += 63 // most of the address space is never used: a sample of it is enough
			continue
		}
		m := a.free[c]
		taken += ChunkBlocks - bits.OnesCount64(m)
		bit := uint64(1) << (c % 64)
		longest := ChunkBlocks
		if m != ^uint64(0) {
			longest = longestOf(m)
		}
		what := int(a.rows.what[c])
		if (longest == ChunkBlocks) != (a.empty[c/64]&bit != 0) || what != longest%ChunkBlocks || what != 0 && a.rows.of[what][c/64]&bit == 0 {
			return fmt.Errorf("chunk %d is in the wrong set", c)
		}
		if a.taken[c/64]&bit != 0 {
			slack++
		}
		filed[what]++
	}
	for n, want := range filed[1:] {
		if a.rows.n[n+1] != want {
			return fmt.Errorf("%d chunks with a longest run of %d, counted as %d", want, n+1, a.rows.n[n+1])
		}
	}
	if int64(taken)<<a.BlockShift != used || slack != a.slack {
		return fmt.Errorf("%d blocks are taken for %d bytes; slack %d is counted as %d", taken, used, slack, a.slack)
	}
	return nil
}

// Resident returns how many bytes of the first chunks, as many as are open, are in memory.
func (a *Arena) Resident() (bytes int) {
	for off := 0; int64(off) < a.Touched(); off += hugeBytes {
		bytes += a.mem.resident(off, hugeBytes)
	}

	return bytes
}

// Skip treats the first chunks of an empty arena as full, so that its far end is reached without memory.
func (a *Arena) Skip(chunks int) {
	a.mu.Lock()
	defer a.mu.Unlock()

	for c := range chunks {
		a.free[c] = 0
		a.file(c)
	}
}
