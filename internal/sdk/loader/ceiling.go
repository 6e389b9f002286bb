package loader

import (
	"math"
	"slices"
	"time"
)

const (
	// ceilingSamples is how many of the latest loads are compared.
	ceilingSamples = 256
	// leastEvidence is the logarithm of how much better a ceiling must explain their errors than chance.
	leastEvidence = 12

	// A ceiling holds for ceilingHold, because each step too far fails a read. While loads wait, it
	// then rises after each ceilingStep, by twice as much as before.
	ceilingHold = 250 * time.Millisecond
	ceilingStep = 25 * time.Millisecond
	// A ceiling that is not met again within this time may have been a burst of bad rows.
	unprovenLife = time.Second
)

// ceiling finds how many loads at a time an origin accepts, as one with a limit of connections does.
// A bad row fails in any company, and so never lowers it. The caller locks.
type ceiling struct {
	most, limit int
	samples     [ceilingSamples]sample // by serial number
	started     int

	met      time.Time // when errors last showed it
	proven   bool      // they have done so again after it had risen
	step     int
	stepTime time.Duration
	nextStep time.Time
}

type sample struct {
	company int // the loads that ran when it began, less those that have failed since
	failed  bool
}

// start notes a load, and returns its serial number.
func (c *ceiling) start(company int) int {
	serial := c.started
	c.samples[serial%ceilingSamples] = sample{company: company}
	c.started++
	return serial
}

// fail notes an error, and lowers the limit if errors come with a crowd.
func (c *ceiling) fail(serial int, began, now time.Time) {
	oldest := max(c.started-ceilingSamples, 0)
	for later := max(serial+1, oldest); later < c.started; later++ {
		c.samples[later%ceilingSamples].company--
	}
	if serial < oldest {
		return
	}
	own := &c.samples[serial%ceilingSamples]
	own.failed = true
	if own.company < fewLoads {
		return
	}

	// Later loads have had less time to fail, and would pass for accepted ones.
	earlier := make([]sample, 0, ceilingSamples)
	for i := oldest; i <= serial; i++ {
		earlier = append(earlier, c.samples[i%ceilingSamples])
	}
	accepted, found := refusedFrom(earlier)
	if !found || own.company < accepted || accepted >= c.limit {
		return
	}

	c.proven = c.limit < c.most && (c.proven || c.step > 1)
	c.limit = max(accepted, fewLoads)
	c.met = now
	c.step = 1
	c.stepTime = max(ceilingStep, 2*now.Sub(began)) // long enough for a refusal to arrive
	c.nextStep = now.Add(ceilingHold)
}

// relax raises the limit as time passes. demand is the number of loads that run or wait.
func (c *ceiling) relax(now time.Time, demand int) {
	switch age := now.Sub(c.met); {
	case age > capacityMemory, !c.proven && age > unprovenLife:
		c.limit = c.most
	case c.limit < min(demand, c.most) && !now.Before(c.nextStep):
		c.limit += min(c.step, c.most-c.limit)
		c.step *= 2
		c.nextStep = now.Add(c.stepTime)
	}
}

// outcomes counts loads.
type outcomes struct{ all, failed float64 }

func (o *outcomes) add(s sample) {
	o.all++
	if s.failed {
		o.failed++
	}
}

func (o *outcomes) share() float64 { return o.failed / o.all }

// logLikelihood is that of the outcomes if all had the same chance of failing.
func (o *outcomes) logLikelihood() float64 {
	if o.failed == 0 || o.failed == o.all {
		return 0
	}
	return o.failed*math.Log(o.share()) + (o.all-o.failed)*math.Log(1-o.share())
}

// refusedFrom looks for a company in which most loads fail, while far fewer do in a smaller one. It is a
// likelihood-ratio test of each way to divide the samples, which it sorts.
func refusedFrom(samples []sample) (company int, found bool) {
	slices.SortFunc(samples, func(a, b sample) int { return a.company - b.company })
	var total, below outcomes
	for _, s := range samples {
		total.add(s)
	}

	best := total.logLikelihood() + leastEvidence
	for i := 1; i < len(samples); i++ {
		below.add(samples[i-1])
		above := outcomes{total.all - below.all, total.failed - below.failed}
		if samples[i].company == samples[i-1].company || above.share() < max(2.0/3, 2*below.share()) {
			continue
		}
		if fit := below.logLikelihood() + above.logLikelihood(); fit > best {
			best = fit
			company = samples[i].company
			found = true
		}
	}
	return company, found
}
