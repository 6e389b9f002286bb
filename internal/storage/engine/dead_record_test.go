package engine

import "testing"

// A value that shrinks by one word leaves such a record. Reading past it is caught by the tag invariant,
// and by the checks of pointers under -race.
func TestWalkReadsNothingBehindADeadWordAtTheEndOfAChunk(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 1 << 20, Shards: 1})
	s := &e.shards[0]
	a := &e.arena
	start, blocks := a.TakeRun(a.BlocksFor(1<<a.ChunkShift), 1<<a.ChunkShift)
	g := &segment{start: start, blocks: uint32(blocks), size: 1 << a.ChunkShift}
	a.markDead(a.At(a.LocOf(start, 0), 4), int(g.size)-4)
	a.markDead(a.At(a.LocOf(start, g.size-4), 4), 4)

	end, looks := s.someRecords(g, 0, unbounded, func(loc, record) bool { return false })
	if end != g.size || looks != 2 {
		t.Errorf("the walk saw %d records and ended at byte %d; want 2 and %d", looks, end, g.size)
	}
}
