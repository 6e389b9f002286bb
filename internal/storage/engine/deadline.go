package engine

import (
	"slices"
	"unsafe"
)

// maxShifted bounds the records that move to let another one grow in its place.
const maxShifted = 256

// setDeadline gives a record another deadline. One that needs no more bytes never fails.
func (s *shard) setDeadline(w *write, l loc) bool {
	r := s.e.arena.record(l)
	w.typ, w.head, w.form = r.typ(), r.head(), s.formOf(w.deadline)
	w.renewsChain = r.large() && r.form() != formNone && !r.paged()
	if w.form == r.form() {
		if w.form != formNone {
			s.lowerDeadline(&s.segs[s.segOf(l)], r.p, w)
		}
		s.after(&w.mutation, updated)
		return true
	}

	// A new record would lie among others that expire about then, which is worth an eviction but not a refusal.
	if !s.e.Evicts() && s.reform(w, l) {
		return true
	}

	key := w.key
	if s.storeAnew(w, l) == nil {
		return true
	}

	// Even a policy that evicts refuses a record that is above a lowered limit. The old one may have moved meanwhile.
	w.key = key
	l, _ = s.find(w.slot, w.tag, w.h, key)

	return l != 0 && s.reform(w, l)
}

// storeAnew writes a record with the value of the one at l, and the deadline of w.
func (s *shard) storeAnew(w *write, l loc) error {
	s.redating = true
	defer s.endRedating()

	r := s.e.arena.record(l)
	if r.paged() {
		return s.storeWith(w, s.bodyOf(r), func() error { return s.store(w, l) })
	}
	if r.compressed() {
		w.value = s.appendStored(s.roomForHold(r.vlen()), r, r.vlen())
		w.compressed = true
		return s.store(w, l)
	}

	w.keepsChain = r.large() && !s.e.reclasses()
	if !w.keepsChain {
		w.value = s.value(r)
	}

	return s.store(w, l)
}

// reform gives the record at l the deadline of w in its place, in another form, and reports whether that fits.
// Whatever follows the deadline moves up to it.
func (s *shard) reform(w *write, l loc) bool {
	a := &s.e.arena
	r := a.record(l)
	w.head = r.head()
	w.form = s.formOf(w.deadline)

	had := a.sizeOf(r)
	from := r.body()
	body := w.head + formBytes[w.form]
	rest := largeBody
	if !r.large() {
		rest = r.klen() + r.vlen()
	}
	size := a.Pad(body + rest)
	if size > had {
		l = s.widen(l, had, size-had)
		if l == 0 {
			return false
		}
		r = a.record(l)
	}

	// The counts depend on whether it has a deadline, so it leaves them and enters them again.
	g := &s.segs[s.segOf(l)]
	charged := a.chargeOf(r)
	if r.extended() {
		s.countExtended(r, -1)
	}
	s.retire(g, r, had)

	copy(view(r.p, body, rest), view(r.p, from, rest))
	write32(r.p, r.lo&^formMask|w.formBits())
	if r.extended() {
		extension := (*byte)(unsafe.Add(r.p, headBytes))
		*extension = *extension&^3 | byte(w.form)
	}
	if w.form != formNone {
		s.lowerDeadline(g, r.p, w)
	}
	if size < had {
		a.markDead(unsafe.Add(r.p, size), had-size)
	}

	r = a.record(l)
	s.dead -= int64(size)
	s.admitRecord(g, r, size)
	if r.extended() {
		s.countExtended(r, 1)
	}
	s.countResize(g, r, 0, a.chargeOf(r)-charged)

	if !r.large() {
		w.key, _ = r.inline() // for the report: it may have been borrowed from the bytes that have moved
	}
	s.after(&w.mutation, updated)

	return true
}

// widen puts more dead bytes behind the record of a size at l, and returns where that is then; or 0 if it cannot.
// They come from a hole nearby, or from the unused end of the segment, and the records in between move.
//
// That is slower than a new record, so it is only for an engine that is full. There each new record would leave a hole
// of its whole size, and new segments would waste their ends. This way one that has to go makes room for many.
func (s *shard) widen(l loc, size, more int) loc {
	id := s.segOf(l)
	if s.e.Evicts() || !(s.e.Full() || s.e.ttlReserve.inUse()) || s.isWalked(id) {
		return 0
	}

	g := &s.segs[id]
	if g.live+uint32(more) > g.blocks<<s.e.arena.BlockShift {
		return 0
	}

	at := uint32(l-s.e.arena.LocOf(g.start, 0)) << s.e.arena.Unit
	if s.shiftLater(g, at+uint32(size), uint32(more)) {
		return l
	}
	if g.size > g.live && s.shiftEarlier(g, at, at+uint32(size), uint32(more)) {
		return s.e.arena.LocOf(g.start, at-uint32(more))
	}

	return 0
}

// shiftLater moves the records from an offset on towards the next hole, and marks the bytes that they leave as dead.
func (s *shard) shiftLater(g *segment, from, by uint32) bool {
	a := &s.e.arena
	var room [maxShifted]uint32
	moving := room[:0]

	end := from
	hole := uint32(0)
	for end < g.size {
		hole = a.deadBytes(a.LocOf(g.start, end))
		if hole >= by {
			break
		}
		if hole != 0 || len(moving) == maxShifted {
			return false
		}

		moving = append(moving, end)
		end += uint32(a.sizeOf(a.record(a.LocOf(g.start, end))))
	}

	switch {
	case hole > by:
		s.markHole(g, end+by, hole-by)
	case hole == by:
	case g.size+by > g.blocks<<a.BlockShift:
		return false
	default:
		g.size += by
		s.dead += int64(by)
	}

	for _, off := range slices.Backward(moving) {
		s.slide(g, a.LocOf(g.start, off), off+by, end-off)
		end = off
	}
	s.markHole(g, from, by)

	return true
}

// shiftEarlier moves the record in [at, end) and those before it towards the previous hole, and marks the bytes that
// they leave as dead.
func (s *shard) shiftEarlier(g *segment, at, end, by uint32) bool {
	a := &s.e.arena

	// Records can only be walked forwards.
	var holeAt, hole uint32
	between := 0
	for off := uint32(0); off < at; {
		l := a.LocOf(g.start, off)
		if dead := a.deadBytes(l); dead != 0 {
			holeAt = off
			hole = dead
			between = 0
			off += dead
			continue
		}

		between++
		off += uint32(a.sizeOf(a.record(l)))
	}
	if hole < by || between > maxShifted {
		return false
	}

	for off := holeAt + hole; off < end; {
		l := a.LocOf(g.start, off)
		size := uint32(a.sizeOf(a.record(l)))
		s.slide(g, l, off-by, size)
		off += size
	}
	if hole > by {
		s.markHole(g, holeAt, hole-by)
	}
	s.markHole(g, end-by, by)

	return true
}

func (s *shard) markHole(g *segment, off, size uint32) {
	a := &s.e.arena
	a.markDead(a.At(a.LocOf(g.start, off), 4), int(size))
}
