package engine

import (
	"fmt"
	"runtime"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

const (
	unlimited = arena.Unlimited // no sum with it overflows; far above MaxBytesLimit
	// shrinkParts is how many steps of the ceiling a limit is worth when
	// SetMaxBytes lowers it; a step is the most that one writer evicts on its
	// behalf.
	shrinkParts = 64
	minShrink   = 64 << 10
)

func limitOf(n int64) int64 {
	if n == 0 || n > unlimited {
		return unlimited
	}
	return n
}

// SetMaxBytes changes the memory limit. 0 means none, which is an error with Options.File. So
// is a limit beyond the address space that New has reserved.
//
// If the new limit is below what is used, SetMaxBytes returns when enough has been evicted. It
// works in short holds and lowers the writers' ceiling step by step. Under noeviction nothing
// is evicted, and writes fail instead. After Close it reports errs.ErrClosed.
func (e *Engine) SetMaxBytes(n int64) error {
	if n < 0 {
		return fmt.Errorf("engine: memory limit is %d, must not be negative: %w", n, errs.ErrConfig)
	}
	if n == 0 && (e.lateFile != "" || e.file != nil) {
		return fmt.Errorf("engine: an arena in a file needs a memory limit: %w", errs.ErrConfig)
	}
	if n > e.arena.Reach() {
		return fmt.Errorf("engine: memory limit is %d, the arena reaches %d; start with a larger limit: %w",
			n, e.arena.Reach(), errs.ErrConfig)
	}
	e.limitMu.Lock()
	defer e.limitMu.Unlock()
	if e.closed.Load() {
		return errs.ErrClosed
	}
	if err := e.arena.Provide(limitOf(n)); err != nil {
		return fmt.Errorf("engine: %w", err)
	}
	e.limit.Store(limitOf(n))
	e.fitDepartures()
	e.enforceLimit(e.policy.Load())
	if e.used.Load() <= e.ceiling.Load() { // else the policy let it stand, and may be changed
		e.arena.Shrink(limitOf(n))
	}
	return nil
}

// enforceLimit brings ceiling and use to the limit. limitMu is held.
func (e *Engine) enforceLimit(p *policy) {
	limit := e.allowed()
	above := e.overdraft() + e.ttlReserve.booked(p, e.limit.Load())
	e.arena.Bound(max(limit+above, e.ceiling.Load())) // before anybody may use more
	at := min(e.ceiling.Load(), max(limit, e.used.Load()))
	if p.volatile {
		e.shrinkVolatile(limit)
	}
	if !p.evicts {
		at = limit
	}
	step := max(minShrink, (at-limit)/shrinkParts)
	for at > limit {
		at = max(limit, at-step)
		e.ceiling.Store(at)
		for e.used.Load() > at && !e.closed.Load() { // Close may leave what is used to a file
			if !e.evictStep(false) && !e.evictStep(true) && !e.shrinkVault() {
				e.dropAssemblies(maxTime)
				runtime.Gosched() // what is used is just being stored or removed
			}
		}
	}
	e.ceiling.Store(limit)
	e.arena.Bound(limit + above)
	e.arena.Trim(e.used.Load())
	e.markDirty()
}

// shrinkVault is raidVault for a lowered limit. No shard lock may be held.
func (e *Engine) shrinkVault() bool {
	s := &e.shards[e.pick(len(e.shards))]
	s.mu.Lock()
	defer s.unlock()

	return s.raidVault(rights{entries: true}, &waiter{e: e})
}

// evictStep evicts a segment from the shard with the oldest one of a few, and
// says whether there was any. No shard lock may be held.
func (e *Engine) evictStep(lastResort bool) (found bool) {
	ev := e.newEvictor(rightsOfCleaner)
	ev.lastResort = lastResort

	if e.replicasExceed() {
		s := &e.shards[e.pick(len(e.shards))]
		s.mu.Lock()
		done := s.makeRoom(rights{}, 0)
		s.unlock()
		if done {
			return true
		}
	}
	var s *shard
	first := e.pick(len(e.shards))
	for i := range e.shards {
		o := &e.shards[(first+i*7919)&int(e.mask)] // 7919 is odd: all shards come by
		if o.oldest.Load() != emptyStamp && (s == nil || o.oldest.Load() < s.oldest.Load()) {
			s = o
		}
		if i >= 8 && s != nil {
			break
		}
	}
	if s == nil {
		return false
	}
	found = ev.inHolds(s)
	for i := 0; !found && i < len(e.shards) && e.sparesAny(); i++ { // it may have only those
		o := &e.shards[(first+i)&int(e.mask)]
		found = o.oldest.Load() != emptyStamp && ev.inHolds(o)
	}
	return found
}

// inHolds evicts one segment, and says whether there was any.
func (ev *evictor) inHolds(s *shard) (found bool) {
	for more := true; more; {
		s.mu.Lock()
		found, more = ev.hold(s)
		s.unlock()
		s.mu.yield()
	}
	return found
}
