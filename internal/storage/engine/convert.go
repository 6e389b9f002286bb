package engine

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// The layout of an arena follows from its memory limit. A file that was written under another
// layout, or that needs more memory than the limit allows, is converted: its records are read
// segment by segment, the oldest first, and stored as arrivals. So if not all of them fit, the
// hottest stay (displace.go), and the process never holds more than its limit and one segment.
// But if keys would go that the policy never evicts, the file stays as it is (unevictable.go).
// So is a file with another Sharding, whose records get the slots of their keys.

// conversion is the state of Engine.convert.
type conversion struct {
	e *Engine
	// old describes the file. Its arena has a shape but no memory: records are read from the file.
	old        *Engine
	segment    []byte // the one being read
	large      []byte // key and value of a record in a chain
	met        int64  // live records within the limit on keys
	metLasting int64  // of these, those without a deadline

	dictionaries     []*dictionary // of the file, by their numbers
	decoded, encoded batch         // the value of the record that is being stored
}

// convert fills an empty engine from a file that it cannot take over as it is. Unless the file
// lives in memory, it is only read. One in memory is given back to the system as it is read, so
// that old and new together need no more memory than the larger one.
func (e *Engine) convert(h *fileHeader, section []byte, lead int64, o *Options) (*image, error) {
	layout := h.Layout
	old, err := describedBy(layout, e.now)
	if err != nil {
		return nil, err
	}
	im, err := old.describe(section)
	if err != nil {
		return nil, err
	}
	e.found.Resharded = h.sharding() != e.Sharding
	if e.found.Resharded && (o.MayReshard != nil) {
		if err := o.MayReshard(im.note); err != nil {
			return nil, fmt.Errorf("%w: %w", errs.ErrConfig, err)
		}
	}
	e.announceLoad(o.OnLoad, im, &old.arena.Shape, 2) // one pass verifies, and one stores
	if err := e.file.Verify(&old.arena.Shape, im.chunks); err != nil {
		return nil, err
	}
	e.resumeClock(im, lead)

	// Records keep their slots, and in keyed.go a key's slot follows from its hash.
	e.seed = im.seed
	e.hash = newHasher(im.seed)

	for i := range e.shards {
		e.shards[i].era = e.now() // no live deadline may lie before it
	}
	e.ceiling.Store(e.allowed())
	c := &conversion{e: e, old: old}
	c.adoptDictionaries(im.dictionaries)
	if !e.file.Live {
		if err := c.run(); err != nil {
			return nil, err
		}
		return im, c.checkLoss()
	}
	if err := c.checkRoom(); err != nil {
		return nil, err
	}
	return im, e.arena.Refill(func() error {
		if err := e.file.mark(fileHeader{State: stateInUse, Layout: layout}); err != nil {
			return err
		}
		return c.run()
	})
}

// describedBy returns an engine without memory into which the section of a file can be decoded.
func describedBy(l fileLayout, now func() int64) (*Engine, error) {
	shards := int(l[layoutShards])
	shape, valid := arena.ShapeOf(int(l[layoutBlock]), int(l[layoutUnit]), int(l[layoutChunks]))
	if !valid || bits.OnesCount(uint(shards)) != 1 || shards > Slots || shape.Chunks > 2*MaxBytesLimit/(arena.ChunkBlocks*arena.MaxBlockBytes) {
		return nil, fmt.Errorf("its head names an impossible layout: %d", l[layoutShards:])
	}
	e := &Engine{now: now, shards: make([]shard, shards), mask: uint16(shards - 1), bits: uint8(bits.TrailingZeros(uint(shards)))}
	e.arena.Shape = shape
	e.arena.shapeIndex()
	for i := range e.shards {
		e.shards[i].init(e, i, 0)
	}
	return e, nil
}

func (c *conversion) run() error {
	type place struct {
		s *shard
		g *segment
	}
	var all []place
	for i := range c.old.shards {
		s := &c.old.shards[i]
		for id := range s.segs {
			if s.segs[id].count > 0 {
				all = append(all, place{s, &s.segs[id]})
			}
		}
	}
	slices.SortFunc(all, func(a, b place) int { return cmp.Compare(a.g.born, b.g.born) })
	c.segment = make([]byte, 1<<c.old.arena.ChunkShift+maxBody) // a dead record may be half a header
	for _, p := range all {
		if err := c.copySegment(p.s, p.g); err != nil {
			return err
		}
	}
	c.e.found.Converted, c.e.found.NoRoom = true, c.met
	for i := range c.e.shards {
		s := &c.e.shards[i]
		c.e.found.NoRoom -= s.keys + s.removed[EventExpire]
		s.counters = counters{}
	}
	return nil
}

// read fills b from a block of the file on, and gives so many blocks of a file in memory back.
func (c *conversion) read(b []byte, block, blocks uint32) error {
	shift := c.old.arena.BlockShift
	at := arena.FileHead + int64(block)<<shift
	if _, err := c.e.file.ReadAt(b, at); err != nil {
		return err
	}
	c.e.file.Loaded.Add(int64(len(b)))
	c.e.file.Punch(at, int64(blocks)<<shift)
	return nil
}

