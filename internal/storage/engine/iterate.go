package engine

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

const (
	// stepEntries is the most entries that one hold of an iteration visits
	// (one bucket more, since a bucket is never cut).
	stepEntries = 64
	// stepBytes ends a step early when the values copied are large.
	stepBytes = 256 << 10
	// keepBatch is the largest batch buffer that is kept for reuse.
	keepBatch = 1 << 20
	// randomTries bounds how often RandomKey meets an expired key, or one in a
	// slot that is not served, before it looks through everything.
	randomTries = 64
	// randomSpread is among how many neighbours RandomKey chooses.
	randomSpread = 16
	// randomLooks bounds the keys that it passes in search of those.
	randomLooks = 4096
	// positionBits is the width of a scan position in a slot: the upper half of
	// a hash, which tells all buckets apart.
	positionBits = 32
)

// batch holds copies of entries, so that callbacks run without the lock.
type batch struct {
	bytes []byte
	items []copied
}

type copied struct {
	at, klen int // in bytes: key, then value if it was copied
	it       Item
}

// copying says what is copied of an entry.
type copying uint8

const (
	copyKey copying = iota
	copyName
	copyNameAndValue
)

func (s *shard) copyTo(b *batch, r record, now int64, what copying) {
	c := copied{at: len(b.bytes), it: s.itemOf(r, now)}
	if what == copyKey {
		b.bytes = append(b.bytes, s.key(r)...)
	} else {
		b.bytes = dbkey.Append(b.bytes, s.e.dbOf(r), s.key(r))
	}
	c.klen = len(b.bytes) - c.at
	if what == copyNameAndValue && !c.it.Paged {
		b.bytes = append(b.bytes, s.value(r)...)
		if len(b.bytes) != c.at+c.klen+c.it.Size {
			return // it is compressed, and damaged
		}
	}
	b.items = append(b.items, c)
}

// get returns the i-th key and item; value says whether values were copied.
func (b *batch) get(i int, value bool) ([]byte, Item) {
	c := b.items[i]
	end := c.at + c.klen
	if value && !c.it.Paged {
		c.it.Value = b.bytes[end : end+c.it.Size : end+c.it.Size]
	}
	return b.bytes[c.at:end:end], c.it
}

func (b *batch) reset() { b.bytes, b.items = b.bytes[:0], b.items[:0] }

func (e *Engine) newBatch() *batch { return e.scratch.Get().(*batch) }

func (e *Engine) freeBatch(b *batch) {
	if cap(b.bytes) <= keepBatch {
		b.reset()
		e.scratch.Put(b)
	}
}

// step visits the keys of a slot from position at on, home by home, until max
// were seen, and calls visit for each live one. It returns where the next step
// begins, scanEnd at the end, and how many keys it saw. The shard lock is held;
// visit must not change the index.
func (s *shard) step(slot uint16, at uint64, max int, now int64, visit func(l loc, r record, h uint64)) (next uint64, seen int) {
	i := slot >> s.e.bits
	if block := s.cells[i].Load() & cellBlock; at == 0 && block != 0 && s.slots[i].keys <= int64(max) {
		return scanEnd, s.visitSlot(s.e.arena.page(block), slot, now, visit)
	}

	for {
		at = s.from(slot, at, func(l loc, r record, h uint64) {
			seen++
			if !expired(s.deadline(r), now) && !s.withholdsRecord(r) {
				visit(l, r, h)
			}
		})
		if at >= scanEnd || seen >= max {
			return at, seen
		}
	}
}

// visitSlot is one step over a whole slot that has a single page. It reads each bucket once, which a walk
// home by home cannot.
func (s *shard) visitSlot(g page, slot uint16, now int64, visit func(l loc, r record, h uint64)) (seen int) {
	s.eachIn(g, s.beginWalk(g, slot), func(l loc, r record) {
		if r.slot() != slot {
			return
		}

		seen++
		if !expired(s.deadline(r), now) && !s.withholdsRecord(r) {
			visit(l, r, s.hashOf(r))
		}
	})

	return seen
}

// takenWays has a bit for each way of a bucket that names a record. It has no branch, because the
// processor could not guess which those are.
func (g page) takenWays(bucket uint32) uint32 {
	nonZero := func(tags uint64) uint32 {
		const low7, gather = 0x7f * lowBits, 0x0102040810204080
		marks := ((((tags & low7) + low7) | tags) >> 7) & lowBits
		return uint32((marks * gather) >> 56)
	}

	p := unsafe.Add(g.p, bucket*bucketBytes)
	return (nonZero(read64(p)) | (nonZero(read64(unsafe.Add(p, 8))) << 8)) & (1<<ways - 1)
}

