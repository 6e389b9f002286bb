package replica

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
)

const (
	// maxLaggingKeys and maxLaggingBytes bound the keys of one agreement that may be behind. A
	// slot with more gives its copies up.
	maxLaggingKeys  = 1024
	maxLaggingBytes = 16 << 10

	// All writes may go to one large slot, whose copies take long to send again. So both bounds are
	// multiplied by the number of largeSlots in the largest one, up to mostLaggingFactor.
	largeSlot         = 4 * maxLaggingKeys
	mostLaggingFactor = 128

	// laggingWait bounds how long an agreement waits for its lagging keys. Nobody serves its slots meanwhile.
	laggingWait = 2 * timing.Tick
	// slowTakerWait takes its place for kept copies if it is the taker that is slow, which would not serve the slots
	// meanwhile either. The agreement must still arrive within its two seconds.
	slowTakerWait = timing.Answer + timing.Slow
)

// FinalSync implements handoff.Syncer: it puts all changes into the queue, of which those that
// were not acknowledged tell what is behind.
func (s *Streams) FinalSync(p handoff.Peer, slots *handoff.Set) (exact handoff.Set, lagging []handoff.SlotKey) {
	// While mu is held the plan stays, so every change up to now finds its queue.
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.targets[p]
	if t == nil || s.closed || s.feeds.Load() == nil {
		return exact, nil
	}
	var largest int64
	slots.Each(func(slot uint16) { largest = max(largest, s.eng.SlotStats(slot).Keys) })

	s.drainAll()
	t.kick.Notify()
	return t.finalSync(slots, int(min(max(largest/largeSlot, 1), mostLaggingFactor)))
}

// finalSync ends the copies of slots without a word to the receiver, which decides what
// becomes of them.
func (t *target) finalSync(slots *handoff.Set, factor int) (exact handoff.Set, lagging []handoff.SlotKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	exact = t.slots[copyFills].And(*slots).Without(t.overflow.pendingSlots())
	bytes := 0
	for c := range t.queue.from(t.queue.acked) {
		switch {
		case !exact.Has(c.slot), c.kind == recordRank:
		case c.kind != recordSet, len(lagging) >= factor*maxLaggingKeys, bytes+len(c.key) > factor*maxLaggingBytes:
			exact.Remove(c.slot)
		default:
			lagging = append(lagging, handoff.SlotKey{Slot: c.slot, Key: slices.Clone(c.key)})
			bytes += len(c.key)
		}
	}
	t.setAll(exact, copyInSync)
	return exact, lagging
}

// StillLagging lets the lagging keys of a final sync arrive, and returns those that the agreement must name all the same.
// The taker removes a named key and fetches it later, so a failure of this node in between would lose it altogether. As a
// rule the wait is one round trip.
func (s *Streams) StillLagging(p handoff.Peer, lagging []handoff.SlotKey) []handoff.SlotKey {
	targets := s.all()
	i := slices.IndexFunc(targets, func(t *target) bool { return t.peer == p })
	if (len(lagging) == 0) || (i < 0) {
		return lagging
	}

	t := targets[i]
	before, _ := t.positions()
	goal := t.hurry()

	arrived := s.awaitAcknowledged(t, goal, laggingWait)
	acked, sent := t.positions()
	backlogged := (acked > before) && (sent < goal)
	if !arrived && !backlogged {
		arrived = s.awaitAcknowledged(t, goal, slowTakerWait-laggingWait)
	}
	if !arrived {
		return lagging
	}

	// A stream that restarts gives its queue up, and with it the slots that are in sync.
	t.mu.Lock()
	defer t.mu.Unlock()

	return slices.DeleteFunc(lagging, func(k handoff.SlotKey) bool { return t.slots.of(k.Slot) == copyInSync })
}

func (s *Streams) awaitAcknowledged(t *target, position uint64, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(t.ctx, limit)
	defer cancel()

	return await.Until(ctx, s.moved.Changed, func() bool {
		acked, _ := t.positions()
		return acked >= position
	})
}

// positions returns how far the changes in the queue are acknowledged, and sent.
func (t *target) positions() (acked, sent uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.queue.acked, t.queue.taken
}
