package engine

import (
	"math"
	"math/bits"
	"runtime"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// A GET is an optimistic read under a sequence lock (Lameter 2005).
//
// Goal: readers of one shard neither wait for each other nor write to memory that they share, so
// a hot key is read as fast by many processors as by one.
//
// A reader notes the version of the shard's lock, looks the key up and copies its value. It trusts
// the copy only if the version was even and has not changed, which means that nobody held the lock
// meanwhile. Until that check, anything it has read may be torn or stale.
//
// Invariants:
//   - Whatever a reader compares or returns changes only in a hold, while the version is odd. The
//     count and time of accesses in a record's header are neither, so recordAccess may change them
//     without disturbing other readers.
//   - A reader checks each location and length against the arena's mapping before following it,
//     and allocates only for a length that it has validated. So garbage costs a retry, never a fault.
//   - The mapping outlives every reader: Close gives the memory back, but not the addresses.
//   - From the Go heap a reader takes only single words and immutable data.
//
// Why not a read-write lock? Taking one for reading writes to its cache line, which then travels
// between the processors with every GET. And why not epochs or hazard pointers, which need no
// retry? They keep replaced records alive for a time that readers decide, so the memory limit would
// not hold, and no value could be overwritten in place.
//
// After three conflicts a reader takes the lock, so writers cannot starve it. So do rare cases:
// expired keys, large values, other types, keys that are sampled, and slots that withhold entries.

// optimisticTries is how often a read tries before it takes the lock.
const optimisticTries = 3

// readResult is the outcome of an optimistic read.
type readResult uint8

const (
	readConflict  readResult = iota // somebody holds the lock, or held it meanwhile
	readHit                         // the value was appended
	readMiss                        // there is no such key
	readRefused                     // the slot is not served
	readNeedsLock                   // only under the lock
)

// Get appends the value of key to dst and returns it with the key's deadline
// (absolute ms, 0 = none). It counts a hit or a miss and makes the key the most
// recent of its shard. Errors: errs.ErrNotFound, errs.ErrWrongType for what is no string, errs.ErrNotServing and
// errs.ErrClosed, unwrapped, with dst as it was. It allocates nothing when dst
// has room. A paged string above MaxValue counts as not served: a Txn reads it.
func (e *Engine) Get(slot uint16, key, dst []byte) (val []byte, deadline int64, err error) {
	return e.GetIn(0, slot, key, dst)
}

// GetIn is Get in any database.
func (e *Engine) GetIn(db DB, slot uint16, key, dst []byte) (val []byte, deadline int64, err error) {
	return e.get(slot&(Slots-1), db, e.hash.sum(key), key, dst, math.MaxInt)
}

// GetUpTo is GetIn for a caller that makes room for a large value first. A value of more than most bytes
// may count as not served: a Txn reads it.
func (e *Engine) GetUpTo(db DB, slot uint16, key, dst []byte, most int) (val []byte, deadline int64, err error) {
	return e.get(slot&(Slots-1), db, e.hash.sum(key), key, dst, most)
}

// get is GetUpTo with the hash of the key alone.
func (e *Engine) get(slot uint16, db DB, h uint64, key, dst []byte, most int) (val []byte, deadline int64, err error) {
	s := &e.shards[slot&e.mask]
	if optimisticReads && e.optimistic {
		for range optimisticTries {
			val, deadline, result := e.getOptimistic(s, slot, db, h, key, dst)
			switch result {
			case readHit:
				if e.hitSample.picks(e.reads.mine().hits.Add(1)) {
					e.hitSample.add(slot, db, key)
				}
				return val, deadline, nil
			case readMiss:
				e.reads.mine().misses.Add(1)
				e.announce(slot, db, OpMiss, key)
				return dst, 0, errs.ErrNotFound
			case readRefused:
				return dst, 0, e.refusal()
			case readNeedsLock:
				return e.getLocked(s, slot, db, h, key, dst, most)
			}
			s.mu.spin()
		}
	}
	return e.getLocked(s, slot, db, h, key, dst, most)
}

// getOptimistic is get without the lock; slot is below Slots.
func (e *Engine) getOptimistic(s *shard, slot uint16, db DB, h uint64, key, dst []byte) (val []byte, deadline int64, result readResult) {
	version := s.mu.readBegin()
	if version&1 != 0 {
		return dst, 0, readConflict
	}
	c := s.cells[slot>>e.bits].Load()
	if c&cellServing == 0 {
		return dst, 0, s.validated(version, readRefused)
	}
	tag := e.swaps.Load().tagOf(db) // a swap holds all shards, so the version covers it
	h ^= salt(tag)
	if e.returns.Samples(h) {
		e.returns.Read(h)
	}
	if h < e.curve.readsBelow.Load() || s.withholding.Load() != 0 {
		return dst, 0, readNeedsLock
	}
	r, value, result := e.findOptimistic(s, c, slot, h, key)
	if result != readHit {
		return dst, 0, s.validated(version, result)
	}
	if r.extension()&^3 != uint16(tag)<<tagShift { // it is no string, or by rare chance the key of another database
		if r.extension()&^3 == uint16(tag)<<tagShift|compressedBits {
			return e.getCompressed(s, version, tag, h, r, value, key, dst)
		}
		return dst, 0, s.validated(version, readNeedsLock)
	}
	if r.lo&formMask != 0 {
		deadline = s.deadline(r)
		if deadline != 0 && e.now() > deadline {
			if !s.mu.readValid(version) {
				return dst, 0, readConflict
			}
			if e.expiryDeferred() {
				return dst, 0, readMiss
			}
			return dst, 0, readNeedsLock
		}
	}
	n := int(r.lo & vlenMask)
	if cap(dst)-len(dst) < n && !s.mu.readValid(version) {
		return dst, 0, readConflict // do not allocate for a torn length
	}
	val = append(dst, view(r.p, value, n)...)
	if !s.mu.readValid(version) {
		return dst, 0, readConflict
	}
	if tick := e.tick(); accessed(r.lo, tick) != r.lo {
		e.recordAccess(s, version, slot, tag, h, key, r, tick)
	}
	runtime.KeepAlive(e) // and with it the mapping
	return val, deadline, readHit
}

// validated returns result if no hold has begun since version, and readConflict otherwise.
func (s *shard) validated(version uint64, result readResult) readResult {
	if s.mu.readValid(version) {
		return result
	}
	return readConflict
}

// findOptimistic is find for an optimistic read; c is the slot's cell. What it returns may be wrong,
// but lies in the arena, deadline, key and value included. value is where that begins in the record.
func (e *Engine) findOptimistic(s *shard, c uint32, slot uint16, h uint64, key []byte) (r record, value int, result readResult) {
	a := &e.arena
	base, size := a.Span()
	block, prefix := c&cellBlock, uint8(0)
	if c&cellDir != 0 {
		block, prefix = s.inDirectory(int(slot>>e.bits), h)
		if block == 0 {
			return record{}, 0, readConflict
		}
	} else if block == 0 {
		return record{}, 0, readMiss
	}
	at := uint64(block) << a.BlockShift
	if at+uint64(a.BlockBytes) > size {
		return record{}, 0, readConflict
	}
	g := page{unsafe.Add(base, at), a.homes, a.stash}
	if prefix == prefixInPage {
		prefix = s.prefixOf(g)
	}
	b := g.home(h, prefix) // below homes, whatever the prefix is
	s.prefetchHome(unsafe.Add(g.p, b*bucketBytes))
	home, passed := b, uint32(0)
	pattern := uint64(tagOf(h)) * lowBits
	want := uint32(len(key))<<slotBits | uint32(slot)
	for {
		p := unsafe.Add(g.p, b*bucketBytes)
		low, high := read64(p), read64(unsafe.Add(p, 8))
		p = unsafe.Add(p, locsAt)
		m, rest := zeroMarks(low^pattern), zeroMarks(high^pattern)&(1<<32-1)
		for m|rest != 0 {
			if m == 0 {
				m, rest, p = rest, 0, unsafe.Add(p, 32)
			}
			off := uint64(read32(unsafe.Add(p, bits.TrailingZeros64(m)>>3*4))) << a.Unit
			m &= m - 1
			if off+maxBody > size {
				return record{}, 0, readConflict
			}
			r.p = unsafe.Add(base, off)
			s.prefetchRecord(r.p)
			w := read64(r.p)
			r.lo, r.hi = uint32(w), uint32(w>>32)
			if r.hi != want {
				continue
			}
			if r.lo&largeBit != 0 {
				return record{}, 0, readNeedsLock
			}
			body := r.body()
			if off+uint64(body+len(key)+int(r.lo&vlenMask)) > size {
				return record{}, 0, readConflict
			}
			if string(view(r.p, body, len(key))) == string(key) {
				return r, body + len(key), readHit
			}
		}
		if b == home {
			passed = uint32(high >> 32 & 0xffff)
		}
		more := false
		b, more = g.after(b, home, passed)
		if !more {
			return record{}, 0, readMiss
		}
	}
}

// recordAccess counts a hit in the record's header. Under contention it waits for the lock
// only for a key's first hit, which is the one that matters to the policies.
func (e *Engine) recordAccess(s *shard, version uint64, slot uint16, tag dbTag, h uint64, key []byte, r record, tick uint32) {
	if s.mu.tryLockAt(version) {
		r.lo = read32(r.p) // another reader may have noted one
		s.read(r, tick)
		s.mu.unlockUnchanged()
		return
	}
	if r.freq() > 0 {
		return
	}
	s.mu.spin()
	s.mu.Lock()
	if l, r := s.find(slot, tag, h, key); l != 0 {
		s.read(r, tick)
	}
	s.unlock()
}

// getLocked is get under the lock.
func (e *Engine) getLocked(s *shard, slot uint16, db DB, h uint64, key, dst []byte, most int) (val []byte, deadline int64, err error) {
	s.mu.Lock()
	if !s.served(e.place(slot)) {
		s.unlock()
		return dst, 0, e.refusal()
	}
	tag := e.swaps.Load().tagOf(db)
	h ^= salt(tag)
	l, r := s.find(slot, tag, h, key)
	if l != 0 && r.form() != formNone && expired(s.deadline(r), e.now()) {
		if !e.expiryDeferred() {
			e.expiredByReads.Add(1)
			s.remove(slot, h, l, EventExpire)
		}
		l = 0
	}
	if l != 0 && s.withholds(slot, db, key) {
		l = 0
	}
	if e.returns.Samples(h) {
		e.returns.Read(h)
	}
	if h < e.curve.readsBelow.Load() {
		s.sampleRead(h, l, r)
	}
	if l == 0 {
		s.misses++
		e.announce(slot, db, OpMiss, key)
		s.unlock()
		return dst, 0, errs.ErrNotFound
	}
	if r.typ() != TypeString {
		s.unlock()
		return dst, 0, errs.ErrWrongType
	}
	if (r.paged() && s.bodyOf(r).size > e.MaxValue()) || s.sizeToCopy(r) > most {
		s.unlock()
		return dst, 0, errNeedsHold
	}
	s.hits++
	if e.hitSample.picks(s.hits) {
		e.hitSample.add(slot, db, key)
	}
	s.read(r, e.tick())
	if r.compressed() {
		deadline = s.deadline(r)
		if val, ok := s.unlockAndDecode(r, h, key, dst); ok {
			return val, deadline, nil
		}
		return dst, 0, errs.ErrNotFound
	}
	if r.paged() {
		dst = e.arena.appendPages(dst, s.bodyOf(r))
	} else if r.large() {
		dst = e.arena.appendChain(dst, r.chain(), r.klen(), r.vlen())
	} else {
		dst = append(dst, view(r.p, r.body()+len(key), int(r.lo&vlenMask))...)
	}
	if r.form() != formNone {
		deadline = s.deadline(r)
	}
	s.unlock()
	return dst, deadline, nil
}

// sizeToCopy returns the size of a string in a chain or in pages, and 0 for any other record: that is short,
// compressed, no string, or a bitmap above MaxValue.
func (s *shard) sizeToCopy(r record) int {
	switch {
	case r.pagedString() && s.bodyOf(r).size <= s.e.MaxValue():
		return s.bodyOf(r).size
	case r.large() && !r.paged() && !r.compressed() && r.typ() == TypeString:
		return r.vlen()
	}

	return 0
}
