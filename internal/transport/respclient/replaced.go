package respclient

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// A node that was cut off and replaced comes back with a View of its own: the one from before the cut, or one in which
// it has dropped the others and owns every slot. A router that took it would read old entries there. So such a table
// counts only if no other member answers; the node is then the last survivor, as far as this process can tell.

const (
	// membersWait is how long after its start a refresh still prefers a member to a doubtful table.
	membersWait = time.Second
	// distrustedFor is how long after its return a node may still lack members in its View.
	distrustedFor = time.Minute
	// maxReplaced bounds the addresses that are remembered.
	maxReplaced = 64
)

// replacedNodes has the owners that have left the table, by address. It belongs to the refresh goroutine.
type replacedNodes map[string]replacedNode

type replacedNode struct {
	left time.Time
	back time.Time // zero while no refresh has brought it back
}

// note follows the publication of a table.
func (r replacedNodes) note(before, after *Table, now time.Time) {
	for _, e := range before.nodes {
		if !after.names(e.addr) {
			r[e.addr] = replacedNode{left: now}
		}
	}

	for addr, n := range r {
		if n.back.IsZero() && after.names(addr) {
			r[addr] = replacedNode{left: n.left, back: now}
		}
	}

	earlier := func(a, b string) int { return r[a].left.Compare(r[b].left) }
	for len(r) > maxReplaced {
		delete(r, slices.MinFunc(slices.Collect(maps.Keys(r)), earlier))
	}
}

// distrusts tells whether a node has left the table, and has not been back for long.
func (r replacedNodes) distrusts(addr string, now time.Time) bool {
	n, replaced := r[addr]

	return replaced && (n.back.IsZero() || now.Sub(n.back) < distrustedFor)
}

// doubts tells whether a table that came from an address may be the own View of a replaced node.
func (r replacedNodes) doubts(from string, present, told *Table, now time.Time) bool {
	if present.names(from) {
		dropped := func(e *endpoint) bool { return !told.names(e.addr) }

		return r.distrusts(from, now) && slices.ContainsFunc(present.nodes, dropped)
	}

	// A seed may be a name that leads to the replaced node. One that names itself may have been replaced before this
	// router began.
	return len(present.nodes) > 0 && slices.ContainsFunc(told.nodes, func(e *endpoint) bool {
		return !present.names(e.addr) && (e.addr == from || r.distrusts(e.addr, now))
	})
}

// doubtfulTable is what one refresh falls back on.
type doubtfulTable struct {
	awaited []*endpoint // the members that may still give a better one
	until   time.Time

	table   *Table           // nil while none has come
	overdue <-chan time.Time // likewise
}

func newDoubtfulTable(present *Table, asked []*endpoint) *doubtfulTable {
	now := time.Now()
	d := &doubtfulTable{until: now.Add(membersWait)}
	for _, e := range asked {
		if present.names(e.addr) && !e.hasStoppedAnswering(now) {
			d.awaited = append(d.awaited, e)
		}
	}

	return d
}

// settledBy takes a failure or a doubtful table, and tells whether nothing better than d.table can come.
func (d *doubtfulTable) settledBy(a answer) bool {
	d.awaited = slices.DeleteFunc(d.awaited, func(e *endpoint) bool { return e == a.from })
	if a.err == nil && d.table == nil {
		d.table = a.table
		d.overdue = time.After(time.Until(d.until))
	}

	return d.table != nil && len(d.awaited) == 0
}

// hasStoppedAnswering tells whether a node has had its membersWait already. That is the rule in a failover, which
// must not take longer because the surviving node has restarted lately.
func (e *endpoint) hasStoppedAnswering(now time.Time) bool {
	// The order allows for a connection that stalls just now. Its err is set before broken, and never changes again.
	c := e.conn.Load()
	if c != nil && (c.silentFor(now) >= membersWait || (c.broken.Load() && errors.Is(c.err, errStalled))) {
		return true
	}

	e.mu.Lock()
	defer e.mu.Unlock()

	return e.fails > 0
}

// names tells whether an address is that of an owner.
func (t *Table) names(addr string) bool {
	return slices.ContainsFunc(t.nodes, func(e *endpoint) bool { return e.addr == addr })
}