// copySegment stores the live records of a segment of the file.
func (c *conversion) copySegment(s *shard, g *segment) error {
	if err := c.read(c.segment[:g.size], g.start, g.blocks); err != nil {
		return err
	}
	a, now := &c.old.arena, c.e.now()
	for off, size := 0, 0; off < int(g.size); off += size {
		p := unsafe.Pointer(&c.segment[off])
		r := record{p, read32(p), read32(unsafe.Add(p, 4))}
		dead := r.lo&deadBit != 0
		if dead {
			size = int(r.lo&^deadBit) << a.Unit
		} else {
			size = a.sizeOf(r)
		}
		if size <= 0 || size > int(g.size)-off {
			return arena.ErrContent
		}
		if dead || expired(s.deadline(r), now) {
			continue
		}
		if err := c.copyRecord(s, r, Arrival{DB: c.old.dbOf(r), Type: r.typ(), Deadline: s.deadline(r), Heat: r.heat(g.proven, tickOf(now))}, now); err != nil {
			return err
		}
	}
	return nil
}

// copyRecord completes an arrival with the key and value of its record, and stores it.
func (c *conversion) copyRecord(s *shard, r record, a Arrival, now int64) error {
	if r.klen() > c.e.maxKey {
		c.e.found.TooLarge++
		return nil
	}
	if r.large() {
		if err := c.readChain(r.chain(), r.klen()+r.vlen()); err != nil {
			return err
		}
		a.Key, a.Value = c.large[:r.klen()], c.large[r.klen():]
	} else {
		a.Key, a.Value = r.inline()
	}
	if r.compressed() && !c.carryCompressed(&c.decoded, &a) {
		return nil
	}
	slot := r.slot()
	if c.e.found.Resharded {
		slot = c.e.Sharding.Slot(a.Key)
	}
	c.met++
	if a.Deadline == 0 {
		c.metLasting++
	}
	if r.paged() {
		return c.copyPages(s, slot, a, now)
	}
	c.e.CatchUp(r.klen() + r.vlen())
	c.e.compressArrival(&c.encoded, &a)
	c.e.restore(slot, &a, now)
	return nil
}

// readChain reads the first n bytes of a chain into c.large.
func (c *conversion) readChain(block uint32, n int) error {
	c.large = slices.Grow(c.large[:0], n+headBytes)
	for len(c.large) < n {
		var head [headBytes]byte
		if err := c.read(head[:], block, 0); err != nil {
			return err
		}
		next, blocks := read32(unsafe.Pointer(&head)), read32(unsafe.Pointer(&head[4]))
		if block == 0 || blocks == 0 || blocks > arena.ChunkBlocks {
			return arena.ErrContent
		}
		have := len(c.large)
		run := c.large[have : have+min(int(blocks)<<c.old.arena.BlockShift, headBytes+n-have)]
		if err := c.read(run, block, blocks); err != nil {
			return err
		}
		c.large = c.large[:have+copy(run, run[headBytes:])]
		block = next
	}
	return nil
}

// restore stores an entry of a warm file, unless the memory is full of hotter ones. All
// policies displace here, and checkLoss judges the result; a custom one decides by itself.
func (e *Engine) restore(slot uint16, a *Arrival, now int64) (fits bool) {
	p, how := e.policy.Load(), inUnused
	if p.custom {
		how = byPolicy
	}
	s, _ := e.at(slot)
	for {
		s.mu.Lock()
		w := e.writeOf(a, how, slot, now)
		old, _ := s.find(slot, w.tag, w.h, a.Key)
		_, err := s.storeArrival(&w, old, a)
		s.unlock()
		// Entries come oldest first, so a key of a class is let in even beyond the quota.
		most := e.worthOfArrival(p, a)
		if e.InKeyClass(a.DB, a.Key) {
			most = math.MaxInt
		}
		if errors.Is(err, errNoneUnused) && e.displace(p, most, math.MaxInt) {
			continue
		}
		if err != nil {
			w.cause = CauseEvicted
			if errors.Is(err, errs.ErrNoMemory) {
				w.cause = CauseNoMemory
			}
			s.after(&w.mutation, refused)
			s.dropAssembly(&w.mutation)
		}
		return err == nil
	}
}

// dropTooLarge removes the entries of a file that was taken over as it is, if they are beyond the
// limit on keys. Nothing else runs yet.
func (e *Engine) dropTooLarge() {
	e.found.TooLarge += e.dropFound(CauseTooLarge, func(_ *shard, r record) bool { return r.klen() > e.maxKey })
}

// dropFound removes and counts entries of such a file. They do not show in the statistics of this process.
func (e *Engine) dropFound(cause Cause, goes func(*shard, record) bool) (dropped int64) {
	for i := range e.shards {
		s := &e.shards[i]
		for id := range s.segs {
			s.eachRecord(&s.segs[id], 0, func(l loc, r record) bool {
				if goes(s, r) {
					s.invalidate(byNode, r.slot(), found{l, s.hashOf(r)}, cause)
					dropped++
				}
				return true
			})
		}
		s.counters = counters{}
	}

	return dropped
}
