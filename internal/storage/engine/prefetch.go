package engine

import (
	"math/bits"
	"runtime"
	"unsafe"
)

// MaxPrefetch is the most keys that one Prefetch looks at.
const MaxPrefetch = 32

const (
	// readAheadFrom is the size of an arena below which the processor caches too much of it for
	// a single lookup to gain by prefetching.
	readAheadFrom = 16 << 20
	// maxReadAhead bounds shard.readAhead, and with it the loads that are wasted on a small record
	// among large ones.
	maxReadAhead = 17 * cacheLine
	// Each key of a batch gets between these two.
	minBatchAhead = 2 * cacheLine
	maxBatchAhead = 4 * cacheLine

	// A shard begins with what every hold needs, followed by what every write does.
	commonBytes  = unsafe.Offsetof(shardState{}.counters)
	writersBytes = unsafe.Offsetof(shardState{}.queues) - commonBytes
)

// fitReadAhead makes lookups prefetch a record of average size.
func (s *shard) fitReadAhead() {
	var n int64
	if s.e.used.Load() >= readAheadFrom || len(s.censuses) > 0 { // a small collection is searched from its start
		n = min(s.live/max(s.keys, 1), maxReadAhead)
	}
	s.readAhead = int32(n)
}

// prefetchHome starts loading a home bucket and the next, where its other keys are.
func (x *index) prefetchHome(bucket unsafe.Pointer) {
	if x.readAhead != 0 {
		prefetch(bucket, 2*bucketBytes)
	}
}

func (x *index) prefetchRecord(p unsafe.Pointer) {
	if x.readAhead != 0 {
		prefetch(p, int(x.readAhead))
	}
}

// Prefetch brings into the processor's caches what commands on keys are about to
// read: each key's bucket and the record that it names. A command waits for both
// in turn; here the waits of all keys overlap. slots[i] is the slot of keys[i].
//
// It is a hint: nothing is locked, changed or counted, and what it reads may be
// torn or foreign, as in an optimistic read, so it follows nothing out of the arena. It does
// nothing where a Get needs the lock, nor for keys beyond MaxPrefetch.
func (e *Engine) Prefetch(slots []uint16, keys [][]byte) { e.PrefetchIn(0, slots, keys) }

// PrefetchIn is Prefetch in any database.
func (e *Engine) PrefetchIn(db DB, slots []uint16, keys [][]byte) {
	if !optimisticReads || !e.optimistic {
		return
	}
	var at [MaxPrefetch]unsafe.Pointer
	n := min(len(keys), len(slots), MaxPrefetch)
	e.prefetchShards(slots[:n])
	e.guessRecords(&at, salt(e.swaps.Load().tagOf(db)), slots[:n], keys[:n])
	for i, p := range at[:n] {
		prefetch(p, min(max(int(e.shards[slots[i]&e.mask].readAhead), minBatchAhead), maxBatchAhead))
	}
	runtime.KeepAlive(e)
}

// prefetchShards starts loading the locks of slots, and what a hold looks at beside them.
func (e *Engine) prefetchShards(slots []uint16) {
	for i, slot := range slots {
		if i == 0 || slot != slots[i-1] {
			prefetch(unsafe.Pointer(&e.shards[slot&e.mask]), int(commonBytes))
		}
	}
}

// PrefetchCounts starts loading the state of slots and their shards, which writes need beside what Prefetch loads.
func (e *Engine) PrefetchCounts(slots []uint16) {
	for _, slot := range slots {
		s, st := e.at(slot)
		prefetch(unsafe.Pointer(&s.counters), int(writersBytes))
		prefetch(unsafe.Pointer(&s.log), 1)
		prefetch(unsafe.Pointer(st), int(unsafe.Sizeof(*st)))
	}
}

// guessRecords finds what are probably the records of the keys, or any place in the arena.
// It is free of branches that the processor would guess wrong.
func (e *Engine) guessRecords(at *[MaxPrefetch]unsafe.Pointer, salt uint64, slots []uint16, keys [][]byte) {
	var (
		hashes   [MaxPrefetch]uint64
		patterns [MaxPrefetch]uint64
		next     [MaxPrefetch]unsafe.Pointer
		late     [MaxPrefetch + 1]uint8 // keys that are not in their home bucket
	)
	for i, key := range keys { // the cells arrive while the keys are hashed
		slot := slots[i] & (Slots - 1)
		prefetch(unsafe.Pointer(&e.shards[slot&e.mask].cells[slot>>e.bits]), 1)
		hashes[i] = e.hash.sum(key) ^ salt
	}
	for i, h := range hashes[:len(keys)] {
		slot := slots[i] & (Slots - 1)
		at[i], next[i] = e.bucketsOf(&e.shards[slot&e.mask], slot, h)
		prefetch(at[i], 2*bucketBytes)
		patterns[i] = uint64(tagOf(h)) * lowBits
	}
	n := 0
	for i := range keys {
		way := wayOf(at[i], patterns[i])
		late[n] = uint8(i)
		n += int(uint32(ways-1-way) >> 31)
		at[i] = e.recordAt(at[i], way)
	}
	for _, i := range late[:n] {
		at[i] = e.recordAt(next[i], wayOf(next[i], patterns[i]))
	}
}

// wayOf is which way of a bucket has the tag of the pattern; ways or more if none has.
func wayOf(bucket unsafe.Pointer, pattern uint64) int {
	low := zeroMarks(read64(bucket) ^ pattern)
	high := zeroMarks(read64(unsafe.Add(bucket, 8))^pattern) & (1<<32 - 1)
	way := bits.TrailingZeros64(low) >> 3
	rest := bits.TrailingZeros64(high) >> 3
	if way == 8 {
		way += rest
	}
	return way
}

// recordAt is the record that a way of a bucket names, or another place in the
// arena with two cache lines behind it.
func (e *Engine) recordAt(bucket unsafe.Pointer, way int) unsafe.Pointer {
	base, size := e.arena.Span()
	off := uint64(read32(unsafe.Add(bucket, locsAt+4*min(way, ways-1)))) << e.arena.Unit
	if off+2*cacheLine > size {
		off = 0
	}
	return unsafe.Add(base, off)
}

// bucketsOf are the home bucket of a hash and the one behind it, for a look without the
// lock. Where there seem to be none, they are any.
func (e *Engine) bucketsOf(s *shard, slot uint16, h uint64) (home, next unsafe.Pointer) {
	a := &e.arena
	c := s.cells[slot>>e.bits].Load()
	block, prefix := c&cellBlock, uint8(0)
	if c&cellDir != 0 {
		block, prefix = s.inDirectory(int(slot>>e.bits), h)
	}
	base, size := a.Span()
	off := uint64(block) << a.BlockShift
	if off+uint64(a.BlockBytes) > size {
		off = 0
	}
	g := page{unsafe.Add(base, off), a.homes, a.stash}
	if prefix == prefixInPage {
		prefix = s.prefixOf(g)
	}
	b := g.home(h, prefix)
	return unsafe.Add(g.p, b*bucketBytes), unsafe.Add(g.p, g.next(b)*bucketBytes)
}
