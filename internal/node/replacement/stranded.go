package replacement

import (
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// strandedFor is as long as /readyz?refilled keeps clients away from such a node.
const strandedFor = time.Minute

// Stranded says whether a node has started without reaching any of its seeds. That is a new pod which its peers'
// network policy does not admit yet, or a node that restarts while it is cut off. It soon serves all slots by itself,
// without their keys or with old ones.
//
// Two things keep the cluster's clients from reading those. When the node finds the members, it stops serving until they
// have agreed, as a node that joins would. And the members, which may well reach it first, leave it alone for a while.
//
// Any goroutine may use it. A node is not stranded before NoteAttempt says so.
type Stranded struct {
	// Discovered says that the seeds come from a discovery, which lists the same nodes for all. Only then may the members
	// wait for this node to call: its own list may lack them.
	Discovered bool

	mu    sync.Mutex
	until time.Time // zero once the node has had company
}

// NoteAttempt takes the result of a starting node's round over its seeds.
func (s *Stranded) NoteAttempt(failed bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.until = time.Time{}
	if failed {
		s.until = now.Add(strandedFor)
	}
}

// Lasts tells whether the members should leave the node alone.
func (s *Stranded) Lasts(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.Discovered && now.Before(s.until)
}

// Meets takes the node's next View, and reports whether the node has found a cluster with it, and must stop serving.
// Nodes that join it instead end the state too, but take nothing from it without asking.
func (s *Stranded) Meets(next *topology.View, self topology.NodeID, now time.Time) bool {
	if next.Len() < 2 {
		return false
	}

	s.mu.Lock()
	until := s.until
	s.until = time.Time{}
	s.mu.Unlock()

	running := 0
	for _, m := range next.Members() {
		if (m.ID != self) && (m.State != topology.Joining) {
			running++
		}
	}

	// A node that has long been alone may be the one with the clients, so it does not yield to a single other.
	if now.Before(until) {
		return running > 0
	}

	return !until.IsZero() && (running > 1)
}
