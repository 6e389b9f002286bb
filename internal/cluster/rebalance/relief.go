package rebalance

import (
	"math"
	"time"
)

// Each step costs every member a View, an agreement and a new plan of its replicas, however few entries
// move. An overloaded member takes that time from its requests, and the busiest slots may be in the last
// step: their order follows from IDs alone, so that all releases agree on it (ADR 10).

// joinSteps returns the steps of a join. For an overloaded owner, each has at least what the floor of a
// transfer moves in a stepPause, so a small cluster takes one. emptying is as for Join.
func (s *Stepper) joinSteps(emptying time.Duration) int {
	weights := 0.0
	for _, m := range s.o.View().Members() {
		weights += m.Weight
	}

	own := s.o.Self().Weight
	if emptying <= 0 || own == 0 { // the latter gets only pinned slots, of which its weight says nothing
		return s.o.Steps
	}

	moving := float64(emptying) * own / max(weights, own)

	return int(min(math.Ceil(moving/float64(stepPause)), float64(s.o.Steps)))
}
