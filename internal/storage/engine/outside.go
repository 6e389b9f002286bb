package engine

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// outsideShare is the part of the limit, as a divisor, that memory outside of
// the engine may take away from the entries at most.
const outsideShare = 2

// SetOutside says how many bytes the process holds beside the engine that count
// against the memory limit, such as the buffers of sessions: entries get the rest,
// at least half of the limit. When that is less than is used, SetOutside returns
// after as much was evicted, as SetMaxBytes does; under noeviction writes fail
// until there is room again. A negative n is an error.
func (e *Engine) SetOutside(n int64) error {
	if n < 0 {
		return fmt.Errorf("engine: %d bytes outside, must not be negative: %w", n, errs.ErrConfig)
	}
	e.limitMu.Lock()
	defer e.limitMu.Unlock()
	if e.outside.Swap(n) != n && e.limit.Load() != unlimited && !e.closed.Load() {
		e.enforceLimit(e.policy.Load())
	}
	return nil
}

// Outside returns what SetOutside was told last.
func (e *Engine) Outside() int64 { return e.outside.Load() }

// allowed is how much of the limit is left for entries.
func (e *Engine) allowed() int64 {
	limit := min(e.limit.Load(), e.arena.Reach())
	if e.limit.Load() == unlimited {
		return limit
	}
	return limit - min(e.outside.Load()+e.ownRoom(limit), limit/outsideShare)
}

// ownRoom is the part of the limit that the engine keeps from the entries for its own needs.
func (e *Engine) ownRoom(limit int64) int64 {
	return e.departureRoom(limit) + e.compression.booked.Load() + e.overdraft()
}

// MostOutside is the most bytes that SetOutside can take from the entries.
func (e *Engine) MostOutside() int64 {
	limit := e.limit.Load()
	return max(0, limit/outsideShare-e.ownRoom(limit))
}

// Unused is how many bytes SetOutside can be told without evicting anything.
func (e *Engine) Unused() int64 {
	limit := e.limit.Load()
	return max(0, limit-e.ownRoom(limit)-e.used.Load())
}

// Vacant is how many bytes the process can hold beside the entries without going above the limit.
// It is less than Unused while blocks that entries have left are still resident.
func (e *Engine) Vacant() int64 {
	limit := e.limit.Load()
	return min(e.Unused(), max(e.outside.Load(), limit-e.ownRoom(limit)-e.arena.Touched()))
}

// Full reports whether new entries displace others.
func (e *Engine) Full() bool {
	ceiling := e.ceiling.Load()
	return e.used.Load() >= ceiling-ceiling/fullPart
}

// fullPart is the part of the limit that a full engine has free at most; the cleaner keeps less.
const fullPart = 32

// Ceiling is how many bytes the entries may take at present.
func (e *Engine) Ceiling() int64 { return e.ceiling.Load() }
