package replica

import "context"

// CaughtUp waits until no receiver has a copy that was outdated before the call; false if ctx is
// done before. Unlike Wait it does not need the copies to be complete.
func (s *Streams) CaughtUp(ctx context.Context) bool {
	// A Plan that drops a receiver wakes the wait too.
	return s.feeds.Load() == nil || s.await(ctx, func(goals map[*target]uint64) bool {
		for t, goal := range goals {
			if t.ctx.Err() == nil && !t.caughtUp(goal) {
				return false
			}
		}
		return true
	})
}

func (t *target) caughtUp(goal uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queue.acked >= goal && !t.overflow.pending() && t.behind.Empty()
}
