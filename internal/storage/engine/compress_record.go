package engine

import (
	"encoding/binary"
	"unsafe"
)

// The value of a compressed record is
//
//	type << typeShift, 1 byte | number of the dictionary, 1 byte | original length, uvarint | the codec's bytes
//
// A record in a segment says so by typeCompressed in its extension, and record.typ then looks into the
// value. A large record has no room to gain an extension in its place. It keeps its type, and sets
// a bit of the length that its header does not use.
const (
	typeCompressed  = MaxTypes - 1
	compressedBits  = typeCompressed << typeShift // of an extension
	compressedChain = largeBit | 1                // of word 0

	dictionaryAt = 1
	lengthAt     = 2
	maxPreamble  = lengthAt + 3 // for maxCompressed
)

func (r record) compressed() bool {
	return r.lo&compressedChain == compressedChain || (r.extended() && *(*byte)(unsafe.Add(r.p, headBytes))&compressedBits == compressedBits)
}

// markCompressed marks a record, which is large or extended.
func markCompressed(p unsafe.Pointer) {
	if lo := read32(p); lo&largeBit != 0 {
		write32(p, lo|compressedChain)
		return
	}

	*(*byte)(unsafe.Add(p, headBytes)) |= compressedBits
}

// plainHead is record.head for the entry as it was before it was compressed.
func (r record) plainHead() int {
	if r.tag() == 0 && r.typ() == TypeString {
		return headBytes
	}

	return headBytes + extBytes
}

// parseCompressed divides the value of a compressed record. The size is 0 if that is malformed.
func parseCompressed(stored []byte) (id uint8, size int, packed []byte) {
	if len(stored) <= lengthAt {
		return 0, 0, nil
	}

	length, n := binary.Uvarint(stored[lengthAt:])
	if n <= 0 || length > maxCompressed || stored[dictionaryAt] >= maxDictionaries {
		return 0, 0, nil
	}

	return stored[dictionaryAt], int(length), stored[lengthAt+n:]
}

// appendStored appends the first n bytes of a value as the record has them.
func (rs *records) appendStored(dst []byte, r record, n int) []byte {
	if r.large() {
		return rs.e.arena.appendChain(dst, r.chain(), r.klen(), n)
	}

	return append(dst, view(r.p, r.body()+r.klen(), n)...)
}

// originOf returns the number of a compressed record's dictionary, and the length of its original value.
func (rs *records) originOf(r record) (id uint8, size int) {
	var prefix [maxPreamble]byte
	id, size, _ = parseCompressed(rs.appendStored(prefix[:0], r, min(maxPreamble, r.vlen())))
	return id, size
}

// dictionaryOf returns that of a compressed record, or nil if it is missing.
func (rs *records) dictionaryOf(r record) *dictionary {
	id, _ := rs.originOf(r)
	return rs.e.compression.dictionary(id)
}

// plainChargeOf returns what an entry would be charged if it were not compressed. Users see only this,
// because the stored size would tell them how much a value resembles those of others.
func (s *shard) plainChargeOf(r record) int64 {
	if !r.compressed() {
		return s.chargeOf(r)
	}

	return s.e.arena.charge(r.plainHead()+formBytes[r.form()], r.klen(), s.sizeOfValue(r))
}

// countCompressed adds n, which is 1 or -1, to the counts of a compressed record's dictionary.
func (s *shard) countCompressed(r record, n int64) {
	if s.uses == nil {
		s.uses = new(dictionaryUses)
	}

	id, size := s.originOf(r)
	s.uses[id].add(dictionaryUse{n, n * int64(size), n * int64(r.vlen())})
}

// shrink gives a record a compressed value in its place, if that fits, and tells nobody. So it keeps
// its deadline, its heat and its turn to be evicted. stored must not lie in the arena.
func (s *shard) shrink(l loc, r record, stored []byte) bool {
	a := &s.e.arena
	had := a.sizeOf(r)
	size := a.Pad(headBytes + extBytes + formBytes[r.form()] + r.klen() + len(stored))
	fits := size <= had
	if r.large() {
		size = had
		fits = a.chainBlocks(r.klen()+len(stored)) <= a.chainLen(r.chain())
	}
	if !fits {
		return false
	}

	g := &s.segs[s.segOf(l)]
	charged := a.chargeOf(r)
	if r.compressed() {
		s.countCompressed(r, -1)
	}
	if r.large() {
		s.shrinkChain(g, r, stored)
	} else {
		shrinkInline(r, stored)
	}
	markCompressed(r.p)
	r = a.record(l)
	s.countCompressed(r, 1)

	if gap := had - size; gap > 0 {
		a.markDead(unsafe.Add(r.p, size), gap)
	}
	s.countResize(g, r, size-had, a.chargeOf(r)-charged)
	return true
}

// shrinkInline writes the value, and first moves deadline and key back if the record has no extension.
func shrinkInline(r record, stored []byte) {
	form := r.form()
	between := formBytes[form] + r.klen()
	if !r.extended() {
		copy(view(r.p, headBytes+extBytes, between), view(r.p, headBytes, between))
		binary.LittleEndian.PutUint16(view(r.p, headBytes, extBytes), uint16(form))
	}

	copy(view(r.p, headBytes+extBytes+between, len(stored)), stored)
	write32(r.p, r.lo&^vlenMask|formMask|uint32(len(stored)))
}

// shrinkChain exchanges the chain for one that is no longer. The old one's bytes count as used
// meanwhile, so the new one needs no reservation.
func (s *shard) shrinkChain(g *segment, r record, stored []byte) {
	a := &s.e.arena
	key := s.copyForHold(s.key(r))
	blocks := a.chainBlocks(len(key) + len(stored))
	freed := int64(a.putChain(r.chain())-blocks) << a.BlockShift

	chain := a.takeChain(blocks)
	a.writeChain(chain, key, stored)
	write32(unsafe.Add(r.p, r.body()), uint32(len(stored)))
	write32(unsafe.Add(r.p, r.body()+4), chain)

	s.countChain(g, r, -freed)
	s.e.used.Add(-freed)
}

// sampleResize tells the models of the miss-ratio curve that an entry has another charge.
func (s *shard) sampleResize(h uint64, l loc) {
	c := &s.e.curve
	if h >= c.writesBelow.Load() {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if c.sample == nil {
		return
	}
	c.sample.Resize(h, uint32(s.chargeOf(s.e.arena.record(l))))
}
