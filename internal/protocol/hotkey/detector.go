package hotkey

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/await"
)

const (
	// DefaultSample and MaxSample are values of "one access in so many".
	DefaultSample = 16
	MaxSample     = 1024

	// A detector that takes more than sampleBudget samples a second thins them out, to one in
	// sparsest at most.
	sampleBudget = 1500
	sparsest     = 2048
	// Above busyLoad accesses a second, watched keys get fewer samples too.
	busyLoad = 100_000
	// A threshold below the default multiplies all sampling in proportion, by maxDetail at most.
	maxDetail = 16

	// A key that stands out is watched: its group of slots is sampled densely enough to give about
	// watchSamples a window. That goes to the hottest keys of the last window, and to the first
	// others that get watchAfter samples.
	slotGroups   = 2048
	watchSamples = 128
	watchHottest = 32
	watchRising  = 32
	watchAfter   = 3

	shards = 16
	// With so many generators, few of the processors share one.
	dicePerProcessor = 32
)

// Detector estimates the traffic of the hottest keys from a random sample of accesses.
type Detector struct {
	every   atomic.Uint32 // the sampling interval in force; 0: off
	forced  atomic.Uint32 // overrides sample and budget unless 0
	batches atomic.Bool   // samples are neither so dense that they keep the caches warm, nor too rare to wait
	sampled await.Signal  // a sample has come since the batch was last empty
	batch   batch
	// intervals has the sampling interval of each group of slots. Every access reads it, so it is too
	// narrow for atomics; any value that was once stored will do.
	intervals [slotGroups]uint16
	dice      [][16]uint32 // the last word of each is a generator

	adapting sync.Mutex    // orders the stores to every
	base     uint32        // the interval of groups that are not watched
	sample   atomic.Uint32 // as configured
	load     atomic.Int64  // accesses per second in the last window
	trigger  atomic.Int64  // reads in one window that raise the alarm
	detail   atomic.Uint32 // 1 to maxDetail
	alarm    await.Signal
	seed     maphash.Seed

	left    [slotGroups]atomic.Int32 // samples until a watched group is thinned out
	rising  atomic.Int32             // watches granted during this window
	dropped atomic.Uint64
	shards  [shards]summary
}

// NewDetector returns a detector that counts one access in sample; none if that is not positive.
func NewDetector(sample int) *Detector {
	d := &Detector{alarm: await.NewSignal(), sampled: await.NewSignal(), seed: maphash.MakeSeed()}
	d.dice = make([][16]uint32, dicePerProcessor*runtime.GOMAXPROCS(0))
	for i := range d.dice {
		d.dice[i][15] = rand.Uint32()
	}
	for i := range d.shards {
		d.shards[i].open()
	}
	d.SetThreshold(DefaultRule().Reads)
	d.SetSample(sample)
	return d
}

// SetSample changes what NewDetector was given.
func (d *Detector) SetSample(sample int) {
	d.sample.Store(uint32(min(max(sample, 0), MaxSample)))
	d.adapt()
}

