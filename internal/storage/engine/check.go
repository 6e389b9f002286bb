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
	linked := map[loc]bool{}
	held := make([]SlotStats, len(s.slots))
	pages, err := s.verifyPages(linked, held)
	if err != nil {
		return fmt.Errorf("shard %d: %w", s.id, err)
	}
	var keys int64
	for i := range s.slots {
		st := &s.slots[i]
		n, bytes := held[i].Keys, held[i].Bytes
		if err := s.verifyDirectory(i); err != nil {
			return fmt.Errorf("shard %d slot %d: %w", s.id, s.slotNumber(i), err)
		}
		if n != st.keys || bytes != st.bytes {
			return fmt.Errorf("shard %d slot %d: counts %d keys and %d bytes, holds %d and %d",
				s.id, s.slotNumber(i), st.keys, st.bytes, n, bytes)
		}
		keys += n
	}
	if keys != s.keys || int(keys) != len(linked) || pages != s.pages {
		return fmt.Errorf("shard %d: counts %d keys and %d pages, holds %d and %d, links %d",
			s.id, s.keys, s.pages, keys, pages, len(linked))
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
	if err := cmp.Or(s.verifySegments(linked), s.verifyCensuses(linked), s.verifyCollections(linked), s.verifyCompressed(linked)); err != nil {
		return fmt.Errorf("shard %d: %w", s.id, err)
	}
	return nil
}

