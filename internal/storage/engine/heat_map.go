package engine

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// HeatMap tells a node with copies of a slot which entries are being read.
//
// Small slots share a page of the index. The functions here take many maps at once, so that they
// read such a page once and not once for each of its slots.
type HeatMap struct {
	Slot uint16
	// Entries has for each the Fingerprint of its key and its Heat, in little-endian order.
	Entries []byte
}

const heatMapEntry = 4 + 2

// FillHeatMaps appends the entries to the maps of distinct slots. It may change their order.
func (e *Engine) FillHeatMaps(maps []HeatMap) {
	tick := e.tick()
	e.eachInSlots(maps, func(m *HeatMap, s *shard, l loc, r record) {
		if r.freq() > 0 {
			m.Entries = binary.LittleEndian.AppendUint32(m.Entries, s.fingerprint(r))
			m.Entries = binary.LittleEndian.AppendUint16(m.Entries, uint16(r.heat(false, tick)))
		}
	})
}

// ApplyHeatMaps gives the entries of replica slots the heat that their maps name; the others lose
// their reads. It ignores an incomplete entry at the end of a map, and may change the order of maps.
func (e *Engine) ApplyHeatMaps(maps []HeatMap) {
	if len(maps) == 0 {
		return
	}
	second := secondOf(e.now())
	n := 0
	for _, m := range maps {
		n += len(m.Entries) / heatMapEntry
	}
	heats := make(map[uint64]Heat, n) // by slot and fingerprint
	for _, m := range maps {
		for b := m.Entries; len(b) >= heatMapEntry; b = b[heatMapEntry:] {
			heats[uint64(m.Slot)<<32|uint64(binary.LittleEndian.Uint32(b))] = Heat(binary.LittleEndian.Uint16(b[4:]))
		}
	}
	e.eachInSlots(maps, func(m *HeatMap, s *shard, l loc, r record) {
		h, named := heats[uint64(m.Slot)<<32|uint64(s.fingerprint(r))]
		if !s.slot(m.Slot).replica {
			return
		}
		s.timesOf(m.Slot).heated = second
		if named || r.freq() > 0 {
			s.setHeat(l, r, h, second)
		}
	})
}

// eachInSlots calls fn for the live records of the maps' slots, in short holds. fn must not change
// the index.
func (e *Engine) eachInSlots(maps []HeatMap, fn func(m *HeatMap, s *shard, l loc, r record)) {
	slices.SortFunc(maps, func(a, b HeatMap) int {
		return cmp.Or(e.ShardOf(a.Slot)-e.ShardOf(b.Slot), cmp.Compare(a.Slot, b.Slot))
	})
	for at := uint64(0); len(maps) > 0; {
		s, _ := e.at(maps[0].Slot)
		s.mu.Lock()
		if at == 0 && s.blockAt(e.place(maps[0].Slot)) != 0 {
			maps = maps[s.eachInPage(maps, fn):]
		} else {
			at, _ = s.step(maps[0].Slot, at, stepEntries, e.now(), func(l loc, r record, _ uint64) { fn(&maps[0], s, l, r) })
		}
		s.unlock()
		if at >= scanEnd {
			maps, at = maps[1:], 0
		}
	}
}

// eachInPage is eachInSlots for those at the front of maps that share the page of the first. It
// returns how many they are.
func (s *shard) eachInPage(maps []HeatMap, fn func(m *HeatMap, s *shard, l loc, r record)) (n int) {
	e := s.e
	block, now := s.blockAt(e.place(maps[0].Slot)), e.now()
	for n < len(maps) && e.ShardOf(maps[n].Slot) == s.id && s.blockAt(e.place(maps[n].Slot)) == block {
		n++
	}
	g := e.arena.page(block)

	var buckets bucketSet
	for _, m := range maps[:n] {
		if s.slot(m.Slot).keys > 0 {
			buckets |= s.bucketsOf(g, m.Slot)
		}
	}
	if n == 1 { // a group reads most of the page anyway
		buckets = s.beginWalk(g, maps[0].Slot)
	}

	s.eachIn(g, buckets, func(l loc, r record) {
		i, wanted := slices.BinarySearchFunc(maps[:n], r.slot(), func(m HeatMap, slot uint16) int { return int(m.Slot) - int(slot) })
		if wanted && !expired(s.deadline(r), now) && !s.withholdsRecord(r) {
			fn(&maps[i], s, l, r)
		}
	})
	return n
}
