// Package topology has the values that say who is in a cluster and who owns which slot:
// node IDs, members, pins, and the View with its encoding and hash.
//
// It never opens a connection, reads a clock or starts a goroutine, and it does not
// decide who is alive.
//
// A View is immutable and safe for concurrent use. Only its table of successors is
// computed on first use, because that costs one placement per owner and a node needs
// those of few owners.
package topology

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Params are the ring parameters, which all members of a cluster must share.
// They are comparable with ==; WithDefaults makes equal what means the same.
type Params struct {
	Placement string  `json:"placement"` // "" means "ring"
	Tokens    int     `json:"tokens"`    // 0 means ring.DefaultTokens
	Bound     float64 `json:"bound"`     // 0 means ring.DefaultBound
}

// WithDefaults returns p with its zero fields replaced by the defaults.
func (p Params) WithDefaults() Params {
	p.Placement = cmp.Or(p.Placement, ring.NameRing)
	rp := ring.Params{Tokens: p.Tokens, Bound: p.Bound}.WithDefaults()
	p.Tokens, p.Bound = rp.Tokens, rp.Bound
	return p
}

// NewPlacement returns the built-in placement that p describes.
func (p Params) NewPlacement() (ring.Placement, error) {
	return ring.New(p.Placement, ring.Params{Tokens: p.Tokens, Bound: p.Bound})
}

// Sharding returns in which slots a cluster with these parameters stores its keys.
func (p Params) Sharding() ring.Sharding {
	if p.Placement == ring.NameOneOwner {
		return ring.Unsharded
	}

	return ring.Sharded
}

// String names the parameters for messages, as in
// "placement ring, 160 tokens, bound 1.05".
func (p Params) String() string {
	return fmt.Sprintf("placement %s, %d tokens, bound %g", p.Placement, p.Tokens, p.Bound)
}

// OwnedRange is a maximal run of slots with one owner, given as a member index.
type OwnedRange struct {
	ring.Range
	Owner int
}

// View is one state of the cluster: its members and the owner of every slot.
type View struct {
	params  Params
	members []Member // sorted by ID, each ID once
	pins    []ring.Pin
	hash    uint64 // of the canonical encoding
	epoch   Epoch
	owners  ring.Table // member indexes
	counts  []int      // slots per member
	ranges  []OwnedRange

	place ring.Placement

	successors successorTable
}

// NewView copies and sorts members and pins, and places the slots.
//
// An Active member owns all that the placement gives it, a Warming or Draining one a part
// that depends on its progress, and any other nothing. If no member with weight is fully
// present, those that are partly present own everything. A member of weight 0 owns only
// what is pinned to it. Of several pins for one slot, the last whose node is present
// decides, and the one before it names the successor.
//
// place must have the name given in p; nil means the built-in placement of that name. The
// error wraps errs.ErrConfig and names every fault.
func NewView(p Params, place ring.Placement, members []Member, pins []ring.Pin) (*View, error) {
	v := &View{params: p.WithDefaults(), place: place, members: slices.Clone(members)}
	slices.SortStableFunc(v.members, func(a, b Member) int { return a.ID.Compare(b.ID) })
	var pinFault error
	v.pins, pinFault = v.canonicalPins(pins)
	if fault := errors.Join(v.checkParams(), v.checkMembers(), pinFault); fault != nil {
		return nil, fmt.Errorf("%w: view: %w", errs.ErrConfig, fault)
	}
	v.successors.known = make([]atomic.Bool, len(v.members))
	v.hash = xxh3.Hash(v.AppendBinary(nil))
	for i := range v.members {
		v.epoch = max(v.epoch, Epoch(v.members[i].Sequence))
	}
	if err := v.placeSlots(); err != nil {
		return nil, err
	}
	return v, nil
}

