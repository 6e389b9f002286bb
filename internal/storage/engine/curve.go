package engine

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/curve"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// The miss-ratio curve says how many reads would hit under other memory limits.
//
// Keys whose hash is below a threshold are a sample (SHARDS: Waldspurger et al. 2015). Their reads,
// writes and deletions drive one model of the cache for each of CurveFactors, whose size is scaled
// down like the keys (package curve). Models are needed because S3-FIFO has no stack distance.
//
// Only differences are estimated: the reads that a model answers otherwise than the engine has.
// They are added to the engine's exact counts. So a key that always hits or always misses adds no
// error, however hot it is and whether or not it is in the sample.
//
// The threshold falls until the sample fits its memory and its share of a processor. A request
// for any other key pays one comparison.

// CurveFactors returns the memory limits that a Curve describes, as multiples of the present one.
func CurveFactors() [curveSizes]float64 { return [...]float64{0.25, 0.5, 0.75, 1, 1.5, 2, 4} }

const (
	curveSizes = curve.Sizes
	curveOwn   = 3 // where the factor is 1

	// The sample of a full engine has maxSampled keys, whatever its size.
	minSampled, maxSampled = 1 << 10, curve.MaxKeys
	// The models see curveRate requests a second in the long run, and curveBurst beyond that.
	curveRate  = 20_000
	curveBurst = 1 << 20
	// curvePeriod in ms: a Curve covers the running period and the one before.
	curvePeriod = 10 * 60 * 1000
	// curveRestShare: below this part of the limit no model would evict, so reads are not sampled.
	curveRestShare = 8
	// usualFill is the part of the limit that entries are charged for, until a full engine has shown it.
	usualFill = 0.92
	// At one of fillEvery sampled writes the fill is measured; fillMemory measurements count.
	fillEvery, fillMemory = 8, 256
)

// Curve is the hit ratio that an engine would have had lately under other memory limits.
type Curve struct {
	Millis      int64               // the time that it covers
	Reads, Hits int64               // in that time
	HitRatios   [curveSizes]float64 // for CurveFactors; they never fall, and that for 1 is measured
	SampledKeys int                 // of the entries; 0 while memory is too empty to matter
}

// curveCounts are the reads of one period.
type curveCounts struct {
	began        int64
	hits, misses int64               // the engine's totals when it began
	extra        [curveSizes]float64 // misses of each model beyond the engine's, scaled to all keys
}

// modelBasis is all that the policy and the sizes of the models depend on.
type modelBasis struct {
	policy         *policy
	limit, allowed int64
	fill           float64
	below          uint64
}

// curveState is the sample of an engine.
type curveState struct {
	// Hashes below these are sampled. readsBelow is 0 or writesBelow. Both change under mu.
	readsBelow, writesBelow atomic.Uint64
	_                       [cacheLine]byte

	mu        sync.Mutex    // the last lock to be taken but for that of rank.Returns
	sample    *curve.Sample // nil until the first write
	basis     modelBasis    // to which its models were last fitted
	mostUsed  int64         // the most memory that the engine has used since that began
	credit    int64         // requests that may still be sampled
	credited  int64         // when credit was last given
	fill      float64       // 0 until it has been measured
	fills     int           // measurements of it
	writes    int
	limit     int64 // and policy: under which the periods were counted
	policy    *policy
	last, now curveCounts

	rotates sync.Mutex // held while a period ends; taken before the shards' locks
}

// openCurve begins to sample.
func (e *Engine) openCurve() {
	c := &e.curve
	c.credit, c.credited = curveBurst, e.now()
	c.limit, c.policy = e.limit.Load(), e.policy.Load()
	c.now.began, c.last.began = c.credited, c.credited
	c.setThreshold(e, math.MaxUint64)
}

// setThreshold samples the hashes below a number. mu is held.
func (c *curveState) setThreshold(e *Engine, below uint64) {
	if c.writesBelow.Load() != below { // every write reads it, and a store takes it from all processors' caches
		c.writesBelow.Store(below)
	}
	if e.used.Load() < e.allowed()/curveRestShare {
		below = 0
	}
	if c.readsBelow.Load() != below {
		c.readsBelow.Store(below)
	}
}

// share is the part of all keys that is sampled.
func (c *curveState) share() float64 { return float64(c.writesBelow.Load()) / (1 << 64) }

