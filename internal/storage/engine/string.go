package engine

import (
	"slices"
	"unsafe"
)

const (
	// longString is the length from which copying a whole string costs more than the rest of a command.
	longString = 8 << 10
	// growthPart is the room that a growing long string gets beyond its length, as a divisor. So
	// appending copies each byte a constant number of times.
	growthPart = 8
)

// String reads and changes parts of a string, at the cost of their bytes. That of a missing key is
// empty. It borrows its key, and is valid as long as a borrowed value is.
//
// A change is Edit, any number of WriteAt, and Commit. The hold must change nothing else meanwhile.
type String struct {
	Type     Type // if it is not TypeString, the methods that read or write bytes must not be called
	Size     int
	Deadline int64
	// MayPage lets an edit move the string to pages, where MaxCollection bounds it: string_paged.go.
	MayPage bool

	t   *Txn
	key []byte
	h   uint64
	at  loc // 0: the key is missing
	r   record

	body  *body // of a paged string; at and r are not valid during its edit
	pages Pages // of that edit
	err   error // that has ended the edit

	draft   *batch // the whole new value, if the edit cannot be made in place
	spare   int    // see write
	changed bool
}

// FindString fills x for a key of any type, or none. With counts it is a read, as Get is.
func (t *Txn) FindString(x *String, key []byte, counts bool) (found bool) {
	t.turn(key)
	*x = String{t: t, key: key, h: t.hash(key)}
	x.at, x.r = t.liveAs(x.h, key)
	if x.at != 0 && x.r.compressed() {
		x.at = t.s.ifIntact(x.at, x.r)
	}
	if counts {
		t.count(key, x.at, x.r)
	}
	if x.at == 0 {
		return false
	}

	x.Type = x.r.typ()
	x.Deadline = t.s.deadline(x.r)
	x.measure()
	return true
}

// measure sets what follows from the value of the record.
func (x *String) measure() {
	x.Size = x.r.vlen()
	if x.r.paged() {
		x.body = x.t.s.bodyOf(x.r)
		x.Size = x.body.size
	} else if x.r.compressed() {
		x.Size = x.t.s.sizeOfValue(x.r)
	}
}

// Paged reports whether the value lies in pages.
func (x *String) Paged() bool { return x.body != nil }

// Found reports whether the key is there.
func (x *String) Found() bool { return x.at != 0 }

// Charge returns Item.Bytes of a key that was found.
func (x *String) Charge() int64 { return x.t.s.plainChargeOf(x.r) }

// Each passes the bytes [from, to) to visit, piece by piece, until that returns false. What lies
// beyond the end is left out. The pieces are borrowed.
func (x *String) Each(from, to int, visit func(piece []byte) bool) {
	to = min(to, x.Size)
	if from >= to {
		return
	}

	switch {
	case x.draft != nil:
		visit(x.draft.bytes[from:to])
	case x.body != nil:
		x.t.s.e.arena.eachPage(x.body, from, to, visit)
	case x.r.compressed():
		visit(x.t.s.decodedPart(x.r, x.h, from, to))
	case x.r.large():
		x.t.s.e.arena.eachPiece(x.r.chain(), len(x.key)+from, to-from, visit)
	default:
		visit(view(x.r.p, x.r.body()+len(x.key)+from, to-from))
	}
}

// AppendTo appends the bytes [from, to), as far as there are any.
func (x *String) AppendTo(dst []byte, from, to int) []byte {
	x.Each(from, to, func(piece []byte) bool {
		dst = append(dst, piece...)
		return true
	})

	return dst
}

// ReadAt fills dst with the bytes from off on, and with zeros beyond the end.
func (x *String) ReadAt(dst []byte, off int) {
	x.Each(off, off+len(dst), func(piece []byte) bool {
		dst = dst[copy(dst, piece):]
		return true
	})
	clear(dst)
}

// Edit begins a change, and pads the string with zeros to a size that is at least its present one.
func (x *String) Edit(size int) {
	if x.at == 0 || size > x.Size {
		x.open(size)
	}
}

// open prepares for the first change. An edit that changes nothing is spared it, since it may copy the string.
func (x *String) open(size int) {
	x.changed = true
	needsPages := size > x.t.s.e.MaxValue()
	if x.body == nil && !(x.MayPage && (needsPages || x.t.gainsByPages(size))) {
		x.openFlat(size)
		return
	}

	x.err = x.openPages(size)
	if x.err == nil || needsPages {
		x.Size = size
		return
	}

	// The limits of pages must not refuse a string that is within MaxValue.
	x.t.FindString(x, x.key, false)
	x.changed = true
	x.openFlat(size)
}

