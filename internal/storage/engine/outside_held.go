package engine

// FitOutsideHeld is FitOutside for a caller that holds shards, and so may wait for no other. It evicts
// only what is within reach. t is nil for a caller that holds nothing. Borrowed values are invalid afterwards.
func (e *Engine) FitOutsideHeld(t *Txn) {
	if t == nil {
		t = e.LockAny(0)
		defer t.Unlock()
	}
	defer t.mutated()

	// The ceiling follows the evictions down. Lowered at once, it would make each writer evict all the rest.
	limit := e.allowed()
	for e.used.Load() > limit && t.s.evictWithinReach() {
		e.lowerCeiling(max(limit, e.used.Load()))
	}
	e.lowerCeiling(max(limit, e.used.Load()))

	e.arena.TrimTo(e.used.Load(), limit)
}

func (e *Engine) lowerCeiling(to int64) {
	for was := e.ceiling.Load(); was > to && !e.ceiling.CompareAndSwap(was, to); {
		was = e.ceiling.Load()
	}
}

// evictWithinReach frees some memory as a writer would, but leaves the collections that are evicted
// last: the caller may be about to read one. It reports whether it could. The shard lock is held.
func (s *shard) evictWithinReach() bool {
	return !s.e.closed.Load() && s.makeRoom(rights{entries: true}, 0)
}

// MaxBytes returns the memory limit.
func (e *Engine) MaxBytes() int64 { return e.limit.Load() }
