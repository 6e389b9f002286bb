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

// openings has the latest accepted one to each member, until it ends. The zero value has none.
type openings struct {
	accepted sync.Map // an *opening by topology.NodeID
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
	defer close(o.done)
	defer s.accepted.CompareAndDelete(m.ID, o)

	// A second address of the host may connect after the probe has ended, and must not list it again.
	var listing sync.Once
	defer listing.Do(func() {})

	list := func() { s.accepted.Store(m.ID, o) }
	o.err = probe(membership.OnAccepted(ctx, func() { listing.Do(list) }))

	return o.err
}

func (s *openings) find(m topology.Member, limit time.Duration) *opening {
	v, _ := s.accepted.Load(m.ID)
	if o, found := v.(*opening); found && o.boot == m.Boot && time.Since(o.began) < limit {
		return o
	}

	return nil
}
