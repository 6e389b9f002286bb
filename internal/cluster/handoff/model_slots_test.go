package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// cell is what a node has of a slot: one key, whose values are versions, and the
// states that Transfer and the engine keep of a slot.
type cell struct {
	value int // 0: there is none
	to    Export

	gen     int      // counts the windows of the slot
	sources []Import // the first is open; never changed in place
	touched bool     // the window must not bring the key

	at, set, floor Stamp // the change log
	withheld       Stamp
}

// bitSlots is the engine, with the Transfer, as the barrier sees it.
type bitSlots struct {
	on       []bool
	cells    []cell
	clock    *keylog.Clock
	declined []declined
	deaf     bool // broken on purpose: what others have changed is not removed
	full     bool
}

type declined struct {
	slot uint16
	to   Export
}

func newBitSlots(n int) *bitSlots {
	return &bitSlots{on: make([]bool, n), cells: make([]cell, n), clock: new(keylog.Clock)}
}

// clone is for a moment of the model's clock.
func (s *bitSlots) clone(now int64) *bitSlots {
	c := &bitSlots{on: slices.Clone(s.on), cells: slices.Clone(s.cells), clock: new(keylog.Clock), deaf: s.deaf}
	c.clock.Hear(s.clock.Now(now)-1, now)
	return c
}

func (s *bitSlots) cell(slot uint16) *cell                     { return &s.cells[slot] }
func (s *bitSlots) Serving(slot uint16) bool                   { return s.on[slot] }
func (s *bitSlots) SetServing(slot uint16, on bool)            { s.on[slot] = on }
func (s *bitSlots) Keys(slot uint16) int64                     { return int64(min(s.cells[slot].value, 1)) }
func (s *bitSlots) Stamps() *keylog.Clock                      { return s.clock }
func (s *bitSlots) Export(slot uint16, to Export, _, _ bool)   { s.cells[slot].to = to }
func (s *bitSlots) EndExport(slot uint16)                      { s.cells[slot].to = Export{} }
func (s *bitSlots) Withhold(slot uint16, since Stamp)          { s.cells[slot].withheld = since }
func (s *bitSlots) Importing(slot uint16) bool                 { return len(s.cells[slot].sources) > 0 }
func (s *bitSlots) Full() bool                                 { return s.full }
func (s *bitSlots) Evicts() bool                               { return true }
func (s *bitSlots) LastGiven(Peer) (never time.Time)           { return never }
func (s *bitSlots) RecentPurges([]engine.Purge) []engine.Purge { return nil }
func (s *bitSlots) Rank(uint16, Rank, Rank)                    {}
func (s *bitSlots) Outdated(uint16)                            {}
func (s *bitSlots) Doubt(uint16, Stamp)                        {}
func (s *bitSlots) SetLent(uint16, bool)                       {}
func (s *bitSlots) RedateChanges(int64)                        {}

func (s *bitSlots) KeepOnly(slot uint16, wanted func(uint32) bool) {
	if !wanted(0) {
		s.cells[slot].value = 0
	}
}

func (s *bitSlots) Decline(slot uint16, from Export) {
	if !s.Takes(slot, from) {
		s.declined = append(s.declined, declined{slot, from})
	}
}

func (s *bitSlots) DropSlot(slot uint16, _ Reason) {
	c := s.cell(slot)
	c.value = 0
	c.sources = nil
	c.to = Export{}
}

func outdates(judge *changes.Judge) bool {
	return judge.Verdict(0, func(changes.Scope) bool { return true }).Outdated
}

func (s *bitSlots) Remove(slot uint16, judge *changes.Judge, _ Reason, _ bool) {
	if outdates(judge) && !s.deaf {
		s.cells[slot].value = 0
	}
}

func (s *bitSlots) Fade(slot uint16, since Stamp, _, to float64, _ Reason) {
	c := s.cell(slot)
	if to < 1 {
		return
	}

	c.sources = nil
	if c.set < since {
		c.value = 0
	}
}

func (s *bitSlots) Changed(slot uint16, take bool) changes.Changes {
	c := s.cell(slot)
	log := changes.Changes{Floor: c.floor}
	if c.set != 0 {
		log.Records = append(log.Records, changes.Record{Stamp: c.set, Kind: changes.Set})
	}
	if c.at > c.set {
		log.Records = append(log.Records, changes.Record{Stamp: c.at, Kind: changes.Changed})
	}

	if take {
		c.at = 0
		c.set = 0
		c.floor = 0
	}
	return log
}

func (s *bitSlots) AddChanges(slot uint16, log changes.Changes) {
	c := s.cell(slot)
	c.floor = max(c.floor, log.Floor)
	for _, r := range log.Records {
		c.at = max(c.at, r.Stamp)
		if r.Kind == changes.Set {
			c.set = max(c.set, r.Stamp)
		}
	}
}

func (s *bitSlots) Takes(slot uint16, from Export) bool {
	isFrom := func(in Import) bool { return in.From == from }
	return slices.ContainsFunc(s.cells[slot].sources, func(in Import) bool { return isFrom(in) || slices.ContainsFunc(in.Backups, isFrom) })
}

func (s *bitSlots) Import(slot uint16, sources []Import) {
	c := s.cell(slot)
	c.gen++
	c.sources = sources
	c.touched = false
}

func (s *bitSlots) EndImports(slot uint16) []Import {
	c := s.cell(slot)
	left := c.sources
	c.sources = nil
	return left
}

// write is a client that sets the key at a stamp, or deletes it with version 0.
func (c *cell) write(version int, at Stamp, listed bool) {
	c.value = version
	c.touched = true
	switch {
	case !listed && (len(c.sources) == 0) && (c.withheld == 0):
		c.floor = at
	case version != 0:
		c.at = at
		c.set = at
	default:
		c.at = at
	}
}

func (c *cell) fingerprint(b []byte) []byte {
	b = append(b, byte(c.value), byte(c.gen), byte(c.to.Ask), c.to.Peer.ID[19], byte(b2i(c.touched)), byte(b2i(c.at != 0)))
	for _, in := range c.sources {
		b = append(b, byte(in.From.Ask), in.From.Peer.ID[19])
	}
	return b
}

func b2i(on bool) int {
	if on {
		return 1
	}
	return 0
}
