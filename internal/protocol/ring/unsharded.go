package ring

import "strings"

// Sharding says in which slots a cluster stores its keys. The zero value is Redis Cluster's way.
type Sharding uint8

const (
	// Sharded spreads keys over all slots: see Slot.
	Sharded Sharding = iota
	// Unsharded stores every key in slot 0, so that one lock, one replica and one handover cover them all.
	// Cluster clients go on computing Slot, so the owner of slot 0 owns the other slots too.
	Unsharded
)

// Slot returns the slot in which a key is stored.
func (s Sharding) Slot(key []byte) uint16 {
	if s == Unsharded {
		return 0
	}

	return Slot(key)
}

// SlotString is Slot for a string.
func (s Sharding) SlotString(key string) uint16 {
	if s == Unsharded {
		return 0
	}

	return SlotString(key)
}

// NameUnsharded is the value of the setting that chooses Unsharded.
const NameUnsharded = "unsharded"

// NameOneOwner is the placement of such a cluster, as members tell it to each other. It is not NameUnsharded,
// because a program may have a placement of its own by that name, and the two must not form a cluster.
const NameOneOwner = "unsharded:one-slot"

// oneOwner gives all slots to the node with the highest term, so a node that starts or returns takes nothing from the
// present owner. Among equals it chooses the most memory, which has room for all keys, and then the process that has run longest.
type oneOwner struct{}

func (oneOwner) Name() string { return NameOneOwner }

func (oneOwner) Place(nodes []Node, t *Table) {
	owner := uint16(NoOwner)
	for i := range nodes {
		if (nodes[i].Weight > 0) && ((owner == NoOwner) || nodes[i].outranks(&nodes[owner])) {
			owner = uint16(i)
		}
	}

	for slot := range t {
		t[slot] = owner
	}
}

func (n *Node) outranks(other *Node) bool {
	switch {
	case n.Term != other.Term:
		return n.Term > other.Term
	case n.MemoryMiB != other.MemoryMiB:
		return n.MemoryMiB > other.MemoryMiB
	case n.Boot != other.Boot:
		return n.Boot < other.Boot
	}

	return strings.Compare(n.ID, other.ID) < 0
}
