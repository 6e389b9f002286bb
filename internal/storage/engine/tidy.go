package engine

// Under a policy that may refuse, memory that background work would free is no reason to do so. The
// writer does that work itself, until it has room. Its turn is bounded, and the next writer goes on
// where it has stopped, so a full node in which nothing can be gained refuses cheaply.

// tidyLooks is how many records that have not expired one turn passes: about a millisecond.
const tidyLooks = 16 << 10

// tidy is that turn, for a write that could not reserve n bytes. It evicts nothing, but records may move.
func (s *shard) tidy(n, now int64) {
	for looks := 0; looks < tidyLooks && s.e.lacks(n) > 0; {
		passed := s.cur.passed
		gone, end := s.sweepSome(now)
		if end {
			break
		}

		looks += max(s.cur.passed-passed-gone, 1)
	}

	for range maxCompactions + n>>s.e.arena.BlockShift {
		if s.e.lacks(n) <= 0 || !s.reclaim(fullShare) {
			break
		}
	}
}

// lacks returns how many bytes must be freed before n can be reserved.
func (e *Engine) lacks(n int64) int64 { return e.used.Load() + n - e.ceiling.Load() }
