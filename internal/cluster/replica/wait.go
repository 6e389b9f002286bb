package replica

import (
	"context"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// Wait returns how many copies there are of everything that was written to this
// node before the call: as many as each slot that it serves has. It waits until
// there are enough, or ctx is done.
func (s *Streams) Wait(ctx context.Context, enough int) (have int) {
	s.await(ctx, func(goals map[*target]uint64) bool {
		have = s.copies(goals)
		return have >= enough
	})
	return have
}

// Flush is for a process that ends and comes back. It calls stop, after which no entry may
// change, and waits until the receivers have every change; false if ctx is done before.
// Later Plans do nothing.
func (s *Streams) Flush(ctx context.Context, stop func()) bool {
	// Before stop: a change that finds its slot not served would not be sent.
	s.mu.Lock()
	s.final.Store(true)
	idle := len(s.feeds) == 0
	s.mu.Unlock()
	stop()
	return idle || s.await(ctx, allReached)
}

func allReached(goals map[*target]uint64) bool {
	for t, goal := range goals {
		if t.reached(goal) == nil {
			return false
		}
	}
	return true
}

// await has all changes up to now queued, and waits until done is true of the queues'
// positions at that moment.
func (s *Streams) await(ctx context.Context, done func(goals map[*target]uint64) bool) bool {
	s.mu.Lock()
	s.asked++
	pass := s.asked
	s.mu.Unlock()
	s.wake()
	var goals map[*target]uint64
	for {
		s.mu.Lock()
		moved, queued := s.moved.Changed(), s.passed >= pass
		s.mu.Unlock()
		if queued && goals == nil {
			goals = map[*target]uint64{}
			for _, t := range s.all() {
				goals[t] = t.position()
			}
		}
		if queued && done(goals) {
			return true
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return false
		case <-s.ctx.Done():
			return false
		}
	}
}

// copies returns the number of copies that every served slot has of what was
// queued up to the goals.
func (s *Streams) copies(goals map[*target]uint64) int {
	p := s.plan.Load()
	least := p.want
	reached := map[*target]*[handoff.MaxSlots]bool{}
	for t, goal := range goals {
		if full := t.reached(goal); full != nil {
			reached[t] = full
		}
	}
	served := false
	for slot := range uint16(handoff.MaxSlots) {
		if !s.eng.Serving(slot) {
			continue
		}
		served = true
		n := 0
		for _, t := range p.slots[slot] {
			if full := reached[t]; t != nil && full != nil && full[slot] {
				n++
			}
		}
		least = min(least, n)
		if least == 0 {
			return 0
		}
	}
	if !served {
		return 0
	}
	return least
}
