package loader

import (
	"math"
	"time"
)

const (
	// fewLoads at a time are always allowed. They also show how long a load takes without a crowd.
	fewLoads = 4
	// leastRound is the least number of loads whose mean latency is judged.
	leastRound = 8
	// A round is slow if its mean exceeds twice the uncrowded latency by this much.
	latencyMargin = 5 * time.Millisecond
	// lowerTo is the share of a slow round's crowd that the next round gets.
	lowerTo = 0.7

	// After a lower limit has not helped, none is tried for a time that doubles from the first to the last.
	firstRespite = time.Second
	lastRespite  = 16 * time.Second

	// A limit that has not been lowered for so long says nothing about the origin any more.
	capacityMemory = time.Minute
)

// capacity finds how many loads at a time an origin bears before they slow each other down.
//
// Watching is not enough for that: a crowd makes loads slow, but slow loads also make a crowd. So after
// two slow rounds it tries a lower limit, and keeps it only if the loads get faster. A good round that
// used all of the limit raises it. The caller locks.
type capacity struct {
	most, limit int
	running     int
	uncrowded   time.Duration // the mean latency beside at most fewLoads; 0 if unknown

	present round
	slow    round // the last one, if it was slow
	crowded round // the one that began the lowering
	proven  bool  // loads have become faster since then, by more than chance explains
	lowered time.Time

	respite time.Duration
	lifted  time.Time
}

// round is the successful loads that began since the last verdict.
type round struct {
	began               time.Time
	ended, peak, crowds int
	sum, squares        float64 // of latencies in nanoseconds
}

func (r *round) crowd() float64      { return float64(r.crowds) / float64(r.ended) }
func (r *round) mean() time.Duration { return time.Duration(r.sum / float64(r.ended)) }

// noise returns two standard errors of the mean.
func (r *round) noise() time.Duration {
	n := float64(r.ended)
	variance := max(r.squares-r.sum*r.sum/n, 0) / (n - 1)
	return time.Duration(2 * math.Sqrt(variance/n))
}

// expected returns the latency below which a smaller crowd has helped. At an overloaded origin latency
// falls in proportion to the crowd, and at a slow one not at all; this is halfway between.
func (r *round) expected(crowd float64) time.Duration {
	return time.Duration(float64(r.mean()) * math.Sqrt(crowd/r.crowd()))
}

// start notes a load, and returns how many run with it.
func (c *capacity) start() int {
	c.running++
	c.present.peak = max(c.present.peak, c.running)
	return c.running
}

// forget returns to the configured limit if the reasons for a lower one are old.
func (c *capacity) forget(now time.Time) {
	if now.Sub(c.lowered) > capacityMemory {
		c.limit = c.most
		c.respite = 0
	}
}

// succeed notes the latency of a load for which start returned crowd.
func (c *capacity) succeed(began, now time.Time, crowd int) {
	took := max(now.Sub(began), time.Microsecond)
	switch {
	case c.uncrowded == 0:
		c.uncrowded = took
	case crowd <= fewLoads:
		c.uncrowded += (took - c.uncrowded) / leastRound
	}

	r := &c.present
	if began.Before(r.began) {
		return
	}
	r.ended++
	r.crowds += crowd
	r.sum += float64(took)
	r.squares += float64(took) * float64(took)

	if r.ended >= max(r.peak, leastRound) {
		c.judge(r, now)
		c.present = round{began: now}
	}
}

// judge ends a round.
func (c *capacity) judge(r *round, now time.Time) {
	before := c.slow
	c.slow = round{}
	full := r.peak >= c.limit
	binding := full && c.limit < c.most
	c.proven = c.proven && binding

	if r.mean()-r.noise() <= 2*c.uncrowded+latencyMargin || r.peak <= fewLoads {
		if full {
			c.raise(r)
		}
		return
	}

	c.slow = *r
	switch {
	case before.ended == 0, now.Sub(c.lifted) < c.respite:
	case !binding:
		c.crowded = *r
		c.lower(r, now)
	case r.mean() > c.crowded.expected(r.crowd()):
		c.lift(now)
	case r.peak < before.peak && r.mean()-r.noise() > before.expected(r.crowd())+before.noise():
		c.uncrowded = r.mean() // the earlier steps have helped, but it gets no faster than this
		c.raise(r)
	default:
		twoSteps := r.crowd() < 0.6*c.crowded.crowd()
		c.proven = twoSteps && r.mean()+r.noise() < c.crowded.mean()-c.crowded.noise()
		c.lower(r, now)
	}
}

func (c *capacity) raise(r *round) {
	step := c.limit / 2
	if c.proven && r.mean() > c.uncrowded*3/2+latencyMargin {
		step = 1
	}
	c.limit += min(step, c.most-c.limit)
}

func (c *capacity) lower(r *round, now time.Time) {
	c.limit = min(c.limit, max(int(lowerTo*r.crowd()), fewLoads))
	c.lowered = now
}

// lift gives up a limit that does not help.
func (c *capacity) lift(now time.Time) {
	c.limit = c.most
	c.lifted = now
	c.respite = min(max(2*c.respite, firstRespite), lastRespite)
}
