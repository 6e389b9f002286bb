package hotkey

import (
	"cmp"
	"hash/maphash"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/ringcache/ringcache/internal/await"
)

const (
	// DefaultSample and MaxSample are values of "one access in so many".
	DefaultSample = 16
	MaxSample     = 1024

	// A detector that takes more than sampleBudget samples a second thins them out, to one in
	// sparsest at most.
	sampleBudget = 4000
	sparsest     = 256

	// A key that stands out is watched: its group of slots is sampled densely enough to give about
	// watchSamples a window. That goes to the hottest keys of the last window, and to the first
	// others that get watchAfter samples.
	slotGroups   = 2048
	watchSamples = 128
	watchHottest = 40
	watchRising  = 32
	watchAfter   = 3
	unwatched    = math.MaxUint32

	shards  = 16
	dieBits = 6
)

// Detector estimates the traffic of the hottest keys from a random sample of accesses.
type Detector struct {
	every   atomic.Uint32             // the sampling interval in force; 0: off
	watched [slotGroups]atomic.Uint32 // the interval of each group, where it is less
	dice    [1 << dieBits]struct {
		_     [56]byte
		state uint64
	}

	adapting sync.Mutex    // orders the stores to every
	sample   atomic.Uint32 // as configured
	forced   atomic.Uint32 // overrides sample and budget unless 0
	load     atomic.Int64  // accesses per second in the last window
	trigger  atomic.Int64  // reads in one window that raise the alarm
	alarm    await.Signal
	seed     maphash.Seed

	left    [slotGroups]atomic.Int32 // samples until a watched group is thinned out
	rising  atomic.Int32             // watches granted during this window
	dropped atomic.Uint64
	shards  [shards]summary
}

// NewDetector returns a detector that counts one access in sample; none if that is not positive.
func NewDetector(sample int) *Detector {
	d := &Detector{alarm: await.NewSignal(), seed: maphash.MakeSeed()}
	for i := range d.dice {
		d.dice[i].state = rand.Uint64()
	}
	for i := range d.shards {
		d.shards[i].open()
	}
	d.endWatches()
	d.trigger.Store(DefaultRule().Reads)
	d.SetSample(sample)
	return d
}

// SetSample changes what NewDetector was given.
func (d *Detector) SetSample(sample int) {
	d.sample.Store(uint32(max(sample, 0)))
	d.adapt()
}

// Sample returns what was set.
func (d *Detector) Sample() int { return int(d.sample.Load()) }

// Interval is the sampling in force under the present load.
func (d *Detector) Interval() int { return int(d.every.Load()) }

// Force counts one access in sample under any load, until it is called with 0.
func (d *Detector) Force(sample int) {
	d.forced.Store(uint32(sample))
	d.adapt()
}

// Dropped counts the samples that were given up because a summary was busy.
func (d *Detector) Dropped() uint64 { return d.dropped.Load() }

func (d *Detector) adapt() {
	d.adapting.Lock()
	defer d.adapting.Unlock()
	every := d.sample.Load()
	if every > 1 {
		every = max(every, uint32(min(d.load.Load()/sampleBudget, sparsest)))
	}
	d.every.Store(cmp.Or(d.forced.Load(), every))
}

// Pick decides whether an access is counted. It returns the number of accesses that it stands for,
// or 0. slot is any hash of the key.
func (d *Detector) Pick(slot uint16) (weight uint32) {
	if d.every.Load() != 0 {
		weight = d.draw(slot)
	}
	return
}

// draw uses a generator that the goroutine's stack address chooses, so that processors seldom share
// one. It is not synchronized, because a lost update only repeats a random number. Inlining it
// would make Pick too large to be inlined.
//
//go:norace
//go:noinline
func (d *Detector) draw(slot uint16) uint32 {
	every := min(d.every.Load(), d.watched[slot%slotGroups].Load())
	var here byte
	state := &d.dice[uint64(uintptr(unsafe.Pointer(&here)))>>11*0x9e3779b97f4a7c15>>(64-dieBits)].state
	x := *state
	*state = x*6364136223846793005 + 1442695040888963407
	if x>>32*uint64(every)>>32 != 0 {
		return 0
	}
	return every
}

// Add counts an access that Pick has chosen, which moved size bytes. It never waits, and does not
// keep key.
func (d *Detector) Add(slot uint16, key string, weight uint32, write bool, size int) {
	group := slot % slotGroups
	watched := weight < d.every.Load()
	if watched && d.left[group].Add(-1) <= 0 {
		d.watch(group, 4*weight, watchSamples/4)
	}
	if len(key) > MaxKeyLen {
		return
	}
	s, hash := d.summaryOf(key)
	if !s.mu.TryLock() {
		d.dropped.Add(1)
		return
	}
	c := s.add(hash, key, int64(weight), write, int64(size))
	c.group = group
	rises, alarms := c.samples == watchAfter && !watched, c.raiseAlarm(d.trigger.Load())
	s.alarms = s.alarms || alarms
	s.mu.Unlock()
	if rises && d.rising.Add(1) <= watchRising {
		d.watch(group, max(weight/16, 1), watchSamples/2)
	}
	if alarms {
		d.alarm.Notify()
	}
}

func (d *Detector) summaryOf(key string) (*summary, uint64) {
	hash := maphash.String(d.seed, key)
	return &d.shards[hash%shards], hash / shards
}

func (d *Detector) watch(group uint16, every uint32, samples int32) {
	d.left[group].Store(samples)
	d.watched[group].Store(every)
}

func (d *Detector) endWatches() {
	for i := range d.watched {
		if d.watched[i].Load() != unwatched {
			d.watched[i].Store(unwatched)
		}
	}
	d.rising.Store(0)
}

// Accesses returns the accesses to a key in the open window.
func (d *Detector) Accesses(key string) int64 {
	s, hash := d.summaryOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, found := s.find(hash, key); found {
		return s.counters[i].Accesses()
	}
	return 0
}

// Rotate ends a window of the given length. It returns the hottest keys, in order, and the accesses
// per second to all keys.
func (d *Detector) Rotate(length time.Duration) (top []Count, total int64) {
	var all []tally
	for i := range d.shards {
		var accesses int64
		all, accesses = d.shards[i].rotate(all)
		total += accesses
	}
	slices.SortFunc(all, func(a, b tally) int { return cmp.Compare(b.load(), a.load()) })
	if d.load.Load() > 0 || total > 0 {
		d.endWatches()
	}
	perSecond := 1 / length.Seconds()
	top = make([]Count, min(len(all), 2*MaxKeys))
	for i := range top {
		top[i] = Count{all[i].Key, all[i].times(perSecond), all[i].Error * perSecond}
		if i < watchHottest {
			d.watch(all[i].group, uint32(1+top[i].Accesses()/watchSamples), 2*watchSamples)
		}
	}
	total = int64(float64(total) * perSecond)
	d.load.Store(total)
	d.adapt()
	return top, total
}

// alarmed returns the keys that have raised the alarm since the last call.
func (d *Detector) alarmed() (keys []tally) {
	for i := range d.shards {
		keys = d.shards[i].alarmed(keys)
	}
	return keys
}
