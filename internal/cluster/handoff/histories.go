package handoff

import (
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// What a copy knows is in two places. Its History is immutable, and shared by many slots. The changes of the present
// owner are in the engine's log. They are folded into the History when the copy is described or leaves that owner.

// Stamp is the time of a change.
type Stamp = changes.Stamp

// forgetsWithin is how short a log must be for old writers to be forgotten. A longer one is kept for an absent member.
const forgetsWithin = time.Minute

// keyless is the History of the slots that an unsharded cluster has beside slot 0. They change hands with it, but
// have no keys, and so no past worth telling.
var keyless = new(changes.History)

func isKeyless(b *Barrier, slot uint16) bool { return b.o.Unsharded && (slot != 0) }

func (b *Barrier) stamp() Stamp { return b.slots.Stamps().Now(b.millis()) }

// hearStamp keeps this node's clock from being behind that of a member.
func (b *Barrier) hearStamp(stamp Stamp) {
	jump := b.slots.Stamps().Hear(stamp, b.millis())
	if jump < keylog.SmallJump {
		return
	}

	b.jumpedTo = stamp

	// A node that finds itself replaced parks its slots before it has heard any stamp.
	isParked := func(slot uint16) bool { return b.held[slot].isParked() }
	b.editHistories(isParked, func(h *changes.History) { h.Redate(b.self.Process(), Stamp(jump)*keylog.StampsPerMilli) })

	// A follower has its owner's earlier records in the History with which it began. Its position passes them all the same.
	for slot := range b.copies.Held {
		h := b.copies.History(slot)
		if _, follows := b.copies.Of(slot); follows && (h.Len() > 0) {
			b.slots.AddChanges(slot, changes.Changes{Records: slices.Collect(h.Records(h.Writer.Since))})
		}
	}
	b.slots.RedateChanges(jump)

	hasDoubts := func(slot uint16) bool { return len(b.copies.History(slot).Doubts()) > 0 }
	b.editHistories(hasDoubts, func(h *changes.History) {
		h.EditDoubts(func(d *changes.Doubt) {
			if d.Due != 0 {
				d.Due += reconcile.Span(time.Duration(jump) * time.Millisecond)
			}
		})
	})
	for slot := range b.fading {
		b.setServedHistory(slot, b.copies.History(slot))
	}
}

// listUnconfirmed lets the log of some served slots name all that their followers may lack.
func (b *Barrier) listUnconfirmed(slots *Set) {
	if (b.streams != nil) && !slots.Empty() {
		b.streams.ListUnconfirmed(slots)
	}
}

// folded returns all that the copy of a slot knows. upTo is a Tick if the slot is or was just served, and is ignored
// otherwise. With take, the engine's log is empty afterwards.
func (b *Barrier) folded(slot uint16, upTo Stamp, take bool) *changes.History {
	h := b.copies.History(slot)
	if _, follows := b.copies.Of(slot); follows {
		upTo = b.copies.Position(slot)
	} else if h.Writer.Process != b.self.Process() {
		upTo = 0
	}

	log := b.slots.Changed(slot, take)
	stood := b.takeStandstill(slot)
	if (h == keyless) || ((upTo == 0) && (stood == nil)) {
		return h
	}

	h = h.Clone()
	h.Extend(h.Writer, upTo, log)
	if stood != nil {
		h.Suspect(stood.name, stood.name.Since, stood.doubt(b.slots.Keys(slot) > 0))
	}
	h.Condense(math.MaxInt)
	return b.pool.Share(h)
}

// fold brings the histories of served slots up to date, so that their owner can add to them.
func (b *Barrier) fold(slots *Set) {
	b.listUnconfirmed(slots)
	upTo := b.tick()
	for slot := range slots.All() {
		b.setServedHistory(slot, b.folded(slot, upTo, false))
	}
}

// tick returns a stamp that divides the changes so far from all later ones.
func (b *Barrier) tick() Stamp { return b.slots.Stamps().Tick(b.millis()) }

// editHistories replaces the History of each chosen slot by an edited clone. The edit must not depend on the slot.
func (b *Barrier) editHistories(chosen func(slot uint16) bool, edit func(*changes.History)) {
	edited := map[*changes.History]*changes.History{nil: nil, keyless: keyless}
	for i := range b.copies.histories {
		slot := uint16(i)
		old := b.copies.History(slot)
		if (old == nil) || !chosen(slot) {
			continue
		}

		next, done := edited[old]
		if !done {
			next = old.Clone()
			edit(next)
			if next.Equal(old) {
				next = old
			} else {
				next = b.pool.Share(next)
			}
			edited[old] = next
		}
		if next != old {
			b.copies.setHistory(slot, next)
		}
	}
}

// trimHistories makes the changes before a stamp unlisted. It spares the copies that are between two owners.
func (b *Barrier) trimHistories(before Stamp) {
	isSettled := func(slot uint16) bool { return (b.held[slot] == nil) && !b.slots.Importing(slot) }
	forgets := b.stamp()-before < reconcile.Span(forgetsWithin)

	b.editHistories(isSettled, func(h *changes.History) {
		h.TrimBefore(before)
		if forgets {
			h.Condense(changes.KeptWriters)
		}
	})
}
