package feature

// NodeID takes a topology.NodeID. Commands and scripts ask for features, and must not depend on that package.
type NodeID = [20]byte

// Member is one member's level.
type Member struct {
	ID    NodeID
	Addr  string
	Level Level
}

// Cluster says what the living members can do. The nil Cluster is a node that is alone: nobody
// lacks anything.
type Cluster struct {
	levels map[NodeID]Level
	lowest Member
}

// NewCluster makes the Cluster of these members.
func NewCluster(members ...Member) *Cluster {
	c := &Cluster{levels: make(map[NodeID]Level, len(members)), lowest: Member{Level: Current}}
	for _, m := range members {
		c.levels[m.ID] = m.Level
		if m.Level < c.lowest.Level {
			c.lowest = m
		}
	}

	return c
}

// Has reports whether every member has a feature.
func (c *Cluster) Has(feature Level) bool { return c == nil || c.lowest.Level.Has(feature) }

// Lacking returns the address of a member that lacks a feature, or "" if all have it.
func (c *Cluster) Lacking(feature Level) string {
	if c.Has(feature) {
		return ""
	}

	return c.lowest.Addr
}

// Of returns the level of a member. A node that is no living member counts as Strings, so that
// it is sent nothing that it might not understand.
func (c *Cluster) Of(id NodeID) Level {
	if c == nil {
		return Strings
	}

	return c.levels[id]
}

// Lowest returns the level that all members have.
func (c *Cluster) Lowest() Level {
	if c == nil {
		return Current
	}

	return c.lowest.Level
}
