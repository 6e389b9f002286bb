package engine

import "unsafe"

// A packed collection is an ordinary record. Storing it anew for each change would copy all of it, and
// leave as much for compaction. So it is edited where it lies. It grows into the dead bytes behind it:
// those that it has left by shrinking, or that were put there when it last had to move. They stay
// ordinary dead bytes, which compaction takes when memory is needed.

// slackShare is the part of its size, as a divisor, that is left behind a record which has grown.
const slackShare = 16

// EditsInPlace reports whether a change of the packed value is likely to cost only the bytes that it
// moves. A replica is sent the whole value, and an undo log copies it.
func (p *Pages) EditsInPlace() bool {
	p.t.turn(p.key)
	s := p.t.s

	return s.e.routes.Load() == nil && s.undo == nil && !s.needsWholeValue(0)
}

// Edit changes the packed value that Find has returned: head overwrites its first bytes, and ins
// replaces the bytes [from, to). Neither may be borrowed from the hold. If Edit reports false,
// nothing has happened, and the caller has to Store the whole value.
func (p *Pages) Edit(head []byte, from, to int, ins []byte) bool {
	t := p.t
	t.turn(p.key)
	s := t.s
	if p.at == 0 || t.db != p.db || s.needsWholeValue(0) || s.withholding.Load() != 0 {
		return false
	}

	r := s.e.arena.record(p.at)
	if r.large() || r.compressed() {
		return false
	}

	had := r.vlen()
	size := had + len(ins) - (to - from)
	if size != had && !s.resize(p.at, r, size) {
		p.growth = size - had
		return false
	}

	value := view(r.p, r.body()+r.klen(), max(had, size))
	if size != had {
		copy(value[from+len(ins):], value[to:had])
	}
	copy(value[from:], ins)
	copy(value, head)
	if size < had {
		s.markRest(r, size)
	}

	p.report()
	t.mutated()
	return true
}

// resize gives a record that is not large another length of its value, if there is room behind it.
// After shrinking it, the caller moves the bytes and calls markRest.
func (s *shard) resize(l loc, r record, vlen int) bool {
	a := &s.e.arena
	id := s.segOf(l)
	had := a.sizeOf(r)
	more := a.Pad(r.body()+r.klen()+vlen) - had
	if more > 0 && (had+more > min(maxInlineBytes, 1<<a.ChunkShift/4) || !s.takeBehind(id, l, had, more)) {
		return false
	}
	write32(r.p, r.lo&^vlenMask|uint32(vlen))

	s.countResize(&s.segs[id], r, more, int64(more))
	return true
}

// countResize counts a record of g that has taken more dead bytes, or left some, and the change of its charge.
func (s *shard) countResize(g *segment, r record, more int, charge int64) {
	g.live += uint32(more)
	s.live += int64(more)
	s.dead -= int64(more)
	if r.lasting() {
		s.addLasting(int64(more))
	}
	s.chargeSlot(s.slot(r.slot()), charge)
	s.chargeKey(r, charge, false)
	s.charge(r.slot(), classOfLane(g.lane), charge)
	s.modified()
}

// markRest marks as dead what a record, as it was before resize, has beyond a value of vlen bytes.
func (rs *records) markRest(r record, vlen int) {
	a := &rs.e.arena
	size := a.Pad(r.body() + r.klen() + vlen)
	if rest := a.sizeOf(r) - size; rest > 0 {
		a.markDead(unsafe.Add(r.p, size), rest)
	}
}

// isWalked tells whether a walk that goes on in a later hold has stopped in a segment, perhaps at a dead record.
func (s *shard) isWalked(id uint32) bool {
	return id == s.compacting.seg || id == s.compacting.from || id == s.evicting.seg || id == s.walkSeg || id == s.compressing.seg
}

// takeBehind reports whether more bytes are dead or unused behind the record of a size at l, in
// segment id. If so they all count as dead, and the caller must make them part of the record.
func (s *shard) takeBehind(id uint32, l loc, size, more int) bool {
	if s.isWalked(id) {
		return false
	}

	// Free room belongs to the overdraft while that is in use: compress_write.go.
	// The same holds for the reserve for TTLs.
	if (s.e.overdraft() > 0 && s.e.used.Load() > s.e.ceiling.Load()) || s.owesReserve() {
		return false
	}

	a := &s.e.arena
	g := &s.segs[id]
	end := uint32(l-a.LocOf(g.start, 0))<<a.Unit + uint32(size)
	wanted := end + uint32(more)
	for end < min(wanted, g.size) {
		dead := a.deadBytes(a.LocOf(g.start, end))
		if dead == 0 {
			return false
		}
		end += dead
	}

	switch {
	case wanted > g.blocks<<a.BlockShift:
		return false
	case wanted > end:
		s.dead += int64(wanted - end)
		g.size = wanted
	case wanted < end:
		a.markDead(a.At(a.LocOf(g.start, wanted), 4), int(end-wanted))
	}

	return true
}

// leaveSlack puts dead bytes behind the record that w has just appended, for further steps of growth.
// It leaves none where they could make another write fail, or the record may have been compressed.
func (s *shard) leaveSlack(w *write, growth int) {
	a := &s.e.arena
	slack := a.Pad(w.size / slackShare / growth * growth)
	if slack == 0 || w.large || s.e.Compressing() || !s.e.policy.Load().evicts || !s.hasSpace(w.queue, w.lane, slack) {
		return
	}

	a.markDead(a.At(s.push(w.queue, w.lane, slack), slack), slack)
	s.dead += int64(slack)
}
