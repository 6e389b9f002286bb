package replica

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A stream begins each slot with its History. The receiver removes what that outdates, and goes on from there.
//
// A slot is fresh if the receiver's log has had all of its changes since that History was made. Its beginning goes before
// the first of them, so the receiver keeps each old value until the new one is there. Otherwise the History is brought up to
// date first, and the keys that have changed meanwhile are absent until the refill.

// Histories are those of the node's slots. handoff.Copies has the method's meaning.
type Histories interface {
	History(slot uint16) *changes.History
}

// Open implements handoff.Streams.
func (s *Streams) Open(targets *handoff.Targets, slots []handoff.Opened) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.openings.Add(1)
	hasHolders := func(o handoff.Opened) bool { return (len(o.Holders) > 0) || s.plan.Load().some.Has(o.Slot) }
	if s.closed || s.final.Load() || !slices.ContainsFunc(slots, hasHolders) {
		return
	}

	next := s.plan.Load().clone()
	for _, o := range slots {
		for _, h := range o.Holders {
			if i, member := targets.View.Index(h.ID); member {
				next.add(o.Slot, s.target(Target{Peer: h.Peer, Addr: targets.View.Member(i).Addr()}))
			}
		}
		next.each(o.Slot, func(t *target) { t.reopen(&o) })
	}

	s.plan.Store(next)
	s.route()
	for _, t := range next.receivers {
		t.kick.Notify()
	}
}

// Openings counts the calls of Open, which outdate a Placement.
func (s *Streams) Openings() uint64 { return s.openings.Load() }

// reopen has a slot begin before its next change.
func (t *target) reopen(o *handoff.Opened) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.set(o.Slot, copyWaits)
	t.fresh.Add(o.Slot)
	t.ended.Remove(o.Slot)
	t.follower.HasOthers.Store(true)

	if i := slices.IndexFunc(o.Holders, func(h handoff.Holder) bool { return h.Peer == t.peer }); i >= 0 {
		t.kept.forget(o.Slot)
		t.kept.note(o.Slot, o.Holders[i], t.s.eng.Now())
	}
}

// Renew implements handoff.Streams.
func (s *Streams) Renew(slot uint16) {
	s.plan.Load().each(slot, func(t *target) {
		t.mu.Lock()
		defer t.mu.Unlock()

		if t.slots[copyOpening].Has(slot) {
			t.resync(slot)
			t.kick.Notify()
		}
	})
}

// begin adds the beginning of the held slot if it waits, and returns its state afterwards. With onlyFresh it leaves the others waiting.
func (w *writer) begin(tx *engine.Txn, onlyFresh bool) slotCopy {
	t := w.t
	slot := tx.Slot()

	t.mu.Lock()
	defer t.mu.Unlock()

	fresh := t.fresh.Has(slot)
	if state := t.slots.of(slot); (state != copyWaits) || (onlyFresh && !fresh) {
		return state
	}

	// Only who serves a slot may begin it. A fresh one is about to be served, or has been.
	h := t.s.o.Histories.History(slot)
	isOwn := (h != nil) && (t.s.isKeyless(slot) || (h.Writer.Process == t.s.o.Process))
	t.set(slot, copyOpening)
	if !isOwn || (!fresh && !tx.Serving() && !t.s.final.Load()) {
		w.b.add(recordEnd, slot, 0)
		t.postpone(slot, w.b.Sent)
		return copyRefused
	}

	t.fresh.Remove(slot)
	t.follower.HasOthers.Store(true)
	t.paged.forgetSlot(slot, nil)
	w.needsAnswer = true
	if t.s.isKeyless(slot) {
		w.b.add(recordBegin, slot, t.rank(slot), nil)
		return copyOpening
	}

	if !fresh {
		log, upTo := tx.Changes()
		h = h.Clone()
		h.Extend(h.Writer, upTo, log)
		t.begunAt = upTo
	}
	w.b.scratch = changes.Append(w.b.scratch[:0], []changes.Slot{{Number: slot, History: h}})
	w.b.add(recordBegin, slot, t.rank(slot), w.b.scratch)
	return copyOpening
}

// takeBegin carries out a recordBegin.
func (v *Receiver) takeBegin(b *handoff.Barrier, a *arrival, r *record) {
	var h *changes.History
	if len(r.key) > 0 {
		slots, err := changes.Parse(r.key)
		if (err != nil) || (len(slots) != 1) {
			b.Unfollow(a.in.peer, r.slot)
			a.in.untold.refused.add(r.slot)
			return
		}
		h = slots[0].History
	}

	accepted, kept := b.Follow(a.in.peer, r.slot, h, r.ttl == rankSecond)
	if accepted {
		a.in.untold.refused.remove(r.slot) // that was about the copy before
	} else {
		a.in.untold.refused.add(r.slot)
	}
	if kept {
		a.in.untold.kept.add(r.slot)
	}
}
