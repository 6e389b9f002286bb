package engine

import "encoding/binary"

// The record of a paged entry is an ordinary one whose value is the number of a binding, which
// names the body. So expiry, eviction, flushes and the index deal with one record, and the pages
// go when it does. The body's weight counts wherever a chain's would.

// bindingBytes is the length of the value of a paged record.
const bindingBytes = 4

// binding ties a body to one record.
type binding struct {
	body    *body  // nil: the number is free
	seg     uint32 // of the record; 0 until it is stored
	slot    uint16
	lasting bool
	class   int8 // of its key, if the shard has a classBook
}

// address names a binding.
type address struct {
	s  *shard
	id uint32
}

// pagedState is what a shard knows of bodies that have no record, or must not lose it.
type pagedState struct {
	growing  *body                // that the running write reserves memory for
	copied   *body                // from which it copies
	arriving map[string]*assembly // by slot and name: paged_parts.go
}

func (s *shard) bindingOf(r record) (id uint32) { return binary.LittleEndian.Uint32(s.value(r)) }

func (s *shard) bodyOf(r record) *body { return s.bindings[s.bindingOf(r)].body }

// sizeOfValue returns the bytes of a value, or of its pages.
func (s *shard) sizeOfValue(r record) int {
	if r.paged() {
		return s.bodyOf(r).size
	}
	if r.compressed() {
		_, size := s.originOf(r)
		return size
	}
	return r.vlen()
}

// chargeOf returns what an entry is charged.
func (s *shard) chargeOf(r record) int64 { return s.e.arena.chargeOf(r) + s.weightOf(r) }

// weightOf returns the weight of a record's body, 0 without one.
func (s *shard) weightOf(r record) int64 {
	if !r.paged() {
		return 0
	}
	return s.e.arena.weight(s.bodyOf(r))
}

// storeWith makes w the write of a record for a body, and calls store, which may or may not store
// it. The body survives whatever is evicted meanwhile. It may have another record, which has to go
// before its weight changes.
func (s *shard) storeWith(w *write, b *body, store func() error) error {
	id := uint32(len(s.bindings))
	if n := len(s.freeBindings) - 1; n >= 0 {
		id, s.freeBindings = s.freeBindings[n], s.freeBindings[:n]
	} else {
		s.bindings = append(s.bindings, binding{})
	}
	s.bindings[id] = binding{body: b}
	b.users++
	w.paged, w.value = true, binary.LittleEndian.AppendUint32(make([]byte, 0, bindingBytes), id)
	s.growing = b
	err := store()
	s.growing = nil
	if s.bindings[id].seg == 0 {
		s.unbind(id)
	} else {
		b.home = address{s, id}
	}
	return err
}

// retirePaged is retire for a paged record that goes for good.
func (s *shard) retirePaged(g *segment, r record) {
	id := s.bindingOf(r)
	s.retire(g, r, s.e.arena.sizeOf(r))
	s.unbind(id)
}

// unbind ends a binding whose record has gone.
func (s *shard) unbind(id uint32) {
	b := s.bindings[id].body
	s.bindings[id], s.freeBindings = binding{}, append(s.freeBindings, id)
	if b.home == (address{s, id}) {
		b.home = address{}
	}
	s.e.release(b)
}

// countTyped adds n, which is 1 or -1, to the counts of a record of g that is paged or no string.
func (s *shard) countTyped(g *segment, r record, size int, n int64) {
	weight := s.weightOf(r)
	if r.paged() {
		bound := &s.bindings[s.bindingOf(r)]
		bound.seg, bound.slot, bound.lasting = *s.e.arena.Owner(g.start), r.slot(), r.lasting()
		g.held += n * weight
		s.queues[g.queue].bytes += n * weight
	}
	if r.lasting() {
		g.lasting += uint32(n)
		s.lastingKeys += n
		s.addLasting(n * (int64(size) + weight))
	}
}

// reweigh adds to the weight that is counted for the record of a binding, if there is one.
func (at address) reweigh(delta int64) {
	s := at.s
	if s == nil || delta == 0 {
		return
	}
	bound := &s.bindings[at.id]
	g := &s.segs[bound.seg]
	g.held += delta
	s.queues[g.queue].bytes += delta
	s.chargeSlot(s.slot(bound.slot), delta)
	s.charge(bound.slot, classOfLane(g.lane), delta)
	if s.book != nil {
		s.bookBytes(bound.slot, int(bound.class), delta)
	}
	if bound.lasting {
		s.addLasting(delta)
	}
	s.modified()
}

// retained returns how many bytes nobody can evict until the running hold goes on: those of bodies
// that it writes or reads, or keeps for a rollback. A writer that waits for memory has to know,
// since it might wait for these.
func (s *shard) retained() (n int64) {
	a, undo := &s.e.arena, s.undo
	for _, b := range [...]*body{s.growing, s.copied} {
		if b != nil && b.home.s != s {
			n += a.weight(b)
		}
	}
	for i := 0; undo == nil && s.span != nil && i < len(s.span.held); i++ {
		undo = s.span.held[i].undo
	}
	if undo != nil {
		for _, b := range undo.bodies {
			if b.home.s == nil && b != s.growing && b != s.copied {
				n += a.weight(b)
			}
		}
	}
	if n > 0 || s.growing != nil {
		n += s.e.arenaOf(s)
	}
	return n
}
