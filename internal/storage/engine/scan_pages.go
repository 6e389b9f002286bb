package engine

import (
	"cmp"
	"math"
)

// Small slots share a page of the index, so a scan in the order of slots reads each page once for
// every slot in it. A scan by pages reads it once. It goes shard by shard.

const (
	// byPages marks the cursors of such a scan. The rest of one is the slot's place in the order of
	// shards, and a position without its last coarseBits. That keeps it below 10^14, up to where
	// Lua prints a number in full.
	byPages    = Slots << positionBits
	coarseBits = 2
	placeShift = positionBits - coarseBits
)

// ScanPages is Scan at a fraction of the cost, for a caller who can take several hundred keys more
// than count. Each of the two continues the other's cursors.
func (k Keyspace) ScanPages(cursor uint64, count int, fn func(key []byte, it Item)) uint64 {
	if cursor > 0 && cursor < byPages {
		return k.Scan(cursor, count, fn)
	}
	return k.scanPages(max(cursor, byPages), max(count, stepEntries), true, fn)
}

// ScanShards is ScanPages that keeps to count, for a caller who does not need the order of slots.
func (k Keyspace) ScanShards(cursor uint64, count int, fn func(key []byte, it Item)) uint64 {
	return k.Scan(cmp.Or(cursor, byPages), count, fn)
}

func (k Keyspace) scanPages(cursor uint64, count int, wholePages bool, fn func(key []byte, it Item)) uint64 {
	e := k.e
	place, at := (cursor-byPages)>>placeShift, cursor%(1<<placeShift)<<coarseBits
	b := e.newBatch()
	defer e.freeBatch(b)
	passed := 0 // keys that were left out and have not counted yet
	for count = max(count, 1); count > 0 && place < Slots; b.reset() {
		s := &e.shards[place>>(slotBits-e.bits)]
		i := int(place) % len(s.slots)
		most := count
		if wholePages {
			most = math.MaxInt
		}
		k.lock(s)
		slots, next, seen := s.copyPage(b, k.tag(), i, at, most)
		k.unlock(s)
		place, at = place+uint64(slots), next
		passed += seen - len(b.items)
		count -= len(b.items) + passed/foreignPart
		passed %= foreignPart
		for i := range b.items {
			fn(b.get(i, false))
		}
	}
	if place >= Slots {
		return 0
	}
	return byPages + place<<placeShift + at>>coarseBits
}

// copyPage copies the keys of a database from position at in slot i of the shard on: the slots of
// a shared page until they have most keys, or one step of a larger slot. It returns how many slots it has
// finished, the position in the next one, and how many keys of any database it saw.
func (s *shard) copyPage(b *batch, tag dbTag, i int, at uint64, most int) (slots int, next uint64, seen int) {
	now := s.e.now()
	take := func(r record) {
		seen++
		if r.tag() == tag && s.served(int(r.slot()>>s.e.bits)) && !expired(s.deadline(r), now) && !s.withholdsRecord(r) {
			s.copyTo(b, r, now, copyKey)
		}
	}
	switch cell := s.cells[i].Load(); {
	case cell&cellBlock != 0 && s.slots[i].keys <= int64(most):
		g := s.e.arena.page(cell & cellBlock)
		width := 1 << (s.slotDepth() - min(g.depth(), s.slotDepth()))
		end := i + 1
		for keys := s.slots[i].keys; end%width != 0 && keys < int64(most) && s.slots[end].keys <= int64(most); end++ {
			keys += s.slots[end].keys
		}

		g.each(func(_ place, _ byte, l loc) {
			r := s.e.arena.record(l)
			if own := int(r.slot() >> s.e.bits); uint(own-i) < uint(end-i) && (at == 0 || own > i || s.hashOf(r)>>32 >= at) {
				take(r)
			}
		})
		return end - i, 0, seen
	case cell&(cellBlock|cellDir) == 0, !s.served(i), s.keysIn(tag, i) == 0:
		return 1, 0, 0
	}
	slot := s.slotNumber(i)
	for at < scanEnd && seen < min(most, stepEntries) {
		at = s.from(slot, at, func(_ loc, r record, _ uint64) { take(r) })
	}
	next = (at + 1<<coarseBits - 1) >> coarseBits << coarseBits
	for at < next { // the keys before the next position that a cursor can name
		at, _ = s.fromHome(slot, at, func(_ loc, r record, h uint64) {
			if h>>32 < next {
				take(r)
			}
		})
	}
	if next >= scanEnd {
		return 1, 0, seen
	}
	return 0, next, seen
}
