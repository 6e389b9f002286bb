package engine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/lib/invariant"
)

const (
	// checkEvery is how many holds pass between two checks of a shard in checked
	// builds, and checkEntries up to which size a shard is checked at all: a
	// check reads every entry.
	checkEvery   = 2048
	checkEntries = 512
)

// checker compares the counts of a shard with the records that its index links.
type checker struct {
	*shard
	linked map[loc]bool
}

// sampleCheck verifies the shard now and then; the shard lock is held.
func (s *shard) sampleCheck() {
	s.checks++
	if s.checks%checkEvery == 0 && s.keys <= checkEntries {
		err := s.verify()
		invariant.Check(err == nil, "%v", err)
	}
}

// verify compares every counter and link of the shard with what it holds; the
// shard lock is held.
func (s *shard) verify() error {
	if s.e.closed.Load() {
		return nil
	}
	c := checker{s, map[loc]bool{}}
	held := make([]SlotStats, len(s.slots))
	pages, err := c.verifyPages(held)
	if err != nil {
		return fmt.Errorf("shard %d: %w", s.id, err)
	}
	var keys int64
	for i := range s.slots {
		st := &s.slots[i]
		n, bytes := held[i].Keys, held[i].Bytes
		if err := cmp.Or(s.verifyDirectory(i), st.verify(s.served(i))); err != nil {
			return fmt.Errorf("shard %d slot %d: %w", s.id, s.slotNumber(i), err)
		}
		if slot := s.slotNumber(i); s.served(i) != (s.e.served[slot/64].Load()>>(slot%64)&1 == 1) {
			return fmt.Errorf("shard %d slot %d: ServedSlots differs from its serving bit", s.id, slot)
		}
		if n != st.keys || bytes != st.bytes {
			return fmt.Errorf("shard %d slot %d: counts %d keys and %d bytes, holds %d and %d",
				s.id, s.slotNumber(i), st.keys, st.bytes, n, bytes)
		}
		keys += n
	}
	if keys != s.keys || int(keys) != len(c.linked) || pages != s.pages {
		return fmt.Errorf("shard %d: counts %d keys and %d pages, holds %d and %d, links %d",
			s.id, s.keys, s.pages, keys, pages, len(c.linked))
	}
	if s.sums.valid && s.sums != s.addUp() {
		return fmt.Errorf("shard %d: has kept the sums %+v, holds %+v", s.id, s.sums, s.addUp())
	}
	if held := s.addUp().replicaBytes; held != s.replicaBytes {
		return fmt.Errorf("shard %d: counts %d bytes of copies, holds %d", s.id, s.replicaBytes, held)
	}
	if keys == 0 && s.e.arenaOf(s) != 0 {
		return fmt.Errorf("shard %d: is empty and has %d bytes", s.id, s.e.arenaOf(s))
	}
	if err := cmp.Or(c.verifySegments(), c.verifyCensuses(), c.verifyCollections(), c.verifyCompressed(), c.verifyBook()); err != nil {
		return fmt.Errorf("shard %d: %w", s.id, err)
	}
	return nil
}

func (c *checker) verifyPages(held []SlotStats) (pages int, err error) {
	c.eachPage(func(block uint32) {
		pages++
		g := c.e.arena.page(block)
		n := 0
		var off, stash int
		g.each(func(at place, tag byte, l loc) {
			n++
			r := c.e.arena.record(l)
			if r.lo&deadBit != 0 {
				err = fmt.Errorf("page %d links a dead record", block)
				return
			}
			h := c.hashOf(r)
			if hit, _ := c.find(r.slot(), r.tag(), h, c.key(r)); hit != l {
				err = fmt.Errorf("key %q is not found", c.key(r))
			}
			if g.depth() <= c.slotDepth() && c.slot(r.slot()).notIn.has(at.bucket) {
				err = fmt.Errorf("a walk of its slot would miss key %q", c.key(r))
			}
			slot := &held[c.e.place(r.slot())]
			slot.Keys++
			slot.Bytes += c.chargeOf(r)
			home := g.home(h, c.prefixOf(g))
			switch {
			case at.bucket >= g.homes:
				stash++
			case at.bucket != home:
				off++
			}
			if c.linked[l] || tag != tagOf(h) {
				err = fmt.Errorf("page %d links %d twice or with a wrong tag", block, l)
			}
			c.linked[l] = true
		})
		for b := range g.homes {
			off -= int(*g.displaced(b))
			stash -= int(*g.stashed(b))
		}
		if n != g.count() || off != 0 || stash != 0 {
			err = fmt.Errorf("page %d counts %d keys, holds %d; displaced and stashed are off by %d and %d", block, g.count(), n, off, stash)
		}
	})
	return pages, err
}

