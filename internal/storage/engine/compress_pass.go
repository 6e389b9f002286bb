package engine

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// The compressor examines each closed segment once, and again when an eviction has reused it or there is
// a new dictionary. It copies a few values out, encodes them without the lock, and shrinks the records
// that are unchanged. Then it packs the segment: its records move up into the free end of the one before it,
// and the rest slide to its front. So they keep their order in the queue.
//
// Why not leave the holes to compaction? That would cut each segment down to a fifth, and new
// segments would have to fit the gaps. Soon most would be a few blocks long, each with an unused end.

const (
	// One hold copies, shrinks or moves passRecords at most, and stops copying at passBytes.
	passRecords = 16
	passBytes   = 16 << 10
	// holdCost is the work of a hold, in bytes that could be encoded meanwhile.
	holdCost = 256

	// A record is hot if it has three reads, the last within hotWithin. Hot ones stay plain, but only up to
	// 1/hotPart of the memory examined: where all are hot, a hit is still worth more than a quick one.
	hotWithin    = 10_000 // ms
	hotPart      = 16
	maxHotCredit = 1 << 20

	// packPart is the part of a segment that must be dead for it to be packed, as a divisor.
	packPart = 32
	// laneLooks is how far along its queue the next segment of a lane is sought.
	laneLooks = 64
)

// compressor is the state of the background work. Whoever does that holds mu, which guards all but
// the atomic field. It is held over calls of the codec, so that imports wait for a dictionary.
type compressor struct {
	mu      sync.Mutex
	e       *Engine
	started bool // New has returned

	epoch     uint64         // in which the running work began
	rules     *CompressRules // by which the segments were examined
	flushes   uint64         // of the engine, when the groups began anew
	turn      int            // the shard that is being worked on
	hotCredit int            // bytes of hot records that may stay plain
	saved     int64          // bytes, as last counted, and what the compressor has saved since
	copies    [passRecords]plainCopy

	trainer
	tendedAt    int64
	tendedEpoch uint64

	emptying     emptying
	expandsAsked atomic.Bool // some shard has keys in partUses.toExpand
}

// plainCopy is an entry that is being compressed.
type plainCopy struct {
	key, value, stored []byte
	dictionary         *dictionary
	h                  uint64
	slot               uint16
	typ                Type
}

// compressCursor is how far the compressor has come in a segment. Between two holds that is an ordinary
// segment with dead holes, so the cursor may be dropped at any time.
type compressCursor struct {
	seg     uint32 // 0: none
	off     uint32 // the next record
	kept    uint32 // bytes that have slid to the front
	packing bool
}

// work compresses about so many bytes, and reports whether more may be left.
func (c *compressor) work(bytes int, sparesHot bool) (more bool) {
	e := c.e
	c.epoch = e.compression.epoch.Load()
	rules := e.compression.rules.Load()
	if rules == nil || (!rules.Eager && !e.NearlyFull()) {
		return false
	}
	if flushes := e.Flushes(); rules != c.rules || flushes != c.flushes {
		c.rules = rules
		c.flushes = flushes
		c.keepGroupsOf(rules)
		c.examineAnew()
	}
	if c.trainIfDue(rules) {
		return true
	}

	defer c.growOverdraft()
	for idle := 0; bytes > 0; {
		s := &e.shards[c.turn]
		if idle == len(e.shards) || e.closed.Load() {
			return c.dueGroup(rules) != nil
		}

		goesOn := false
		if s.allExamined.Load() {
			idle++
		} else {
			var encoded int
			encoded, goesOn = c.step(s, rules, sparesHot && !rules.Eager)
			bytes -= encoded + holdCost
			idle = 0
		}
		if !goesOn {
			c.turn = (c.turn + 1) & int(e.mask)
		}
	}

	return true
}

// examineAnew makes the compressor look at all segments again.
func (c *compressor) examineAnew() {
	for s := range c.e.eachShard {
		for id := range s.segs {
			s.segs[id].examined = false
		}
		s.compressing = compressCursor{}
		s.allExamined.Store(false)
	}
}

