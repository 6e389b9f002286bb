package handoff

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// A held copy is right at its position whatever happens, so nothing here is needed for safety. It only decides for how long
// a copy is worth its memory. One that follows its owner, and has no other use, needs no record.

const (
	// KeepFor is how long a copy that is not served waits for somebody to take any of it.
	KeepFor = 10 * time.Minute

	// streamWithin is how long a copy waits for the stream of an owner that has replicas.
	streamWithin = time.Minute
)

// Export is the right of one process to take the entries of a slot from another.
type Export struct {
	Peer Peer   // who may take them; where they are taken: who gives them
	Ask  uint64 // the taker's Ask that was agreed to by exporting; it names the export between the two
}

// heldSlot says why a copy is kept. It goes when no reason is left, unless it follows a stream.
type heldSlot struct {
	marks reconcile.Marks // Lent is a reason: the owner has had no room for some entries, or the slot is soon back
	since time.Time       // when a reason was last added
	told  Export          // the latest agreement that has reported it; zero: none

	unheard bool // it may have changes or entries that no owner knows of
	open    bool // told.Peer may fetch from it
	standBy bool // it will only if the previous owner fails
	awaits  bool // told.Peer has replicas, and will feed it or end it
	safe    bool // the owner has stored all entries of the loan
}

// isParked tells whether a copy, which may be nil, waits for its owner to ask.
func (h *heldSlot) isParked() bool { return (h != nil) && h.unheard && (h.told == Export{}) }

// isGiving tells whether an owner is fetching entries that it may need.
func (h *heldSlot) isGiving() bool { return (h != nil) && h.open && !h.standBy }

// isWorthSaving tells whether a copy may have what no running node has.
func (h *heldSlot) isWorthSaving() bool {
	return (h != nil) && (h.unheard || h.isGiving() || h.marks.Has(reconcile.Lent))
}

// stopAwaiting is for a copy that its owner will not feed. A loan stays, but passes for a follower no more.
func (h *heldSlot) stopAwaiting() {
	h.awaits = false
	if h.marks.Has(reconcile.Lent) {
		h.marks = (h.marks &^ reconcile.Informed) | reconcile.Passed
	}
}

// Rank says whose memory the entries of a held copy count as.
type Rank uint8

const (
	// AsOwn entries are evicted like served ones.
	AsOwn Rank = iota

	// AsReserve entries are too, since some may exist nowhere else. A stream may change them.
	AsReserve

	// AsCopy entries are evicted first.
	AsCopy
)

// recordOf returns the record of a held slot, which it begins for a follower.
func (b *Barrier) recordOf(slot uint16) *heldSlot {
	if b.held[slot] == nil {
		b.held[slot] = &heldSlot{marks: reconcile.Informed, since: b.now()}
	}
	return b.held[slot]
}

// describe returns the copy of a slot that is held.
func (b *Barrier) describe(slot uint16) reconcile.Copy {
	c := reconcile.Copy{Slot: slot, History: b.folded(slot, 0, false), Entries: b.slots.Keys(slot), Marks: reconcile.Informed}
	if _, follows := b.copies.Of(slot); !follows {
		b.copies.setHistory(slot, c.History)
	}

	if h := b.held[slot]; h != nil {
		c.Marks = h.marks
	}
	c.Marks |= reconcile.Sealed.If(b.sealed.Has(slot))
	return c
}

// park ends the serving of slots, and keeps their copies. It returns the imports that it has broken off.
func (b *Barrier) park(slots *Set, live bool) (unfinished map[uint16][]Import) {
	unfinished = map[uint16][]Import{}
	for slot := range slots.All() {
		b.store(slot, word{state: Held})
		b.lost.Remove(slot)
		if imports := b.slots.EndImports(slot); len(imports) > 0 {
			unfinished[slot] = imports
		}
	}

	b.listUnconfirmed(slots)
	upTo := b.tick()
	for slot := range slots.All() {
		b.copies.setHistory(slot, b.folded(slot, upTo, true))
		b.endFading(slot)
		b.forgetLoan(slot)

		marks := reconcile.Served | reconcile.Live.If(live) | reconcile.Whole.If(unfinished[slot] == nil)
		b.held[slot] = &heldSlot{marks: marks, since: b.now(), unheard: !isKeyless(b, slot)}
	}
	return unfinished
}