// sampleRead tells the models of a read of a sampled key. l is 0 for a miss.
func (s *shard) sampleRead(h uint64, l loc, r record) {
	c := &s.e.curve
	now := s.e.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.admit(s.e, h, now) {
		return
	}
	var found curve.Entry
	if l != 0 {
		found = factsOf(s.chargeOf(r), s.deadline(r), now, s.familyOf(r))
	}
	hits, known := c.sample.Read(h, found, now)
	if !known {
		return
	}
	weight := 1 / c.share()
	for i, hit := range hits {
		if hit && l == 0 {
			c.now.extra[i] -= weight
		} else if !hit && l != 0 {
			c.now.extra[i] += weight
		}
	}
}

// sampleChange tells the models of a mutation of a sampled key. They expire and evict by themselves.
func (s *shard) sampleChange(m *mutation) {
	c := &s.e.curve
	switch {
	case m.kind == replicaWrite, m.effect == unchanged, m.event == EventEvict, m.event == EventExpire:
		return
	case s.e.limit.Load() == unlimited:
		return
	case m.effect == updated && c.readsBelow.Load() == 0 && s.e.used.Load() < s.e.allowed()/curveRestShare:
		return
	}
	now := s.e.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.admit(s.e, m.h, now) {
		return
	}
	switch m.effect {
	case refused: // a larger cache may have room
		c.sample.Write(m.h, factsOf(s.e.arena.charge(headBytes, len(m.key), len(m.value)), m.deadline, now, 0), false, now)
	case created, updated:
		c.measureFill(s)
		if l, r := s.find(m.slot, m.tag, m.h, m.key); l != 0 {
			c.sample.Write(m.h, factsOf(s.chargeOf(r), s.deadline(r), now, s.familyOf(r)), m.event == EventTTL, now)
		}
	default:
		c.sample.Remove(m.h)
	}
}

func factsOf(charge, deadline, now int64, family rank.Family) curve.Entry {
	f := curve.Entry{Bytes: uint32(charge), Family: family}
	if deadline != 0 {
		f.TTL = max(deadline-now, 1)
	}
	return f
}

// admit makes the sample ready for one request, and reports whether its key is still sampled.
func (c *curveState) admit(e *Engine, h uint64, now int64) bool {
	below := c.writesBelow.Load()
	if below == 0 { // EndCurve has come between
		return false
	}
	if c.sample == nil || c.sample.Outlived(now) {
		c.sample = curve.New(now)
		c.mostUsed = 0
		c.basis = modelBasis{}
	}
	if now > c.credited {
		c.credit = min(c.credit+min(now-c.credited, curvePeriod)*curveRate/1000, curveBurst)
	}
	c.credited = now
	c.credit--
	if c.credit < 0 {
		below, c.credit = below/2+1, curveRate
		c.sample.KeepBelow(below)
	}
	c.mostUsed = max(c.mostUsed, e.used.Load())
	for c.sample.Keys() >= c.mostKeys(e) {
		below -= below / 8
		c.sample.KeepBelow(below)
	}
	c.setThreshold(e, below)
	if basis := (modelBasis{e.policy.Load(), e.limit.Load(), e.allowed(), cmp.Or(c.fill, usualFill), below}); basis != c.basis {
		c.basis = basis
		c.fitModels()
	}
	return h < below
}

// fitModels gives the models the policy and the sizes that follow from their basis.
func (c *curveState) fitModels() {
	b := &c.basis
	c.sample.Policy = curve.Policy{Evicts: b.policy.evicts || b.policy.volatile, Probes: b.policy.probes, Verdict: b.policy.verdict}

	limit := float64(b.limit)
	beside := float64(b.limit - b.allowed) // the process needs it under any limit
	for i, factor := range CurveFactors() {
		room := max(factor*limit-beside, factor*limit/2)
		if i == curveOwn {
			room = limit - beside
		}
		c.sample.SetRoom(i, int64(min(room*b.fill*c.share(), unlimited)))
	}
}

// mostKeys bounds the sample, which reaches its full size when half of the memory has been in use.
// If it grew sooner, it would spend time and memory on keys that it has to drop as the engine fills.
func (c *curveState) mostKeys(e *Engine) int {
	part := min(2*float64(c.mostUsed)/float64(max(e.allowed(), 1)), 1)
	return max(int(part*maxSampled), minSampled)
}

