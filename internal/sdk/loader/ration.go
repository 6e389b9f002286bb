package loader

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A ration is the greatest of leastRation, rationShare of the reads, and rationOverUsual times
	// the loads of healthy times, all per second. A share of its own reads lets each process find
	// its part without knowing how many others there are.
	leastRation     = 25
	rationShare     = 0.15
	rationOverUsual = 1.5

	// After the last failure the ration stays for one refillStep, then doubles with each, and ends
	// after refillTime.
	refillStep = 10 * time.Second
	refillTime = time.Minute

	// rateMemory is the time constant of the measured rates.
	rateMemory = 4 * time.Second
)

// pace is how the ration applies to a load.
type pace uint8

const (
	unpaced  pace = iota // its node is healthy
	refilled             // its node was down: it waits for its turn, but never so long that it fails
	rationed             // its node is down
)

func (l *lookup) pace() pace {
	switch {
	case l.down():
		return rationed
	case !l.lost.IsZero():
		return refilled
	}
	return unpaced
}

// paceOf returns the mildest pace among flights, since they are one query. LoadRate holds for all.
func (c *Cache[K, V]) paceOf(flights []*flight[K, V]) pace {
	mildest := rationed
	if c.LoadRate > 0 {
		return mildest
	}

	for _, f := range flights {
		mildest = min(mildest, f.seen.pace())
	}
	if mildest == refilled && flights[0].depth.level() > 0 { // a loader does not know its callers' deadlines
		return unpaced
	}
	return mildest
}

// ration is how many queries a second a cache with MaxStale may send to its origin for the keys of
// nodes that are down, and while those are filled again.
type ration struct {
	misses, loads atomic.Uint64
	// urgent counts the loads that have used up half of their callers' time in waiting. The ration
	// is doubled for them.
	urgent atomic.Int64

	mu                 sync.Mutex
	hits               func() uint64 // of its cache
	sampled            time.Time
	lastRead, lastLoad uint64
	reads, usualLoads  float64 // per second
}

// perSecond returns the ration, given the time since the cluster last failed; 0 means no limit.
// Rates are sampled here, so that a hit has nothing to count.
func (r *ration) perSecond(calm time.Duration) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, read := time.Now(), r.misses.Load()+r.hits()
	if passed := now.Sub(r.sampled); passed >= time.Second {
		load := r.loads.Load()
		weight := 1 - math.Exp(-passed.Seconds()/rateMemory.Seconds())
		reads := float64(read-r.lastRead) / passed.Seconds()
		r.reads = max(r.reads+weight*(reads-r.reads), reads*3/4) // a rise counts at once
		if calm >= refillTime {
			r.usualLoads += weight * (float64(load-r.lastLoad)/passed.Seconds() - r.usualLoads)
		}
		r.sampled, r.lastRead, r.lastLoad = now, read, load
	}
	if calm >= refillTime {
		return 0
	}
	reads := max(r.reads, float64(read-r.lastRead)*3/4)
	n := max(leastRation, rationShare*reads, rationOverUsual*r.usualLoads)
	return int(n * math.Exp2(max(calm-refillStep, 0).Seconds()/refillStep.Seconds()))
}
