package engine

import (
	"encoding/binary"
	"errors"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// A paged entry travels in parts.
//
// Goal: neither side holds a lock or a buffer for the whole entry, a replica is sent only what has
// changed, and nobody ever sees pages of different moments side by side.
//
// Each change of a page gives it the body's next version, and makes it the newest in a list. A part
// has the pages after one version, the oldest first. So whoever has applied all parts up to the
// newest version has exactly the sender's pages of that moment, however they changed between two
// parts. Until then the receiver keeps them as an assembly, which has no record.
//
// A part is a head and pages, all numbers as uvarints. Parts are sent, so this must not change:
//
//	head: id of the body | version before | version after | page of that version | bytes of the body | 1 if last, 2 for patches
//	page: number | length | bytes

const (
	// PartBytes is how long a part should be. A longer page is a part by itself.
	PartBytes = 256 << 10
	// assemblyTimeout is how long an assembly waits for its next part, in ms.
	assemblyTimeout = 30_000
)

// ErrPartGap says that a part does not follow what is here of its entry.
var ErrPartGap = errors.New("the earlier parts of the collection are missing")

var errPart = errors.New("malformed part of a collection")

// versions orders the pages of a body by their last change.
type versions struct {
	id             uint64 // tells bodies apart, on all nodes; never 0
	version        uint64
	oldest, newest uint32 // page numbers plus one
	source         Cursor // of the last part that was applied; zero once a client has written
	redated        int    // bytes by which a Redate has made page 0 longer than at the source
}

// Cursor says how much of a paged entry somebody has. The zero value stands for nothing.
type Cursor struct {
	ID, Version uint64
	Page        uint64 // that had this version; it only saves a search
}

// changed makes page n the newest.
func (b *body) changed(n uint32) {
	p := &b.refs[n]
	if b.newest != n+1 {
		if p.version != 0 {
			b.refs[p.newer-1].older = p.older
			*b.linkAfter(p.older) = p.newer
		}
		*b.linkAfter(b.newest) = n + 1
		p.older, p.newer, b.newest = b.newest, 0, n+1
	}
	b.version++
	p.version = b.version
}

// linkAfter returns the link to what follows a page number plus one.
func (b *body) linkAfter(link uint32) *uint32 {
	if link == 0 {
		return &b.oldest
	}
	return &b.refs[link-1].newer
}

// firstAfter returns the oldest page that has changed after c, plus one.
func (b *body) firstAfter(c Cursor) uint32 {
	if c.Version == 0 {
		return b.oldest
	}
	if c.Page < uint64(len(b.refs)) && b.refs[c.Page].version == c.Version {
		return b.refs[c.Page].newer
	}
	link := b.newest
	for link != 0 && b.refs[link-1].version > c.Version {
		link = b.refs[link-1].older
	}
	return *b.linkAfter(link)
}

// partHead is the beginning of a part.
type partHead struct {
	before uint64 // version
	after  Cursor
	size   uint64
	last   bool

	patches bool // in place of pages, and then it is the last: string_patches.go
}

func (h partHead) append(dst []byte) []byte {
	last := uint64(0)
	if h.last {
		last = 1
	}
	if h.patches {
		last = 2
	}
	for _, n := range [...]uint64{h.after.ID, h.before, h.after.Version, h.after.Page, h.size, last} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func appendPartPage(dst []byte, n uint32, page []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(n)), uint64(len(page)))
	return append(dst, page...)
}

// parsePart returns the head of a part, and a reader of its pages.
func parsePart(part []byte) (h partHead, pages *metaReader) {
	const all = 1<<63 - 1
	r := &metaReader{b: part}
	h.after.ID, h.before, h.after.Version = r.num(1<<64-1), r.num(all), r.num(all)
	h.after.Page, h.size = r.num(maxPages), r.num(MaxBytesLimit)
	last := r.num(2)
	h.last = last > 0
	h.patches = last == 2
	r.check(h.after.ID != 0 && h.before <= h.after.Version, "its versions are out of order")
	return h, r
}

// Part is some pages of a paged entry.
type Part struct {
	Bytes []byte
	Next  Cursor // what its receiver has afterwards
	Last  bool   // that is all
}