func (x *index) verifyDirectory(slot int) (err error) {
	if dir := x.slots[slot].dir.Load(); dir != nil {
		var deep int32
		for i := 0; i < len(dir.pages); {
			d := x.prefixOf(x.e.arena.page(dir.pages[i] & cellBlock))
			if d == dir.depth {
				deep++
			}
			i += 1 << (dir.depth - d)
		}
		if deep != dir.deep || deep == 0 || x.blockAt(slot) != 0 {
			err = fmt.Errorf("%d pages at depth %d, counted %d", deep, dir.depth, dir.deep)
		}
	}
	return err
}

func (c *checker) verifySegments() error {
	var live, dead, vols, records, replicaVols int64
	var bytes [queues]int64
	var blocks [queues][lanes]uint32
	var charged [eviction.MaxClasses]int64
	full := 0
	for id := range c.segs {
		g := &c.segs[id]
		if g.blocks == 0 {
			continue
		}
		full++
		var seg segment
		for off := uint32(0); off < g.size; {
			l := c.e.arena.LocOf(g.start, off)
			if dead := c.e.arena.deadBytes(l); dead != 0 {
				off += dead
				continue
			}
			r := c.e.arena.record(l)
			n := uint32(c.e.arena.sizeOf(r))
			off += n
			seg.live += n
			charged[classOfLane(g.lane)] += c.chargeOf(r)
			seg.count++
			if err := c.verifyPlace(g, r); err != nil {
				return fmt.Errorf("segment %d: %w", id, err)
			}
			if r.form() != formNone {
				seg.vols++
				if c.slot(r.slot()).replica {
					replicaVols++
				}
				if d := c.deadline(r); d < c.soonest || d < g.soonest && !(c.walkSeg == uint32(id)) || d > g.latest {
					return fmt.Errorf("segment %d: a deadline of %d is not within %d and %d", id, d, g.soonest, g.latest)
				}
			}
			if r.large() {
				seg.held += int64(c.e.arena.chainLen(r.chain())) << c.e.arena.BlockShift
			}
			seg.held += c.weightOf(r)
			if !c.linked[l] || c.segOf(l) != uint32(id) {
				return fmt.Errorf("segment %d: the record at %d is not linked", id, l)
			}
		}
		if seg.live != g.live || seg.count != g.count || seg.vols != g.vols || seg.held != g.held {
			return fmt.Errorf("segment %d counts %+v, holds %+v", id, *g, seg)
		}
		live, dead, vols, records = live+int64(g.live), dead+int64(g.size-g.live), vols+int64(g.vols), records+int64(g.count)
		bytes[g.queue] += c.heldBy(g)
		blocks[g.queue][g.lane] += g.blocks
	}
	for i := range c.slots {
		replicaVols -= int64(c.slots[i].replicaVols)
	}
	if replicaVols != 0 {
		return fmt.Errorf("%d more entries of replica slots have a deadline than are counted", replicaVols)
	}
	if live != c.live || dead != c.dead || vols != c.vols || records != int64(len(c.linked)) || full != c.full {
		return fmt.Errorf("%d live, %d dead bytes, %d with a deadline, %d records in %d segments; counted %d, %d, %d, %d, %d",
			live, dead, vols, records, full, c.live, c.dead, c.vols, len(c.linked), c.full)
	}
	if c.e.classes != nil && charged != c.classBytes {
		return fmt.Errorf("the bytes of classes are counted as %v, there are %v", c.classBytes, charged)
	}
	for q := range c.queues {
		if c.queues[q].bytes != bytes[q] || c.queues[q].blocks != blocks[q] {
			return fmt.Errorf("queue %d counts %d bytes and blocks %d, holds %d and %d", q, c.queues[q].bytes, c.queues[q].blocks, bytes[q], blocks[q])
		}
	}
	return c.verifyGuests()
}

// verifyPlace checks the invariants of replica_share.go for a record of g.
func (c *checker) verifyPlace(g *segment, r record) error {
	isCopy := c.slot(r.slot()).replica
	switch {
	case !isCopy && g.queue == replicas:
		return fmt.Errorf("an entry of slot %d is in the queue of copies", r.slot())
	case isCopy && c.e.KeepsReplicas() && (g.judged == 0 || c.nextJudged.Load() == 0):
		return fmt.Errorf("a copy of slot %d would never be judged", r.slot())
	}

	return nil
}

func (c *checker) verifyCensuses() error {
	var held shard
	held.e, held.slots = c.e, c.slots
	for l := range c.linked {
		if r := c.e.arena.record(l); r.extended() {
			held.countExtended(r, 1)
		}
	}
	counted := slices.DeleteFunc(slices.Clone(c.censuses), func(c census) bool { return c.keys == 0 })
	same := func(a, b census) bool { return a.tag == b.tag && a.keys == b.keys && slices.Equal(a.slots, b.slots) }
	if !slices.EqualFunc(counted, held.censuses, same) {
		return fmt.Errorf("extended records are counted as %v, there are %v", counted, held.censuses)
	}
	return nil
}

