package rebalance

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// drainReserve is what a drain leaves of its context for closing sessions, and what the last
// slots get to change hands in any case.
const drainReserve = 5 * time.Second

// Hurry makes Drain hand the slots over at once, without waiting for their entries.
func (s *Stepper) Hurry() { s.hurried.Store(true) }

// Hurried tells whether Hurry was called.
func (s *Stepper) Hurried() bool { return s.hurried.Load() }

// Drain gives every slot up and waits until the new owners have fetched the entries. If ctx has
// a deadline, a quarter of the time, five seconds at most, is left to the caller.
//
// why explains any entries that are left afterwards. An error says that slots are left.
func (s *Stepper) Drain(ctx context.Context) (why string, err error) {
	s.Stop()
	s.status.Store(&Status{What: Drain, Started: s.o.Now()}) // until the node closes
	limit := s.o.DrainTimeout
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		limit = min(limit, left-min(left/4, drainReserve))
	}
	end := time.Now().Add(limit)
	s.o.OnDeadline(end)
	moving, stalled := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stalled(nil)
	wg.Go(func() { s.watchDrain(moving, stalled) }) // ends with moving

	s.stepDown(moving, end)
	if err := s.o.Announce(func(m *topology.Member) { m.State, m.Progress, m.OldWeight = topology.Draining, 0, 0 }); err != nil {
		s.o.Logger.Warn("cannot announce the drain", "error", err)
	}
	if s.awaitRelease(ctx, time.Now().Add(drainReserve)) || s.awaitRelease(moving, end) {
		s.awaitFetched(moving, end)
	} else {
		err = cmp.Or(moving.Err(), context.DeadlineExceeded)
	}
	switch staying, _ := s.others(); {
	case staying == 0:
		return "no member stays; `ringcache cluster stop` stops a cluster with its content", err
	case s.Hurried():
		return "SHUTDOWN NOW", err
	case moving.Err() != nil:
		return context.Cause(moving).Error(), err
	}
	return "the time for the drain (drain-timeout) was over", err
}

// watchDrain calls stalled when nothing has moved for DrainStall. Waiting for another member's
// drain is no stall: that one is watched in the same way.
func (s *Stepper) watchDrain(ctx context.Context, stalled context.CancelCauseFunc) {
	var before [3]uint64
	for moved := time.Now(); s.o.DrainStall > 0 && ctx.Err() == nil; await.Sleep(ctx, time.Second) {
		m := s.o.Moves()
		if now := [3]uint64{m.Given, uint64(m.Exporting), s.o.Self().Sequence}; now != before || !s.Status().WaitingFor.IsZero() {
			before, moved = now, time.Now()
		} else if time.Since(moved) >= s.o.DrainStall {
			stalled(fmt.Errorf("nothing was fetched for %v", s.o.DrainStall))
		}
	}
}

// stepDown takes all steps of a drain but the last, as long as steps protect anything.
func (s *Stepper) stepDown(ctx context.Context, end time.Time) {
	self, stalls := s.o.Self(), stallWatch{limit: s.o.JoinTime}
	steps := s.drainSteps()
	useful := func() bool { return steps > 1 && s.canHandOver() && !s.aborted.Load() && s.o.HasKeys() }
	for p := self.Presence(); p > 0 && useful(); {
		if goesFirst(s.o.View().Members(), self.ID, func(*topology.Member) bool { return false }) != nil {
			s.announceDrain(p) // a node that leaves goes before one that joins
		}
		// After waiting for another member this node still has to hand everything over.
		half := time.Now().Add(time.Until(end) / 2)
		if !s.awaitTurn(ctx, &stalls, half) || !time.Now().Before(end) || !useful() {
			return
		}
		p = stepDown(p, steps)
		if p == 0 {
			return
		}
		s.announceDrain(p)
		stepsLeft := math.Ceil(p*float64(steps)) + 1
		if deadline := time.Now().Add(time.Until(end) / time.Duration(stepsLeft)); s.awaitStepDown(ctx, deadline) {
			s.awaitHot(ctx, deadline)
		}
	}
}

func (s *Stepper) announceDrain(p float64) {
	err := s.o.Announce(func(m *topology.Member) {
		if m.Weighing() {
			m.Weight = min(m.Weight, m.OldWeight) // so that it only loses slots from now on
		}
		m.State, m.Progress, m.OldWeight = topology.Draining, p, 0
	})
	if err != nil {
		s.o.Logger.Warn("cannot announce the next step of the drain", "error", err)
	}
}

// canHandOver tells whether there is a member to take entries, and time for it.
func (s *Stepper) canHandOver() bool {
	staying, _ := s.others()
	return staying > 0 && !s.Hurried()
}

// awaitRelease waits until no slot is served for another owner, and reports whether that is so.
func (s *Stepper) awaitRelease(ctx context.Context, deadline time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return await.Until(ctx, s.o.Changed, func() bool { return s.o.Moves().Lost == 0 })
}

// awaitStepDown is awaitRelease for a step that is not the last. It gives up when no member stays, since members that
// all stop hand each other nothing.
func (s *Stepper) awaitStepDown(ctx context.Context, deadline time.Time) (released bool) {
	s.poll(ctx, deadline, func() bool {
		released = s.o.Moves().Lost == 0

		return released || !s.canHandOver()
	})

	return released
}

// awaitHot waits until the new owners have the hot keys of the slots that were given up. The process may be
// killed at any moment, so the cold keys of one step must not hold up the hot keys of the next.
func (s *Stepper) awaitHot(ctx context.Context, deadline time.Time) {
	s.poll(ctx, deadline, func() bool { return s.o.Moves().HotExporting == 0 || !s.canHandOver() })
}

// awaitFetched waits until the new owners have the entries of the slots that were given up.
func (s *Stepper) awaitFetched(ctx context.Context, deadline time.Time) {
	s.poll(ctx, deadline, func() bool { return s.o.Moves().Exporting == 0 || !s.canHandOver() })
}
