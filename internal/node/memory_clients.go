package node

import (
	"github.com/ringcache/ringcache/internal/node/footprint"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/notify"
)

// A Meter believes a rise only after two collections. Connections, the tracking table and scripts can
// grow faster than that, so the entries make room for them in advance.

const (
	// The tracking table takes at most this part of max-memory, as a divisor.
	trackingShare = 8
	// trackingStep is by how much it may grow between two looks where that displaces entries.
	trackingStep = 8 << 20
	// crowdBytes is the size from which connections and the table may not fit into the runtime's grant.
	crowdBytes = 4 << 20
	// crowdMargin is kept free while connections arrive.
	crowdMargin = 4 << 20
)

// crowd is what clients held at the last look. It belongs to memoryLoop.
type crowd struct {
	connections int64
	table       int64
	growing     bool
}

// trackingLimit returns the most bytes that the tracking table may take.
func (m *memory) trackingLimit() int64 {
	return min(max(m.n.eng.MaxBytes()/trackingShare, trackingStep), notify.MaxBytes)
}

// crowdRoom returns the bytes that the entries must leave free for connections and the tracking
// table, and for what these may gain until the next look.
func (m *memory) crowdRoom() int64 {
	was := m.crowd
	m.crowd = crowd{connections: m.n.front.ConnectionBytes(), table: m.n.track.Bytes()}
	if m.crowd.connections+m.crowd.table < crowdBytes {
		return 0
	}

	var margin int64
	if m.crowd.table > crowdBytes {
		margin = min(max(m.trackingLimit()-m.crowd.table, 0), trackingStep)
	}
	margin += min(2*max(m.crowd.connections-was.connections, 0), crowdMargin)

	m.crowd.growing = m.crowd.connections > was.connections || m.crowd.table > was.table
	return footprint.ExcessWith(margin, RuntimeGrant)
}

// boundTracking lets the tracking table grow into the room that crowdRoom has asked for, and into
// half of the spare bytes that nothing needs.
func (m *memory) boundTracking(spare int64) {
	limit := m.trackingLimit()
	if m.n.o.WholeProcess {
		limit = min(limit, m.crowd.table+trackingStep+spare/2)
	}
	m.n.track.SetMaxBytes(limit)
}

// scriptRoom implements exec.ScriptRoom.
type scriptRoom struct {
	*footprint.Work
	m *memory
}

// Take evicts nothing if it is clear beforehand that the entries cannot give n bytes.
func (r scriptRoom) Take(tx *engine.Txn, n int64) bool {
	eng := r.m.n.eng
	most := max(eng.MostOutside(), eng.Unused())

	need, claimed := r.Claim(n, eng.Vacant(), most)
	if need == 0 {
		return true
	}
	if need > most {
		return false
	}

	eng.RaiseOutside(tx, claimed)
	r.m.changed.Notify() // memoryLoop gives it back
	return need <= eng.Unused()
}
