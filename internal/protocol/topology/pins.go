package topology

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Limits of pins. There is one record for each slot at most, so ring.Slots of
// them.
const (
	MaxPinNodes = 16      // nodes of one pin
	MaxPinGroup = 32      // bytes of a group's name
	MaxPinStamp = 1 << 62 // greatest stamp that is taken from others

	pinRecordLeast = 1 + 2 + 8 + 20 + 1 + 1
)

// PinRecord is the latest state of one slot's pin. The last writer wins: records are
// ordered by Stamp, then Writer, then their bytes, so nodes may exchange them in any
// order. A record without Nodes is a tombstone that keeps an older pin from coming back.
type PinRecord struct {
	Slot uint16 `json:"slot"`
	// Stamp is greater than any that Writer had seen, and at least its clock, in
	// ms since 1970.
	Stamp  uint64 `json:"stamp"`
	Writer NodeID `json:"writer"`
	// Group names pins that belong together; may be empty.
	Group string `json:"group,omitempty"`
	// Nodes own the slot, one of those that are present; see ResolvePins.
	Nodes []NodeID `json:"nodes"`
}

// Validate returns all faults of a record.
func (r *PinRecord) Validate() error {
	var faults []error
	add := func(format string, args ...any) {
		faults = append(faults, fmt.Errorf("pin of slot %d: "+format, append([]any{r.Slot}, args...)...))
	}
	if r.Slot >= ring.Slots {
		add("the last slot is %d", ring.Slots-1)
	}
	if r.Stamp > MaxPinStamp {
		add("stamp %d is above %d", r.Stamp, uint64(MaxPinStamp))
	}
	if len(r.Nodes) > MaxPinNodes {
		add("%d nodes, limit %d", len(r.Nodes), MaxPinNodes)
	}
	if len(r.Group) > MaxPinGroup || !printable(r.Group) {
		add("group %.40q is not a name of at most %d bytes without spaces", r.Group, MaxPinGroup)
	}
	return errors.Join(faults...)
}

func comparePins(a, b *PinRecord) int {
	if c := cmp.Or(cmp.Compare(a.Stamp, b.Stamp), a.Writer.Compare(b.Writer)); c != 0 {
		return c
	}
	return bytes.Compare(appendPin(nil, a), appendPin(nil, b))
}

// MergePins returns the latest record of each slot in a or b, sorted by slot. It
// is commutative, associative and idempotent, so that nodes which hear the same
// records in any order end with the same ones. It changes neither argument.
func MergePins(a, b []PinRecord) []PinRecord {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y PinRecord) int {
		return cmp.Or(cmp.Compare(x.Slot, y.Slot), comparePins(&y, &x)) // latest first
	})
	return slices.CompactFunc(all, func(x, y PinRecord) bool { return x.Slot == y.Slot })
}

// ResolvePins turns sorted records into the pins that NewView takes: for each slot up to
// maxChoices nodes, the first choice last.
//
// It ranks the present nodes of a record by rendezvous hashing (Thaler and Ravishankar
// 1998), so when one leaves, only its slots move, and they stay in the group. The list
// ends with the second node that is fully present. That leaves a fallback for each node
// that is joining or draining, and a successor for the owner.
func ResolvePins(records []PinRecord, members []Member) []ring.Pin {
	if len(records) == 0 {
		return nil
	}
	presence := make(map[NodeID]float64, len(members))
	for i := range members {
		presence[members[i].ID] = members[i].Presence()
	}
	var out []ring.Pin
	names := nodeNames{}
	var choices []choice
	for i := range records {
		r := &records[i]
		choices = choices[:0]
		for _, id := range r.Nodes {
			choices = append(choices, choice{id, xxh3.HashSeed(id[:], uint64(r.Slot))})
		}
		slices.SortFunc(choices, choice.before)
		if slices.ContainsFunc(choices, func(c choice) bool { return presence[c.id] > 0 }) {
			choices = slices.DeleteFunc(slices.Compact(choices), func(c choice) bool { return presence[c.id] == 0 })
		} else {
			choices = choices[:min(len(choices), 1)] // kept in the View, without effect
		}
		count, sure := 0, 0
		for count < min(len(choices), maxChoices) && sure < 2 {
			if presence[choices[count].id] == 1 {
				sure++
			}
			count++
		}
		for k := count - 1; k >= 0; k-- {
			out = append(out, ring.Pin{Slot: r.Slot, Node: names.of(choices[k].id)})
		}
	}
	return out
}

// nodeNames lets all pins of a node share one string. A node keeps several Views, and with a string for each
// pin they would take megabytes from its entries.
type nodeNames map[NodeID]string

func (n nodeNames) of(id NodeID) string {
	name, known := n[id]
	if !known {
		name = id.String()
		n[id] = name
	}

	return name
}

