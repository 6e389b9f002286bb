package ring

import (
	"slices"
	"sync"
)

// memoTables is how many placements are remembered. Each step of a join needs the same four: with and
// without the new node, and both of those without the node that asks.
const memoTables = 6

// memo has the latest placements of a ring.
type memo struct {
	mu     sync.Mutex
	recent []placed // the one that was used last comes last
}

type placed struct {
	nodes []Node
	table *Table
}

// Remembering returns a placement like p that does not compute its latest tables again.
func Remembering(p Placement) Placement {
	r, ok := p.(*ring)
	if !ok {
		return p
	}

	with := *r
	with.memo = new(memo)

	return &with
}

func (m *memo) place(nodes []Node, t *Table, compute func([]Node, *Table)) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var p placed
	if i := slices.IndexFunc(m.recent, func(p placed) bool { return slices.Equal(p.nodes, nodes) }); i >= 0 {
		p = m.recent[i]
		m.recent = slices.Delete(m.recent, i, i+1)
	} else {
		p = placed{slices.Clone(nodes), new(Table)}
		compute(nodes, p.table)
	}

	if len(m.recent) == memoTables {
		m.recent = slices.Delete(m.recent, 0, 1)
	}
	m.recent = append(m.recent, p)
	*t = *p.table
}
