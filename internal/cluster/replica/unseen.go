package replica

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// Unseen is what a holder's copies may lack by their positions.
type Unseen struct {
	// Named are the slots that the holder is fed, and of which Keys has every key with a change beyond its position.
	// Any other key of such a slot has no copy there, or one that equals its entry.
	Named handoff.Set
	Keys  map[string]bool // names of package dbkey
}

// Unseen compares the logs of a holder with the positions that it has.
func (s *Streams) Unseen(holder handoff.Peer, position func(slot uint16) keylog.Stamp) Unseen {
	unseen := Unseen{Keys: map[string]bool{}}
	targets := s.all()
	i := slices.IndexFunc(targets, func(t *target) bool { return t.peer == holder })
	if (i < 0) || !s.routed.Load() {
		return unseen
	}

	t := targets[i]
	t.mu.Lock()
	unseen.Named = t.slots[copyFills].Without(t.overflow.pendingSlots()).Without(t.kept.others.Set)
	t.mu.Unlock()

	s.eng.EachUnconfirmed(t.follower, func(r keylog.Record, _ bool) {
		switch {
		case r.Last <= position(r.Slot):
		case r.Flags&keylog.Flush != 0:
			unseen.Named.Remove(r.Slot)
		default:
			unseen.Keys[string(r.Name)] = true
		}
	})

	return unseen
}
