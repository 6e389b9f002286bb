package engine

import "slices"

// A flush or a purge keeps its stamp when the clock jumps, or the copies that have seen it would be behind it again.
// But for the others it must reach as far as it would have by the later clock.

// keptJumps bounds clockJumps. A process jumps once or twice, when it meets members whose clock is ahead.
const keptJumps = 16

// jumpOfClock says that the changes up to a stamp were dated too early.
type jumpOfClock struct{ upTo, by Stamp }

// clockJumps are immutable, the oldest first.
type clockJumps []jumpOfClock

func (e *Engine) pastJumps() clockJumps {
	if jumps := e.logs.jumps.Load(); jumps != nil {
		return *jumps
	}
	return nil
}

func (c clockJumps) with(next jumpOfClock) clockJumps {
	return append(slices.Clone(c[max(len(c)+1-keptJumps, 0):]), next)
}

// reachOf returns the time of a stamp by the present clock; 0 if that has not jumped since.
func (c clockJumps) reachOf(stamp Stamp) Stamp {
	reach := stamp
	for _, jump := range c {
		if stamp <= jump.upTo {
			reach += jump.by
		}
	}

	if reach == stamp {
		return 0
	}
	return reach
}
