package engine

import (
	"math/bits"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// Small slots share a page, and only a record's header says whose it is. So a walk of a slot with two keys would
// load the headers of up to 768 records, each from another place in memory. slotState.notIn spares it the
// buckets that have none of its keys.

// bucketSet has a bit for each bucket of a page.
type bucketSet uint64

var _ [64 - arena.MaxBlockBytes/bucketBytes]struct{} // they fit

func (b bucketSet) has(bucket uint32) bool { return b>>bucket&1 == 1 }

// bucketsOf returns the buckets of g that may have a key of the slot. The shard lock is held.
func (x *index) bucketsOf(g page, slot uint16) bucketSet {
	all := ^bucketSet(0) >> (64 - g.homes - g.stash)
	if g.depth() >= x.slotDepth() {
		return all
	}

	return all &^ x.slot(slot).notIn
}

// beginWalk is bucketsOf for the first step of a walk. A removal cannot tell whether it was the slot's last key
// in its bucket. Once that shows, all is counted anew.
func (x *index) beginWalk(g page, slot uint16) bucketSet {
	keys := x.slot(slot).keys
	if keys == 0 {
		return 0
	}

	if buckets := x.bucketsOf(g, slot); g.depth() < x.slotDepth() && int64(bits.OnesCount64(uint64(buckets))) > keys+keys/2+3 {
		x.findBuckets(g, slot)
	}

	return x.bucketsOf(g, slot)
}

// bucketsFrom is either of those, for a walk that has come to a position.
func (x *index) bucketsFrom(g page, slot uint16, at uint64) bucketSet {
	if at == 0 {
		return x.beginWalk(g, slot)
	}

	return x.bucketsOf(g, slot)
}

// findBuckets sets notIn for all slots that share a page with this one.
func (x *index) findBuckets(g page, slot uint16) {
	sharing := 1 << (x.slotDepth() - g.depth())
	first := int(slot>>x.e.bits) &^ (sharing - 1)
	for i := range sharing {
		x.slots[first+i].notIn = ^bucketSet(0)
	}

	g.each(func(_ place, _ byte, l loc) { prefetch(x.e.arena.At(l, headBytes), 1) })
	g.each(func(at place, _ byte, l loc) { x.noteBucket(x.e.arena.record(l).slot(), at.bucket) })
}

// noteBucket follows each insertion into a page that slots share, or may come to share.
func (x *index) noteBucket(slot uint16, bucket uint32) { x.slot(slot).notIn &^= 1 << bucket }

// eachIn is each for some buckets. It has the processor load their records' headers first, so that those waits overlap.
func (x *index) eachIn(g page, buckets bucketSet, fn func(l loc, r record)) {
	g.eachLoc(buckets, func(l loc) { prefetch(x.e.arena.At(l, headBytes), 1) })
	g.eachLoc(buckets, func(l loc) { fn(l, x.e.arena.record(l)) })
}

func (g page) eachLoc(buckets bucketSet, fn func(l loc)) {
	for ; buckets != 0; buckets &= buckets - 1 {
		b := uint32(bits.TrailingZeros64(uint64(buckets)))
		for taken := g.takenWays(b); taken != 0; taken &= taken - 1 {
			fn(g.loc(b, uint32(bits.TrailingZeros32(taken))))
		}
	}
}

// bucketsOfHome returns where the keys of a home are.
func (g page) bucketsOfHome(home uint32) bucketSet {
	buckets := bucketSet(1) << home
	if *g.displaced(home) > 0 {
		buckets |= 1 << g.next(home)
	}
	if *g.stashed(home) > 0 {
		buckets |= (1<<g.stash - 1) << g.homes
	}

	return buckets
}