// Scan calls fn for about count keys of all databases, by their names (package dbkey), from cursor on and returns the next
// cursor; 0 starts, and 0 returned ends. Its guarantees are those of Redis: a
// key that is present from start to end of a full iteration is returned at
// least once, whatever else is written meanwhile; here also at most once unless
// it was removed and stored again. Only slots whose serving bit is on are
// visited, expired keys are not returned, and a call may return no key and
// still not be the last.
//
// key is borrowed until fn returns; it.Value is nil (values are not copied). fn
// runs without any lock. A cursor is slot and hash position: it stays valid
// whatever the index does, and invalid cursors end the iteration.
func (e *Engine) Scan(cursor uint64, count int, fn func(key []byte, it Item)) uint64 {
	return e.Keyspace(nil).scan(cursor, count, copyName, fn)
}

// Scan is Engine.Scan for the keys of one database.
func (k Keyspace) Scan(cursor uint64, count int, fn func(key []byte, it Item)) uint64 {
	if cursor >= byPages {
		return k.scanPages(cursor, count, false, fn)
	}
	return k.scan(cursor, count, copyKey, fn)
}

// foreignPart is how many keys of other databases count as one in a scan. That bounds its work, and
// yet spares the caller most empty pages.
const foreignPart = 16

func (k Keyspace) scan(cursor uint64, count int, what copying, fn func(key []byte, it Item)) uint64 {
	e := k.e
	slot, at := cursor>>positionBits, cursor&(1<<positionBits-1)
	b := e.newBatch()
	defer e.freeBatch(b)
	passed := 0 // keys of other databases that have not counted yet
	for count = max(count, 1); slot < Slots; {
		s, _ := e.at(uint16(slot))
		i := int(slot >> e.bits)
		if c := s.cells[i].Load(); c&cellServing == 0 || c&(cellBlock|cellDir) == 0 {
			slot, at = slot+1, 0
			continue
		}
		b.reset()
		seen := 0
		k.lock(s)
		next := uint64(scanEnd)
		now := e.now()
		if tag := k.tag(); s.served(i) && s.slots[i].keys > 0 && (what == copyName || s.keysIn(tag, i) > 0) {
			foreign := 0
			next, seen = s.step(uint16(slot), at, min(count, stepEntries), now, func(_ loc, r record, _ uint64) {
				if what == copyName || r.tag() == tag {
					s.copyTo(b, r, now, what)
				} else {
					foreign++
				}
			})
			passed += foreign
			seen += passed/foreignPart - foreign
			passed %= foreignPart
		}
		k.unlock(s)
		at = next
		if at == scanEnd {
			slot, at = slot+1, 0
		}
		for i := range b.items {
			fn(b.get(i, false))
		}
		count -= seen
		if count <= 0 {
			break
		}
	}
	if slot >= Slots {
		return 0
	}
	return slot<<positionBits | at
}

// KeysInSlot calls fn for the names (package dbkey) of up to max keys of slot,
// served or not. key is borrowed
// until fn returns; fn runs without any lock. Keys written meanwhile may or may
// not be among them.
func (e *Engine) KeysInSlot(slot uint16, max int, fn func(key []byte)) {
	for at, done := uint64(0), false; max > 0 && !done; {
		at, done = e.SlotKeys(slot, at, min(max, stepEntries), func(key []byte) {
			max--
			if max >= 0 {
				fn(key)
			}
		})
	}
}

// SlotKeys calls fn for the names (package dbkey) of about max keys of slot,
// served or not, from a position on
// that an earlier call has returned; 0 is the first. done says that none follow. A
// key that is there all the while is given at least once. key is borrowed until fn
// returns; fn runs without any lock.
func (e *Engine) SlotKeys(slot uint16, at uint64, max int, fn func(key []byte)) (next uint64, done bool) {
	s, _ := e.at(slot)
	slot &= Slots - 1
	b := e.newBatch()
	defer e.freeBatch(b)
	for max > 0 && at < scanEnd {
		b.reset()
		s.mu.Lock()
		now := e.now()
		at, _ = s.step(slot, at, min(max, stepEntries), now, func(_ loc, r record, _ uint64) { s.copyTo(b, r, now, copyName) })
		s.unlock()
		for i := range b.items {
			key, _ := b.get(i, false)
			fn(key)
		}
		max -= len(b.items) + 1 // a step over expired keys counts too
	}
	return at, at >= scanEnd
}

