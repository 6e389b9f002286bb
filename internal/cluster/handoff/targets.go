package handoff

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// NoOwner marks a slot without an owner in Targets.Owner.
const NoOwner = 0xFFFF

// Peer names one process: a node that restarted is another peer.
type Peer struct {
	ID   topology.NodeID
	Boot uint64
}

// Process is a short name for the peer; never 0.
func (p Peer) Process() uint64 {
	h := p.Boot
	for i := 0; i < len(p.ID); i += 4 {
		h = bits.RotateLeft64(h*0x9e3779b97f4a7c15, 29) ^ uint64(binary.LittleEndian.Uint32(p.ID[i:]))
	}
	return max(h, 1)
}

// Targets is what the barrier needs to know of a View. It is immutable.
type Targets struct {
	View    *topology.View // tells why slots move; nil in the models
	Hash    uint64         // two Targets with one hash are equal
	Members []Peer         // live members, the node itself among them
	Owner   []uint16       // per slot an index into Members, or NoOwner
	// Ended are the members of the targets before that are gone for certain: they have left, or their ports
	// refuse connections. Hash does not cover them.
	Ended []Peer
	// Afresh has the node stop serving until the members have agreed, since they have the entries: see replacement/stranded.go.
	// Hash does not cover it.
	Afresh bool
}

// TargetsOf extracts the targets of a View.
func TargetsOf(v *topology.View) *Targets {
	members := v.Members()
	t := &Targets{View: v, Hash: v.Hash(), Members: make([]Peer, len(members)), Owner: make([]uint16, MaxSlots)}
	for i := range members {
		t.Members[i] = Peer{ID: members[i].ID, Boot: members[i].Boot}
	}
	for s := range t.Owner {
		t.Owner[s] = NoOwner
		if o := v.Owner(uint16(s)); o >= 0 {
			t.Owner[s] = uint16(o)
		}
	}
	return t
}

// index returns the position of a member, or -1.
func (t *Targets) index(id topology.NodeID) int {
	return slices.IndexFunc(t.Members, func(p Peer) bool { return p.ID == id })
}

// owner returns the owner of a slot.
func (t *Targets) owner(slot uint16) (topology.NodeID, bool) {
	p, ok := t.ownerPeer(slot)
	return p.ID, ok
}

// runs tells whether a process is among the members.
func (t *Targets) runs(process uint64) bool {
	return slices.ContainsFunc(t.Members, func(m Peer) bool { return m.Process() == process })
}

// ownerPeer returns the process that owns a slot.
func (t *Targets) ownerPeer(slot uint16) (Peer, bool) {
	if int(slot) >= len(t.Owner) || t.Owner[slot] == NoOwner {
		return Peer{}, false
	}
	return t.Members[t.Owner[slot]], true
}

// owned returns the slots whose owner is the member at index i.
func (t *Targets) owned(i int) (s Set) {
	for slot, o := range t.Owner {
		if int(o) == i {
			s.Add(uint16(slot))
		}
	}
	return s
}

// owners tells of each member whether it owns any slot. In an unsharded cluster, each that could take over counts.
func (t *Targets) owners() map[topology.NodeID]bool {
	owns := make([]bool, len(t.Members))
	for _, o := range t.Owner {
		if o != NoOwner {
			owns[o] = true
		}
	}
	out := make(map[topology.NodeID]bool, len(owns))
	for i, m := range t.Members {
		standsBy := (t.View != nil) && t.View.Unsharded() && (t.View.Member(i).State == topology.Active)
		out[m.ID] = owns[i] || standsBy
	}
	return out
}

// addrs are those of the members.
func (t *Targets) addrs() (out []string) {
	for i := 0; t.View != nil && i < t.View.Len(); i++ {
		out = append(out, t.View.Member(i).Addr())
	}
	return out
}

// anyLeaves tells whether a member is draining.
func (t *Targets) anyLeaves() bool {
	return t.View != nil && slices.ContainsFunc(t.View.Members(), func(m topology.Member) bool { return m.State == topology.Draining })
}

// allLeave tells whether every member is draining.
func (t *Targets) allLeave() bool {
	return !slices.ContainsFunc(t.Members, func(p Peer) bool { return !t.leaves(p.ID) })
}

// leaves tells whether a member is draining.
func (t *Targets) leaves(id topology.NodeID) bool {
	i := t.index(id)
	return t.View != nil && i >= 0 && t.View.Member(i).State == topology.Draining
}

// staysInDrain tells whether a member is not draining while another is.
func (t *Targets) staysInDrain(id topology.NodeID) bool {
	return t.anyLeaves() && t.index(id) >= 0 && !t.leaves(id)
}

// reassigns tells whether an operator has changed a pin or a weight since other targets.
func (t *Targets) reassigns(before *Targets) bool {
	if before == nil || before.View == nil || t.View == nil {
		return false
	}
	reweighed := func(m topology.Member) bool {
		i, known := before.View.Index(m.ID)
		return known && (m.Weighing() || before.View.Member(i).Weighing() || before.View.Member(i).Weight != m.Weight)
	}
	return !slices.Equal(t.View.Pins(), before.View.Pins()) || slices.ContainsFunc(t.View.Members(), reweighed)
}
