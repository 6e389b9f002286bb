// Package placement owns the types that a program needs to assign slots to nodes by its
// own rule, see ringcache.Options.PlaceSlots. They are plain values; the package never
// keeps state.
package placement

const (
	// Slots is the number of slots in a cluster, as in Redis Cluster.
	Slots = 16384
	// NoOwner marks a slot that belongs to no node.
	NoOwner = 0xFFFF
)

// Strategy decides the owner of every slot.
type Strategy interface {
	// Name identifies the strategy. Nodes whose strategies have different names
	// refuse to form a cluster.
	Name() string
	// Place overwrites the whole table. It must be pure: the same nodes give the same
	// table in every process. The nodes are sorted by ID, without duplicates. A node
	// without a positive weight must get no slots.
	Place(nodes []Node, t *Table)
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
func (t *Table) Clear() {
	for i := range t {
		t[i] = NoOwner
	}
}
