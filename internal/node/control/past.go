package control

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Each node keeps snapshots of its own part of RING INSPECT. This file takes them, and puts those
// of one time together again.

// The kinds of snapshots.
const (
	LayoutKind  = "layout"
	StatesKind  = "states"
	FiguresKind = "figures"
)

// notMine is the cell of a slot that a node has nothing to say about.
const notMine = ' '

// Past is the snapshots of one kind that held at a time.
type Past[T any] struct {
	AtMS    int64
	TakenMS int64    // of the latest; 0 if there is none
	Parts   []T      // the latest last
	Addrs   []string // of the nodes that took them
	Lacking []string // nodes that ran then, but have none
}

// Recall reads the members' snapshots, also those of dead ones.
func Recall[T any](s *Service, kind, when string) (Past[T], error) {
	at, found, err := s.o.Snapshots(kind, when)
	p, addrs := Past[T]{AtMS: at}, slices.Collect(maps.Keys(found))
	slices.SortFunc(addrs, func(a, b string) int { return cmp.Or(cmp.Compare(found[a].At, found[b].At), cmp.Compare(a, b)) })
	for _, addr := range addrs {
		var part T
		if found[addr].Unpack(&part) != nil {
			p.Lacking = append(p.Lacking, addr)
			continue
		}
		p.Parts, p.Addrs, p.TakenMS = append(p.Parts, part), append(p.Addrs, addr), found[addr].At
	}
	if err == nil && len(p.Parts) == 0 {
		err = errors.New("no member has a record of that time")
	}
	return p, err
}

// OwnLayout is the snapshot of LayoutKind.
func (s *Service) OwnLayout() any {
	l, id := s.layout(), s.o.ID.String()
	l.Members = slices.DeleteFunc(l.Members, func(h controlapi.Holder) bool { return h.ID != id })
	return l
}

func (s *Service) pastLayout(when string) (l controlapi.Layout, err error) {
	past, err := Recall[controlapi.Layout](s, LayoutKind, when)
	for _, part := range past.Parts {
		part.Members = append(l.Members, part.Members...)
		l = part
	}
	return l, err
}

// ownCells is a node's part of a slot map.
type ownCells struct {
	Cells          string                  `json:"cells"`
	Top            []controlapi.SlotFigure `json:"top,omitempty"`
	InheritedUntil int64                   `json:"inherited_until,omitempty"`
}

// OwnStates is the snapshot of StatesKind.
func (s *Service) OwnStates() any {
	v, cells := s.node.View(), bytes.Repeat([]byte{notMine}, ring.Slots)
	self, member := v.Index(s.o.ID)
	inherited, until := s.inherited.at(s.o.Now())
	for slot := range uint16(ring.Slots) {
		switch serving := s.o.Engine.Serving(slot); {
		case serving && s.importing(slot):
			cells[slot] = controlapi.CellImporting
		case serving && inherited.Has(slot):
			cells[slot] = controlapi.CellInherited
		case serving:
			cells[slot] = controlapi.CellServed
		case member && v.Owner(slot) == self:
			cells[slot] = controlapi.CellWaiting
		}
	}
	for _, slot := range s.pins.slots("") {
		if cells[slot] == controlapi.CellServed {
			cells[slot] = controlapi.CellPinned
		}
	}
	return ownCells{Cells: string(cells), InheritedUntil: until}
}

func (s *Service) pastStates(when string) (controlapi.SlotMap, error) {
	past, err := Recall[ownCells](s, StatesKind, when)
	cells, rest := make([]byte, ring.Slots), byte(controlapi.CellSilent)
	for _, part := range past.Parts {
		for slot, cell := range []byte(part.Cells[:min(len(part.Cells), ring.Slots)]) {
			if cell == controlapi.CellInherited && past.AtMS > part.InheritedUntil {
				cell = controlapi.CellServed
			}
			if cell != notMine {
				cells[slot] = max(cells[slot], cell)
			}
		}
	}
	if len(past.Lacking) > 0 {
		rest = controlapi.CellUnknown
	}
	return controlapi.SlotMap{Cells: string(bytes.ReplaceAll(cells, []byte{0}, []byte{rest})), TakenMS: past.TakenMS}, err
}

// pastOwners gives each slot to the node that last said it served it.
func (s *Service) pastOwners(when string) (controlapi.SlotMap, error) {
	past, err := Recall[ownCells](s, StatesKind, when)
	m := ownerMap(func(slot uint16) string {
		for i, part := range slices.Backward(past.Parts) {
			if int(slot) < len(part.Cells) && part.Cells[slot] != notMine && part.Cells[slot] != controlapi.CellWaiting {
				return past.Addrs[i]
			}
		}
		return ""
	})
	m.TakenMS = past.TakenMS
	return m, err
}

// OwnFigures is the snapshot of FiguresKind: a map by each figure, on the scale of this node's
// greatest slot.
func (s *Service) OwnFigures() any {
	byName, values, addr := map[string]ownCells{}, make([]int64, ring.Slots), s.node.State().Self.Addr()
	for by, of := range map[string]func(slot uint16) int64{
		"KEYS":  func(slot uint16) int64 { return s.o.Engine.SlotStats(slot).Keys },
		"BYTES": func(slot uint16) int64 { return s.o.Engine.SlotStats(slot).Bytes },
		"TIME":  func(slot uint16) int64 { return s.o.Recorder.SlotTime(slot).Microseconds() },
	} {
		for slot := range uint16(ring.Slots) {
			values[slot] = 0
			if s.o.Engine.Serving(slot) {
				values[slot] = of(slot)
			}
		}
		if m := scaledMap(func(slot int) int64 { return values[slot] }, func(int) string { return addr }); len(m.Top) > 0 {
			byName[by] = ownCells{Cells: m.Cells, Top: m.Top}
		}
	}
	return byName
}

// pastFigures brings the nodes' maps to one scale. The greatest slots are exact, and any other
// is off by one level at most.
func (s *Service) pastFigures(by, when string) (controlapi.SlotMap, error) {
	past, err := Recall[map[string]ownCells](s, FiguresKind, when)
	values, addrs := make([]int64, ring.Slots), map[int]string{}
	for _, byName := range past.Parts {
		part := byName[by]
		for slot := 0; len(part.Top) > 0 && slot < min(len(part.Cells), ring.Slots); slot++ {
			if level := float64(part.Cells[slot] - '0'); level > 0 {
				middle := float64(part.Top[0].Value) * math.Pow((level-0.5)/topLevel, 2)
				values[slot] = min(max(int64(math.Round(middle)), 1), part.Top[len(part.Top)-1].Value)
			}
		}
		for _, f := range part.Top {
			values[uint(f.Slot)%ring.Slots], addrs[f.Slot] = f.Value, f.Addr
		}
	}
	m := scaledMap(func(slot int) int64 { return values[slot] }, func(slot int) string { return addrs[slot] })
	m.Top, m.TakenMS = slices.DeleteFunc(m.Top, func(f controlapi.SlotFigure) bool { return f.Addr == "" }), past.TakenMS
	return m, err
}

func (s *Service) pastMap(by, when string) (controlapi.SlotMap, error) {
	switch by {
	case "OWNER":
		return s.pastOwners(when)
	case "STATE":
		return s.pastStates(when)
	case "KEYS", "BYTES", "TIME":
		return s.pastFigures(by, when)
	}
	return controlapi.SlotMap{}, errMapBy
}
