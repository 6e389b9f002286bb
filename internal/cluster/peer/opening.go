package peer

import (
	"context"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A slow member is soon probed by all others, and each repeats a probe that is overdue. In a large cluster their
// handshakes alone would keep it slow. So while the member's machine has accepted a probe's connection, later
// probes wait for that one. Across a cut nothing is accepted, and each probe tries anew.

// opening is a probe on a new connection.
type opening struct {
	boot  uint64
	began time.Time
	done  chan struct{}
	err   error // set before done is closed
}

// openings has the latest accepted one to each member. The zero value has none.
type openings struct {
	mu       sync.Mutex
	accepted map[topology.NodeID]*opening
}

// share runs probe, unless an earlier one that is younger than limit succeeds.
func (s *openings) share(ctx context.Context, m topology.Member, limit time.Duration, probe func(context.Context) error) error {
	for earlier := s.find(m, limit); earlier != nil; earlier = s.find(m, limit) {
		select {
		case <-earlier.done:
			if earlier.err == nil {
				return nil
			}
		case <-time.After(limit - time.Since(earlier.began)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	o := &opening{boot: m.Boot, began: time.Now(), done: make(chan struct{})}
	defer s.end(m.ID, o)

	o.err = probe(membership.OnAccepted(ctx, func() { s.add(m.ID, o) }))

	return o.err
}

func (s *openings) find(m topology.Member, limit time.Duration) *opening {
	s.mu.Lock()
	defer s.mu.Unlock()

	if o := s.accepted[m.ID]; o != nil && o.boot == m.Boot && time.Since(o.began) < limit {
		return o
	}

	return nil
}

func (s *openings) add(id topology.NodeID, o *opening) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.accepted == nil {
		s.accepted = map[topology.NodeID]*opening{}
	}

	select {
	case <-o.done: // a second address of the host has connected after the first
	default:
		s.accepted[id] = o
	}
}

func (s *openings) end(id topology.NodeID, o *opening) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.accepted[id] == o {
		delete(s.accepted, id)
	}
	close(o.done)
}