// SetThreshold names the lowest rate of reads that the detector has to recognize.
func (d *Detector) SetThreshold(reads int64) {
	d.trigger.Store(max(reads, minTrigger))
	detail := uint32(min(max(DefaultRule().Reads/max(reads, 1), 1), maxDetail))
	if d.detail.Swap(detail) != detail {
		d.adapt()
	}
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

// Forced reports whether Force is in effect.
func (d *Detector) Forced() bool { return d.forced.Load() != 0 }

// Dropped counts the samples that were given up because a summary was busy.
func (d *Detector) Dropped() uint64 { return d.dropped.Load() }

func (d *Detector) adapt() {
	d.adapting.Lock()
	defer d.adapting.Unlock()
	every := d.sample.Load()
	d.batches.Store(every > 1 && every <= DefaultSample)
	if every > 1 {
		every = max(every, uint32(min(d.load.Load()/sampleBudget, sparsest)))
		every = max(every/d.detail.Load(), 1)
	}
	every = cmp.Or(d.forced.Load(), every)
	if every > 0 && every != d.base {
		d.base = every
		d.endWatches()
	}
	d.every.Store(every)
}

// Pick decides whether an access is counted; slot is any hash of the key. It must stay small enough
// to be inlined.
//
// The goroutine's stack address chooses the generator, so that processors seldom share one. That is
// not synchronized, because a lost update only repeats a random number.
//
//go:norace
func (d *Detector) Pick(slot uint16) (picked bool) {
	if d.every.Load() == 0 {
		return
	}
	x := &d.dice[uint64(uint32(uintptr(unsafe.Pointer(&picked)))*0x9e3779b1)*uint64(len(d.dice))>>32][15]
	*x = *x*747796405 + 1
	return uint64(*x)*uint64(d.intervals[slot%slotGroups])>>32 == 0
}

// Weight returns the number of accesses that one stands for which Pick has just chosen.
//
//go:norace
func (d *Detector) Weight(slot uint16) uint32 { return uint32(d.intervals[slot%slotGroups]) }

//go:norace
func (d *Detector) setInterval(group uint16, every uint32) { d.intervals[group] = uint16(every) }

// count adds a sample to its summary, unless that is busy.
func (d *Detector) count(key string, x sample) {
	group, weight := x.group, x.weight
	watched := weight < d.every.Load()
	if watched && d.left[group].Add(-1) <= 0 {
		d.watch(group, 4*weight, d.perWatch()/4)
	}
	if len(key) > MaxKeyLen {
		return
	}
	s, hash := d.summaryOf(key)
	if !s.mu.TryLock() {
		d.dropped.Add(1)
		return
	}
	c := s.add(hash, key, int64(weight), x.write, int64(x.size))
	c.group = group
	rises, alarms := c.samples == watchAfter && !watched, c.raiseAlarm(d.trigger.Load())
	s.alarms = s.alarms || alarms
	s.mu.Unlock()
	if rises && d.rising.Add(1) <= d.mayRise() {
		d.watch(group, max(weight/16, 1), d.perWatch()/2)
	}
	if alarms {
		d.alarm.Notify()
	}
}

func (d *Detector) summaryOf(key string) (*summary, uint64) {
	hash := maphash.String(d.seed, key)
	return &d.shards[hash%shards], hash / shards
}

// mayRise is how many keys may begin to be watched within a window. On a busy node those are mostly
// the next ones behind the hottest, and any key that matters has samples enough without.
func (d *Detector) mayRise() int32 {
	detail := int32(d.detail.Load())
	if detail == 1 && d.load.Load() > busyLoad {
		return watchRising / 8
	}
	return watchRising * detail
}

// perWatch is how many samples a watched key should get in a window.
func (d *Detector) perWatch() int32 {
	n := watchSamples * int32(d.detail.Load())
	if d.load.Load() > busyLoad {
		return n / 2
	}
	return n
}

func (d *Detector) watch(group uint16, every uint32, samples int32) {
	d.left[group].Store(samples)
	if base := d.every.Load(); base > 0 {
		d.setInterval(group, min(every, base))
	}
}

// endWatches is called with d.adapting held.
func (d *Detector) endWatches() {
	for group := range uint16(slotGroups) {
		d.setInterval(group, d.base)
	}
	d.rising.Store(0)
}

// Accesses returns the accesses to a key in the open window.
func (d *Detector) Accesses(key string) int64 {
	d.flush()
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
	d.flush()
	var all []tally
	for i := range d.shards {
		var accesses int64
		all, accesses = d.shards[i].rotate(all)
		total += accesses
	}
	slices.SortFunc(all, func(a, b tally) int { return cmp.Compare(b.load(), a.load()) })
	perSecond := 1 / length.Seconds()
	total = int64(float64(total) * perSecond)
	if d.load.Swap(total) > 0 || total > 0 {
		d.adapt()
		d.adapting.Lock()
		d.endWatches()
		d.adapting.Unlock()
	}
	samples := d.perWatch()
	top = make([]Count, min(len(all), 2*MaxKeys))
	for i := range top {
		top[i] = Count{all[i].Key, all[i].times(perSecond), all[i].Error * perSecond}
		if i < watchHottest*int(d.detail.Load()) {
			d.watch(all[i].group, uint32(1+top[i].Accesses()/int64(samples)), 2*samples)
		}
	}
	return top, total
}

// alarmed returns the keys that have raised the alarm since the last call.
func (d *Detector) alarmed() (keys []tally) {
	for i := range d.shards {
		keys = d.shards[i].alarmed(keys)
	}
	return keys
}
