package replica

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/keyset"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// In peace the engine lists no changed keys, so its log has only a floor, and every follower is a little behind that.
// What a follower lacks is in its own log. So that goes into the engine's whenever the follower's copy may come to be
// judged: when listing begins, when a slot is given up, and when its stream ends.

const (
	// takerWait bounds how long an agreement waits for its taker to get the last changes. Nobody serves the slots meanwhile.
	takerWait = 2 * timing.Tick

	// slowTakerWait takes its place if it is the taker that is slow, which would not serve the slots
	// meanwhile either. The agreement must still arrive within its two seconds.
	slowTakerWait = timing.Answer + timing.Slow
)

// ListUnconfirmed implements handoff.Streams.
func (s *Streams) ListUnconfirmed(slots *handoff.Set) {
	// While mu is held the plan stays.
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.closed {
		return
	}

	s.listUnconfirmed(slots)
	for _, t := range s.plan.Load().receivers {
		t.holdSaverBack(slots)
	}
}

// holdSaverBack keeps the position of a receiver that is about to save some slots, until the next plan has ended those
// that were given up. A file with a later position than this node's own would wait for changes that were never made.
func (t *target) holdSaverBack(slots *handoff.Set) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if saves := t.kept.saves.And(*slots); !saves.Empty() {
		t.unrouted = cmp.Or(t.unrouted, t.s.tick())
		t.planning = true
	}
}

// listUnconfirmed runs under mu.
func (s *Streams) listUnconfirmed(slots *handoff.Set) {
	p := s.plan.Load()
	for _, t := range p.receivers {
		t.listUnconfirmed(new(p.slotsOf(t, slots)))
	}
}

// listUnconfirmed is for those of some slots that the receiver follows, or has followed until a moment ago. Their changes
// must still be routed to it. No lock of a shard may be held, nor mu.
func (t *target) listUnconfirmed(slots *handoff.Set) {
	t.mu.Lock()
	followed := t.slots[copyOpening].Or(t.ended).Or(t.fresh).And(*slots)
	since := t.begunAt
	t.mu.Unlock()
	if followed.Empty() {
		return
	}

	t.s.eng.ListUnconfirmed(t.follower, &followed, since, t.leftOut)
}

// leftOut returns the changes of a slot for which the log had no room. Its shard is held.
func (t *target) leftOut(slot uint16, unlisted keylog.Stamp) (left changes.Changes) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, keys := range [...]*outdatedKeys{t.overflow.keys[slot], t.overflow.sent[slot]} {
		if keys == nil {
			continue
		}

		addChanged(&left, &keys.changed, t.s.stamp())

		// Whoever has set or deleted such a key since has found none, and that is not noted for a follower.
		if keys.removedSince <= unlisted {
			addChanged(&left, &keys.removed, t.s.stamp())
		}
	}
	return left
}

func addChanged(c *changes.Changes, keys *keyset.Set, stamp keylog.Stamp) {
	if keys.Coarse {
		c.Floor = stamp
		return
	}

	for _, fingerprint := range keys.Words {
		c.Records = append(c.Records, changes.Record{Key: uint64(fingerprint), Stamp: stamp, Kind: changes.Changed})
	}
}

// listEnded has to follow the end of any copies before the receiver's next answer frees their records.
// No lock of a shard may be held, nor mu.
func (t *target) listEnded() {
	t.mu.Lock()
	ended := t.ended
	t.mu.Unlock()
	if ended.Empty() {
		return
	}

	// Those that are routed no more were listed when the plan changed.
	t.s.mu.Lock()
	if !t.s.closed {
		t.listUnconfirmed(new(t.s.plan.Load().slotsOf(t, &ended)))
	}
	t.s.mu.Unlock()

	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = t.ended.Without(ended)
}

// AwaitTaker follows an agreement, and lets the last changes of its slots reach the asker if that holds their copies.
// It would remove those keys and fetch them later, so a failure of this node in between would lose them altogether. As a
// rule the wait is one round trip.
func (s *Streams) AwaitTaker(p handoff.Peer, slots *handoff.Set) {
	targets := s.all()
	i := slices.IndexFunc(targets, func(t *target) bool { return t.peer == p })
	if (i < 0) || !targets[i].lags(slots) {
		return
	}

	t := targets[i]
	_, before, _ := t.positions()
	goal := t.hurry()
	arrived := s.awaitAcknowledged(t, goal, takerWait)

	_, confirmed, sent := t.positions()
	if backlogged := (confirmed > before) && (sent < goal); !arrived && !backlogged {
		s.awaitAcknowledged(t, goal, slowTakerWait-takerWait)
	}
}

// lags tells whether the receiver has yet to confirm a change of a slot that is not served any more.
func (t *target) lags(slots *handoff.Set) (lags bool) {
	t.s.eng.EachUnconfirmed(t.follower, func(r keylog.Record, _ bool) {
		lags = lags || (slots.Has(r.Slot) && !t.s.eng.Serving(r.Slot))
	})
	return lags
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
