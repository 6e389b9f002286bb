package engine

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// A slot that leaves the node is read in up to three passes over its index, one for each Tier. Unlike
// sorting, that needs no memory, and so all slots can be half done at the same time.
//
// No entry slips between two passes: nobody reads a slot that is not served, so its entries only cool down.

// Tier says how soon an entry should move. It is sent to other nodes, so the numbers must not change.
type Tier uint8

// The tiers, in the order in which they move.
const (
	TierHot  Tier = iota // used more than once, and within hotSeconds
	TierUsed             // has a use to its credit
	TierCold
	Tiers // their number
)

const (
	hotSeconds = 120
	// passBuckets is about how many buckets of the index one hold reads: 60 entries.
	passBuckets = 8
)

// Passes is how far the passes over one slot have come. The zero value is their beginning.
type Passes struct {
	at     uint64 // the scan position
	tick   uint32 // when the first began
	begun  bool
	merged bool // all entries count as hot
	tier   Tier
	colder uint8 // a bit for each later tier of which this pass has met an entry

	promises *promises // when the first began: a new class must not lift an entry into a pass that is over
}

// Tier returns that of the present pass, and Tiers after the last.
func (p *Passes) Tier() Tier { return p.tier }

// Repeat adds a pass that meets all entries that are left, if Visitor.Hotter is set.
func (p *Passes) Repeat() { *p = Passes{tier: TierCold} }

// Merge lets one pass meet all entries, unless the first has begun. That is cheaper if most are passed over anyway.
func (p *Passes) Merge() {
	if !p.begun && p.tier == TierHot {
		p.merged = true
	}
}

// tierOf leaves the marks aside, which can come and go between two passes.
// Keys of a class go with the first, in case the move is cut short.
func (p *Passes) tierOf(s *shard, r record) Tier {
	switch heat := r.heat(false, p.tick); {
	case p.merged, heat.Hot(2, hotSeconds), p.promises != nil && p.promises.of(s.e.dbOf(r), s.key(r)) != noClass:
		return TierHot
	case heat.Used():
		return TierUsed
	}

	return TierCold
}

// Visitor is given the entries of Passes. It has their buffers, so one should serve many holds.
type Visitor struct {
	// Visit borrows an entry and its name (package dbkey), and says whether to remove it. It may read through the Txn.
	Visit func(name []byte, it Item, heat Heat) (remove bool)
	// Full ends a hold early.
	Full func() bool
	// Hotter includes the entries of earlier tiers, for a visitor that removes what it is done with.
	Hotter bool

	near []loc
	due  []found
	name []byte
}

// Advance does one short hold's worth of the present pass, and returns at how many entries it has looked.
func (t *Txn) Advance(p *Passes, v *Visitor) (looked int) {
	t.check()
	s := t.s
	now := t.Now()
	tick := s.e.tick()
	if !p.begun {
		p.begun = true
		p.tick = tick
		p.promises = s.e.promises.Load()
	}

	end := s.gatherNear(t.slot, p.at, v)
	looked = t.chooseDue(p, v, end)

	for i, f := range v.due {
		if i > 0 && f.h>>32 != v.due[i-1].h>>32 && v.Full() { // a position cannot part equal hashes
			end = f.h >> 32
			break
		}

		r := s.e.arena.record(f.l)
		if expired(s.deadline(r), now) || s.withholdsRecord(r) || (r.compressed() && s.ifIntact(f.l, r) == 0) {
			continue
		}
		v.name = dbkey.Append(v.name[:0], s.e.dbOf(r), s.key(r))
		if v.Visit(v.name, t.lend(r), s.heatOf(&s.segs[s.segOf(f.l)], r, tick)) {
			s.invalidate(byNode, t.slot, f, causeOfEvent[EventInvalidate])
			t.mutated()
		}
	}

	p.at = end
	if end >= scanEnd || t.st.keys == 0 {
		p.tier = Tier(bits.TrailingZeros8(p.colder | 1<<Tiers))
		p.colder = 0
		p.at = 0
	}

	return looked
}

// gatherNear lists the records that may lie between a position and the one that it returns. They are
// scattered over the arena, so it has the processor load them all at once.
func (s *shard) gatherNear(slot uint16, at uint64, v *Visitor) (end uint64) {
	v.near = v.near[:0]
	g, first, ok := s.pageFor(slot, at<<32)
	if !ok {
		return scanEnd
	}

	ofSlot := s.bucketsFrom(g, slot, at)
	near := g.bucketsOfHome(first)
	last := first
	for last+1 < g.homes && bits.OnesCount64(uint64(near&ofSlot)) < passBuckets {
		last++
		near |= g.bucketsOfHome(last)
	}

	g.eachLoc(near&ofSlot, func(l loc) {
		prefetch(s.e.arena.At(l, headBytes), headBytes)
		v.near = append(v.near, l)
	})

	prefix := s.prefixOf(g)

	return at&^(1<<(32-prefix)-1) + g.start(last+1, prefix)
}

// chooseDue puts in order those of the gathered records that belong to the pass and lie before end.
// It returns how many were of the slot.
func (t *Txn) chooseDue(p *Passes, v *Visitor, end uint64) (looked int) {
	s := t.s
	v.due = v.due[:0]

	for _, l := range v.near {
		r := s.e.arena.record(l)
		if r.slot() != t.slot {
			continue
		}
		looked++

		switch tier := p.tierOf(s, r); {
		case tier > p.tier:
			p.colder |= 1 << tier
		case tier == p.tier || v.Hotter:
			s.prefetchRecord(r.p)
			if h := s.hashOf(r); h>>32 >= p.at && h>>32 < end {
				v.due = append(v.due, found{l, h})
			}
		}
	}

	slices.SortFunc(v.due, func(a, b found) int { return cmp.Compare(a.h, b.h) })

	return looked
}
