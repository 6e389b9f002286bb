package engine

import (
	"math/bits"
	"unsafe"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// The queues of a shard. A queue is a list of segments, oldest to newest.
const (
	small    = iota // new keys
	main            // keys that were read again
	shelter         // new keys that are kept without a read: shelter.go
	replicas        // copies that have a share of the memory: replica_share.go
	vault           // promised keys that the policy has rejected: promise_vault.go
	queues

	// policyQueues is how many of them policies know, and keptQueues how many warm files do.
	policyQueues = replicas
	keptQueues   = shelter
)

// Segments of one queue are filled side by side, one per class and bucket of
// remaining time (a lane: class * buckets + bucket), so that most of a segment
// expires together. Small shards use one
// bucket: every open segment is half empty.
const (
	bucketLarge   = 5
	buckets       = 6
	lanes         = eviction.MaxClasses * buckets
	bucketsFrom   = 48 // segments that a shard needs for more than one bucket
	segmentsAimed = 32 // how many segments a shard is divided into
	ownAimed      = 8  // how many segments the part of a queue that shares a bucket is divided into at least
	recordsAimed  = 16 // how many records a segment should hold at least, if an eighth of the shard allows it
	// leftAfter is how many segments a shard begins until an open one that is
	// still not full takes records of other buckets too. Its memory is taken:
	// where deadlines changed their kind it would stay half empty for ever.
	leftAfter = 8
	// gapCost is the part of a segment that may be wasted at its end to have no gap at the
	// end of its chunk, and gapFrom the limit of an engine from which on that matters.
	gapCost = 1. / 200
	gapFrom = 128 << 20
	// Fine segments serve eviction, but each has a descriptor and an unused end. So while less
	// than 1/roomyPart of the limit is used, they may have roomyBytes before their shard is large.
	roomyPart  = 8
	roomyBytes = 128 << 10
)

var bucketLimits = [4]int64{8_000, 120_000, 3_600_000, 1 << 62}

// segment is a run of blocks filled front to back with records.
type segment struct {
	start        uint32 // first block
	blocks       uint32
	newer, older uint32 // neighbours in the queue, 0 = none
	queue, lane  uint8
	proven       bool   // it holds records that have survived an eviction: heat.go
	floor        uint8  // no record has a lower rank: displace.go
	lent         bool   // it was begun for an Arrival that is Lent, and so is displaced first
	examined     bool   // by the compressor: compress_pass.go
	passedOver   bool   // it has left records plain that it could compress
	size         uint32 // bytes filled
	live         uint32 // of these, bytes of live records
	count        uint32 // live records
	vols         uint32 // of these, with a deadline
	lasting      uint32 // of these, collections without one: lasting.go
	turn         uint32 // data.begun when it was begun
	held         int64  // bytes of the chains and bodies of its records
	born         uint64 // order in which segments were begun
	judged       uint64 // the engine's births when its copies were last judged or added to; 0: it has none
	soonest      int64  // no live record's deadline is before it; maxTime = none
	latest       int64  // no live record's deadline is after it
	postponed    int64  // until when it is evicted last, since it holds leases; spare.go
}

const maxTime = 1<<63 - 1

type queue struct {
	newest, oldest uint32
	bytes          int64         // blocks and chains
	blocks         [lanes]uint32 // by lane, without chains
}

// data is what a shard stores, beside the index.
type data struct {
	uses    *dictionaryUses // of its compressed records; nil before the first, which is quicker to test than a record
	live    int64           // bytes of live records
	dead    int64           // filled bytes that no live record takes
	vols    int64           // live records with a deadline
	soonest int64           // no segment's is before it, so the sweep need not look at them until then

	segs         []segment // 0 is not used
	freeIDs      []uint32  // of segs
	queues       [queues]queue
	open         [queues][lanes]uint32      // by lane
	full         int                        // segments in use
	classBytes   [eviction.MaxClasses]int64 // charges of the entries of a class, where there are classes
	begun        uint32                     // segments begun since the start, wraps
	censuses     []census                   // by rising tag: databases.go
	bindings     []binding                  // of its paged records: paged_record.go
	freeBindings []uint32
	lastingKeys  int64 // lasting.go
	lastingBytes int64
	replaced     loc    // the record that the running write replaces: it may move, but leaves last
	working      uint32 // the segment that the evictor is walking: it must not be freed meanwhile

	lastingChains   int64 // bytes, which lastingBytes leaves out
	lastingOverhead int64 // see weighLasting
}

// queuedBytes is the memory of all segments.
func (s *shard) queuedBytes() int64 {
	return s.queues[small].bytes + s.queues[main].bytes + s.queues[shelter].bytes + s.queues[replicas].bytes + s.queues[vault].bytes
}

// heldBytes is the sum of segment.held: what the queues count beside their blocks.
func (s *shard) heldBytes() int64 {
	held := s.queuedBytes()
	for q := range s.queues {
		for _, blocks := range s.queues[q].blocks {
			held -= int64(blocks) << s.e.arena.BlockShift
		}
	}

	return held
}

func (s *shard) segOf(l loc) uint32 {
	return *s.e.arena.Owner(s.e.arena.BlockOf(l))
}

// target returns the number of blocks for a new segment. It is a fraction of the shard,
// smaller for a lane with little in it (open segments are half empty), and large enough for
// several records (the end of a segment is wasted).
func (s *shard) target(q, b, size int) int {
	a := &s.e.arena
	total := int(s.queuedBytes())
	if q == replicas {
		total = int(s.queues[q].bytes) // else one segment could be most of the time of new copies
	}
	aimed := recordsAimed
	if a.BlockBytes == arena.MaxBlockBytes {
		aimed *= 4 // a segment's unused end matters more than fine queues
	}
	own := int(s.queues[q].blocks[b]) << a.BlockShift / ownAimed
	if q == small && s.ghosts.sets > 0 {
		own = min(own, total/(2*segmentsAimed)) // so that new segments fit into the cleaner's headroom
	}
	if b%buckets == bucketLarge {
		own = total // that counts with chains
	}
	n := max(min(total/segmentsAimed, own), min(aimed*size, total/8, 2*own)) >> a.BlockShift
	if s.e.large() && s.e.used.Load() < s.e.limit.Load()/roomyPart {
		n = max(n, min(int(s.queues[q].blocks[b]), roomyBytes>>a.BlockShift))
	}
	if n <= 1 {
		return 1
	}
	n = min(arena.ChunkBlocks, n)
	if a.Coarse(size) {
		return a.evenRun(n, max(n, min(n+n/2+1, total/16>>a.BlockShift)), size, a.BlockBytes == arena.MaxBlockBytes && s.e.allowed() >= gapFrom)
	}
	return 1 << (bits.Len(uint(n)) - 1)
}

// evenRun returns the number of blocks, from half of n up to most, whose end
// wastes the least when all records have one size. In a large arena a chunk should hold a
// whole number of segments, too: what is left of it is used by index pages at best, and until
// it is touched the chunk does not become a part of a huge page.
func (a *memory) evenRun(n, most, size int, large bool) int {
	best, least := n, 2.0
	for i := n/2 + 1; i <= min(most, arena.ChunkBlocks); i++ {
		bytes := i << a.BlockShift
		cost := float64(bytes%size) / float64(bytes)
		if large && arena.ChunkBlocks%i != 0 {
			cost += gapCost
		}
		if cost < least {
			best, least = i, cost
		}
	}
	return best
}

// openLane returns the lane whose open segment takes w: its own, unless that
// is full and another one was left behind half empty.
func (s *shard) openLane(w *write) int {
	own := w.class*buckets + s.bucketOf(w)
	if w.large || s.keepsApart(w) || s.hasSpace(w.queue, own, w.size) {
		return own
	}
	for b := w.class * buckets; b < w.class*buckets+bucketLarge; b++ {
		id := s.open[w.queue][b]
		if id != 0 && s.begun-s.segs[id].turn > leftAfter && s.hasSpace(w.queue, b, w.size) {
			return b
		}
	}
	return own
}

// large says that the engine has a limit of at least gapFrom.
func (e *Engine) large() bool {
	limit := e.limit.Load()
	return limit != unlimited && limit >= gapFrom
}

// oneBucket says that the shard is too small to keep deadlines apart. In a large engine the
// number of segments does not show that: see roomyPart.
func (s *shard) oneBucket() bool {
	return s.full < bucketsFrom && (s.live < bucketsFrom*arena.MaxBlockBytes || !s.e.large())
}

// keepsApart says that w goes to the bucket of its deadline in any case. A collection gets its
// deadline by a second command, so it is written twice. In a segment that takes nothing else, the
// place of the first record is used again at once.
func (s *shard) keepsApart(w *write) bool {
	return s.e.policy.Load().deadlines || w.typ != TypeString && s.e.large()
}

func (s *shard) bucketOf(w *write) int {
	switch {
	case w.large:
		return bucketLarge
	case w.deadline == 0 || s.oneBucket() && !s.keepsApart(w):
		return 0
	}
	left := w.deadline - w.now
	for b, limit := range bucketLimits {
		if left <= limit {
			return b + 1
		}
	}
	return len(bucketLimits)
}

// hasSpace says whether the open segment takes a record of size bytes.
func (s *shard) hasSpace(q, b, size int) bool {
	id := s.open[q][b]
	if id == 0 {
		return false
	}
	g := &s.segs[id]
	if b%buckets == bucketLarge && g.held >= int64(s.target(q, b, 0)*s.e.arena.BlockBytes) {
		return false
	}
	return int(g.size)+size <= int(g.blocks)<<s.e.arena.BlockShift
}

func (s *shard) newSegmentID() (id uint32) {
	if n := len(s.freeIDs); n > 0 {
		id, s.freeIDs = s.freeIDs[n-1], s.freeIDs[:n-1]
		return id
	}
	if len(s.segs) == 0 {
		s.segs = append(s.segs, segment{})
	}
	s.segs = append(s.segs, segment{})
	return uint32(len(s.segs) - 1)
}

// beginSegment makes the run at block, whose bytes are reserved, the open segment.
func (s *shard) beginSegment(q, b int, block uint32, blocks int, lent bool) {
	id := s.newSegmentID()
	s.begun++
	s.fitReadAhead()
	s.fitPolicy()
	s.segs[id] = segment{start: block, blocks: uint32(blocks), turn: s.begun, lent: lent}
	for i := range uint32(blocks) {
		*s.e.arena.Owner(block + i) = id
	}
	s.full++
	s.pushNewest(id, q, b)
	s.setOpen(q, b, id)
}

// setOpen replaces an open segment. The old one goes if nothing in it lives.
func (s *shard) setOpen(q, b int, id uint32) {
	old := s.open[q][b]
	s.open[q][b] = id
	if old != 0 && old != id && s.segs[old].count == 0 && s.working != old {
		s.freeSegment(old)
	}
}

func (s *shard) pushNewest(id uint32, q, b int) {
	g := &s.segs[id]
	g.queue, g.lane = uint8(q), uint8(b)
	g.born = s.e.births.Add(1)
	g.examined = false
	if s.allExamined.Load() {
		s.allExamined.Store(false)
	}
	if g.count == 0 {
		g.soonest, g.latest = maxTime, 0
	}
	s.enqueue(id)
	s.publish()
}

// renew makes a segment the newest of the main queue. One that was open there stays so.
func (s *shard) renew(id uint32) { s.requeue(id, main) }

// requeue is renew for any queue.
func (s *shard) requeue(id uint32, q int) {
	lane := int(s.segs[id].lane)
	wasOpen := s.open[q][lane] == id

	s.unlinkSegment(id)
	s.pushNewest(id, q, lane)
	if wasOpen {
		s.open[q][lane] = id
	}
}

// mergeQueue appends a queue to the main one.
func (s *shard) mergeQueue(q int) {
	for s.queues[q].oldest != 0 {
		id := s.queues[q].oldest
		if s.segs[id].count == 0 {
			s.freeSegment(id)
			continue
		}

		// One that was open takes no more records, and every step of a takeover would leave such ends empty.
		s.renew(id)
		s.trimSegment(&s.segs[id])
	}
}

// enqueue links a segment as the newest of its queue.
func (s *shard) enqueue(id uint32) {
	g := &s.segs[id]
	l := &s.queues[g.queue]
	g.newer, g.older = 0, l.newest
	if l.newest != 0 {
		s.segs[l.newest].newer = id
	} else {
		l.oldest = id
	}
	l.newest = id
	l.bytes += s.heldBy(g)
	l.blocks[g.lane] += g.blocks
}

func (s *shard) heldBy(g *segment) int64 { return int64(g.blocks)<<s.e.arena.BlockShift + g.held }

func (s *shard) unlinkSegment(id uint32) {
	g := &s.segs[id]
	l := &s.queues[g.queue]
	if g.newer != 0 {
		s.segs[g.newer].older = g.older
	} else {
		l.newest = g.older
	}
	if g.older != 0 {
		s.segs[g.older].newer = g.newer
	} else {
		l.oldest = g.newer
	}
	l.bytes -= s.heldBy(g)
	l.blocks[g.lane] -= g.blocks
	s.closeSegment(id)
	s.publish()
}

// closeSegment prepares a segment whose records are about to move or go: it takes no more
// writes, and the cursors that point into it are dropped.
func (s *shard) closeSegment(id uint32) {
	if g := &s.segs[id]; s.open[g.queue][g.lane] == id {
		s.open[g.queue][g.lane] = 0
	}
	if c := &s.compacting; id == c.seg || id == c.from {
		*c = compaction{}
	}
	if s.compressing.seg == id {
		s.compressing = compressCursor{}
	}
	if s.evicting.seg == id {
		s.evicting.seg = 0
	}
	if s.walkSeg == id {
		s.walkSeg = 0
	}
}

// freeSegment gives back a segment in which nothing lives.
func (s *shard) freeSegment(id uint32) {
	s.unlinkSegment(id)
	g := &s.segs[id]
	s.dead -= int64(g.size) - int64(g.live)
	s.e.free(g.start, int(g.blocks))
	s.full--
	*g = segment{}
	s.freeIDs = append(s.freeIDs, id)
}

// push takes size bytes of the open segment; hasSpace was true.
func (s *shard) push(q, b, size int) loc {
	g := &s.segs[s.open[q][b]]
	l := s.e.arena.LocOf(g.start, g.size)
	g.size += uint32(size)
	return l
}

// admitRecord counts a record of size bytes that was just written into g.
func (s *shard) admitRecord(g *segment, r record, size int) {
	s.modified()
	g.live += uint32(size)
	g.count++
	s.live += int64(size)
	if g.floor != 0 {
		g.floor = min(g.floor, uint8(r.heat(g.proven, 0).Worth()))
	}
	if r.lo&formMask != 0 {
		if r.form() != formNone {
			d := s.deadline(r)
			g.vols++
			s.vols++
			g.soonest, g.latest = min(g.soonest, d), max(g.latest, d)
			s.soonest = min(s.soonest, d)
		}
		if r.typ() != TypeString || r.paged() {
			s.countTyped(g, r, size, 1)
		}
	}
	if r.large() {
		s.countChain(g, r, int64(s.e.arena.chainLen(r.chain()))<<s.e.arena.BlockShift)
	}
}

// retire takes a record out of the counts and marks its bytes as dead. Its
// chain stays: it goes with the record, or moves with it.
func (s *shard) retire(g *segment, r record, size int) {
	s.modified()
	g.live -= uint32(size)
	g.count--
	s.live -= int64(size)
	s.dead += int64(size)
	if r.lo&formMask != 0 {
		if r.form() != formNone {
			g.vols--
			s.vols--
		}
		if r.typ() != TypeString || r.paged() {
			s.countTyped(g, r, size, -1)
		}
	}
	if r.large() {
		s.countChain(g, r, -int64(s.e.arena.chainLen(r.chain()))<<s.e.arena.BlockShift)
	}
	s.e.arena.markDead(r.p, size)
}

// markDead marks size bytes as dead.
func (a *memory) markDead(p unsafe.Pointer, size int) {
	if size > 0 {
		write32(p, deadBit|uint32(size>>a.Unit))
	}
}

// kill retires a record that is linked nowhere any more and frees its chain or body,
// and its segment if it was the last in there.
func (s *shard) kill(l loc) {
	r := s.e.arena.record(l)
	id := s.segOf(l)
	g := &s.segs[id]
	chain := uint32(0)
	if r.large() {
		chain = r.chain()
	}
	if r.paged() {
		s.retirePaged(g, r)
	} else {
		s.retire(g, r, s.e.arena.sizeOf(r))
	}
	if chain != 0 {
		n := s.e.arena.putChain(chain)
		s.e.used.Add(-int64(n) << s.e.arena.BlockShift)
	}
	if s.replaced == l {
		s.replaced = 0
	}
	switch {
	case g.count > 0 || s.working == id:
	case s.open[g.queue][g.lane] == id && s.keys > 0:
		s.dead -= int64(g.size)
		g.size, g.soonest, g.latest, g.proven = 0, maxTime, 0, false
		if s.walkSeg == id {
			s.walkSeg = 0
		}
	default:
		s.freeSegment(id)
	}
}

// eachRecord calls fn for the live records of a segment from byte off on until
// it returns false, and returns where it stopped.
func (s *shard) eachRecord(g *segment, off uint32, fn func(l loc, r record) bool) uint32 {
	off, _ = s.someRecords(g, off, unbounded, fn)
	return off
}

// someRecords is eachRecord that looks at most records at most, dead ones too, and
// returns at how many it did.
func (s *shard) someRecords(g *segment, off uint32, most int, fn func(l loc, r record) bool) (next uint32, looks int) {
	a := &s.e.arena
	for off < g.size && looks < most {
		looks++
		l := a.LocOf(g.start, off)
		if dead := a.deadBytes(l); dead != 0 {
			off += dead
			continue
		}
		r := a.record(l)
		off += uint32(a.sizeOf(r))
		if !fn(l, r) {
			break
		}
	}
	return off, looks
}

// transfer moves a record of g to the end of x, which has room for it.
func (s *shard) transfer(g, x *segment, l loc, r record, size int) {
	h, slot := s.hashOf(r), r.slot()
	to := s.e.arena.LocOf(x.start, x.size)
	x.size += uint32(size)
	p := s.e.arena.At(to, size)
	copy(view(p, 0, size), view(r.p, 0, size))
	s.move(slot, h, l, to)
	s.retire(g, s.e.arena.record(l), size)
	s.admitRecord(x, s.e.arena.record(to), size)
	if g.judged > x.judged && s.slot(slot).replica {
		x.judged = g.judged
	}
	if s.replaced == l {
		s.replaced = to
	}
}

// slide moves a record to byte at of its own segment, and says whether it was
// elsewhere.
func (s *shard) slide(g *segment, l loc, at, size uint32) bool {
	to := s.e.arena.LocOf(g.start, at)
	if to == l {
		return false
	}
	r := s.e.arena.record(l)
	h, slot := s.hashOf(r), r.slot()
	copy(view(s.e.arena.At(to, int(size)), 0, int(size)), view(r.p, 0, int(size)))
	s.move(slot, h, l, to)
	if s.replaced == l {
		s.replaced = to
	}
	return true
}

// endSlide cuts g off behind its first kept bytes if all records have been looked at, and
// reports that. Otherwise it marks the hole up to the next record, at off, as dead.
func (s *shard) endSlide(g *segment, kept, off uint32) (done bool) {
	a := &s.e.arena
	if off < g.size {
		a.markDead(a.At(a.LocOf(g.start, kept), 1), int(off-kept))
		return false
	}
	s.dead -= int64(g.size - kept)
	g.size = kept
	return true
}