func (x *String) openFlat(size int) {
	if x.fitsInPlace(size) {
		if size > x.Size {
			x.extend(size)
		}
		return
	}

	// Many strings grow only once. Room, and the whole blocks of its chain, would cost those up to a quarter.
	creeps := size >= longString && size > x.Size && size-x.Size < size/growthPart
	again := false
	if creeps || (x.at != 0 && x.body == nil && x.r.compressed()) {
		again = x.t.s.notePartUse(x.h)
	}
	if creeps && (again || x.r.large()) && x.t.s.affordsSpare(size) {
		x.spare = size / growthPart
	}

	draft := x.t.s.e.newBatch()
	draft.bytes = x.AppendTo(slices.Grow(draft.bytes[:0], size), 0, x.Size)[:size]
	clear(draft.bytes[x.Size:])
	x.draft = draft
	x.Size = size
}

// needsWholeValue reports whether somebody looks at an edited value of that size: a custom policy
// classifies by it, and an Auditor compares a short one with the old one. Collections count as size 0.
func (s *shard) needsWholeValue(size int) bool {
	return (s.audit != nil && size < longString) || s.e.reclasses()
}

// affordsSpare reports whether a string may get room to grow. That must not make its write fail.
func (s *shard) affordsSpare(size int) bool {
	room := s.e.allowed()
	if !s.e.policy.Load().evicts {
		room -= s.e.used.Load() + s.e.replicaLimit()
	}

	return int64(size) < room/4 && !s.needsWholeValue(size)
}

func (x *String) fitsInPlace(size int) bool {
	s := x.t.s
	if x.at == 0 || x.body != nil || x.r.compressed() || s.needsWholeValue(size) {
		return false
	}

	fits := size == x.Size || (x.r.large() && len(x.key)+size <= s.e.arena.chainRoom(x.r.chain()))
	return fits && s.e.tooLarge(len(x.key), TypeString, size) == nil
}

// extend lengthens a value within the blocks that its chain has.
func (x *String) extend(size int) {
	s := x.t.s
	a := &s.e.arena
	had := a.chargeOf(x.r)
	write32(unsafe.Add(x.r.p, x.r.body()), uint32(size))
	s.countResize(&s.segs[s.segOf(x.at)], x.r, 0, a.chargeOf(x.r)-had)

	end := x.Size
	x.Size = size
	x.Each(end, size, func(piece []byte) bool {
		clear(piece)
		return true
	})
}

// WriteAt replaces bytes within the size that Edit was given. data must not be borrowed from the hold.
func (x *String) WriteAt(data []byte, off int) {
	if !x.changed {
		x.open(x.Size)
	}
	if x.err != nil {
		return
	}

	if undo := x.t.s.undo; undo != nil {
		undo.savePatch(x, off, off+len(data))
	}

	if x.pages.Paged() {
		x.err = x.pages.overwriteString(data, off)
		return
	}

	x.Each(off, off+len(data), func(piece []byte) bool {
		data = data[copy(piece, data):]
		return true
	})
}

// Commit ends an edit, and reports it as one write if the string has grown or was written to. The
// key keeps its deadline. After an error, which is one of Txn.Set or Pages.Splice, nothing has changed.
func (x *String) Commit() error {
	t := x.t
	s := t.s
	if x.draft != nil {
		defer s.e.freeBatch(x.draft)
	}
	if !x.changed || x.err != nil {
		return x.err
	}
	if x.pages.Paged() {
		err := x.pages.Commit()
		// Other strings are counted where their size is checked against MaxValue.
		if err == nil && x.Size > DefaultMaxValue {
			s.e.largeValues.Add(1)
		}
		return err
	}

	defer t.mutated()
	w := write{spare: x.spare, mutation: mutation{
		key: x.key, h: x.h, deadline: x.Deadline, now: t.now, basis: t.basis,
		slot: t.slot, db: t.db, tag: t.tag, origin: byClient, event: EventWrite,
	}}
	if x.draft != nil {
		w.value = x.draft.bytes
		if err := s.e.checkSizes(w.key, TypeString, w.value); err != nil {
			return err
		}
		return s.put(&w)
	}

	// FindString has done the rest of what before would.
	if s.audit != nil {
		s.auditUncompared(&w.mutation)
	}
	x.r.hit(s.e.tick())
	s.sets++
	w.written = true
	s.after(&w.mutation, updated)
	return nil
}