// HottestFirst calls fn for the names (package dbkey) of the keys of slot,
// served or not, the most often
// read first, among equals the last written or promoted, until fn returns false.
// The order is that of the moment of the call; accesses by this iteration do not
// count. A key present throughout is given once; keys written after the call are
// not promised (the logs of followers have them). key and it.Value are borrowed until
// fn returns; fn runs without any lock. Memory: 24 bytes per key of the slot.
func (e *Engine) HottestFirst(slot uint16, fn func(key []byte, it Item) bool) {
	type heat struct {
		hash uint64
		heat uint64 // frequency, then birth of the segment
		l    loc
	}
	s, st := e.at(slot)
	slot &= Slots - 1
	s.mu.Lock()
	places := make([]heat, 0, st.keys)
	s.unlock()
	for at := uint64(0); at != scanEnd; {
		s.mu.Lock()
		at, _ = s.step(slot, at, stepEntries, e.now(), func(l loc, r record, h uint64) {
			places = append(places, heat{h, uint64(r.freq())<<62 | s.segs[s.segOf(l)].born, l})
		})
		s.unlock()
	}
	slices.SortFunc(places, func(a, b heat) int {
		return cmp.Or(cmp.Compare(b.heat, a.heat), cmp.Compare(b.l, a.l))
	})
	b := e.newBatch()
	defer e.freeBatch(b)
	for i := 0; i < len(places); {
		b.reset()
		s.mu.Lock()
		now := e.now()
		for n := 0; n < stepEntries && i < len(places) && len(b.bytes) < stepBytes; n++ {
			h := places[i].hash
			i++
			s.from(slot, h>>32, func(_ loc, r record, is uint64) {
				if is == h && !expired(s.deadline(r), now) {
					s.copyTo(b, r, now, copyNameAndValue)
				}
			})
		}
		s.unlock()
		for j := range b.items {
			if !fn(b.get(j, true)) {
				return
			}
		}
	}
}

// RandomKey appends a random live key of the database in the served slots to dst. All keys are
// about equally likely: the shard is chosen by its number of keys, the slot in
// it too, and the key among randomSpread neighbours of a random hash. false
// means that there is no such key.
func (k Keyspace) RandomKey(dst []byte) ([]byte, bool) {
	e := k.e
	total := k.entries()
	for try := 0; try < randomTries && total > 0; try++ {
		at := int64(e.pick(int(total)))
		for s := range k.eachShard {
			if n := s.keysOf(k.tag()); at >= n {
				at -= n
				continue
			}
			if l := s.random(k.tag(), at, e.now()); l != 0 {
				return append(dst, s.key(e.arena.record(l))...), true
			}
			break
		}
	}
	found, n := false, len(dst)
	for cursor := uint64(0); !found; {
		cursor = k.Scan(cursor, 1, func(key []byte, _ Item) { dst, found = append(dst[:n], key...), true })
		if cursor == 0 {
			break
		}
	}
	return dst, found
}

// random returns a random entry of a tag, from the slot that holds the nth of them in the shard. It
// returns 0 if the slot is not served, the entry chosen is expired, or other databases hide them all.
func (s *shard) random(tag dbTag, nth, now int64) loc {
	for i := range s.slots {
		n := s.keysIn(tag, i)
		if nth >= n {
			nth -= n
			continue
		}
		if !s.served(i) {
			return 0
		}
		near := make([]loc, 0, 2*randomSpread)
		at := s.rand.next() >> (64 - positionBits)
		if n <= randomSpread {
			at = 0
		}
		for looked := 0; len(near) < int(min(n, randomSpread)) && looked < randomLooks; at %= scanEnd {
			var seen int
			at, seen = s.step(s.slotNumber(i), at, randomSpread-len(near), minTime, func(l loc, r record, _ uint64) {
				if r.tag() == tag {
					near = append(near, l)
				}
			})
			looked += seen + 1
		}
		if len(near) == 0 {
			return 0
		}
		l := near[s.rand.below(len(near))]
		if expired(s.deadline(s.e.arena.record(l)), now) {
			return 0
		}
		return l
	}
	return 0
}

// from calls fn for the keys of a slot whose home is the first non-empty one at
// or after position at (the upper half of a hash), those before at excepted,
// and returns the position where the next home begins; end means that none
// follows.
func (x *index) from(slot uint16, at uint64, fn func(l loc, r record, h uint64)) (next uint64) {
	for n := 0; at < scanEnd && n == 0; {
		at, n = x.fromHome(slot, at, fn)
	}
	return at
}

// fromHome is from for the first home that may have keys of the slot, and returns how many there were.
func (x *index) fromHome(slot uint16, at uint64, fn func(l loc, r record, h uint64)) (next uint64, n int) {
	g, home, ok := x.pageFor(slot, at<<32)
	if !ok {
		return scanEnd, 0
	}

	buckets := x.bucketsFrom(g, slot, at)
	for home+1 < g.homes && buckets&g.bucketsOfHome(home) == 0 {
		home++
	}

	prefix := x.prefixOf(g)
	g.eachLoc(buckets&g.bucketsOfHome(home), func(l loc) {
		r := x.e.arena.record(l)
		if r.slot() != slot {
			return
		}
		if h := x.hashOf(r); h>>32 >= at && g.home(h, prefix) == home {
			fn(l, r, h)
			n++
		}
	})

	return at&^(1<<(32-prefix)-1) + g.start(home+1, prefix), n
}

// scanEnd is behind the last position of a slot.
const scanEnd = 1 << 32
