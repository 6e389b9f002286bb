package arena

import "testing"

// Whole stretches of open chunks are found once each, holes are left alone, and
// a stretch is found again after a chunk of it went back to the system.
func TestWide(t *testing.T) {
	a := open(t, 64<<20)
	a.huge.done = make([]bool, len(a.free)/hugeChunks)
	if i := a.nextHuge(true); i >= 0 {
		t.Fatalf("stretch %d of an arena with one open chunk", i)
	}
	for range 2*hugeChunks - 1 { // chunk 0 was open
		if _, got := a.TakeRun(ChunkBlocks, ChunkBlocks*a.BlockBytes); got != ChunkBlocks {
			t.Fatal("no chunk")
		}
	}
	for want := range 2 {
		if i := a.nextHuge(want == 0); i != want {
			t.Fatalf("stretch %d, want %d", i, want)
		}
		a.huge.done[want] = true
	}
	if i := a.nextHuge(true); i >= 0 {
		t.Fatalf("stretch %d is found twice", i)
	}
	for c := hugeChunks; c < 2*hugeChunks; c++ {
		a.Put(uint32(c*ChunkBlocks), ChunkBlocks)
	}
	a.Trim(0)
	if i := a.nextHuge(true); i >= 0 {
		t.Fatalf("stretch %d has chunks that were given back", i)
	}
	for range hugeChunks {
		a.TakeRun(ChunkBlocks, ChunkBlocks*a.BlockBytes)
	}
	if i := a.nextHuge(true); i != 1 {
		t.Fatalf("stretch %d is open again, want 1", i)
	}
}
