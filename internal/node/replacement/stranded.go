package replacement

import (
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// strandedFor is as long as /readyz?refilled keeps clients away from such a node.
const strandedFor = time.Minute

// Stranded says whether a node has just started, and has reached none of the others that its discovery lists. That is
// a new pod which its peers' network policy does not admit yet. It soon serves all slots by itself, without their keys.
//
// Two things keep the cluster's clients from reading misses there. The members, which may well reach it, leave it alone
// until it reaches them. And when it does, it stops serving until they have agreed, as a node that joins would.
//
// The zero value is a node that is not stranded. Any goroutine may use it.
type Stranded struct {
	mu    sync.Mutex
	until time.Time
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

// Lasts tells whether the node is stranded.
func (s *Stranded) Lasts(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return now.Before(s.until)
}

// Meets takes the node's next View, and reports whether the node has found a cluster with it, and must stop serving.
// Nodes that join it instead end the state too, but take nothing from it without asking.
func (s *Stranded) Meets(next *topology.View, self topology.NodeID, now time.Time) bool {
	if next.Len() < 2 {
		return false
	}

	s.mu.Lock()
	was := now.Before(s.until)
	s.until = time.Time{}
	s.mu.Unlock()

	return was && slices.ContainsFunc(next.Members(), func(m topology.Member) bool { return (m.ID != self) && (m.State != topology.Joining) })
}
