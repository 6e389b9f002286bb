package rebalance

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A node that comes back with its warm file joins like a new one, but it must not take as long. The others evict for
// replicas if it stays away, and stand-ins of release 0.1.0 stop listing changes half a minute after its first step, which
// makes the file useless. So a return waits for nobody's turn, and only briefly for entries: most of them are in the file.

// returnTime is how long all steps of a return together wait for entries.
const returnTime = 20 * time.Second

// HasTurn tells whether no other member is changing, or goes before this node.
func (s *Stepper) HasTurn() bool {
	return goesFirst(s.o.View().Members(), s.o.Self().ID, func(*topology.Member) bool { return false }) == nil
}

// Return is Join for a node whose warm file has the entries of its share. As soon as another member has the turn, it
// takes the rest in one step.
func (s *Stepper) Return(emptying time.Duration) {
	steps := s.JoinSteps(emptying)

	s.start(Join, func(ctx context.Context) {
		began := time.Now()
		for last := false; !last; {
			if !s.HasTurn() {
				steps = 1
			}

			stepped := time.Now()
			if err := s.o.Announce(func(m *topology.Member) { last = s.joinStep(m, steps) }); err != nil {
				s.o.Logger.Error("cannot announce the next step; this node takes all of its slots at once", "change", Join, "error", err)
				_ = s.o.Announce(func(m *topology.Member) { s.joinStep(m, 1) }) // an entry without progress is the shortest
				return
			}
			if !s.awaitReturnStep(ctx, stepped, steps, last) {
				return
			}
		}

		s.logComplete(Join, began)
	})
}

// awaitReturnStep waits for the slots of a step, and then for its entries. It returns false if the change was ended.
func (s *Stepper) awaitReturnStep(ctx context.Context, stepped time.Time, steps int, last bool) bool {
	entriesBy := stepped.Add(min(returnTime, s.o.JoinTime) / time.Duration(steps))

	return s.poll(ctx, stepped.Add(s.o.JoinTime/time.Duration(steps)), func() bool {
		m := s.o.Moves()
		moved := m.Gained+m.Lost == 0
		followed := m.Importing == 0 || !time.Now().Before(entriesBy)

		return (moved && (last || followed)) || (!last && !s.HasTurn())
	})
}