// step works on a few records. It returns how many bytes it has encoded, and whether their segment is unfinished.
func (c *compressor) step(s *shard, rules *CompressRules, sparesHot bool) (encoded int, goesOn bool) {
	b := c.e.newBatch()
	defer c.e.freeBatch(b)

	var copies []plainCopy
	s.mu.Lock()
	switch {
	case c.e.closed.Load():
	case s.compressing.seg == 0:
		s.beginExamining(rules.Eager)
	case s.compressing.packing:
		s.packSome()
	default:
		copies = c.copySome(s, b, rules, sparesHot)
		if s.compressing.off >= s.segs[s.compressing.seg].size {
			s.compressing = compressCursor{seg: s.compressing.seg, packing: true}
		}
	}
	goesOn = s.compressing.seg != 0
	s.unlock()
	s.mu.yield()

	shrinks := false
	for i := range copies {
		p := &copies[i]
		p.stored = p.dictionary.attempt(b, rules, p.typ, p.value)
		encoded += len(p.value)
		c.earnHotCredit(len(p.stored))
		shrinks = shrinks || p.stored != nil
	}
	if shrinks {
		c.saved += s.shrinkUnchanged(copies)
		s.mu.yield()
	}

	clear(copies)
	return encoded, goesOn
}

// beginExamining points the cursor at the next segment. The small queue comes last: a compressor that
// lags would spend its time there on entries that are about to be evicted.
func (s *shard) beginExamining(openToo bool) {
	evicting := s.e.Full() && s.e.policy.Load().evicts

	for _, q := range [queues]int{main, replicas, shelter, small} {
		id := s.nextToExamine(s.queues[q].oldest, openToo)
		if id == 0 {
			continue
		}
		if evicting {
			id = cmp.Or(s.nextToExamine(s.aheadOfEviction(q), openToo), id)
		}

		s.closeSegment(id)
		s.compressing = compressCursor{seg: id}
		return
	}

	s.allExamined.Store(true)
}

// nextToExamine returns the first segment from id on that is due, or 0.
func (s *shard) nextToExamine(id uint32, openToo bool) uint32 {
	for ; id != 0; id = s.segs[id].newer {
		if g := &s.segs[id]; !g.examined && g.count > 0 && (openToo || !s.isOpen(id)) {
			break
		}
	}
	return id
}

// aheadOfEviction returns from where on a queue is worth the work. At its old end each segment would be evicted as
// soon as it is compressed, and the compressor would never catch up. So that keeps to the newer half. When it has
// fallen out of it, it skips to the newest quarter, since only segments in a row can be packed.
func (s *shard) aheadOfEviction(q int) uint32 {
	var examined, quarter uint32
	passed := int64(0)
	for id := s.queues[q].newest; id != 0 && passed <= s.queues[q].bytes/2; id = s.segs[id].older {
		if s.segs[id].examined {
			examined = id
		}
		if passed <= s.queues[q].bytes/4 {
			quarter = id
		}
		passed += s.heldBy(&s.segs[id])
	}

	return cmp.Or(examined, quarter)
}

func (d *data) isOpen(id uint32) bool { return d.open[d.segs[id].queue][d.segs[id].lane] == id }

// copySome moves the cursor on, and copies the entries that are to be compressed into b.
func (c *compressor) copySome(s *shard, b *batch, rules *CompressRules, sparesHot bool) []plainCopy {
	copies := c.copies[:0]
	cursor := &s.compressing
	now := c.e.now()

	cursor.off, _ = s.someRecords(&s.segs[cursor.seg], cursor.off, holdLooks, func(_ loc, r record) bool {
		d := c.dictionaryFor(s, r, rules, now)
		if d == nil {
			c.earnHotCredit(r.vlen())
			return true
		}

		h := s.hashOf(r)
		if s.partUses.often(h, now) || (sparesHot && c.spares(s, r, now)) {
			return true
		}

		start := len(b.bytes)
		b.bytes = s.appendStored(append(b.bytes, s.key(r)...), r, r.vlen())
		entry := b.bytes[start:]
		copies = append(copies, plainCopy{key: entry[:r.klen()], value: entry[r.klen():], dictionary: d, h: h, slot: r.slot(), typ: r.typ()})
		return len(copies) < passRecords && len(b.bytes) < passBytes
	})

	return copies
}

