package replica

import (
	"context"
	"time"
)

// catchUpEvery is how often CaughtUp looks anew who the receivers are.
const catchUpEvery = 250 * time.Millisecond

// CaughtUp waits until no receiver has a copy that was outdated before the call; false if ctx is
// done before. Unlike Wait it does not need the copies to be complete.
func (s *Streams) CaughtUp(ctx context.Context) bool {
	for ctx.Err() == nil && s.ctx.Err() == nil {
		if s.feeds.Load() == nil || s.catchUp(ctx) {
			return true
		}
	}
	return false
}

func (s *Streams) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, catchUpEvery)
	defer cancel()
	return s.await(ctx, func(goals map[*target]uint64) bool {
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
