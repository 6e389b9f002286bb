package engine

import (
	"bytes"
	"cmp"
	"fmt"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/invariant"
)

// DefaultMaxCollection is the default of Options.MaxCollection.
const DefaultMaxCollection = 64 << 20

// Pages gives access to a paged entry: one whose value is numbered pages of opaque bytes, each read
// and changed by itself. An empty page is the same as none. Numbers should be dense.
//
// Writes become one change of the key at Commit. When one fails, all since the last Commit have been
// taken back. A write that makes no page longer never fails. Between the first write and Commit the
// hold must change nothing else.
//
// Pages borrows its key, and is valid as long as a borrowed value is, except that its own writes
// leave it valid.
type Pages struct {
	t        *Txn
	b        *body
	key      []byte
	deadline int64
	db       DB
	typ      Type
	origin   origin // of its writes

	// at is where Find has met the record, or 0 once that may have moved; h is the hash of key then.
	at loc
	h  uint64

	growth int // of the value, for which Edit has found no room
}

// Find is Open, or without counts OpenToWrite, for a caller that needs no Item. It fills p for
// a key of any form, or none, and returns the value of one that is not paged.
func (t *Txn) Find(p *Pages, key []byte, counts bool) (value []byte, found bool) {
	t.turn(key)
	h := t.hash(key)
	l, r := t.liveAs(h, key)
	if t.s.uses != nil && l != 0 && r.compressed() {
		t.s.noteSearch(r, h)
		l = t.s.ifIntact(l, r)
	}
	if counts {
		t.count(key, l, r)
	}
	p.t, p.b, p.key, p.db, p.at, p.h = t, nil, key, t.db, l, h
	p.origin = byClient
	p.growth = 0
	if l == 0 {
		p.deadline, p.typ = 0, TypeString
		return nil, false
	}
	p.deadline, p.typ = t.s.deadline(r), r.typ()
	switch {
	case r.paged():
		p.b = t.s.bodyOf(r)
		return nil, true
	case invariant.Enabled:
		return t.lend(r).Value, true
	}
	value = t.s.value(r)
	if optimisticReads && len(value) > cacheLine { // a search reads line after line, and would wait for each
		prefetch(unsafe.Pointer(&value[cacheLine]), min(len(value)-cacheLine, maxReadAhead))
	}
	if optimisticReads && t.writing { // what Store has to count if the length changes
		prefetch(unsafe.Pointer(t.st), 1)
		prefetch(unsafe.Pointer(&t.s.segs[t.s.segOf(l)]), int(unsafe.Sizeof(segment{})))
	}
	return value, true
}

// Absent fills p as Find does for a key that is not there, but with a deadline.
func (t *Txn) Absent(p *Pages, key []byte, deadline int64) {
	t.turn(key)
	*p = Pages{t: t, key: key, db: t.db, deadline: deadline, origin: byClient}
}

// Paged reports whether the entry has pages.
func (p *Pages) Paged() bool { return p.b != nil }

// Type returns that of the entry.
func (p *Pages) Type() Type { return p.typ }

// Deadline returns that of the entry.
func (p *Pages) Deadline() int64 { return p.deadline }

// Store is Txn.Put for the key that Find was given, which keeps its deadline.
func (p *Pages) Store(typ Type, value []byte) error {
	t := p.t
	if p.at == 0 || t.db != p.db || len(value) > maxInlineBytes {
		if err := t.s.e.checkSizes(p.key, typ, value); err != nil {
			return err
		}
		return t.putAnySize(p.origin, p.key, typ, value, p.deadline)
	}
	t.turn(p.key)
	var w write
	w.key, w.value, w.deadline, w.now, w.slot = p.key, value, p.deadline, t.now, t.slot
	w.db, w.tag, w.typ, w.h, w.known = t.db, t.tag, typ, p.h, p.at
	p.at = 0
	w.origin = p.origin
	w.basis = t.basis
	err := t.s.put(&w)
	if err == nil && p.growth > 0 {
		t.s.leaveSlack(&w, p.growth)
	}
	t.mutated()
	return err
}

// Open is Get that returns the pages of an item that is Paged, and no Value for it.
func (t *Txn) Open(key []byte) (Item, Pages, bool) {
	r, ok := t.read(key)
	if !ok {
		return Item{}, Pages{}, false
	}
	return t.lend(r), t.pagesOf(key, r), true
}

// OpenToWrite is to Peek what Open is to Get.
func (t *Txn) OpenToWrite(key []byte) (Item, Pages, bool) {
	l, r := t.readable(key)
	if l == 0 {
		return Item{}, Pages{}, false
	}
	return t.lend(r), t.pagesOf(key, r), true
}

func (t *Txn) pagesOf(key []byte, r record) Pages {
	if !r.paged() {
		return Pages{}
	}
	return Pages{t: t, b: t.s.bodyOf(r), key: key, deadline: t.s.deadline(r), db: t.db, typ: r.typ(), origin: byClient}
}

