package engine

import "runtime"

// Once a writer has reached the limit, the cleaner goroutine keeps some headroom free, so that
// writers seldom have to evict while a client waits. Below the limit it evicts nothing.
const (
	// headroomPart is the part of the limit that the cleaner keeps free once the
	// limit was reached, as a divisor, and maxHeadroom its most bytes.
	headroomPart = 256
	maxHeadroom  = 8 << 20
	// cleanerJobs is how many shards may wait for the cleaner; a writer that finds
	// the queue full evicts by itself when it must.
	cleanerJobs = 256
	// cleanerSteps is how many segments one job evicts at most: more than the one
	// that was taken, so that room grows until it is enough.
	cleanerSteps = 2
)

// headroom is how many bytes the cleaner keeps free.
func (e *Engine) headroom() int64 { return min(e.ceiling.Load()/headroomPart, maxHeadroom) }

// notifyCleaner queues a job for the cleaner after s has taken memory. Waking the cleaner
// costs more than a write, so that happens only when half of the headroom is gone. It never
// blocks.
func (s *shard) notifyCleaner() {
	e := s.e
	if !e.limitReached.Load() {
		return
	}
	free, ahead := e.ceiling.Load()-e.used.Load(), e.headroom()
	if free >= ahead {
		return
	}
	select {
	case e.jobs <- s:
	default:
	}
	if free < ahead/2 {
		e.wake.Notify()
	}
}

// markLimitReached notes that a writer met the limit.
func (e *Engine) markLimitReached() {
	if e.jobs != nil && !e.limitReached.Load() {
		e.limitReached.Store(true)
	}
}

// cleaner evicts ahead of the writers. It ends at Close.
func (e *Engine) cleaner() {
	for {
		select {
		case <-e.stop:
			return
		case <-e.wake:
		}
		for more := true; more; {
			select {
			case s := <-e.jobs:
				e.cleanFor(s)
				runtime.Gosched() // where all processors are busy, a writer waits for one segment only
			default:
				more = false
			}
		}
	}
}

// idleCleaner stops the cleaner when there is room again, until the limit is reached once
// more.
func (e *Engine) idleCleaner() {
	if e.limitReached.Load() && e.used.Load() < e.ceiling.Load()-2*e.headroom() {
		e.limitReached.Store(false)
	}
}

// cleanFor is the cleaner's job for a shard that has taken memory. It evicts what the writer
// would have evicted, only earlier.
func (e *Engine) cleanFor(s *shard) {
	for range cleanerSteps {
		if !e.Evicts() || e.closed.Load() || e.lacks(e.headroom()) <= 0 {
			return
		}

		s.mu.Lock()
		done := s.makeRoom(rightsOfCleaner, 0)
		s.unlock()
		if !done {
			return
		}
	}
}
