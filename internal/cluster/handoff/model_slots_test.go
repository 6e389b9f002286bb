package handoff

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// cell is what a node has of a slot: one key, whose values are versions, and the
// states that Transfer and the engine keep of a slot.
type cell struct {
	value int // 0: there is none
	to    Export
	offer Export // may take the place of to

	gen        int // counts the windows of the slot
	open       bool
	from       Export
	remainders []reconcile.Remainder
	touched    bool // the window must not bring the key
	changed    bool // because it was changed

	at, written, unlisted int64 // the change log
	withheld              int64
}

// bitSlots is the engine, with the Transfer, as the barrier sees it.
type bitSlots struct {
	on       []bool
	cells    []cell
	declined []declined
	deaf     bool // broken on purpose: what others have changed is not removed
}

type declined struct {
	slot uint16
	to   Peer
}

func newBitSlots(n int) *bitSlots { return &bitSlots{on: make([]bool, n), cells: make([]cell, n)} }

func (s *bitSlots) cell(slot uint16) *cell           { return &s.cells[slot] }
func (s *bitSlots) Serving(slot uint16) bool         { return s.on[slot] }
func (s *bitSlots) SetServing(slot uint16, on bool)  { s.on[slot] = on }
func (s *bitSlots) SetReplica(uint16, bool)          {}
func (s *bitSlots) Keys(slot uint16) int64           { return int64(min(s.cells[slot].value, 1)) }
func (s *bitSlots) Export(slot uint16, to Export)    { s.cells[slot].export(to) }
func (s *bitSlots) Lend(slot uint16, to Export)      { s.Export(slot, to) }
func (s *bitSlots) Retain(slot uint16, to Export)    { s.Export(slot, to) }
func (s *bitSlots) Evicts() bool                     { return true }
func (s *bitSlots) Outdated(uint16)                  {}
func (s *bitSlots) Doubt(uint16, int64)              {}
func (s *bitSlots) TrimChanges(uint16, int64)        {}
func (s *bitSlots) SetLent(uint16, bool)             {}
func (s *bitSlots) Full() bool                       { return false }
func (s *bitSlots) LastGiven(Peer) (never time.Time) { return never }

func (s *bitSlots) Offer(slot uint16, to Export) bool {
	s.cells[slot].offer = to

	return s.cells[slot].to != Export{}
}

func (c *cell) export(to Export) {
	c.to = to
	c.offer = Export{}
}

func (s *bitSlots) RecentPurges([]engine.Purge) []engine.Purge { return nil }

func (s *bitSlots) Decline(slot uint16, c Export) {
	if s.Taking(slot) != c {
		s.declined = append(s.declined, declined{slot, c.Peer})
	}
}

func (s *bitSlots) DeclineBackup(slot uint16, offer Export, _ uint64) { s.Decline(slot, offer) }

func (s *bitSlots) DropSlot(slot uint16, _ Reason) {
	c := s.cell(slot)
	c.value, c.open = 0, false
	c.export(Export{})
}

func (s *bitSlots) Remove(slot uint16, f reconcile.Filter, _ Reason) {
	c := s.cell(slot)
	if f.Rejects(0, 0) && !s.deaf {
		c.value, c.touched, c.changed = 0, true, true
	}
}

func (s *bitSlots) RemoveKeys(slot uint16, keys [][]byte) {
	if len(keys) > 0 {
		s.cells[slot].value = 0
	}
}

func (s *bitSlots) Fade(slot uint16, since int64, _, to float64, _ Reason) {
	c := s.cell(slot)
	if to >= 1 {
		c.open = false
		if c.written < since {
			c.value = 0
		}
	}
}

func (s *bitSlots) Changed(slot uint16, take bool) engine.Changes {
	c := s.cell(slot)
	log := engine.Changes{Unlisted: c.unlisted}
	if c.at != 0 {
		log.Keys = []engine.Change{{At: c.at, Written: c.written, Blind: c.at == c.written}}
	}
	if take {
		c.at, c.written, c.unlisted = 0, 0, 0
	}
	return log
}

func (s *bitSlots) AddChanges(slot uint16, log engine.Changes) {
	c := s.cell(slot)
	c.unlisted = max(c.unlisted, log.Unlisted)
	for _, k := range log.Keys {
		c.at, c.written = max(c.at, k.At), max(c.written, k.Written)
	}
}

func (s *bitSlots) Withhold(slot uint16, since int64) { s.cells[slot].withheld = since }

func (s *bitSlots) Takes(slot uint16, from Export) bool { return s.Taking(slot) == from }

// Import has no queue: a further source is declined, which only loses its key.
func (s *bitSlots) Import(slot uint16, in Import) {
	c := s.cell(slot)
	if c.open && !in.Afresh {
		s.Decline(slot, in.From)
		return
	}
	c.gen++
	c.open, c.from, c.remainders = true, in.From, in.Remainders
	c.touched, c.changed = in.Filter.Rejects(0, 0), in.Filter.Rejects(0, 0)
}

func (s *bitSlots) Taking(slot uint16) Export {
	if c := s.cell(slot); c.open {
		return c.from
	}
	return Export{}
}

func (s *bitSlots) Remainders(slot uint16) (out []reconcile.Remainder) {
	c := s.cell(slot)
	for _, r := range c.remainders[max(0, len(c.remainders)-reconcile.MaxRemainders):] {
		if c.changed {
			r.Changed = []uint32{0}
		}
		if c.open {
			out = append(out, r)
		}
	}
	return out
}

// write is a client that sets the key at a time, or deletes it with version 0.
func (c *cell) write(version int, at int64, listed bool) {
	c.value, c.touched, c.changed = version, true, true
	if !listed {
		c.unlisted = at
	} else {
		c.at = at
		if version != 0 {
			c.written = at
		}
	}
}

func (c *cell) fingerprint(b []byte) []byte {
	b = append(b, byte(c.value), byte(c.gen), byte(c.from.Ask), c.from.Peer.ID[19], byte(c.to.Ask), c.to.Peer.ID[19], byte(c.offer.Ask), c.offer.Peer.ID[19])
	for _, bit := range []bool{c.open, c.touched, c.changed, c.at != 0} {
		b = append(b, byte(b2i(bit)))
	}
	return b
}