// Create begins a paged value. At Commit it replaces whatever key has.
func (t *Txn) Create(key []byte, typ Type, deadline int64) Pages {
	t.turn(key)
	return Pages{t: t, b: newDraft(), key: key, deadline: deadline, db: t.db, typ: typ, origin: byClient}
}

// Create is Txn.Create for the key of p, which keeps its deadline.
func (p *Pages) Create(typ Type) {
	by := p.origin
	*p = p.t.Create(p.key, typ, p.deadline)
	p.origin = by
}

// Page returns a page. It is borrowed until the next write, and must not be changed.
func (p *Pages) Page(n uint32) []byte { return p.t.s.e.arena.pageOf(p.b, n) }

// Prefetch starts loading a page that was returned, of which the reader will need any few lines.
func (p *Pages) Prefetch(page []byte) {
	if optimisticReads && len(page) > 0 {
		prefetch(unsafe.Pointer(&page[len(page)-1]), 1) // a directory there is read first
		prefetch(unsafe.Pointer(&page[0]), min(len(page), 2*maxReadAhead))
	}
}

// PageSize returns the length of a page that exists.
func (p *Pages) PageSize(n uint32) int { return int(p.b.refs[n].size) }

// AppendPage appends a page that exists. A long one, which Page may have to put together first, is
// copied only once.
func (p *Pages) AppendPage(dst []byte, n uint32) []byte {
	if ref := &p.b.refs[n]; ref.isChain() {
		return p.t.s.e.arena.appendChain(dst, ref.at, 0, int(ref.size))
	}
	return append(dst, p.Page(n)...)
}

// Count returns a number that those of all pages are below.
func (p *Pages) Count() uint32 { return uint32(len(p.b.refs)) }

// Size returns the bytes of all pages.
func (p *Pages) Size() int { return p.b.size }

// Put is Splice for a whole page.
func (p *Pages) Put(n uint32, data []byte) error {
	had := 0
	if n < p.Count() {
		had = int(p.b.refs[n].size)
	}
	return p.Splice(n, 0, had, data)
}

// Splice replaces del bytes at off of page n by ins, which may be borrowed from this hold.
//
// Errors: errs.ErrTooLarge when the pages would exceed MaxCollection; errs.ErrNoMemory when they
// would take more than half of the memory, or the policy makes no room.
func (p *Pages) Splice(n uint32, off, del int, ins []byte) error {
	t := p.t
	if t.editing != p.b {
		if err := p.begin(); err != nil {
			return err
		}
	}
	if t.s.e.spliceInCell(p.b, n, off, del, ins) {
		t.mutated()
		return nil
	}
	p.at = 0
	var err error
	if size, limit := p.b.size+len(ins)-del, t.s.e.MaxCollection(); len(ins) > del && size > limit {
		err = aboveMaxCollection(size, limit)
	} else {
		t.turn(p.key)
		w := pageWriter{t.s, p.b, ordinaryWrite, t.slot, p.db, p.key}
		err = w.splice(n, off, del, ins)
	}
	t.mutated()
	if err != nil {
		p.Abort()
	}
	return err
}

// begin makes the body the one that the hold writes. It now outlives its record.
func (p *Pages) begin() error {
	t := p.t
	t.check()
	if t.editing == p.b {
		return nil
	}
	t.abortEdit()
	if p.b.freed {
		return errs.ErrNotFound
	}
	p.b.users++
	t.editing, t.special = p.b, true
	if p.b.journal == nil {
		p.b.journal = t.takeJournal()
	}
	return nil
}

// Abort takes back the writes since the last Commit. Unlock does that too.
func (p *Pages) Abort() {
	if p.b != nil && p.t.editing == p.b {
		p.t.abortEdit()
	}
}

func (t *Txn) abortEdit() {
	b := t.editing
	if b == nil {
		return
	}
	e := t.s.e
	if b.journal != nil {
		e.revert(b, b.journal.committed)
	}
	e.closeJournal(b)
	t.editing = nil
	e.release(b)
}

// Commit reports the writes as one change of the key, and counts an access. It can fail only after
// Create, as Txn.Put does.
func (p *Pages) Commit() error {
	t, b := p.t, p.b
	if t.editing != b && b.home.s != nil {
		return nil
	}
	if err := p.begin(); err != nil {
		return err
	}
	t.editing, b.source, b.draft = nil, Cursor{}, false
	e, db := t.s.e, t.db
	if b.keeper == nil {
		t.keepJournal(e.endJournal(b))
	} else {
		e.closeJournal(b)
	}
	if db != p.db {
		t.Select(p.db)
	}
	var err error
	if b.home.s == nil {
		err = t.putPaged(p.origin, p.key, p.typ, b, p.deadline)
	} else {
		p.report()
	}
	if db != p.db {
		t.Select(db)
	}
	e.release(b)
	return err
}