// parkAll ends all serving. The other copies may have missed owners too.
func (b *Barrier) parkAll() {
	for slot := range b.copies.Held {
		h := b.recordOf(slot)
		h.marks &^= reconcile.Informed | reconcile.Live
	}

	served := b.served()
	b.park(&served, false)
}

func (b *Barrier) served() (slots Set) {
	for i := range b.copies.words {
		if b.state(uint16(i)) == Served {
			slots.Add(uint16(i))
		}
	}
	return slots
}

// unfollow takes a copy from its stream. It keeps the position that it has reached.
func (b *Barrier) unfollow(slot uint16) {
	w := b.copies.word(slot)
	if w.sender == 0 {
		return
	}

	// The position is read first: a batch that is under way may bring more, but never less.
	position := b.copies.Position(slot)
	w.sender = 0
	w.flags &^= isSecond | isPassed | isInherited
	b.store(slot, w)

	log := b.slots.Changed(slot, true)
	if h := b.copies.History(slot); h != keyless {
		h = h.Clone()
		h.Extend(h.Writer, position, log)
		b.copies.setHistory(slot, b.pool.Share(h))
	}
	b.recordOf(slot)
}

// review follows a change of the reasons to keep a copy.
func (b *Barrier) review(slot uint16) {
	h := b.recordOf(slot)
	w := b.copies.word(slot)
	lent := h.marks.Has(reconcile.Lent)
	follows := (w.sender != 0) && (w.flags&(isPassed|isInherited) == 0)

	if !h.unheard && !h.open && !h.awaits && !lent {
		if !follows {
			b.drop(slot, Redundant)
			return
		}
		if h.marks.Has(reconcile.Informed) {
			delete(b.held, slot)
		}
	}

	w.flags.set(isLent, lent)
	w.flags.set(isAwaited, h.awaits)
	b.store(slot, w)

	switch {
	case (w.sender == 0) && !h.awaits:
		b.rank(slot, AsOwn)
	case h.unheard || h.isGiving() || lent:
		b.rank(slot, AsReserve)
	default:
		b.rank(slot, AsCopy)
	}
}

func (b *Barrier) rank(slot uint16, next Rank) {
	w := b.copies.word(slot)
	was := AsOwn
	if w.flags&ranksAsCopy != 0 {
		was = AsCopy
	} else if w.flags&ranksAsReserve != 0 {
		was = AsReserve
	}
	if was == next {
		return
	}

	b.slots.Rank(slot, was, next)
	w.flags.set(ranksAsCopy, next == AsCopy)
	w.flags.set(ranksAsReserve, next == AsReserve)
	b.store(slot, w)
}

// drop ends a held copy.
func (b *Barrier) drop(slot uint16, why Reason) {
	w := b.copies.word(slot)
	w.sender = 0
	b.store(slot, w)

	b.slots.DropSlot(slot, why)
	b.rank(slot, AsOwn)
	b.forget(slot)
}

// forget is drop that leaves the entries to the engine, which is about to close.
func (b *Barrier) forget(slot uint16) {
	b.store(slot, word{})
	b.slots.Changed(slot, true)
	b.copies.setHistory(slot, nil)
	b.sealed.Remove(slot)
	b.takeStandstill(slot)
	delete(b.held, slot)
}

// lossOf returns what it means to drop a copy.
func lossOf(h *heldSlot) Reason {
	switch {
	case h == nil:
		return Redundant
	case h.isParked() || (h.marks.Has(reconcile.Served|reconcile.Stored) && (h.unheard || h.isGiving())):
		return NotHandedOver
	case h.marks.Has(reconcile.Lent) && !h.safe:
		return Outranked
	}
	return Redundant
}