// Part returns a copy of the pages of key that somebody with the cursor lacks, about most bytes of
// them. With the cursor of another entry it begins anew. It returns false unless key is paged.
func (t *Txn) Part(key []byte, have Cursor, most int) (Part, bool) {
	l, r := t.live(key)
	if l == 0 || !r.paged() {
		return Part{}, false
	}
	a, b := &t.s.e.arena, t.s.bodyOf(r)
	if have.ID != b.id || have.Version > b.version {
		have = Cursor{ID: b.id}
	}
	h := partHead{before: have.Version, after: have, size: uint64(b.size)}
	first, size := b.firstAfter(have), 0
	end := first
	for ; end != 0; end = b.refs[end-1].newer {
		p := &b.refs[end-1]
		if end != first && size+int(p.size) > most {
			break
		}
		size += int(p.size) + 2*binary.MaxVarintLen32
		h.after.Version, h.after.Page = p.version, uint64(end-1)
	}
	h.last = end == 0
	part := h.append(make([]byte, 0, size+6*binary.MaxVarintLen64))
	for link := first; link != end; link = b.refs[link-1].newer {
		part = appendPartPage(part, link-1, a.pageOf(b, link-1))
	}
	return Part{part, h.after, h.last}, true
}

// assembly is a body of which parts are still to come.
type assembly struct {
	body *body
	at   int64 // when the last one came
}

func assemblyName(slot uint16, db DB, key []byte) string {
	return string(dbkey.Append(binary.BigEndian.AppendUint16(nil, slot), db, key))
}

// takeAssembly returns the assembly of a name, or nil. The caller becomes its user.
func (s *shard) takeAssembly(name string) *body {
	was := s.arriving[name]
	if was == nil {
		return nil
	}
	delete(s.arriving, name)
	s.e.assemblies.Add(-1)
	return was.body
}

// keepAssembly makes an assembly of a body without a record, and takes over the caller's use.
func (s *shard) keepAssembly(name string, b *body) {
	if s.arriving == nil {
		s.arriving = map[string]*assembly{}
	}
	s.arriving[name] = &assembly{b, s.e.now()}
	s.e.assemblies.Add(1)
	s.e.markDirty()
}

// dropAssembly forgets what has arrived of a key.
func (s *shard) dropAssembly(m *mutation) {
	if b := s.takeAssembly(assemblyName(m.slot, m.db, m.key)); b != nil {
		s.e.release(b)
	}
}

// dropAssemblies forgets those whose last part came before a time, and reports whether there were any.
func (s *shard) dropAssemblies(before int64) (any bool) {
	for name, was := range s.arriving {
		if was.at < before {
			s.e.release(s.takeAssembly(name))
			any = true
		}
	}
	return any
}

// dropAssemblies is that of each shard. No shard lock may be held.
func (e *Engine) dropAssemblies(before int64) {
	for i := 0; i < len(e.shards) && e.assemblies.Load() > 0; i++ {
		s := &e.shards[i]
		s.mu.Lock()
		s.dropAssemblies(before)
		s.unlock()
	}
	if e.assemblies.Load() > 0 {
		e.markDirty() // the sweeper has to come by again
	}
}

// evictAssemblies is the last resort of a writer: they belong to no segment.
func (s *shard) evictAssemblies() {
	s.dropAssemblies(maxTime)
	for i := 0; i < len(s.e.shards) && s.e.assemblies.Load() > 0; i++ {
		if o := &s.e.shards[i]; o != s {
			s.borrow(o, func() { o.dropAssemblies(maxTime) })
		}
	}
}

// applyPart writes the pages of a part, for the key of m. After an error some of them are written.
func (s *shard) applyPart(m *mutation, b *body, h partHead, pages *metaReader, redate Redate) error {
	defer s.e.settle(b)
	if err := s.e.checkWeight(int64(h.size)); err != nil && h.before == 0 {
		return err // before anything is evicted for it
	}
	w := pageWriter{s, b, m.kind, m.slot, m.db, m.key}
	if h.patches {
		if err := w.applyPatches(pages); err != nil {
			return err
		}
	}
	for len(pages.b) > 0 {
		n, page, had := uint32(pages.num(maxPages-1)), pages.text(maxValueLimit), 0
		if int(n) < len(b.refs) {
			had = int(b.refs[n].size)
		}
		if n == 0 {
			sent := len(page)
			if redate != nil {
				page = redate(page, true)
			}
			b.redated = len(page) - sent
		}
		if err := w.splice(n, 0, had, page); err != nil {
			return err
		}
	}
	if pages.err != nil || h.last && uint64(b.size-b.redated) != h.size {
		return errPart
	}
	b.source = h.after
	return nil
}

