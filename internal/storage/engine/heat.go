package engine

import (
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// Heat is the rank of an entry, which travels with it.
type Heat = rank.Heat

// usageBits are the reads and the time of access in a header.
const usageBits = 1<<formShift - 1<<timeShift

// heatOf ranks a record of g at a tick. Whoever has to choose among entries asks here.
func (s *shard) heatOf(g *segment, r record, tick uint32) Heat {
	h := r.heat(g.proven, tick)

	switch {
	case r.lasting() && s.e.sparesLasting(s.e.policy.Load()):
		h |= rank.Spared
	case g.queue == shelter && !s.flooded:
		h |= rank.Sheltered
	case s.isMinor(r):
		h |= rank.Sheltered
	}
	if s.promised(r) {
		h |= rank.Promised
	}

	return h
}

// heat is heatOf without the marks, for those to whom only use matters.
func (r record) heat(proven bool, tick uint32) Heat {
	return rank.Of(r.freq(), proven, tick-r.lo>>timeShift)
}

// usageOf returns the usageBits of a record with so many reads, the last at a tick.
func usageOf(reads int, tick uint32) uint32 {
	return uint32(reads)<<freqShift | tick%(1<<timeBits)<<timeShift
}

// setHeat gives a record that stays in its place another heat, as of a tick.
func (s *shard) setHeat(l loc, r record, h Heat, tick uint32) {
	g := &s.segs[s.segOf(l)]
	reads := h.AsReads()
	if h.Worth() == rank.Proven && g.proven && !s.slot(r.slot()).replica {
		reads = 0
	}

	write32(r.p, r.lo&^usageBits|usageOf(reads, tick-min(h.Idle(), rank.MaxIdle)))
	g.floor = 0
}

// Heat returns the heat of key, without counting or changing it; that of an absent key is zero.
func (t *Txn) Heat(key []byte) Heat {
	l, r := t.live(key)
	if l == 0 {
		return 0
	}
	return t.s.heatOf(&t.s.segs[t.s.segOf(l)], r, t.s.e.tick())
}

// EachRank calls fn for the entries of a slot, in short holds of its shard. The name (package dbkey) is borrowed.
func (e *Engine) EachRank(slot uint16, fn func(name []byte, heat Heat)) {
	var name []byte
	tick := e.tick()

	e.eachInSlots([]HeatMap{{Slot: slot}}, func(_ *HeatMap, s *shard, l loc, r record) {
		name = dbkey.Append(name[:0], e.dbOf(r), s.key(r))
		fn(name, s.heatOf(&s.segs[s.segOf(l)], r, tick))
	})
}

// Warm raises the level of key, if it is there, to what it had on another node.
func (t *Txn) Warm(key []byte, h Heat) {
	l, r := t.live(key)
	t.s.warm(l, r, h)
}

// warm is Txn.Warm for a record; l may be 0.
func (s *shard) warm(l loc, r record, h Heat) {
	if l == 0 {
		return
	}

	tick := s.e.tick()
	if own := s.heatOf(&s.segs[s.segOf(l)], r, tick); h.Worth() > own.Worth() {
		s.setHeat(l, r, h-Heat(h.Idle())+Heat(own.Idle()), tick)
	}
}

// Hits counts the reads and touches that found their key: while it stands still, no entry gets hotter by one.
func (e *Engine) Hits() int64 {
	hits := e.reads.sum().hits
	for i := range e.shards {
		s := &e.shards[i]
		s.mu.Lock()
		hits += s.hits + s.touches
		s.unlock()
	}
	return hits
}
