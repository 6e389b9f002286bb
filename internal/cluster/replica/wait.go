package replica

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// Wait waits until everything that was written to this node before the call has arrived at enough
// holders of each slot that it serves, or ctx is done. It returns at how many it has, and how many
// of those have stored the writes after a mark.
func (s *Streams) Wait(ctx context.Context, enough int, since Mark) (arrived, stored int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var patience *time.Timer
	s.await(ctx, func(goals map[*target]keylog.Stamp) bool {
		arrived, stored = s.copies(goals, since)
		if stored >= enough || arrived < enough {
			return stored >= enough
		}

		// A holder has no room. Another may have, but is not worth a long wait.
		if patience == nil {
			patience = time.AfterFunc(timing.Answer, cancel)
		}
		return allReached(goals)
	})

	if patience != nil {
		patience.Stop()
	}
	return arrived, stored
}

func allReached(goals map[*target]keylog.Stamp) bool {
	for t, goal := range goals {
		if _, ok := t.reached(goal); !ok {
			return false
		}
	}
	return true
}

// await waits until done is true of the stamps of each receiver's latest change so far.
func (s *Streams) await(ctx context.Context, done func(goals map[*target]keylog.Stamp) bool) bool {
	if ctx.Err() != nil { // a transaction, whose own writes cannot have arrived
		return false
	}

	goals := map[*target]keylog.Stamp{}
	for {
		moved := s.moved.Changed()
		for _, t := range s.all() { // also those that a later Plan has added
			if _, known := goals[t]; !known {
				goals[t] = t.hurry()
			}
		}
		if done(goals) {
			return true
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return false
		case <-s.ctx.Done():
			return false
		}
	}
}

// hurry has all changes so far sent and acknowledged without delay, and returns the latest stamp.
func (t *target) hurry() keylog.Stamp {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.awaitedAt = max(t.follower.Newest(), t.notices.newest)
	if t.acknowledged < t.awaitedAt {
		t.awaited.Store(true)
		t.kick.Notify()
	}

	return t.awaitedAt
}