// checkParams returns all faults of the parameters and sets place if it is nil.
func (v *View) checkParams() error {
	p := v.params
	fault := ring.Params{Tokens: p.Tokens, Bound: p.Bound}.Validate()
	if len(p.Placement) > maxPlacement || !printable(p.Placement) {
		fault = errors.Join(fault, fmt.Errorf("placement %q is not a name of at most %d characters", p.Placement, maxPlacement))
	}
	switch {
	case v.place != nil && v.place.Name() != p.Placement:
		// Else two nodes could agree about the hash and not about owners.
		fault = errors.Join(fault, fmt.Errorf("placement %q is given for %q", v.place.Name(), p.Placement))
	case v.place == nil && fault == nil:
		v.place, fault = p.NewPlacement()
	}
	return fault
}

// checkMembers returns all faults of the sorted members.
func (v *View) checkMembers() error {
	var faults []error
	if len(v.members) > MaxMembers {
		faults = append(faults, fmt.Errorf("%d members, limit %d", len(v.members), MaxMembers))
	}
	for i := range v.members {
		m := &v.members[i]
		*m = m.Canonical()
		if err := m.Validate(); err != nil {
			faults = append(faults, err)
		}
		if i > 0 && m.ID == v.members[i-1].ID {
			faults = append(faults, fmt.Errorf("member %s is given twice", m.ID))
		}
	}
	return errors.Join(faults...)
}

// Members returns all members sorted by ID. The caller must not modify them.
func (v *View) Members() []Member { return v.members }

// Len returns the number of members in any state.
func (v *View) Len() int { return len(v.members) }

// Index returns the index of a member among Members.
func (v *View) Index(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(v.members, id, func(m Member, id NodeID) int { return m.ID.Compare(id) })
}

// Member returns the member of an index, which must be in range. The caller
// must not modify it.
func (v *View) Member(i int) *Member { return &v.members[i] }

// Owner returns the index of the member that owns the slot, or -1 when nobody
// does; a slot beyond the last one has no owner.
func (v *View) Owner(slot uint16) int {
	if slot >= ring.Slots || v.owners[slot] == ring.NoOwner {
		return -1
	}
	return int(v.owners[slot])
}

// OwnerMember returns the member that owns the slot, or nil.
func (v *View) OwnerMember(slot uint16) *Member {
	if i := v.Owner(slot); i >= 0 {
		return &v.members[i]
	}
	return nil
}

// OwnerID returns the ID of the slot's owner, or the zero ID.
func (v *View) OwnerID(slot uint16) NodeID {
	if i := v.Owner(slot); i >= 0 {
		return v.members[i].ID
	}
	return NodeID{}
}

// Hash identifies the view: xxh3-64 of its canonical encoding.
func (v *View) Hash() uint64 { return v.hash }

// Epoch returns the greatest sequence of the members.
func (v *View) Epoch() Epoch { return v.epoch }

// Params returns the ring parameters with their defaults filled in.
func (v *View) Params() Params { return v.params }

// Unsharded tells whether all keys are in one slot, and all slots have one owner.
func (v *View) Unsharded() bool { return v.params.Sharding() == ring.Unsharded }

// Placement returns the one that has placed the slots.
func (v *View) Placement() ring.Placement { return v.place }

// Pins returns the pins sorted by slot. The caller must not modify them.
func (v *View) Pins() []ring.Pin { return v.pins }

// Ranges returns the owned slots as maximal ranges in slot order. The caller
// must not modify them.
func (v *View) Ranges() []OwnedRange { return v.ranges }

// OwnedBy returns the number of slots that member i owns.
func (v *View) OwnedBy(i int) int { return v.counts[i] }

// Owned returns the number of slots that have an owner: all of them as soon as
// one member that is present has weight.
func (v *View) Owned() int {
	var n int
	for _, c := range v.counts {
		n += c
	}
	return n
}

// AppendBinary appends the canonical encoding, of which Hash is the hash.
func (v *View) AppendBinary(dst []byte) []byte { return appendView(dst, v.params, v.members, v.pins) }