// verifyCompressed checks that each compressed record is counted, and has a dictionary of its database.
func (c *checker) verifyCompressed() error {
	var held dictionaryUses
	for l := range c.linked {
		r := c.e.arena.record(l)
		if !r.compressed() {
			continue
		}

		id, size := c.originOf(r)
		if d := c.e.compression.dictionary(id); d == nil || d.tag != r.tag() || size == 0 || r.paged() {
			return fmt.Errorf("key %q is compressed from %d bytes with dictionary %d, which is missing or another's", c.key(r), size, id)
		}
		held[id].add(dictionaryUse{1, int64(size), int64(r.vlen())})
	}

	if counted := cmp.Or(c.uses, new(dictionaryUses)); *counted != held {
		return fmt.Errorf("compressed records are counted as %v, there are %v", *counted, held)
	}
	return nil
}

// verifyBook checks the bytes of key classes.
func (c *checker) verifyBook() error {
	if c.book == nil {
		return nil
	}

	held := classBook{c.book.promises, make([]int64, len(c.book.bytes))}
	for l := range c.linked {
		r := c.e.arena.record(l)
		if class := c.keyClassOf(r); class != noClass {
			held.ofSlot(c.e.place(r.slot()))[class] += c.chargeOf(r)
		}
	}

	for place := range c.slots {
		if !slices.Equal(held.ofSlot(place), c.book.ofSlot(place)) {
			return fmt.Errorf("slot %d counts %v bytes of key classes, holds %v", c.slotNumber(place), c.book.ofSlot(place), held.ofSlot(place))
		}
	}
	return nil
}

// verifyCollections checks bindings, bodies and the counts of lasting records.
func (c *checker) verifyCollections() error {
	var paged, keys, bytes, chains int64
	lasting := map[uint32]uint32{}
	for l := range c.linked {
		r := c.e.arena.record(l)
		if r.lasting() {
			lasting[c.segOf(l)]++
			keys++
			bytes += int64(c.e.arena.sizeOf(r)) + c.weightOf(r)
			if r.large() {
				chains += int64(c.e.arena.chainLen(r.chain())) << c.e.arena.BlockShift
			}
		}
		if !r.paged() {
			continue
		}
		paged++
		id, b := c.bindingOf(r), c.bodyOf(r)
		if c.bindings[id] != (binding{b, c.segOf(l), r.slot(), r.lasting(), c.bindings[id].class}) || b.home != (address{c.shard, id}) || b.users != 1 || b.journal != nil {
			return fmt.Errorf("key %q has the binding %+v and a body with %d users", c.key(r), c.bindings[id], b.users)
		}
		if err := c.e.arena.verifyBody(b); err != nil {
			return fmt.Errorf("key %q: %w", c.key(r), err)
		}
	}
	for id := range c.segs {
		if c.segs[id].lasting != lasting[uint32(id)] {
			return fmt.Errorf("segment %d counts %d lasting records, holds %d", id, c.segs[id].lasting, lasting[uint32(id)])
		}
	}
	if chains != c.lastingChains {
		return fmt.Errorf("lasting records have %d bytes in chains; counted %d", chains, c.lastingChains)
	}
	if bound := len(c.bindings) - len(c.freeBindings); int(paged) != bound || keys != c.lastingKeys || bytes != c.lastingBytes {
		return fmt.Errorf("%d paged records, %d lasting ones of %d bytes; counted %d, %d, %d", paged, keys, bytes, bound, c.lastingKeys, c.lastingBytes)
	}
	return nil
}

func (a *memory) verifyBody(b *body) error {
	size, blocks, cells := 0, 0, 0
	for i := range b.slabs {
		blocks += len(b.slabs[i].blocks)
		cells += len(b.slabs[i].pages)
	}
	for link, version := b.oldest, uint64(0); link != 0; link = b.refs[link-1].newer {
		p := &b.refs[link-1]
		size += int(p.size)
		if p.isChain() {
			blocks += a.chainLen(p.at)
		} else if p.size > 0 && b.slabs[p.slab].pages[p.at] == link-1 {
			cells--
		}
		if p.version <= version || p.size > p.room || (p.size == 0) != (p.room == 0) {
			return fmt.Errorf("page %d is %+v after version %d", link-1, *p, version)
		}
		version = p.version
	}
	if size != b.size || blocks != b.blocks || cells != 0 {
		return fmt.Errorf("%d bytes in %d blocks are counted as %d in %d; %d cells have no page", size, blocks, b.size, b.blocks, cells)
	}
	return nil
}

// eachPage calls fn for every page of the shard.
func (x *index) eachPage(fn func(block uint32)) {
	var last uint32
	for i := range x.slots {
		st := &x.slots[i]
		dir := st.dir.Load()
		if dir == nil {
			block := x.blockAt(i)
			if block != 0 && block != last {
				fn(block)
			}
			last = block
			continue
		}
		last = 0
		for j, b := range dir.pages {
			if j == 0 || b != dir.pages[j-1] {
				fn(b & cellBlock)
			}
		}
	}
}
