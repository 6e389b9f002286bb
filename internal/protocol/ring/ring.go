// Package ring owns the mapping of keys to the 16384 slots and of slots to nodes. It
// also measures how even and how stable a placement is.
//
// Placement is a pure function of the nodes and their weights. It uses only integer
// arithmetic, so every process computes the same table on every architecture. It runs
// once per membership change; requests only read the table.
//
// The package never reads a clock, opens a connection or starts a goroutine. A Placement
// from New is safe for concurrent use, and so is a Table that nobody writes.
package ring

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	// Slots is the number of slots of a cluster, as in Redis Cluster.
	Slots = 16384
	// NoOwner stands in a Table for a slot that belongs to nobody.
	NoOwner = 0xFFFF
	// MaxNodes is the greatest number of nodes that a Table can name.
	MaxNodes = NoOwner
	// DefaultTokens is the number of tokens of a node of weight 1.
	DefaultTokens = 160
	// MaxTokens is the greatest number of tokens of a node of weight 1.
	MaxTokens = 4096
	// DefaultBound is the load that no node exceeds, over its fair share.
	DefaultBound = 1.05
	// MaxWeight is the greatest weight; placements treat more as this much.
	MaxWeight = 100
)

// Placement decides the owner of every slot. Package placement has its rules, and the public forms of these types.
type Placement interface {
	Name() string
	Place(nodes []Node, t *Table)
}

// Node is a candidate owner. Only a program's own placement looks at the zone.
type Node struct {
	ID     string
	Weight float64
	Zone   string
	// Boot, Term and MemoryMiB are those of a member. Only the placement of an unsharded cluster gets them.
	Boot      uint64
	Term      uint32
	MemoryMiB uint32
}

// Table holds the owner of every slot, as an index into the nodes or NoOwner.
type Table [Slots]uint16

// Clear sets every slot to NoOwner.
func (t *Table) Clear() {
	for i := range t {
		t[i] = NoOwner
	}
}

// Range is a run of slots. Both ends are included.
type Range struct{ First, Last uint16 }

// Extend adds slot to r if it directly follows r, and reports whether it did.
func (r *Range) Extend(slot uint16) bool {
	if r.Last+1 != slot {
		return false
	}
	r.Last = slot
	return true
}

// Single returns the range of one slot.
func Single(slot uint16) Range { return Range{slot, slot} }

// Params are the parameters of a placement. The zero value is the default.
type Params struct {
	// Tokens is the number of tokens of a node of weight 1; 0 means
	// DefaultTokens, the limit is MaxTokens. Only the two rings use it.
	Tokens int
	// Bound is the greatest load of a node over its fair share, at least 1;
	// 0 means DefaultBound and +Inf means no bound. Only "ring" uses it.
	Bound float64
}

// WithDefaults returns p with its zero fields replaced by the defaults.
func (p Params) WithDefaults() Params {
	p.Tokens = cmp.Or(p.Tokens, DefaultTokens)
	p.Bound = cmp.Or(p.Bound, DefaultBound)
	return p
}

// Validate returns all faults of p, with its defaults filled in.
func (p Params) Validate() error {
	p = p.WithDefaults()
	var faults []error
	if p.Tokens < 1 || p.Tokens > MaxTokens {
		faults = append(faults, fmt.Errorf("tokens is %d, must be 1 to %d", p.Tokens, MaxTokens))
	}
	if !(p.Bound >= 1) {
		faults = append(faults, fmt.Errorf("bound is %v, must be at least 1 (+Inf for no bound)", p.Bound))
	}
	return errors.Join(faults...)
}

// The names of the placements of this package.
const (
	// NameRing is the ring of tokens with bounded load, the default.
	NameRing = "ring"
	// NameUnbounded is the ring of tokens without a bound, for comparison.
	NameUnbounded = "ring-unbounded"
	// NameModulo is slot mod N, for comparison.
	NameModulo = "modulo"
	// NameContiguous gives every node one range in proportion to its weight.
	NameContiguous = "contiguous"
)

// Names returns the names that New knows.
func Names() []string {
	return []string{NameRing, NameUnbounded, NameModulo, NameContiguous}
}

// New returns the placement of that name; "" is "ring". Its errors wrap
// errs.ErrConfig and name every fault at once.
func New(name string, p Params) (Placement, error) {
	p = p.WithDefaults()
	fault := p.Validate()
	var place Placement
	switch name {
	case NameRing, "":
		place = &ring{name: NameRing, tokens: p.Tokens, bound: boundUnits(p.Bound)}
	case NameUnbounded:
		place = &ring{name: NameUnbounded, tokens: p.Tokens}
	case NameModulo:
		place = modulo{}
	case NameContiguous:
		place = contiguous{}
	case NameOneOwner:
		place = oneOwner{}
	default:
		fault = errors.Join(unknownPlacement(name, Names()), fault)
	}
	if fault != nil {
		return nil, fmt.Errorf("%w: %w", errs.ErrConfig, fault)
	}
	return place, nil
}

func unknownPlacement(name string, known []string) error {
	return fmt.Errorf("placement %q is unknown, choose one of %s", name, strings.Join(known, ", "))
}

// Pin gives one slot to one node, whatever the placement says.
type Pin struct {
	Slot uint16
	Node string // node ID, 40 hex digits
}

// Apply lays pins over a placement. A pin whose node is not among nodes, or
// whose slot does not exist, is ignored; of several pins for one slot the last
// one counts. Pins do not change where other slots lie, so a pinned node may
// exceed its bound.
func Apply(t *Table, nodes []Node, pins []Pin) {
	if len(pins) == 0 {
		return
	}
	index := indexByID(nodes)
	for _, p := range pins {
		if i, ok := index[p.Node]; ok && p.Slot < Slots {
			t[p.Slot] = i
		}
	}
}

func indexByID(nodes []Node) map[string]uint16 {
	index := make(map[string]uint16, len(nodes))
	for i := range nodes {
		index[nodes[i].ID] = uint16(i)
	}
	return index
}
