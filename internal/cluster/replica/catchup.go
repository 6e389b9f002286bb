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
	return t.acknowledged >= goal && !t.overflow.pending() && t.behind.Empty()
}

// Settled waits until the reserves of all receivers have become ordinary copies; false if ctx is done before.
// Until then they lack changes that are in no log.
func (s *Streams) Settled(ctx context.Context) bool {
	return !s.routed.Load() || s.await(ctx, func(goals map[*target]keylog.Stamp) bool {
		for t := range goals {
			if t.ctx.Err() == nil && t.hasReserve() {
				return false
			}
		}

		return true
	})
}

func (t *target) hasReserve() bool {
	t.mu.Lock()
	claimed := !t.unsettled.Empty()
	unopened := t.slots.between(copyRefused, copyFills)
	t.mu.Unlock()

	if claimed || t.s.o.Origins == nil {
		return claimed
	}

	for slot := range unopened.All() {
		if o := t.s.o.Origins.OriginOf(slot); o.KeptBy(t.peer) {
			return true
		}
	}

	return false
}