// endExport takes the right to fetch from a copy back.
func (b *Barrier) endExport(slot uint16, h *heldSlot) {
	if h.open {
		b.slots.EndExport(slot)
	}
	h.open = false
	h.standBy = false
}

// endExports is for the processes that gone names. Their successors ask again.
func (b *Barrier) endExports(gone func(taker Peer) bool) {
	for slot, h := range b.held {
		if h.open && gone(h.told.Peer) {
			h.unheard = h.unheard || h.isGiving()
			b.endExport(slot, h)
			b.review(slot)
		}
	}
}

// Taken follows the word of a process that it has all that it wants of some slots, up to an Ask. In those of full it had
// no room for some entries that were lent.
func (b *Barrier) Taken(by Export, ranges, full []Range) {
	refused := SetOf(full)
	for slot := range SlotsOf(ranges) {
		h := b.held[slot]
		if (h == nil) || !h.open || (h.told.Peer != by.Peer) || (h.told.Ask > by.Ask) {
			continue
		}

		b.endExport(slot, h)
		h.unheard = false
		h.marks &^= reconcile.Live
		h.safe = !refused.Has(slot)
		b.reviewLoan(slot, h)
		b.review(slot)
	}
}

// DropExported drops the entries that are kept for other processes. What an owner has yet to hear of the changes stays.
func (b *Barrier) DropExported() {
	for slot, h := range b.held {
		if !h.isParked() && h.isWorthSaving() {
			b.slots.DropSlot(slot, lossOf(h))
			h.marks &^= reconcile.Lent
			h.standBy = h.open
			b.review(slot)
		}
	}
}

// expire ends the reasons that have lasted too long, and reports whether there were any.
func (b *Barrier) expire(now time.Time) (ended bool) {
	if b.keeping { // the drain has limits of its own
		return false
	}

	for slot, h := range b.held {
		before := *h
		why := lossOf(h)
		b.expireReasons(slot, h, now)
		if (h.unheard == before.unheard) && (h.open == before.open) && (h.awaits == before.awaits) && (h.marks == before.marks) {
			continue
		}

		ended = true
		if _, follows := b.copies.Of(slot); !follows && !h.awaits && !h.open && !h.unheard && !h.marks.Has(reconcile.Lent) {
			b.drop(slot, why)
		} else {
			b.review(slot)
		}
	}
	return ended
}

func (b *Barrier) expireReasons(slot uint16, h *heldSlot, now time.Time) {
	// It is this node that waits.
	if b.awaits(slot) || (h.isParked() && ((len(b.cur.Members) == 1) || (b.returning && !b.isReported(h)))) {
		h.since = now
	}

	age := now.Sub(h.since)
	if h.awaits && (age >= streamWithin) && !b.holders.suspects {
		h.stopAwaiting()
	}
	if (age < KeepFor) || (h.open && (now.Sub(b.slots.LastGiven(h.told.Peer)) < KeepFor)) {
		return
	}

	b.endExport(slot, h)
	h.unheard = false
	if !now.Before(b.saverUntil) { // the slots that a drain has moved between the others return with the saver
		h.marks &^= reconcile.Lent
	}
}

// isReported tells whether a copy goes to the owner of its slot. A node that is still
// joining will own most of its file's slots in a moment.
func (b *Barrier) isReported(h *heldSlot) bool {
	return !h.isParked() || !h.marks.Has(reconcile.Stored) || !b.keepsFile()
}

// hasParked tells whether some copy waits for its owner to ask.
func (b *Barrier) hasParked() bool {
	for _, h := range b.held {
		if h.isParked() {
			return true
		}
	}
	return false
}

// hides tells whether a doubt withholds entries of a History.
func (b *Barrier) hides(h *changes.History) bool { return reconcile.FadeOf(h, b.stamp()).Withheld != 0 }
