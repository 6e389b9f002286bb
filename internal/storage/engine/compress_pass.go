package engine

import "cmp"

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

// haste says which values stay plain because that is quicker.
type haste uint8

const (
	leisurely  haste = iota // hot ones, and those that are used in parts
	catchingUp              // only the last, since arrivals would displace entries
	urgent                  // none, since a write would be refused
)

// compressor is what one goroutine keeps from step to step.
type compressor struct {
	e         *Engine
	turn      int // the shard that is being worked on
	hotCredit int // bytes of hot records that may stay plain
	copies    [passRecords]plainCopy
}

// shardPass is the work of a compressor in one shard, which is held for all but encode.
type shardPass struct {
	*shard
	by    *compressor
	rules *CompressRules
	haste haste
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

// run compresses about so many bytes in some shards, and reports whether more may be left.
func (c *compressor) run(shards []shard, rules *CompressRules, bytes int, h haste) (more bool) {
	defer c.e.growOverdraft()

	for idle := 0; bytes > 0; {
		if idle == len(shards) || c.e.closed.Load() {
			return false
		}

		c.turn %= len(shards)
		goesOn := false
		if s := &shards[c.turn]; s.allExamined.Load() {
			idle++
		} else {
			var work int
			work, goesOn = c.step(s, rules, h)
			bytes -= work
			idle = 0
		}
		if !goesOn {
			c.turn++
		}
	}

	return true
}

// examineAnew makes the compressor look at all segments again.
func (e *Engine) examineAnew() {
	for s := range e.eachShard {
		s.compressing = compressCursor{}
		s.reopen(true)
	}
}

// reopen makes the segments due that were passed over, or all.
func (s *shard) reopen(all bool) {
	for id := range s.segs {
		if g := &s.segs[id]; all || g.passedOver {
			g.examined = false
		}
	}
	s.allExamined.Store(false)
}

// step works on a few records. It returns that work in bytes, and whether their segment is unfinished.
func (c *compressor) step(s *shard, rules *CompressRules, h haste) (work int, goesOn bool) {
	p := shardPass{s, c, rules, h}
	b := c.e.newBatch()
	defer c.e.freeBatch(b)

	s.mu.Lock()
	copies := p.advance(b)
	goesOn = s.compressing.seg != 0
	s.unlock()
	s.mu.yield()

	work, shrinks := p.encode(b, copies)
	if shrinks {
		s.mu.Lock()
		p.shrinkUnchanged(copies)
		s.unlock()
		s.mu.yield()
	}

	clear(copies)
	return work, goesOn
}

// advance moves the cursor on by one hold, and returns the entries that it has copied into b.
func (p shardPass) advance(b *batch) (copies []plainCopy) {
	switch cursor := &p.compressing; {
	case p.e.closed.Load():
	case cursor.seg == 0:
		p.beginExamining()
	case cursor.packing:
		p.packSome()
	default:
		copies = p.copySome(b)
		if cursor.off >= p.segs[cursor.seg].size {
			*cursor = compressCursor{seg: cursor.seg, packing: true}
		}
	}

	return copies
}

func (p shardPass) encode(b *batch, copies []plainCopy) (work int, shrinks bool) {
	for i := range copies {
		c := &copies[i]
		c.stored = c.dictionary.attempt(b, p.rules, c.typ, c.value)
		work += len(c.value)
		p.by.earnHotCredit(len(c.stored))
		shrinks = shrinks || c.stored != nil
	}

	return work + holdCost, shrinks
}

// beginExamining points the cursor at the next segment. The small queue comes last: a compressor that
// lags would spend its time there on entries that are about to be evicted.
func (p shardPass) beginExamining() {
	evicting := p.e.Full() && p.e.policy.Load().evicts

	for _, q := range [queues]int{main, vault, replicas, shelter, small} {
		id := p.nextToExamine(p.queues[q].oldest)
		if id == 0 {
			continue
		}
		if evicting {
			id = cmp.Or(p.nextToExamine(p.aheadOfEviction(q)), id)
		}

		p.closeSegment(id)
		p.segs[id].passedOver = false
		p.compressing = compressCursor{seg: id}
		return
	}

	p.allExamined.Store(true)
}

// nextToExamine returns the first segment from id on that is due, or 0.
func (p shardPass) nextToExamine(id uint32) uint32 {
	for ; id != 0; id = p.segs[id].newer {
		if g := &p.segs[id]; !g.examined && g.count > 0 && (p.rules.Eager || !p.isOpen(id)) {
			break
		}
	}
	return id
}

// aheadOfEviction returns from where on a queue is worth the work. At its old end each segment would be evicted as
// soon as it is compressed, and the compressor would never catch up. So that keeps to the newer half. When it has
// fallen out of it, it skips to the newest quarter, since only segments in a row can be packed.
func (p shardPass) aheadOfEviction(q int) uint32 {
	var examined, quarter uint32
	passed := int64(0)
	for id := p.queues[q].newest; id != 0 && passed <= p.queues[q].bytes/2; id = p.segs[id].older {
		if p.segs[id].examined {
			examined = id
		}
		if passed <= p.queues[q].bytes/4 {
			quarter = id
		}
		passed += p.heldBy(&p.segs[id])
	}

	return cmp.Or(examined, quarter)
}

func (d *data) isOpen(id uint32) bool { return d.open[d.segs[id].queue][d.segs[id].lane] == id }

// copySome moves the cursor on, and copies the entries that are to be compressed into b.
func (p shardPass) copySome(b *batch) []plainCopy {
	copies := p.by.copies[:0]
	cursor := &p.compressing
	now := p.e.now()

	cursor.off, _ = p.someRecords(&p.segs[cursor.seg], cursor.off, holdLooks, func(l loc, r record) bool {
		d := p.dictionaryFor(r, now)
		if d == nil || l == p.replaced { // its writer may count on its form
			p.by.earnHotCredit(r.vlen())
			return true
		}

		h := p.hashOf(r)
		if p.haste != urgent && p.partUses.often(h, now) {
			p.lookAgainAt = cmp.Or(p.lookAgainAt, now+(partUseMinutes+1)*60_000)
			p.passOver()
			return true
		}
		if p.haste == leisurely && !p.rules.Eager && p.by.spares(p.shard, r, now) {
			p.passOver()
			return true
		}

		start := len(b.bytes)
		b.bytes = p.appendStored(append(b.bytes, p.key(r)...), r, r.vlen())
		entry := b.bytes[start:]
		copies = append(copies, plainCopy{key: entry[:r.klen()], value: entry[r.klen():], dictionary: d, h: h, slot: r.slot(), typ: r.typ()})
		return len(copies) < passRecords && len(b.bytes) < passBytes
	})

	return copies
}

// dictionaryFor returns the dictionary with which a record should be compressed, or nil.
func (p shardPass) dictionaryFor(r record, now int64) *dictionary {
	if r.compressed() || !p.compressible(r, p.rules, now) {
		return nil
	}

	rule := p.rules.Match(p.e.dbOf(r), p.key(r))
	if rule < 0 {
		return nil
	}

	of := group{p.rules.Names[rule], r.tag()}
	d := p.e.compression.current(of)
	if d == nil {
		p.e.compression.curator.trainer.Wait(of, r.vlen())
		return nil
	}
	if d.meter.Skips() {
		return nil
	}
	return d
}

// passOver notes that the cursor's segment keeps a value plain which an urgent pass would compress.
func (p shardPass) passOver() {
	p.segs[p.compressing.seg].passedOver = true
	p.anyPassedOver.Store(true)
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
	if !r.heat(false, tickOf(now)).Hot(maxFreq, hotWithin/1000) || c.hotCredit < 0 || s.slot(r.slot()).replica {
		return false
	}

	c.hotCredit -= r.vlen()
	return true
}

// shrinkUnchanged stores the compressed values of the entries that still have the plain ones.
func (p shardPass) shrinkUnchanged(copies []plainCopy) {
	for i := range copies {
		c := &copies[i]
		if c.stored == nil || c.dictionary.retired.Load() || p.e.closed.Load() {
			continue
		}

		l, r := p.find(c.slot, c.dictionary.tag, c.h, c.key)
		if l == 0 || r.compressed() || r.paged() || r.typ() != c.typ || !p.hasStored(r, c.value) {
			continue
		}
		if p.shrink(l, r, c.stored) {
			p.sampleResize(c.h, l)
		}
	}

	p.countSaving()
}

// packSome goes on closing the holes of the cursor's segment.
func (p shardPass) packSome() {
	a := &p.e.arena
	cursor := p.compressing
	id := cursor.seg
	g := &p.segs[id]
	before := p.neighbour(id, func(g *segment) uint32 { return g.older })
	p.closeSegment(id)

	if cursor.off == 0 && g.size-g.live <= g.size/packPart {
		p.endExamining(id, before)
		return
	}

	// The two flags are the heat of all records in a segment.
	into := &p.segs[before]
	joins := before != 0 && into.proven == g.proven && into.lent == g.lent && g.lane%buckets != bucketLarge

	moves := passRecords
	cursor.off, _ = p.someRecords(g, cursor.off, holdLooks, func(l loc, r record) bool {
		size := a.sizeOf(r)
		if joins && cursor.kept == 0 && int(into.size)+size <= int(into.blocks)<<a.BlockShift {
			into.passedOver = into.passedOver || g.passedOver
			p.transfer(g, into, l, r, size)
		} else {
			p.slide(g, l, cursor.kept, uint32(size))
			cursor.kept += uint32(size)
		}

		moves--
		return moves > 0
	})

	switch {
	case g.count == 0:
		p.freeSegment(id)
		p.trimUnlessFollowed(before)
	case p.endSlide(g, cursor.kept, cursor.off):
		p.endExamining(id, before)
	default:
		p.compressing = cursor
	}
}

func (p shardPass) endExamining(id, before uint32) {
	p.segs[id].examined = true
	p.trimUnlessFollowed(before)
	p.trimUnlessFollowed(id)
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
func (p shardPass) trimUnlessFollowed(id uint32) {
	if id == 0 || p.isOpen(id) {
		return
	}
	if next := p.neighbour(id, func(g *segment) uint32 { return g.newer }); next != 0 && !p.segs[next].examined {
		return
	}

	p.trimSegment(&p.segs[id])
}
