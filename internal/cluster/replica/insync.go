package replica

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/storage/keylog"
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

// FinalSync implements handoff.Syncer: the changes that were not acknowledged tell what is behind.
func (s *Streams) FinalSync(p handoff.Peer, slots *handoff.Set) (exact handoff.Set, lagging []handoff.SlotKey) {
	// While mu is held the plan stays.
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.targets[p]
	if t == nil || !s.routed.Load() {
		return exact, nil
	}
	var largest int64
	slots.Each(func(slot uint16) { largest = max(largest, s.eng.SlotStats(slot).Keys) })

	t.kick.Notify()
	return t.finalSync(slots, int(min(max(largest/largeSlot, 1), mostLaggingFactor)))
}

// finalSync ends the copies of slots without a word to the receiver, which decides what
// becomes of them.
func (t *target) finalSync(slots *handoff.Set, factor int) (exact handoff.Set, lagging []handoff.SlotKey) {
	t.mu.Lock()
	exact = t.slots[copyFills].And(*slots)
	t.mu.Unlock()

	bytes := 0
	t.s.eng.EachUnconfirmed(t.follower, func(r keylog.Record, _ bool) {
		switch {
		case !exact.Has(r.Slot):
		case r.Flags&keylog.Flush != 0, len(lagging) >= factor*maxLaggingKeys, bytes+len(r.Name) > factor*maxLaggingBytes:
			exact.Remove(r.Slot)
		default:
			lagging = append(lagging, handoff.SlotKey{Slot: r.Slot, Key: slices.Clone(r.Name)})
			bytes += len(r.Name)
		}
	})

	t.mu.Lock()
	defer t.mu.Unlock()

	// The receiver may have refused a slot meanwhile.
	exact = exact.And(t.slots[copyFills].Set).Without(t.overflow.pendingSlots())
	for _, n := range t.notices.list {
		if n.kind != recordRank {
			exact.Remove(n.slot)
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
	_, before, _ := t.positions()
	goal := t.hurry()

	arrived := s.awaitAcknowledged(t, goal, laggingWait)
	_, confirmed, sent := t.positions()
	backlogged := (confirmed > before) && (sent < goal)
	if !arrived && !backlogged {
		arrived = s.awaitAcknowledged(t, goal, slowTakerWait-laggingWait)
	}
	if !arrived {
		return lagging
	}

	// A stream that restarts gives its changes up, and with it the slots that are in sync.
	t.mu.Lock()
	defer t.mu.Unlock()

	return slices.DeleteFunc(lagging, func(k handoff.SlotKey) bool { return t.slots.of(k.Slot) == copyInSync })
}

func (s *Streams) awaitAcknowledged(t *target, position keylog.Stamp, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(t.ctx, limit)
	defer cancel()

	return await.Until(ctx, s.moved.Changed, func() bool {
		acked, _, _ := t.positions()
		return acked >= position
	})
}

// positions returns the fields of the same names.
func (t *target) positions() (acknowledged keylog.Stamp, confirmed uint64, sentUntil keylog.Stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.acknowledged, t.confirmed, t.sentUntil
}