func (s *shard) verifyPages(linked map[loc]bool, held []SlotStats) (pages int, err error) {
	s.eachPage(func(block uint32) {
		pages++
		g := s.e.arena.page(block)
		n := 0
		var off, stash int
		g.each(func(at place, tag byte, l loc) {
			n++
			r := s.e.arena.record(l)
			if r.lo&deadBit != 0 {
				err = fmt.Errorf("page %d links a dead record", block)
				return
			}
			h := s.hashOf(r)
			if hit, _ := s.find(r.slot(), r.tag(), h, s.key(r)); hit != l {
				err = fmt.Errorf("key %q is not found", s.key(r))
			}
			slot := &held[s.e.place(r.slot())]
			slot.Keys++
			slot.Bytes += s.chargeOf(r)
			home := g.home(h, s.prefixOf(g))
			switch {
			case at.bucket >= g.homes:
				stash++
			case at.bucket != home:
				off++
			}
			if linked[l] || tag != tagOf(h) {
				err = fmt.Errorf("page %d links %d twice or with a wrong tag", block, l)
			}
			linked[l] = true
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

func (s *shard) verifyDirectory(slot int) (err error) {
	if dir := s.slots[slot].dir.Load(); dir != nil {
		var deep int32
		for i := 0; i < len(dir.pages); {
			d := s.prefixOf(s.e.arena.page(dir.pages[i] & cellBlock))
			if d == dir.depth {
				deep++
			}
			i += 1 << (dir.depth - d)
		}
		if deep != dir.deep || deep == 0 || s.blockAt(slot) != 0 {
			err = fmt.Errorf("%d pages at depth %d, counted %d", deep, dir.depth, dir.deep)
		}
	}
	return err
}

func (s *shard) verifySegments(linked map[loc]bool) error {
	var live, dead, vols, records, replicaVols int64
	var bytes [queues]int64
	var blocks [queues][lanes]uint32
	var charged [eviction.MaxClasses]int64
	var classed [eviction.MaxClasses]int32
	full := 0
	for id := range s.segs {
		g := &s.segs[id]
		if g.blocks == 0 {
			continue
		}
		full++
		if g.queue != replicas {
			classed[classOfLane(g.lane)]++
		}
		var seg segment
		for off := uint32(0); off < g.size; {
			l := s.e.arena.LocOf(g.start, off)
			r := s.e.arena.record(l)
			if r.lo&deadBit != 0 {
				off += r.lo &^ deadBit << s.e.arena.Unit
				continue
			}
			n := uint32(s.e.arena.sizeOf(r))
			off += n
			seg.live += n
			charged[classOfLane(g.lane)] += s.chargeOf(r)
			seg.count++
			if err := s.verifyPlace(g, r); err != nil {
				return fmt.Errorf("segment %d: %w", id, err)
			}
			if r.form() != formNone {
				seg.vols++
				if s.slot(r.slot()).replica {
					replicaVols++
				}
				if d := s.deadline(r); d < g.soonest && !(s.walkSeg == uint32(id)) || d > g.latest {
					return fmt.Errorf("segment %d: a deadline of %d is not within %d and %d", id, d, g.soonest, g.latest)
				}
			}
			if r.large() {
				seg.held += int64(s.e.arena.chainLen(r.chain())) << s.e.arena.BlockShift
			}
			seg.held += s.weightOf(r)
			if !linked[l] || s.segOf(l) != uint32(id) {
				return fmt.Errorf("segment %d: the record at %d is not linked", id, l)
			}
		}
		if seg.live != g.live || seg.count != g.count || seg.vols != g.vols || seg.held != g.held {
			return fmt.Errorf("segment %d counts %+v, holds %+v", id, *g, seg)
		}
		live, dead, vols, records = live+int64(g.live), dead+int64(g.size-g.live), vols+int64(g.vols), records+int64(g.count)
		bytes[g.queue] += s.heldBy(g)
		blocks[g.queue][g.lane] += g.blocks
	}
	for i := range s.slots {
		replicaVols -= int64(s.slots[i].replicaVols)
	}
	if replicaVols != 0 {
		return fmt.Errorf("%d more entries of replica slots have a deadline than are counted", replicaVols)
	}
	if live != s.live || dead != s.dead || vols != s.vols || records != int64(len(linked)) || full != s.full {
		return fmt.Errorf("%d live, %d dead bytes, %d with a deadline, %d records in %d segments; counted %d, %d, %d, %d, %d",
			live, dead, vols, records, full, s.live, s.dead, s.vols, len(linked), s.full)
	}
	if classed != s.classed || s.e.classes != nil && charged != s.classBytes {
		return fmt.Errorf("segments of classes are counted as %v, there are %v; bytes as %v, there are %v", s.classed, classed, s.classBytes, charged)
	}
	for q := range s.queues {
		if s.queues[q].bytes != bytes[q] || s.queues[q].blocks != blocks[q] {
			return fmt.Errorf("queue %d counts %d bytes and blocks %d, holds %d and %d", q, s.queues[q].bytes, s.queues[q].blocks, bytes[q], blocks[q])
		}
	}
	return nil
}

// verifyPlace checks the invariants of replica_share.go for a record of g.
func (s *shard) verifyPlace(g *segment, r record) error {
	isCopy := s.slot(r.slot()).replica
	switch {
	case !isCopy && g.queue == replicas:
		return fmt.Errorf("an entry of slot %d is in the queue of copies", r.slot())
	case isCopy && s.e.KeepsReplicas() && (g.judged == 0 || s.nextJudged.Load() == 0):
		return fmt.Errorf("a copy of slot %d would never be judged", r.slot())
	}

	return nil
}

func (s *shard) verifyCensuses(linked map[loc]bool) error {
	var held shard
	held.e, held.slots = s.e, s.slots
	for l := range linked {
		if r := s.e.arena.record(l); r.extended() {
			held.countExtended(r, 1)
		}
	}
	counted := slices.DeleteFunc(slices.Clone(s.censuses), func(c census) bool { return c.keys == 0 })
	same := func(a, b census) bool { return a.tag == b.tag && a.keys == b.keys && slices.Equal(a.slots, b.slots) }
	if !slices.EqualFunc(counted, held.censuses, same) {
		return fmt.Errorf("extended records are counted as %v, there are %v", counted, held.censuses)
	}
	return nil
}

// verifyCompressed checks that each compressed record is counted, and has a dictionary of its database.
func (s *shard) verifyCompressed(linked map[loc]bool) error {
	var held dictionaryUses
	for l := range linked {
		r := s.e.arena.record(l)
		if !r.compressed() {
			continue
		}

		id, size := s.originOf(r)
		if d := s.e.compression.dictionary(id); d == nil || d.tag != r.tag() || size == 0 || r.paged() {
			return fmt.Errorf("key %q is compressed from %d bytes with dictionary %d, which is missing or another's", s.key(r), size, id)
		}
		held[id].add(dictionaryUse{1, int64(size), int64(r.vlen())})
	}

	if counted := cmp.Or(s.uses, new(dictionaryUses)); *counted != held {
		return fmt.Errorf("compressed records are counted as %v, there are %v", *counted, held)
	}
	return nil
}

// verifyCollections checks bindings, bodies and the counts of lasting records.
func (s *shard) verifyCollections(linked map[loc]bool) error {
	var paged, keys, bytes int64
	lasting := map[uint32]uint32{}
	for l := range linked {
		r := s.e.arena.record(l)
		if r.lasting() {
			lasting[s.segOf(l)]++
			keys++
			bytes += int64(s.e.arena.sizeOf(r)) + s.weightOf(r)
		}
		if !r.paged() {
			continue
		}
		paged++
		id, b := s.bindingOf(r), s.bodyOf(r)
		if s.bindings[id] != (binding{b, s.segOf(l), r.slot(), r.lasting()}) || b.home != (address{s, id}) || b.users != 1 || b.journal != nil {
			return fmt.Errorf("key %q has the binding %+v and a body with %d users", s.key(r), s.bindings[id], b.users)
		}
		if err := s.e.arena.verifyBody(b); err != nil {
			return fmt.Errorf("key %q: %w", s.key(r), err)
		}
	}
	for id := range s.segs {
		if s.segs[id].lasting != lasting[uint32(id)] {
			return fmt.Errorf("segment %d counts %d lasting records, holds %d", id, s.segs[id].lasting, lasting[uint32(id)])
		}
	}
	if bound := len(s.bindings) - len(s.freeBindings); int(paged) != bound || keys != s.lastingKeys || bytes != s.lastingBytes {
		return fmt.Errorf("%d paged records, %d lasting ones of %d bytes; counted %d, %d, %d", paged, keys, bytes, bound, s.lastingKeys, s.lastingBytes)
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
func (s *shard) eachPage(fn func(block uint32)) {
	var last uint32
	for i := range s.slots {
		st := &s.slots[i]
		dir := st.dir.Load()
		if dir == nil {
			block := s.blockAt(i)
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
