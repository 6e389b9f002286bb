package replica

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// That a stream is alive says little about the age of its copies: its log may be long, or its way slow.
// So a heartbeat is dated back to the oldest change that has not gone before it.

// currency says that the copies of a process have all of its changes before a time, in ms of this node.
type currency struct {
	boot  uint64
	until int64
}

// unsentSince returns the time before which all changes have been sent. oldest is that of the follower's Backlog. mu is held.
func (t *target) unsentSince(oldest keylog.Stamp, now int64) int64 {
	since := now
	if oldest != 0 {
		since = min(since, t.s.millisOf(oldest))
	}
	if waiting := t.notices.waiting(); len(waiting) > 0 {
		since = min(since, t.s.millisOf(waiting[0].stamp))
	}
	if t.overflow.pending() {
		since = min(since, t.s.millisOf(t.overflow.since))
	}

	return since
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