// storePart is store for an arrival whose value is a part. It reports false while others are to come.
// A part that does not follow the last one is ignored, since two callers may bring the same entry.
func (s *shard) storePart(w *write, redate Redate) (stored bool, err error) {
	h, pages := parsePart(w.value)
	if pages.err != nil {
		return false, errPart
	}
	name := assemblyName(w.slot, w.db, w.key)
	b := s.takeAssembly(name)
	if b == nil || b.source.ID != h.after.ID {
		if b != nil {
			s.e.release(b)
		}
		if h.before != 0 {
			return false, ErrPartGap
		}
		b = newBody()
		b.users, b.source = 1, Cursor{ID: h.after.ID}
	}
	have := b.source
	follows := have.Version == h.before
	if follows {
		err = s.applyPart(&w.mutation, b, h, pages, redate)
	}
	if follows && err == nil && h.last {
		old, _ := s.find(w.slot, w.tag, w.h, w.key)
		err = s.storeWith(w, b, func() error { return s.store(w, old) })
		stored = err == nil
	}
	switch {
	case errors.Is(err, errNoneUnused): // the same part comes again
		b.source = have
		s.keepAssembly(name, b)
	case stored || err != nil:
		s.e.release(b)
	default:
		s.keepAssembly(name, b)
	}
	return stored, err
}

// Assembled returns how much has arrived of an entry that AddToWindow has called Incomplete.
func (e *Engine) Assembled(slot uint16, db DB, key []byte) Cursor {
	s, _ := e.hold(slot)
	defer s.unlock()
	if was := s.arriving[assemblyName(slot&(Slots-1), db, key)]; was != nil {
		return was.body.source
	}
	return Cursor{}
}

// DropAssembly forgets what has arrived of such an entry.
func (e *Engine) DropAssembly(slot uint16, db DB, key []byte) {
	s, _ := e.hold(slot)
	defer s.unlock()
	s.dropAssembly(&mutation{slot: slot & (Slots - 1), db: db, key: key})
}

// SetReplicaPart is SetReplica for a part. The key is absent from a part that is not the last until
// the last, and after an error. One more error is ErrPartGap.
func (t *Txn) SetReplicaPart(key []byte, typ Type, part []byte, deadline int64, redate Redate) error {
	m := t.mutation(byNode, EventInvalidate, key)
	s, name := t.s, assemblyName(m.slot, m.db, key)
	b, err := t.applyReplicaPart(&m, name, part, redate)
	if b == nil {
		t.Invalidate(key)
		return err
	}
	defer s.e.release(b)
	w, err := t.copyOf(key, typ, nil, deadline)
	if err == nil {
		err = s.storeWith(&w, b, func() error { return t.setReplica(&w) })
	}
	if err != nil {
		t.Invalidate(key)
	}
	return err
}

// applyReplicaPart returns the body if it is complete. The caller becomes its user.
func (t *Txn) applyReplicaPart(m *mutation, name string, part []byte, redate Redate) (*body, error) {
	s := t.s
	h, pages := parsePart(part)
	b := s.takeAssembly(name)
	if successor := s.takeSuccessor(m, h); successor != nil {
		if b != nil {
			s.e.release(b)
		}
		b = successor
	}
	if l, r := s.before(m); b == nil && l != 0 && r.paged() {
		b = s.bodyOf(r)
		b.users++
	}
	follows := b != nil && b.source.ID == h.after.ID && b.source.Version == h.before
	if !follows || !h.last {
		t.Invalidate(m.key)
	}
	if !follows {
		if b != nil {
			s.e.release(b)
		}
		b = newBody()
		b.users = 1
	}
	var err error
	switch {
	case pages.err != nil:
		err = errPart
	case !t.st.takesCopies():
		err = errs.ErrNotServing
	case !follows && h.before != 0:
		err = ErrPartGap
	default:
		m.kind = replicaWrite
		err = s.applyPart(m, b, h, pages, redate)
	}
	switch {
	case err != nil:
		s.e.release(b)
	case !h.last:
		s.keepAssembly(name, b)
	default:
		return b, nil
	}
	return nil, err
}
