package arena

import (
	"math/rand/v2"
	"testing"
)

func open(t *testing.T, limit int64) *Arena {
	a := new(Arena)
	if err := a.Open(limit, 1, nil); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { a.Close() })
	return a
}

// TestRunsLeaveLittleRest: a run is taken where it fits best, and a shorter one ends with
// a whole record.
func TestRunsLeaveLittleRest(t *testing.T) {
	a := open(t, 8<<20)
	size := a.BlockBytes*2 + 150 // 1 in 3 blocks, 2 in 5, 3 in 7, 4 in 9
	first, _ := a.TakeRun(ChunkBlocks-1, size)
	start, _ := a.TakeRun(ChunkBlocks, size)
	a.Put(start+10, 8)
	a.Put(start+30, 5)
	a.most = a.open
	for i, tc := range []struct{ want, size, at, got int }{
		{5, size, 30, 5},  // not the beginning of the eight
		{20, size, 10, 7}, // three records, not a third of a fourth one
		{20, size, 0, 0},  // two blocks are left
		{1, a.BlockBytes, 17, 1},
	} {
		block, got := a.TakeRun(tc.want, tc.size)
		if got != tc.got || got > 0 && int(block-start) != tc.at {
			t.Errorf("%d: %d blocks at %d, want %d at %d", i, got, int(block)-int(start), tc.got, tc.at)
		}
	}
	a.most = len(a.free)
	a.Put(first, ChunkBlocks-1)
	a.Put(start, ChunkBlocks)
	if err := a.Verify(0, true); err != nil {
		t.Error(err)
	}
}

func TestRunsInMasks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		mask, n := r.Uint64()|r.Uint64(), 1+r.IntN(64)
		want := uint64(0)
		for at := 0; at+n <= 64; at++ {
			if m := MaskOf(at, n); mask&m == m {
				want |= 1 << at
			}
		}
		if got := runOf(mask, n); got != want {
			t.Fatalf("runs of %d in %x: %x, want %x", n, mask, got, want)
		}
	}
}
