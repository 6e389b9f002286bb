package replica

import (
	"context"

	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// CaughtUp waits until no receiver has a copy that was outdated before the call; false if ctx is
// done before. Unlike Wait it does not need the copies to be complete.
func (s *Streams) CaughtUp(ctx context.Context) bool {
	// A Plan that drops a receiver wakes the wait too.
	return !s.routed.Load() || s.await(ctx, func(goals map[*target]keylog.Stamp) bool {
		for t, goal := range goals {
			if t.ctx.Err() == nil && !t.caughtUp(goal) {
				return false
			}
		}
		return true
	})
}

func (t *target) caughtUp(goal keylog.Stamp) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.acknowledged >= goal && !t.overflow.pending() && (t.behind.n == 0) && t.fresh.Empty()
}

// Begun waits until the receivers that have entries of a slot follow it; false if ctx is done before.
func (s *Streams) Begun(ctx context.Context) bool {
	return !s.routed.Load() || s.await(ctx, func(goals map[*target]keylog.Stamp) bool {
		for t := range goals {
			if (t.ctx.Err() == nil) && t.awaitsHolder() {
				return false
			}
		}
		return true
	})
}

func (t *target) awaitsHolder() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.kept.holds.Without(t.slots[copyFills].Set).Empty() || !t.kept.unequal.Without(t.kept.saves).Empty()
}
