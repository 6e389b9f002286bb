package replica

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// That a stream is alive says little about the age of its copies: its queue may be long, or its way slow.
// So a heartbeat is dated back to the oldest change that has not gone before it. To a receiver of an earlier
// release, it merely seems to have waited at the sender.

// currency says that the copies of a process have all of its changes before a time, in ms of this node.
type currency struct {
	boot  uint64
	until int64
}

// sentUntil returns the time before which all changes have been sent. mu is held.
func (t *target) sentUntil(now int64) int64 {
	until := now
	if q := &t.queue; q.waiting() > 0 {
		until = min(until, q.at(q.taken).at)
	}
	if t.overflow.pending() {
		until = min(until, t.overflow.since)
	}

	return until
}

// noteHeartbeat takes the date of a heartbeat. By this node's clock, that is late by as long as the quickest Batch was under way.
func (in *inbound) noteHeartbeat(b *Batch) {
	in.current.Store(&currency{boot: in.peer.Boot, until: b.Sent + in.skew()})
}

// CurrentWithin tells whether the copies of a process lack no change that is more than so many ms old.
func (v *Receiver) CurrentWithin(p handoff.Peer, age int64) bool {
	in := (*v.streams.Load())[p.ID]
	if in == nil {
		return false
	}

	known := in.current.Load()

	return known != nil && known.boot == p.Boot && v.eng.Now()-known.until <= age
}

// SealedWithin tells whether a process of a node has stopped within so many ms, and had sent all of its changes.
func (v *Receiver) SealedWithin(from topology.NodeID, age int64) bool {
	in := (*v.streams.Load())[from]

	return in != nil && in.sealed.Load() != 0 && v.eng.Now()-in.sealedAt.Load() <= age
}
