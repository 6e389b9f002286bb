package engine

import "math/bits"

// The holders of copies have to hear which keys were read lately. Finding those by a walk would cost a node
// as much as it stores, however few reads it has. So while hits are sampled, each shard lists its keys that are in use.
// The lists are short. Under a load that overflows them, the reads pay for a walk.

const (
	// maxUses is MostUses up to a gigabyte.
	maxUses = 16 << 10
	// bytesPerUse lets larger engines list more. They have more keys that must not idle, which each round lists again.
	bytesPerUse = 64 << 10
	// useEpochBits: a key with all its reads is listed once in so many bits of seconds.
	useEpochBits = 3

	useHashShift = slotBits
	useTagBits   = 8
)

// Use names a key by its slot and a part of its hash, in this process only. Uses sort by slot.
//
//	slot 14 | upper bits of the hash 42 | its tag 8
type Use uint64

func useOf(slot uint16, h uint64) Use {
	const tag = 1<<useTagBits - 1

	return Use(uint64(slot)<<(64-useHashShift) | (h>>useHashShift)&^tag | h&tag)
}

// Slot returns that of the key.
func (u Use) Slot() uint16 { return uint16(u >> (64 - useHashShift)) }

// FirstUse returns the least Use of a slot.
func FirstUse(slot uint16) Use { return useOf(slot, 0) }

// useList is the uses of one shard.
type useList struct {
	uses    []Use
	overran bool
}

// read records a client's read. The shard lock is held.
func (s *shard) read(r record, tick uint32) {
	const epoch = (1<<timeBits - 1) &^ (1<<useEpochBits - 1)

	if r.freq() < maxFreq || (r.lo>>timeShift^tick)&epoch != 0 {
		s.noteUse(r)
	}
	r.hit(tick)
}

func (s *shard) noteUse(r record) {
	switch {
	case s.used.overran || s.e.hitSample.below.Load() == 0:
	case len(s.used.uses) >= s.e.MostUses()>>s.e.bits:
		s.used.overran = true
	default:
		s.used.uses = append(s.used.uses, useOf(r.slot(), s.hashOf(r)))
	}
}

// MostUses bounds the lists of all shards between two calls of TakeUses.
func (e *Engine) MostUses() int { return max(maxUses, int(e.MaxBytes()/bytesPerUse)) }

// TakeUses appends the keys that were read since the last call, and those whose copies must not idle.
// A key may be there several times. complete is false if some were left out.
func (e *Engine) TakeUses(uses []Use) (_ []Use, complete bool) {
	complete = true
	for s := range e.eachShard {
		uses = append(uses, s.used.uses...)
		complete = complete && !s.used.overran
		s.used = useList{uses: s.used.uses[:0]}
	}

	return uses, complete
}

// HeatOfUses is EachHeat for the keys of some uses that are still there.
func (e *Engine) HeatOfUses(uses []Use, fn func(KeyHeat)) {
	now := e.now()
	walk := heatWalk{tick: tickOf(now)}

	for _, u := range uses {
		s, _ := e.at(u.Slot())
		s.mu.Lock()
		if l, r := s.findUse(u); l != 0 && !expired(s.deadline(r), now) && !s.withholdsRecord(r) {
			fn(walk.visit(s, l, r))
		}
		s.unlock()
	}
}

// findUse is find for a key whose name is not known.
func (x *index) findUse(u Use) (loc, record) {
	g, home, ok := x.pageFor(u.Slot(), uint64(u)<<useHashShift)
	if !ok {
		return 0, record{}
	}

	passed := uint32(*g.displaced(home)) | uint32(*g.stashed(home))<<8
	for b, more := home, true; more; b, more = g.after(b, home, passed) {
		for m := g.matches(b, tagOf(uint64(u))); m != 0; m &= m - 1 {
			l := g.loc(b, uint32(bits.TrailingZeros32(m)))
			if r := x.e.arena.record(l); r.slot() == u.Slot() && useOf(r.slot(), x.hashOf(r)) == u {
				return l, r
			}
		}
	}

	return 0, record{}
}
