package transfer

import (
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A key travels with what remains of its TTL, and that must count from a time before the answer, or it would grow. The
// sending of the question is such a time, but during a cut or on a starved node it is seconds too early. So a batch says
// when it was made, by the giver's clock, and quicker answers before it tell what time that was here.

// driftDivisor bounds how fast two clocks drift apart: by a millisecond each second, if both are being corrected.
const driftDivisor = 1000

// offsets has for each member how far this node's clock is ahead of its own, at least. The zero value is empty.
type offsets struct {
	mu sync.Mutex
	of map[topology.NodeID]offset
}

type offset struct {
	least    int64 // ms
	measured int64 // when, by this node's clock
}

// localTime takes a time that a member has read between sent and received. It returns the earliest that this node's
// clock can have shown then.
func (o *offsets) localTime(member topology.NodeID, its, sent, received int64) int64 {
	o.mu.Lock()
	defer o.mu.Unlock()

	if known, found := o.of[member]; found && (received >= known.measured) {
		local := its + known.least - (received-known.measured)/driftDivisor
		if (local > sent) && (local <= received) { // a later one shows that a clock was set
			return local
		}
	}

	if (o.of == nil) || (len(o.of) >= maxSkews) {
		o.of = map[topology.NodeID]offset{}
	}
	o.of[member] = offset{least: sent - its, measured: sent}

	return sent
}