// report is the part of Commit for an entry that has its record.
func (p *Pages) report() {
	t := p.t
	t.turn(p.key)
	if p.at == 0 {
		p.h = t.hash(p.key)
	}
	var m mutation
	m.key, m.h, m.now, m.slot, m.db, m.tag = p.key, p.h, t.now, t.slot, t.db, t.tag
	m.origin, m.event, m.typ, m.paged, m.known = p.origin, EventWrite, p.typ, true, p.at
	s := t.s
	l, r := s.before(&m)
	if l == 0 {
		s.after(&m, absent)
		return
	}
	r.hit(s.e.tick())
	s.sets++
	m.deadline, m.written = s.deadline(r), true
	m.basis = t.basis
	s.after(&m, updated)
}

// putPaged is Put for a body that the caller uses.
func (t *Txn) putPaged(by origin, key []byte, typ Type, b *body, deadline int64) error {
	if err := t.s.e.checkSizes(key, typ, nil); err != nil {
		return err
	}
	w := write{mutation: t.mutation(by, EventWrite, key)}
	w.typ, w.deadline = typ, deadline
	w.basis = t.basis
	defer t.mutated()
	return t.s.storeWith(&w, b, func() error { return t.s.put(&w) })
}

// MoveTo gives the entry another key, in place of what that has. It copies no page. After an error,
// which is one of Txn.Put, nothing has changed.
func (p *Pages) MoveTo(db DB, key []byte) error {
	t, b := p.t, p.b
	if b.freed {
		return errs.ErrNotFound
	}
	if db == p.db && bytes.Equal(key, p.key) {
		return nil
	}
	b.users++
	defer t.s.e.release(b)
	defer t.Select(t.db)
	t.Select(db)
	if err := t.putPaged(p.origin, key, p.typ, b, p.deadline); err != nil {
		return err
	}
	t.Select(p.db)
	t.Delete(p.key)
	return nil
}

// CopyTo stores a copy of the entry under another key, in place of what that has. The errors are
// those of Splice.
func (p *Pages) CopyTo(db DB, key []byte) error {
	t, b := p.t, p.b
	if b.freed {
		return errs.ErrNotFound
	}
	if err := t.s.e.AdmitPages(b.size, t.s.e.weightOfCopy(b), 0); err != nil {
		return err
	}
	b.users++
	defer t.s.e.release(b)
	t.turn(key)
	s := t.s
	s.copied = b
	defer func() { s.copied = nil }()
	to := Pages{t: t, b: newDraft(), key: key, deadline: p.deadline, db: db, typ: p.typ, origin: p.origin}
	for n := range p.Count() {
		if err := to.Put(n, p.Page(n)); err != nil {
			return err
		}
	}
	return to.Commit()
}

func aboveMaxCollection(size, limit int) error {
	return fmt.Errorf("collection would have %d bytes, limit %d; split it or raise max-collection: %w", size, limit, errs.ErrTooLarge)
}

// PageWeight returns the memory that a page of n bytes takes.
func (e *Engine) PageWeight(n int) int {
	a := &e.arena
	w := a.storageFor(n)
	if w.isChain() {
		return a.blocksOf(w)*a.BlockBytes + pageRefBytes
	}

	return a.BlockBytes/int(cellsPerBlock[w.slab]) + pageRefBytes
}

// LeastWeight returns the least memory that pages take which have so many bytes together.
func (e *Engine) LeastWeight(pages, bytes int) int { return bytes + pages*pageRefBytes }

// weightOfCopy returns the least memory that a copy of b takes. Its pages get the smallest cells.
func (e *Engine) weightOfCopy(b *body) (weight int) {
	for i := range b.refs {
		if size := b.refs[i].size; size > 0 {
			weight += e.PageWeight(int(size))
		}
	}
	return weight
}

// AdmitPages returns the error that Splice is certain to end with while it builds pages, so that
// nothing is evicted for them first. All arguments are lower bounds. outside is what BookOutside
// will have taken from the entries by then.
func (e *Engine) AdmitPages(size, weight, outside int) error {
	if limit := e.MaxCollection(); size > limit {
		return aboveMaxCollection(size, limit)
	}

	limit := e.limit.Load()
	left := limit - min(int64(outside), limit/outsideShare)
	return checkShare(int64(weight), min(left, e.allowed()))
}

// MaxCollection returns the limit of the pages of one entry, in bytes.
func (e *Engine) MaxCollection() int { return int(e.maxCollection.Load()) }

// SetMaxCollection changes it; 0 is the default. Entries above it stay, and cannot grow.
func (e *Engine) SetMaxCollection(n int) {
	e.maxCollection.Store(int64(cmp.Or(n, DefaultMaxCollection)))
}
