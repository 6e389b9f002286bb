package engine

import (
	"slices"
)

// Some values are better left plain. A change of one part decodes and rewrites the whole, and so does
// GETBIT decode it. So a shard remembers the compressed keys that were used in parts, and the compressor
// leaves those alone to which that has happened twice. A write makes the value plain by itself. A read
// must move no record, so it asks the compressor to expand it.
//
// The compressor also expands the last records of a retired dictionary, once they save less than it takes.

const (
	partUsePlaces  = 2048 // keys that a shard remembers at most
	partUseMinutes = 10   // for how long
	partUseOften   = 2

	// longPartly is the length from which a read of a part, an eighth at most, counts.
	longPartly = 4 << 10
	// maxToExpand bounds the keys of a shard that wait to be expanded. Others will ask again.
	maxToExpand = 16

	// emptyingPause is the time between two walks for dictionaries' last records, which may find no room.
	emptyingPause = 10_000 // ms
	// emptyingKeys is how many keys such a walk passes in one call of Compress, to the end of a slot.
	emptyingKeys = 4096
)

// partUses is a table by hash, in which a key replaces the one that had its place.
type partUses struct {
	places   [partUsePlaces]partUse
	toExpand []keyCopy
}

type partUse struct {
	print  uint16
	minute uint8 // of the latest use; it wraps
	count  uint8
}

// keyCopy names an entry beyond a hold.
type keyCopy struct {
	key  []byte
	h    uint64
	slot uint16
	tag  dbTag
}

func (rs *records) copyKeyOf(r record, h uint64) keyCopy {
	return keyCopy{slices.Clone(rs.key(r)), h, r.slot(), r.tag()}
}

// find returns the place of a key, and what it should hold now.
func (p *partUses) find(h uint64, now int64) (*partUse, partUse) {
	place := &p.places[h>>16%partUsePlaces]
	use := partUse{print: uint16(h), minute: uint8(now / 60_000)}
	if place.print == use.print && use.minute-place.minute <= partUseMinutes {
		use.count = place.count
	}

	return place, use
}

// often reports whether a key should stay plain. p may be nil.
func (p *partUses) often(h uint64, now int64) bool {
	if p == nil {
		return false
	}

	_, use := p.find(h, now)
	return use.count >= partUseOften
}

// notePartUse notes that a whole value is decoded or copied for a part of it, and reports whether that was often.
func (s *shard) notePartUse(h uint64) (often bool) {
	if s.partUses == nil {
		s.partUses = new(partUses)
	}

	place, use := s.partUses.find(h, s.e.recent())
	use.count = min(use.count+1, partUseOften)
	*place = use
	return use.count == partUseOften
}

// decodedPart returns the bytes [from, to) of a compressed string.
func (s *shard) decodedPart(r record, h uint64, from, to int) []byte {
	value := s.decoded(r)
	if len(value) >= longPartly && to-from <= len(value)/8 {
		s.notePartRead(r, h)
	}

	return value[from:to]
}

// noteSearch is for a compressed collection that is opened. The engine cannot tell HGET from HGETALL, so only
// a long one counts that is read several times a second.
func (s *shard) noteSearch(r record, h uint64) {
	if accessed(r.lo, s.e.tick()) == r.lo && s.sizeOfValue(r) >= longPartly {
		s.notePartRead(r, h)
	}
}

// notePartRead is notePartUse that has the value expanded once that was often.
func (s *shard) notePartRead(r record, h uint64) {
	if !s.notePartUse(h) {
		return
	}

	p := s.partUses
	if len(p.toExpand) < maxToExpand && !slices.ContainsFunc(p.toExpand, func(k keyCopy) bool { return k.h == h }) {
		p.toExpand = append(p.toExpand, s.copyKeyOf(r, h))
		s.e.compression.curator.expandsAsked.Store(true)
	}
}

// emptying is a walk over all slots, for the records of some dictionaries.
type emptying struct {
	of      []*dictionary // none: there is no walk
	slot    uint16
	endedAt int64
}

// begin includes a dictionary in the next walk, unless one is under way or has just ended.
func (w *emptying) begin(d *dictionary, now int64) {
	if w.slot == 0 && (now < w.endedAt || now >= w.endedAt+emptyingPause) {
		w.of = append(w.of, d)
	}
}

// expandSome expands the values that readers have asked for, and goes on with the walk. It reports whether
// that is unfinished.
func (c *curator) expandSome() (more bool) {
	e := c.e
	if c.expandsAsked.Swap(false) {
		for i := range e.shards {
			s := &e.shards[i]
			for _, k := range s.takeToExpand() {
				s.mu.Lock()
				s.expand(k)
				s.unlock()
				s.mu.yield()
			}
		}
	}

	w := &c.emptying
	w.of = slices.DeleteFunc(w.of, func(d *dictionary) bool { return e.compression.dictionary(d.id) != d })
	for passed := 0; len(w.of) > 0 && w.slot < Slots; w.slot++ {
		if passed >= emptyingKeys {
			return true
		}
		passed += e.emptySlot(w.slot, w.of) + 1
	}

	if w.slot > 0 {
		*w = emptying{endedAt: e.now()}
	}
	return false
}

func (s *shard) takeToExpand() (keys []keyCopy) {
	s.mu.Lock()
	defer s.unlock()

	if s.partUses != nil {
		keys = s.partUses.toExpand
		s.partUses.toExpand = nil
	}
	return keys
}

// emptySlot expands the records that some dictionaries have in a slot, and returns how many keys it has passed.
func (e *Engine) emptySlot(slot uint16, of []*dictionary) (passed int) {
	belongs := func(s *shard, r record) bool {
		passed++
		return r.compressed() && slices.Contains(of, s.dictionaryOf(r))
	}

	var keys []keyCopy
	e.slotInHolds(slot, 0, scanEnd, belongs, func(s *shard, some []found) {
		keys = keys[:0]
		for _, f := range some {
			keys = append(keys, s.copyKeyOf(e.arena.record(f.l), f.h))
		}
		for _, k := range keys {
			s.expand(k)
		}
	})

	return passed
}

// expand stores a compressed entry plain again, if there is room, and tells nobody. It keeps its reads and
// its queue, in which it becomes the newest.
func (s *shard) expand(k keyCopy) {
	e := s.e
	old, r := s.find(k.slot, k.tag, k.h, k.key)
	if old == 0 || e.closed.Load() || !r.compressed() || s.ifIntact(old, r) == 0 {
		return
	}

	w := s.restatement(k, old, s.decoded(r))
	w.kind = expansion
	if s.slot(k.slot).replica && e.KeepsReplicas() {
		w.queue = replicas
	}
	s.shape(&w, false)

	if !s.fitsNow(&w, old) {
		defer s.freeScratch()
		s.replaced = old
		err := s.prepare(&w)
		old = s.replaced
		s.replaced = 0
		if err != nil {
			return
		}
	}

	if w.queue == replicas {
		s.putBehindHand(&s.segs[s.open[replicas][w.lane]])
	}
	s.append(&w, old)
}

// restatement begins a write that stores an entry's value in another form, with its class, queue and reads.
func (s *shard) restatement(k keyCopy, old loc, value []byte) write {
	r := s.e.arena.record(old)
	w := write{mutation: mutation{key: k.key, value: value, h: k.h, deadline: s.deadline(r), now: s.e.now(), slot: k.slot, tag: k.tag, typ: r.typ()}}
	w.class = s.classAt(old)
	w.queue = int(s.segs[s.segOf(old)].queue)
	w.lo = r.lo & (1<<formShift - 1) &^ vlenMask

	return w
}
