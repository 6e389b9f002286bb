package collection

import (
	"encoding/binary"
	"slices"
)

// The packed form is a byte of these flags, the number of entries in two bytes, and a run.
const (
	packedTimed    = 1 << iota // fields may have deadlines
	packedIntegers             // a set of integers, in ascending order

	packedHead = 3
)

type packed struct {
	data    []byte // borrowed, or buffer once it is owned
	flags   byte
	count   int
	soonest int64 // the earliest deadline of a field when it was opened
	size    int   // of data with the pending change

	buffer  []byte
	owned   bool
	stored  int // the size that it was opened with; 0 if it is new
	written int // bytes that changes have brought

	// Most commands make one change. It is kept aside, so that Save can make it where the form is stored.
	pending  bool
	from, to int // in data
	ins      []byte
	head     [packedHead]byte

	index  index
	newest int // where sortIn has put a new member, if that was the last change; else 0
}

var emptyPacked = make([]byte, packedHead)

// packedCount returns the number of elements of a packed form, expired fields included.
func packedCount(data []byte) int { return int(binary.LittleEndian.Uint16(data[1:])) }

// OpenPacked begins to work on a packed form, which it borrows, or on a new collection if data is
// empty.
func (c *Collection) OpenPacked(kind Kind, data []byte) {
	c.reset(kind)
	c.packed.open(kind, data)
	if c.packed.flags&packedTimed == 0 {
		return
	}
	c.now = c.Home.Now()
	c.expired, c.packed.soonest = surveyDeadlines(c.packed.run(), c.now)
}

func (p *packed) open(kind Kind, data []byte) {
	p.owned = false
	p.pending = false
	p.stored = len(data)
	p.size = max(len(data), packedHead)
	p.written = 0
	p.newest = 0
	p.index.covered = 0
	p.index.next = 0
	p.index.searches = 0

	if len(data) > 0 {
		p.data, p.flags, p.count = data, data[0], packedCount(data)
		return
	}
	p.data, p.flags, p.count = emptyPacked, 0, 0
	if kind == Set {
		p.flags = packedIntegers
	}
}

func (p *packed) run() []byte {
	if p.pending {
		p.own()
	}

	return p.data[packedHead:]
}

// splice replaces run[from:to] by ins, which changes the number of entries by delta.
func (p *packed) splice(from, to int, ins []byte, delta int) {
	if from < p.size-packedHead && to-from != len(ins) {
		p.index.abandon()
	}
	p.newest = 0
	p.count += delta
	p.size += len(ins) - (to - from)
	p.written += len(ins)

	from += packedHead
	to += packedHead
	if !p.owned && !p.pending && p.stored > 0 {
		p.pending = true
		p.from = from
		p.to = to
		p.ins = append(p.ins[:0], ins...)
		return
	}

	p.own()
	if from == len(p.buffer) {
		p.buffer = append(p.buffer, ins...)
	} else {
		p.buffer = slices.Replace(p.buffer, from, to, ins...)
	}
	p.data = p.buffer
}

// own copies a borrowed form to the buffer, with its pending change.
func (p *packed) own() {
	switch {
	case p.owned:
		return
	case p.pending:
		p.buffer = append(append(append(p.buffer[:0], p.data[:p.from]...), p.ins...), p.data[p.to:]...)
	default:
		p.buffer = append(p.buffer[:0], p.data...)
	}

	p.data = p.buffer
	p.owned = true
	p.pending = false
}

func (p *packed) putHead(head []byte) []byte {
	head[0] = p.flags
	binary.LittleEndian.PutUint16(head[1:], uint16(p.count))

	return head
}

// finish returns the packed form with all changes.
func (p *packed) finish() []byte {
	p.own()
	return p.putHead(p.data)
}

func (p *packed) save(home Home) error {
	edited := false
	if p.pending {
		edited = home.EditPacked(p.putHead(p.head[:]), p.from, p.to, p.ins)
	} else if p.stored > 0 {
		edited = home.EditPacked(nil, 0, p.stored, p.finish())
	}

	if edited {
		return nil
	}
	return home.StorePacked(p.finish())
}

// putPacked is put for the packed form. It reports false, without a change, if e does not fit.
func (c *Collection) putPacked(e *entry, from int) (Outcome, bool) {
	p := &c.packed
	run := p.run()
	found := from != notFound
	if !found {
		from, found = c.placeInPacked(run, e.name)
	}

	var old entry
	to := from
	delta := 1
	outcome := Added
	if found {
		to = c.shape.read(run, from, &old)
		delta = 0
		outcome = c.outcomeOf(&old, e)
	}
	if outcome == Same {
		return Same, true
	}
	if !c.staysPacked(delta, len(e.name)+len(e.value), to-from) {
		return outcome, false
	}

	c.replaces(&old, e)
	if e.deadline != 0 {
		p.flags |= packedTimed
	}
	if c.kind == SortedSet && !c.Prepared {
		c.sortIn(e, from, to)
	} else {
		p.splice(from, to, c.encode(e), delta)
	}

	return outcome, true
}

// placeInPacked returns where the entry of a name begins, or where a new one goes.
func (c *Collection) placeInPacked(run, name []byte) (at int, found bool) {
	p := &c.packed
	switch {
	case p.flags&packedIntegers == 0 && c.Prepared:
	case p.flags&packedIntegers == 0:
		if at := c.findPacked(run, name); at >= 0 {
			return at, true
		}
	case isInteger(name):
		return searchInteger(run, name)
	default:
		p.flags &^= packedIntegers
	}

	return len(run), false
}

// sortIn writes a member of a packed sorted set, whose old entry, if any, is run[from:to].
func (c *Collection) sortIn(e *entry, from, to int) {
	p := &c.packed
	run := p.run()
	place := probe{score: decodeScore(e.value), name: e.name}

	if from != to {
		from, to, ins := c.moved(run, from, to, place.searchBeside(run, from, to), e)
		p.index.abandon()
		p.splice(from, to, ins, 0)
		return
	}

	// The members of one command tend to come in order, so the search begins with the previous one.
	at, _ := place.search(run[p.newest:])
	if at > 0 {
		at += p.newest
	} else {
		at, _ = place.search(run[:p.newest])
	}

	p.splice(at, at, c.encode(e), 1)
	p.newest = at
}

// moved returns the one splice that removes the entry run[from:to] and inserts e at another place. The
// entries between the two are written along.
func (c *Collection) moved(run []byte, from, to, at int, e *entry) (begin, end int, ins []byte) {
	s := &c.scratch
	if at <= from {
		s.entry = append(c.encode(e), run[at:from]...)
	} else {
		s.entry = c.shape.encode(append(s.entry[:0], run[to:at]...), e)
	}

	return min(at, from), max(at, to), s.entry
}
