package handoff

import (
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// fadeStep is the least part of a slot that is removed at a time.
const fadeStep = 1.0 / 256

// fading is how far the entries of a served slot that may be out of date have been removed.
type fading struct {
	reconcile.Fade
	done float64 // 0 to 1
}

// wholeMilli rounds a stamp down, as the engine does with those of values.
func wholeMilli(stamp Stamp) Stamp { return stamp - (stamp % keylog.StampsPerMilli) }

// doubted is the stamp for Slots.Doubt. No client can edit an entry that is withheld.
func (f fading) doubted() Stamp {
	if f.Withheld >= f.Before {
		return 0
	}
	return f.SparesFrom
}

// setServedHistory gives a slot that is served, or about to be, its History, and carries out the doubts.
func (b *Barrier) setServedHistory(slot uint16, h *changes.History) {
	if h != b.copies.History(slot) {
		b.copies.setHistory(slot, b.pool.Share(h))
	}

	now := b.stamp()
	next := fading{Fade: reconcile.FadeOf(h, now)}
	if old := b.fading[slot]; (old.Before == next.Before) && (old.Due == next.Due) && (old.Withheld == next.Withheld) {
		next.Start = old.Start
		next.done = old.done
	} else if next.Due != 0 {
		next.Start = min(max(next.Start, now), next.Due-1)
	}

	if len(h.Doubts()) > 0 {
		b.doubted.Add(slot)
	} else {
		b.doubted.Remove(slot)
	}
	b.setFading(slot, next)
}

func (b *Barrier) setFading(slot uint16, next fading) {
	old := b.fading[slot]
	delete(b.fading, slot)
	if next.Due != 0 {
		b.fading[slot] = next
		b.doubting()
	}

	if next.Withheld != old.Withheld {
		b.slots.Withhold(slot, wholeMilli(next.Withheld))
	}
	if next.doubted() != old.doubted() {
		b.slots.Doubt(slot, next.doubted())
	}
}

// endFading is for a slot that is not served any more. Its doubts stay in its History.
func (b *Barrier) endFading(slot uint16) {
	b.doubted.Remove(slot)
	b.setFading(slot, fading{})
}

// amend is setServedHistory for a change that the followers have to hear of.
func (b *Barrier) amend(slot uint16, h *changes.History) {
	_, concerns := b.fading[slot]
	b.setServedHistory(slot, h)
	if concerns && (b.streams != nil) {
		b.streams.Renew(slot)
	}
}

// clearDoubts ends the chosen doubts of a served slot, and lets their entries stay. It reports whether there were any.
func (b *Barrier) clearDoubts(slot uint16, cleared func(changes.Doubt) bool) bool {
	old := b.copies.History(slot)
	h := reconcile.WithoutDoubts(old, cleared)
	if h != old {
		b.amend(slot, h)
	}
	return h != old
}

// isCleared is reconcile.Meeting.Cleared.
func (b *Barrier) isCleared(d changes.Doubt) bool {
	switch d.Cause {
	case changes.Standstill:
		return b.isConfirmed(d.Of, b.slots.Stamps().MillisOf(d.Since))
	case changes.Stop:
		return (b.stamp() < d.Due) && !b.roster.Withholds(d.Of)
	}
	return false
}

// Tick does what is due, and reports whether copies were dropped. since is the time from
// which fading has to know the writes of clients; 0: nothing fades.
func (b *Barrier) Tick() (dropped bool, since int64) {
	if b.cur == nil || b.retired {
		return false, 0
	}

	b.holders.tick(b.cur, b.self, b.now(), b.slots)
	b.tickRoster()
	b.expireLoans()
	b.applyStandstill()

	now := b.stamp()
	var ending Set
	for slot := range b.doubted.All() {
		if b.tickDoubts(slot, now) {
			ending.Add(slot)
		}
	}
	b.enforce(&ending, now)

	for _, f := range b.fading {
		if from := b.slots.Stamps().MillisOf(f.SparesFrom); (since == 0) || (from < since) {
			since = from
		}
	}
	return b.expire(b.now()), since
}

// tickDoubts removes the entries of a slot that are due, and reports whether a doubt is over.
func (b *Barrier) tickDoubts(slot uint16, now Stamp) (over bool) {
	// A holder that is a member again, and has been asked, has told all that it knows.
	b.clearDoubts(slot, func(d changes.Doubt) bool {
		return (d.Cause == changes.Vanished) && b.holders.alive[d.At.Writer.Process] && (len(b.pending) == 0) && (len(b.unasked) == 0)
	})

	f, fades := b.fading[slot]
	if !fades {
		return b.hasStaleDoubt(b.copies.History(slot), now)
	}

	to := float64(now-f.Start) / float64(f.Due-f.Start)
	if to < min(f.done+fadeStep, 1) {
		return false
	}

	why := Faded
	if f.Withheld >= f.Before {
		why = Unverified
	}
	arriving := b.slots.Importing(slot)
	b.slots.Fade(slot, wholeMilli(f.Before), f.done, to, why)
	if !arriving { // or entries could slip in behind
		f.done = to
		b.fading[slot] = f
	}
	return to >= 1
}

// isStale tells whether a doubt has concerned no entry for as long as one could have been withheld. A jump of the
// clock is no time in which a file could have come.
func (b *Barrier) isStale(d changes.Doubt, now Stamp) bool {
	return (d.Due == 0) && (now-max(d.Before(), b.jumpedTo) >= reconcile.Span(reconcile.HoldFor))
}

func (b *Barrier) hasStaleDoubt(h *changes.History, now Stamp) bool {
	for _, d := range h.Doubts() {
		if b.isStale(d, now) {
			return true
		}
	}
	return false
}

// enforce ends the doubts whose entries have gone, by a change that removes them from all other copies too.
func (b *Barrier) enforce(slots *Set, now Stamp) {
	b.fold(slots)
	for slot := range slots.All() {
		faded := b.fading[slot].Before
		h := b.copies.History(slot).Clone()
		for _, d := range h.Doubts() {
			if b.isStale(d, now) || ((d.Due != 0) && (d.Before() <= faded)) {
				h.Enforce(h.Writer, 0, d.At)
			}
		}
		h.Born = max(h.Born, faded)

		b.hearStamp(h.Position().Newest())
		b.amend(slot, h)
	}
}
