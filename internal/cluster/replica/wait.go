package replica

import (
	"context"
	"maps"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// Wait waits until everything that was written to this node before the call has arrived at enough
// holders of each slot that it serves, or ctx is done. It returns at how many it has, and how many
// of those have stored the writes after a mark.
func (s *Streams) Wait(ctx context.Context, enough int, since Mark) (arrived, stored int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var patience *time.Timer
	s.await(ctx, func(goals map[*target]uint64) bool {
		arrived, stored = s.copies(goals, since)
		if stored >= enough || arrived < enough {
			return stored >= enough
		}

		// A holder has no room. Another may have, but is not worth a long wait.
		if patience == nil {
			patience = time.AfterFunc(timing.Answer, cancel)
		}
		return allReached(goals)
	})

	if patience != nil {
		patience.Stop()
	}
	return arrived, stored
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
	if ctx.Err() != nil { // a transaction, whose own writes cannot have arrived
		return false
	}

	pass := s.askForPass()
	goals := map[*target]uint64{}
	for {
		moved := s.moved.Changed()
		queued := s.passed.Load() >= pass
		for _, t := range s.all() { // also those that a later Plan has added
			if _, known := goals[t]; queued && !known {
				goals[t] = t.hurry()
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

// hurry has all changes so far sent and acknowledged without delay, and returns their position.
func (t *target) hurry() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.awaitedAt = t.queue.end()
	if t.queue.acked < t.awaitedAt {
		t.awaited.Store(true)
		t.kick.Notify()
	}

	return t.awaitedAt
}

// copies is the result of Wait for what was queued up to the goals.
func (s *Streams) copies(goals map[*target]uint64, since Mark) (arrived, stored int) {
	reached := map[*target]*handoff.Set{}
	for t, goal := range goals {
		if full := t.reached(goal); full != nil {
			reached[t] = full
		}
	}
	arrived = s.fewestHolders(reached)

	all := len(reached)
	maps.DeleteFunc(reached, func(t *target, _ *handoff.Set) bool { return !t.storedAll(since) })
	if len(reached) == all {
		return arrived, arrived
	}
	return arrived, s.fewestHolders(reached)
}

// fewestHolders returns at how many of some receivers every served slot is full.
func (s *Streams) fewestHolders(reached map[*target]*handoff.Set) int {
	p := s.plan.Load()
	sets := make([]*handoff.Set, len(p.targets))
	for i, t := range p.targets {
		sets[i] = reached[t]
	}
	has := func(slot uint16, place int) bool {
		set := sets[p.slots[slot][place]]
		return set != nil && set.Has(slot)
	}

	least := p.want
	served := false

	// Every waiter comes here at every acknowledgement. The slot that held the last one up most likely still does.
	first := uint16(s.lacking.Load())
	for i := range uint16(handoff.MaxSlots) {
		slot := (first + i) % handoff.MaxSlots
		if !s.eng.Serving(slot) {
			continue
		}
		served = true
		n := 0
		for place := range interimPlace {
			if has(slot, place) {
				n++
			}
		}
		// The copies of an interim holder would be the ones to take over.
		if p.holder(slot, interimPlace) != nil && !has(slot, interimPlace) {
			n = 0
		}
		least = min(least, n)
		if least == 0 {
			s.lacking.Store(uint32(slot))
			return 0
		}
	}
	if !served {
		return 0
	}
	return least
}
