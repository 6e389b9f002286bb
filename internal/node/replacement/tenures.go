package replacement

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// tenures remembers which processes this node has done without.
type tenures struct {
	mu      sync.Mutex
	lastOut map[handoff.Peer]time.Time    // when each left the View or, if it is back, returned
	metAt   map[topology.NodeID]time.Time // when each member came that had not been one before
	split   time.Time                     // when a member was last dropped that may be running still
}

// note follows a change of the View, and must precede its publication.
func (t *tenures) note(old, next *topology.View, members []membership.Peer, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.lastOut == nil {
		t.lastOut = map[handoff.Peer]time.Time{}
		t.metAt = map[topology.NodeID]time.Time{}
	}

	for _, m := range old.Members() {
		if _, stays := next.Index(m.ID); stays {
			continue
		}

		t.lastOut[handoff.Peer{ID: m.ID, Boot: m.Boot}] = now
		delete(t.metAt, m.ID)
		if slices.ContainsFunc(members, func(p membership.Peer) bool { return p.ID == m.ID && !p.Refused }) {
			t.split = now
		}
	}

	for _, m := range next.Members() {
		process := handoff.Peer{ID: m.ID, Boot: m.Boot}
		switch _, was := old.Index(m.ID); {
		case was:
		case !t.lastOut[process].IsZero():
			t.lastOut[process] = now
		case !t.wasOut(m.ID):
			t.metAt[m.ID] = now
		}
	}

	earlier := func(a, b handoff.Peer) int { return t.lastOut[a].Compare(t.lastOut[b]) }
	for len(t.lastOut) > topology.MaxMembers {
		delete(t.lastOut, slices.MinFunc(slices.Collect(maps.Keys(t.lastOut)), earlier))
	}
}

// of returns for how many ms a member has been one without a break.
func (t *tenures) of(member handoff.Peer, now time.Time) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()

	if back, wasOut := t.lastOut[member]; wasOut {
		return now.Sub(back).Milliseconds()
	}

	return math.MaxInt64
}

// metAfter tells whether a member has joined for the first time after a time.
func (t *tenures) metAfter(id topology.NodeID, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.metAt[id].After(since)
}

// Tenure is this node's answer as a witness: for how many ms a member has been one without a break.
func (w *Watch) Tenure(member handoff.Peer) int64 { return w.tenures.of(member, w.now()) }

// HasLeft tells whether a node has left the View, and is not back.
func (w *Watch) HasLeft(id topology.NodeID) bool {
	if _, member := w.view().Index(id); member {
		return false
	}

	t := &w.tenures
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.wasOut(id)
}

// wasOut tells whether any process of a node has left the View. mu is held.
func (t *tenures) wasOut(id topology.NodeID) bool {
	for process := range t.lastOut {
		if process.ID == id {
			return true
		}
	}

	return false
}

// SplitSince tells whether this node has dropped a member that may be running. That one will have dropped this node too.
func (w *Watch) SplitSince(since time.Time) bool {
	t := &w.tenures
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.split.After(since)
}