// measureFill learns from a shard of a full engine which part of the limit holds entries. The
// rest is index, dead bytes and open segments.
func (c *curveState) measureFill(s *shard) {
	e := s.e
	c.writes++
	used, allowed := e.used.Load(), e.allowed()
	if c.writes%fillEvery != 0 || !e.Full() {
		return
	}
	charged := s.live + s.keys*indexCharge + s.heldBytes()
	if e.KeepsReplicas() {
		charged -= int64(float64(charged) * float64(min(e.replicas.bytes.Load(), e.replicaLimit())) / float64(used))
	}
	fill := float64(charged) / float64(e.arenaOf(s)) * float64(min(used, allowed)) / float64(allowed)
	c.fills = min(c.fills+1, fillMemory)
	c.fill += (fill - c.fill) / float64(c.fills)
}

// forgetSample empties the models after a flush. What has stayed is learned again as it is read.
func (e *Engine) forgetSample() {
	c := &e.curve
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writesBelow.Load() == 0 {
		return
	}
	c.sample = nil
	c.setThreshold(e, math.MaxUint64)
}

// EndCurve stops sampling for good, which frees half a megabyte of the Go heap.
func (e *Engine) EndCurve() {
	c := &e.curve
	c.mu.Lock()
	defer c.mu.Unlock()

	c.sample = nil
	c.setThreshold(e, 0)
}

// Curve returns the miss-ratio curve of the last ten to twenty minutes, or since the limit or the
// policy has changed. It is flat without Options.Curve, and without a limit.
func (e *Engine) Curve() Curve {
	c := &e.curve
	c.rotates.Lock()
	defer c.rotates.Unlock()
	st, now := e.Stats(), e.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rotate(e, &st, now)
	out := Curve{Millis: now - c.last.began, Hits: st.Hits - c.last.hits}
	out.Reads = out.Hits + st.Misses - c.last.misses
	if c.sample != nil && c.readsBelow.Load() != 0 {
		out.SampledKeys = c.sample.Held(curveOwn)
	}
	if out.Reads == 0 {
		return out
	}
	measured := float64(out.Hits) / float64(out.Reads)
	modelled := func(i int) float64 { return measured - (c.last.extra[i]+c.now.extra[i])/float64(out.Reads) }
	out.HitRatios[curveOwn] = measured
	for i := curveOwn + 1; i < curveSizes; i++ {
		out.HitRatios[i] = min(max(modelled(i), out.HitRatios[i-1]), 1)
	}
	for i := curveOwn - 1; i >= 0; i-- {
		out.HitRatios[i] = max(min(modelled(i), out.HitRatios[i+1]), 0)
	}
	return out
}

// tendCurve ends a period that is over, also if nobody asks.
func (e *Engine) tendCurve() {
	c := &e.curve
	if c.writesBelow.Load() == 0 {
		return
	}
	c.mu.Lock()
	due := e.now()-c.now.began >= curvePeriod || c.limit != e.limit.Load() || c.policy != e.policy.Load()
	c.mu.Unlock()
	if due {
		e.Curve()
	}
}

// rotate begins a new period if it is time, and forgets the earlier ones if they no longer apply.
func (c *curveState) rotate(e *Engine, st *Stats, now int64) {
	limit, policy := e.limit.Load(), e.policy.Load()
	fresh := curveCounts{began: now, hits: st.Hits, misses: st.Misses}
	switch below := c.writesBelow.Load(); {
	case below == 0:
	case limit != c.limit || policy != c.policy:
		c.limit, c.policy, c.fills = limit, policy, 0
		c.last, c.now = fresh, fresh
		c.setThreshold(e, below)
	case now-c.now.began >= curvePeriod:
		c.last, c.now = c.now, fresh
		rested := c.credit+(now-c.credited)*curveRate/1000 >= curveBurst-curveRate
		if c.sample != nil && c.sample.Keys() < c.mostKeys(e)/4 && rested { // the keys or the load have shrunk
			c.setThreshold(e, below+min(below, math.MaxUint64-below))
		}
	}
}

// restartCurve forgets the periods, because the counters that they refer to are 0 again.
func (e *Engine) restartCurve() {
	c := &e.curve
	c.rotates.Lock()
	defer c.rotates.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = curveCounts{began: e.now()}
	c.last = c.now
}