// dictionaryFor returns the dictionary with which a record should be compressed, or nil.
func (c *compressor) dictionaryFor(s *shard, r record, rules *CompressRules, now int64) *dictionary {
	if r.compressed() || !s.compressible(r, rules, now) {
		return nil
	}

	rule := rules.Match(c.e.dbOf(r), s.key(r))
	if rule < 0 {
		return nil
	}

	of := group{rules.Names[rule], r.tag()}
	d := c.e.compression.current(of)
	if d == nil {
		c.noteWaiting(of, r.vlen())
		return nil
	}
	if d.skips() {
		return nil
	}
	return d
}

// compressible reports whether a record is of a kind that is compressed. rules may be nil.
func (s *shard) compressible(r record, rules *CompressRules, now int64) bool {
	return !r.paged() && rules.takes(s.sizeOfValue(r)) && !expired(s.deadline(r), now) && !s.isLease(r)
}

func (c *compressor) earnHotCredit(bytes int) {
	c.hotCredit = min(c.hotCredit+bytes/hotPart, maxHotCredit)
}

// spares reports whether a record stays plain for being hot. A copy has only its owner's heat.
func (c *compressor) spares(s *shard, r record, now int64) bool {
	if r.freq() < maxFreq || now-lastAccess(r, now) > hotWithin || c.hotCredit < 0 || s.slot(r.slot()).replica {
		return false
	}

	c.hotCredit -= r.vlen()
	return true
}

// shrinkUnchanged stores the compressed values of the entries that still have the plain ones.
func (s *shard) shrinkUnchanged(copies []plainCopy) (saved int64) {
	s.mu.Lock()
	defer s.unlock()

	for i := range copies {
		p := &copies[i]
		if p.stored == nil || p.dictionary.retired.Load() || s.e.closed.Load() {
			continue
		}

		l, r := s.find(p.slot, p.dictionary.tag, p.h, p.key)
		if l == 0 || r.compressed() || r.paged() || r.typ() != p.typ || !s.hasStored(r, p.value) {
			continue
		}
		if s.shrink(l, r, p.stored) {
			s.sampleResize(p.h, l)
			saved += int64(len(p.value) - len(p.stored))
		}
	}

	return saved
}

// packSome goes on closing the holes of the cursor's segment.
func (s *shard) packSome() {
	a := &s.e.arena
	cursor := s.compressing
	id := cursor.seg
	g := &s.segs[id]
	before := s.neighbour(id, func(g *segment) uint32 { return g.older })
	s.closeSegment(id)

	if cursor.off == 0 && g.size-g.live <= g.size/packPart {
		s.endExamining(id, before)
		return
	}

	// The two flags are the heat of all records in a segment.
	into := &s.segs[before]
	joins := before != 0 && into.proven == g.proven && into.lent == g.lent && g.lane%buckets != bucketLarge

	moves := passRecords
	cursor.off, _ = s.someRecords(g, cursor.off, holdLooks, func(l loc, r record) bool {
		size := a.sizeOf(r)
		if joins && cursor.kept == 0 && int(into.size)+size <= int(into.blocks)<<a.BlockShift {
			s.transfer(g, into, l, r, size)
		} else {
			s.slide(g, l, cursor.kept, uint32(size))
			cursor.kept += uint32(size)
		}

		moves--
		return moves > 0
	})

	switch {
	case g.count == 0:
		s.freeSegment(id)
		s.trimUnlessFollowed(before)
	case s.endSlide(g, cursor.kept, cursor.off):
		s.endExamining(id, before)
	default:
		s.compressing = cursor
	}
}

func (s *shard) endExamining(id, before uint32) {
	s.segs[id].examined = true
	s.trimUnlessFollowed(before)
	s.trimUnlessFollowed(id)
}

// neighbour returns the next segment of the same lane in one direction, or 0.
func (d *data) neighbour(id uint32, next func(*segment) uint32) uint32 {
	lane := d.segs[id].lane
	for range laneLooks {
		id = next(&d.segs[id])
		if id == 0 || d.segs[id].lane == lane {
			return id
		}
	}

	return 0
}

// trimUnlessFollowed frees the unused blocks at the end of a segment, unless the next one is still to be
// packed into them. id may be 0.
func (s *shard) trimUnlessFollowed(id uint32) {
	if id == 0 || s.isOpen(id) {
		return
	}
	if next := s.neighbour(id, func(g *segment) uint32 { return g.newer }); next != 0 && !s.segs[next].examined {
		return
	}

	s.trimSegment(&s.segs[id])
}
