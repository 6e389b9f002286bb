package engine

import (
	"bytes"
	"runtime"
	"slices"
	"sync/atomic"
)

// decodeSlack is the room behind a value with which a codec may copy whole words.
const decodeSlack = 64

// compressState is what a shard has for compression beside its records.
type compressState struct {
	allExamined   atomic.Bool // the compressor has found no segment to look at, and none was added since
	anyPassedOver atomic.Bool // some segment may be passedOver
	removing      bool        // the running write is a Pages.StoreAfterRemoval

	// holdBytes has the decoded values that the running hold has borrowed; nil if there is none. The
	// last of them is remembered, since a command often asks for one value several times.
	holdBytes             *batch
	lastStored, lastValue []byte

	partUses      *partUses // nil until the first
	lookAgainAt   int64     // when values that were passed over for those may be compressed; 0: there are none
	countedSaving int64     // its part of compression.saved
}

// roomForHold returns an empty slice with room for n bytes that stay until the hold ends. A full buffer
// is left to the garbage collector, so a long hold keeps only the values that it still uses.
func (s *shard) roomForHold(n int) []byte {
	if s.holdBytes == nil {
		s.holdBytes = s.e.newBatch()
		s.lending = true
	}

	b := s.holdBytes
	if cap(b.bytes)-len(b.bytes) < n {
		b.bytes = make([]byte, 0, max(n, min(2*(cap(b.bytes)+n), keepBatch)))
	}

	at := len(b.bytes)
	b.bytes = b.bytes[:at+n]
	return b.bytes[at : at : at+n]
}

func (s *shard) copyForHold(b []byte) []byte { return append(s.roomForHold(len(b)), b...) }

// endLending gives the buffer of a hold back.
func (s *shard) endLending() {
	s.e.freeBatch(s.holdBytes)
	s.holdBytes = nil
	s.lastStored = nil
	s.lastValue = nil
	s.lending = false
}

// decoded returns the original value of a compressed record, which is valid until the hold ends. It
// returns nil for a damaged record.
func (s *shard) decoded(r record) []byte {
	if s.hasStored(r, s.lastStored) {
		return s.lastValue
	}

	stored := s.appendStored(s.roomForHold(r.vlen()), r, r.vlen())
	id, size, packed := parseCompressed(stored)
	s.lastStored = stored
	s.lastValue = s.e.compression.dictionary(id).decode(s.roomForHold(size+decodeSlack), packed, size)
	return s.lastValue
}

// hasStored reports whether the value of a record, as it is stored, has these bytes.
func (rs *records) hasStored(r record, value []byte) bool {
	if r.vlen() != len(value) {
		return false
	}
	if !r.large() {
		_, own := r.inline()
		return bytes.Equal(own, value)
	}

	same := true
	rs.e.arena.eachPiece(r.chain(), r.klen(), len(value), func(piece []byte) bool {
		value, same = bytes.CutPrefix(value, piece)
		return same
	})
	return same
}

// ifIntact returns l if the compressed record there can be decoded. Otherwise it removes the record
// and returns 0. Only one from a warm file has to be tried: the others were when they were made.
func (s *shard) ifIntact(l loc, r record) loc {
	if d := s.dictionaryOf(r); (d != nil && !d.inherited) || s.decoded(r) != nil {
		return l
	}

	s.dropDamaged(l, r)
	return 0
}

func (s *shard) dropDamaged(l loc, r record) {
	s.e.compression.damaged.Add(1)
	s.invalidate(byNode, r.slot(), found{l, s.hashOf(r)}, 0)
}

// readable is live for a caller that will read the value.
func (t *Txn) readable(key []byte) (loc, record) {
	t.turn(key)
	l, r := t.liveAs(t.hash(key), key)
	if t.s.uses != nil && l != 0 && r.compressed() {
		l = t.s.ifIntact(l, r)
	}

	return l, r
}

// appendDecoded appends the original of the compressed value that b holds. It decodes into b, because a
// dst that reached the codec would have to be on the heap for all callers of Get.
func appendDecoded(dst []byte, b *batch, d *dictionary) (val []byte, ok bool) {
	_, size, packed := parseCompressed(b.bytes)
	b.bytes = slices.Grow(b.bytes, size+decodeSlack)
	value := d.decode(b.bytes[len(b.bytes):], packed, size)
	return append(dst, value...), value != nil
}

// getCompressed ends getOptimistic for a compressed record whose value begins at byte at. It takes the
// bytes and their dictionary, validates both, and only then decodes. So the codec never sees torn
// bytes, and a write meanwhile costs no retry.
func (e *Engine) getCompressed(s *shard, version uint64, tag dbTag, h uint64, r record, at int, key, dst []byte) ([]byte, int64, readResult) {
	b := e.newBatch()
	defer e.freeBatch(b)

	b.bytes = append(b.bytes, view(r.p, at, int(r.lo&vlenMask))...)
	id, size, _ := parseCompressed(b.bytes)
	d := e.compression.dictionary(id)
	deadline := s.deadline(r)
	if !s.mu.readValid(version) {
		return dst, 0, readConflict
	}

	if deadline != 0 && e.now() > deadline {
		if e.expiryDeferred() {
			return dst, 0, readMiss
		}
		return dst, 0, readNeedsLock
	}
	if size == 0 || Type(b.bytes[0]>>typeShift) != TypeString {
		return dst, 0, readNeedsLock
	}

	if tick := e.tick(); accessed(r.lo, tick) != r.lo {
		e.recordAccess(s, version, r.slot(), tag, h, key, r, tick)
	}
	runtime.KeepAlive(e) // and with it the mapping

	val, ok := appendDecoded(dst, b, d)
	if !ok {
		return dst, 0, readNeedsLock
	}
	return val, deadline, readHit
}

// unlockAndDecode ends getLocked for a compressed record. ok is false if that was damaged, and is gone now.
func (s *shard) unlockAndDecode(r record, h uint64, key, dst []byte) (val []byte, ok bool) {
	b := s.e.newBatch()
	defer s.e.freeBatch(b)

	b.bytes = s.appendStored(b.bytes, r, r.vlen())
	id, _, _ := parseCompressed(b.bytes)
	d := s.e.compression.dictionary(id)
	tag := r.tag()
	s.unlock()

	if val, ok = appendDecoded(dst, b, d); ok {
		return val, true
	}

	s.mu.Lock()
	defer s.unlock()

	s.hits--
	s.misses++
	if l, r := s.find(r.slot(), tag, h, key); l != 0 && r.compressed() && s.decoded(r) == nil {
		s.dropDamaged(l, r)
	}
	return dst, false
}
