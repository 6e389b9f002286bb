// Package placement owns what a program needs to assign slots to nodes by its own rule, see
// ringcache.Options.PlaceSlots and package cli. Its types are plain values and its functions are
// pure; the package never keeps state.
package placement

import "github.com/ringcache/ringcache/internal/protocol/ring"

const (
	// Slots is the number of slots in a cluster, as in Redis Cluster.
	Slots = 16384
	// NoOwner marks a slot that belongs to no node.
	NoOwner = 0xFFFF
)

// Strategy decides the owner of every slot.
type Strategy interface {
	// Name identifies the strategy. Nodes whose strategies have different names
	// refuse to form a cluster. A changed rule needs a new name: two nodes that used
	// different rules under one name would disagree about owners without noticing.
	Name() string
	// Place overwrites the whole table. It must be pure: the same nodes give the same
	// table in every process. The nodes are sorted by ID, without duplicates. A node
	// without a positive weight must get no slots.
	//
	// If it panics, the table for those nodes is that of Ring. Ring also decides the slots that
	// it leaves without an owner, once all members are of release 0.3.0 or later.
	Place(nodes []Node, t *Table)
}

// Zoned is a Strategy that needs the zone of each node. PlaceInZones is then called instead of Place.
type Zoned interface {
	Strategy
	// PlaceInZones is Place, where zones[i] is the zone of nodes[i], or "" if it has none. It must also give
	// every slot an owner while the zones that it prefers have no node.
	PlaceInZones(nodes []Node, zones []string, t *Table)
}

// Node is a candidate owner.
type Node struct {
	// ID is the node ID, 40 hex digits.
	ID string
	// Weight is the node's share relative to the others, from 0 to 100. The built-in
	// strategies resolve it to one millionth.
	Weight float64
}

// Table holds the owner of every slot, as an index into the nodes or NoOwner.
type Table [Slots]uint16

// Clear sets every slot to NoOwner.
func (t *Table) Clear() { (*ring.Table)(t).Clear() }

// Slot returns the slot of a key, as in Redis Cluster. Keys with the same hash tag, such as
// "{eu}:1" and "{eu}:2", have the same slot.
func Slot(key string) uint16 { return ring.SlotString(key) }

// Ring overwrites the table as the default placement does, with its default tokens and bound. A rule
// for some slots calls it first, and then changes only those. Nodes of weight 0 get no slots, so
// a copy of the nodes with some weights cleared places among the others.
func Ring(nodes []Node, t *Table) {
	candidates := make([]ring.Node, len(nodes))
	for i, n := range nodes {
		candidates[i] = ring.Node{ID: n.ID, Weight: n.Weight}
	}

	ring.PlaceByDefault(candidates, (*ring.Table)(t))
}
