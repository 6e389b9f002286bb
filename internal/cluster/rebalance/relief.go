package rebalance

import (
	"math"
	"time"
)

// Each step costs every member a View, an agreement and a new plan of its replicas, however few entries
// move. An overloaded member takes that time from its requests, and the busiest slots may be in the last
// step: their order follows from IDs alone, so that all releases agree on it (ADR 10).

// JoinSteps returns the steps of a join. With emptying, each has at least what the floor of a
// transfer moves in a stepPause, so a small cluster takes one. emptying is as for Join.
func (s *Stepper) JoinSteps(emptying time.Duration) int {
	weights := 0.0
	for _, m := range s.o.View().Members() {
		weights += m.Weight
	}

	own := s.o.Self().Weight
	if emptying <= 0 || own == 0 { // the latter gets only pinned slots, of which its weight says nothing
		return s.o.Steps
	}

	return s.stepsFor(float64(emptying) * own / max(weights, own))
}

// drainSteps is the same for a drain, whose entries go to all other owners at once.
func (s *Stepper) drainSteps() int {
	_, owners := s.others()
	if s.o.Emptying == nil || owners == 0 { // steps then wait for those that are about to own slots
		return s.o.Steps
	}

	return s.stepsFor(float64(s.o.Emptying()) / float64(owners))
}

// stepsFor returns the steps for a transfer of so many nanoseconds.
func (s *Stepper) stepsFor(moving float64) int {
	return min(int(math.Ceil(moving/float64(stepPause))), s.o.Steps)
}
