package engine

import "github.com/ringcache/ringcache/internal/storage/engine/internal/arena"

// loc is the place of a record in the arena; 0 = none.
type loc = arena.Loc

// memory is the arena with what the engine lays out in its blocks: records and index pages
// (layout.go), chains (chain.go) and the pages of collections (paged_memory.go).
type memory struct {
	homes uint32 // buckets of an index page that are homes
	stash uint32 // buckets behind them
	arena.Arena
}

// openArena reserves the address space for a limit. The warm file, if there is one, is open.
func (e *Engine) openArena(limit int64) error {
	var file *arena.File
	if e.file != nil {
		file = e.file.File
	}

	if err := e.arena.Open(limit, len(e.shards), file); err != nil {
		return err
	}

	e.arena.shapeIndex()
	return nil
}

// shapeIndex divides a block into the buckets of an index page.
func (a *memory) shapeIndex() {
	buckets := uint32(a.BlockBytes / bucketBytes)
	a.stash = stashOf(buckets)
	a.homes = buckets - a.stash
}

// free returns a run of blocks to the arena, and its bytes to the limit.
func (e *Engine) free(block uint32, n int) {
	e.arena.Put(block, n)
	e.used.Add(-int64(n) << e.arena.BlockShift)
	e.markDirty()
}
