package replica

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// WAIT speaks for all slots of the node, and asks again at each acknowledgement. So it counts holders by whole sets of slots.

// placeSets are the slots of each of a plan's targets, by their places.
type placeSets struct {
	planned []handoff.Set
}

// placeSets makes them when the first WAIT needs them. Most plans of a move never see one.
func (p *plan) placeSets() *placeSets {
	if sets := p.sets.Load(); sets != nil {
		return sets
	}

	sets := &placeSets{planned: make([]handoff.Set, len(p.receivers))}
	for slot := range p.some.All() {
		for place := range p.slots[slot] {
			i := slices.Index(p.receivers, p.holder(slot, place))
			if (i >= 0) && (place != interimPlace) {
				sets.planned[i].Add(slot)
			}
		}
	}
	p.sets.Store(sets)

	return sets
}

var _ [2 - topology.MaxReplicas]struct{} // a coverage counts to two

// coverage counts the holders at which each slot is full.
type coverage struct {
	once, twice handoff.Set // at planned holders
}

func (c *coverage) add(full, planned *handoff.Set) {
	for i := range full {
		counts := full[i] & planned[i]
		c.twice[i] |= c.once[i] & counts
		c.once[i] |= counts
	}
}

// fewest returns the least number of holders among some slots, or 0 if there are no slots.
func (c *coverage) fewest(slots *handoff.Set) int {
	switch {
	case slots.Empty() || !slots.Without(c.once).Empty():
		return 0
	case !slots.Without(c.twice).Empty():
		return 1
	}

	return 2
}

// copies is the result of Wait for the changes up to the goals.
func (s *Streams) copies(goals map[*target]keylog.Stamp, since Mark) (arrived, stored int) {
	p := s.plan.Load()
	sets := p.placeSets()

	var reached, complete coverage
	for i, t := range p.receivers {
		goal, known := goals[t]
		if !known {
			continue
		}

		full, ok := t.reached(goal)
		if !ok {
			continue
		}

		reached.add(&full, &sets.planned[i])
		if t.storedAll(since) {
			complete.add(&full, &sets.planned[i])
		}
	}

	served := handoff.Set(s.eng.ServedSlots())

	return min(reached.fewest(&served), p.want), min(complete.fewest(&served), p.want)
}