// choice is a node of a pin.
type choice struct {
	id    NodeID
	score uint64
}

func (c choice) before(o choice) int {
	return cmp.Or(cmp.Compare(o.score, c.score), o.id.Compare(c.id))
}

// PinsDigest identifies sorted records: equal ones have one digest.
func PinsDigest(records []PinRecord) uint64 { return xxh3.Hash(AppendPins(nil, records)) }

// AppendPins appends the encoding of records: their number and, each with its
// length in front, slot(2) stamp(8) writer(20) group nodes(varint) { id(20) }.
// Numbers are written as in a View. A later version may append fields to a record:
// they are skipped.
func AppendPins(dst []byte, records []PinRecord) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(records)))
	var one []byte
	for i := range records {
		one = appendPin(one[:0], &records[i])
		dst = binary.AppendUvarint(dst, uint64(len(one)))
		dst = append(dst, one...)
	}
	return dst
}

func appendPin(dst []byte, r *PinRecord) []byte {
	dst = binary.BigEndian.AppendUint16(dst, r.Slot)
	dst = binary.BigEndian.AppendUint64(dst, r.Stamp)
	dst = append(dst, r.Writer[:]...)
	dst = appendText(dst, r.Group)
	dst = binary.AppendUvarint(dst, uint64(len(r.Nodes)))
	for _, id := range r.Nodes {
		dst = append(dst, id[:]...)
	}
	return dst
}

// DecodePins reads what AppendPins wrote, checks every record and sorts them.
// Nothing in the result shares memory with b. Its errors wrap errs.ErrProtocol.
func DecodePins(b []byte) ([]PinRecord, error) {
	d := decoder{rest: b}
	records := make([]PinRecord, d.count("pins", ring.Slots, pinRecordLeast))
	for i := 0; i < len(records) && d.err == nil; i++ {
		size := d.number("size of a pin", maxRecord)
		one := decoder{rest: d.take(size)}
		one.pin(&records[i])
		if err := cmp.Or(one.err, records[i].Validate()); err != nil {
			d.fail(fmt.Errorf("pin %d: %w", i, err))
		}
	}
	if d.err != nil {
		return nil, fmt.Errorf("%w: encoding of pins: %w", errs.ErrProtocol, d.err)
	}
	return MergePins(records, nil), nil
}

func (d *decoder) pin(r *PinRecord) {
	r.Slot, r.Stamp = d.uint16(), d.uint64()
	r.Writer = NodeID(d.take(20))
	r.Group = d.text("group", MaxPinGroup)
	for range d.count("nodes of a pin", MaxPinNodes, 20) {
		r.Nodes = append(r.Nodes, NodeID(d.take(20)))
	}
}

// maxChoices bounds the pins of one slot in a view, maxViewPins those of all: one for
// each member that changes, one behind these, and its successor.
const (
	maxChoices  = maxChanging + 2
	maxViewPins = ring.Slots * maxChoices
)

// canonicalPins sorts by slot, leaves out those that cannot count and writes node IDs
// in lower case. It runs after the members have been sorted.
func (v *View) canonicalPins(pins []ring.Pin) ([]ring.Pin, error) {
	var faults []error
	if len(pins) > maxViewPins {
		return nil, fmt.Errorf("%d pins, limit %d", len(pins), maxViewPins)
	}
	out := slices.Clone(pins)
	names := nodeNames{}
	for i, p := range out {
		id, err := parseNodeID(p.Node)
		if err != nil {
			faults = append(faults, fmt.Errorf("pin of slot %d: %w", p.Slot, err))
		}
		if p.Slot >= ring.Slots {
			faults = append(faults, fmt.Errorf("pin of slot %d: the last slot is %d", p.Slot, ring.Slots-1))
		}
		out[i].Node = names.of(id)
	}
	slices.SortStableFunc(out, func(a, b ring.Pin) int { return cmp.Compare(a.Slot, b.Slot) })
	full := map[string]bool{}
	for i := range v.members {
		if m := &v.members[i]; m.Presence() == 1 {
			full[m.ID.String()] = true
		}
	}
	kept := slices.Grow([]ring.Pin(nil), len(out))
	for begin := 0; begin < len(out); {
		end := begin + 1
		for end < len(out) && out[end].Slot == out[begin].Slot {
			end++
		}
		first, sure := len(kept), 0
		for k := end - 1; k >= begin && sure < 2; k-- {
			if slices.Contains(kept[first:], out[k]) {
				continue // it counts before
			}
			kept = append(kept, out[k])
			if full[out[k].Node] {
				sure++
			}
		}
		slices.Reverse(kept[first:])
		begin = end
	}
	return kept, errors.Join(faults...)
}
