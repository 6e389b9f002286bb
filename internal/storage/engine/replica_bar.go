package engine

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

const (
	// A survey reads about surveySegments segments, or more if those have fewer than surveyRecords.
	surveySegments = 48
	surveyRecords  = 16 << 10
	// A survey is repeated once 1/surveyChange of the copies has changed. That part halves with every surveyEvery ms:
	// the bar also follows the copies' idle times, but slowly if few change.
	surveyEvery  = 10_000
	surveyChange = 4
	surveyAtMost = 6 // such times
	// refillChange is how many times a refill counts for that. Under an old bar, refills would push out new copies.
	refillChange = 4
	// crampedFor is for how many ms after an eviction of copies free memory counts as accidental.
	crampedFor = 10_000

	// aheadFrom is the idle time from which on a copy is taken to have been used after its owner's last word.
	aheadFrom = 896

	// wantMargin is by how much a key must beat the bar to be copied again. Without it, those near the
	// bar would come and go all the time.
	wantMargin = 2 * rank.GradeStep
	// refillMargin is the same for a value that has been sent already.
	refillMargin = rank.GradeStep
)

func (e *Engine) isTiny(size int64) bool { return size < e.replicas.survey.tinyBelow.Load() }

// heatOfReplica goes by the moment at which the owner last told the heat of the slot. By the present
// time, even the hottest key would cool down until the owner comes round again.
func (s *shard) heatOfReplica(r record) Heat {
	h := r.heat(false, s.timesOf(r.slot()).heated)
	if h.Idle() >= aheadFrom {
		h -= Heat(h.Idle())
	}

	return h
}

// isHotReplica draws lots within the bar's own grade. By the key's hash, the winners would pile up.
func (s *shard) isHotReplica(r record, bar rank.Bar) bool {
	return s.promised(r) || (bar > 0 && s.e.isTiny(int64(s.sizeOfValue(r)))) || bar.Admits(s.heatOfReplica(r), s.rand.below(rank.GradeStep))
}

// replicaSurvey is the result of the last survey.
type replicaSurvey struct {
	bar       atomic.Uint32
	tinyBelow atomic.Int64 // bytes
	until     atomic.Int64 // ms
	changed   atomic.Int64 // bytes of copies that were stored or got other reads since
}

// replicaBar returns the grade from which on copies go. The shard lock is held.
func (s *shard) replicaBar(now int64) rank.Bar {
	all := &s.e.replicas
	overdue := max(now-all.survey.until.Load()+surveyEvery, 0) / surveyEvery
	if overdue >= surveyAtMost || all.survey.changed.Load() > (all.bytes.Load()/surveyChange)>>overdue {
		all.survey.until.Store(now + surveyEvery)
		all.survey.changed.Store(0)
		bar, tinyBelow := s.surveyReplicas()
		all.survey.bar.Store(uint32(bar))
		all.survey.tinyBelow.Store(tinyBelow)
	}

	return rank.Bar(all.survey.bar.Load())
}

// surveyReplicas finds the bar. It passes over shards that are busy.
func (s *shard) surveyReplicas() (bar rank.Bar, tinyBelow int64) {
	e := s.e
	eachSegment := func(fn func(o *shard, g *segment)) {
		for i := range e.shards {
			o := &e.shards[i]
			s.within(o, func() {
				for id := range o.segs {
					if o.segs[id].judged != 0 {
						fn(o, &o.segs[id])
					}
				}
			})
		}
	}

	var all, memory, records int64
	eachSegment(func(o *shard, g *segment) {
		all++
		memory += o.heldBy(g)
		records += int64(g.count)
	})
	segments := max(surveySegments, all*surveyRecords/(records+1))

	// Segments are chosen at even distances in bytes, so large collections count by their weight.
	var bytes rank.Histogram
	distance := memory/segments + 1
	passed := int64(s.rand.next() % uint64(distance))
	eachSegment(func(o *shard, g *segment) {
		passed += o.heldBy(g)
		if passed < distance {
			return
		}
		passed %= distance

		standsFor := max(float64(distance)/float64(o.heldBy(g)), 1)
		o.eachRecord(g, 0, func(_ loc, r record) bool {
			if o.slot(r.slot()).replica && !o.promised(r) {
				bytes.Add(o.sizeOfValue(r), o.heatOfReplica(r), standsFor*float64(o.chargeOf(r)))
			}
			return true
		})
	})

	promised := e.promisedBytes(true)
	fitting := min(float64(max(e.shareLeft()-promised, 0))/float64(max(e.replicas.bytes.Load()-promised, 0)+1), 1)
	return bytes.Divide(fitting)
}

// hasRoomForReplica reports whether a copy can be stored without evicting another.
func (e *Engine) hasRoomForReplica(size, now int64) bool {
	if e.isLazy(now) {
		return false
	}

	p := e.policy.Load()
	limit := e.replicaLimit()
	left := min(e.shareOfRows(), limit-e.standInBytes()) - e.replicas.bytes.Load() - size
	if trimmed := e.replicas.trimmedAt.Load(); trimmed != 0 && now-trimmed < crampedFor {
		return p.evicts && left > limit/8
	}

	return e.hasUnused(size) || (left > 0 && (p.evicts || p.volatile))
}

// hasUnused reports whether the engine would not be full with so many bytes more.
func (e *Engine) hasUnused(size int64) bool {
	ceiling := e.ceiling.Load()
	if isMirror(e) {
		return e.replicas.mirror.fits(e.used.Load(), size, ceiling-e.headroom())
	}

	return e.used.Load()+size < ceiling-ceiling/fullPart
}

// wantsReplica reports whether an entry that has no copy here should get one.
func (s *shard) wantsReplica(db DB, key []byte, h Heat, size, coming int64, margin int, now int64) bool {
	e := s.e
	if s.promisesCopy(db, key, h, now) || e.hasRoomForReplica(size+coming, now) {
		return true
	}

	h &^= rank.Promised
	bar := s.replicaBar(now)
	if e.isTiny(size) && (h.Used() || margin == refillMargin) { // unread ones are not worth asking for
		return true
	}
	if !h.Marked() && s.refillsWait(now) {
		return false
	}
	if size > min(e.replicaLimit(), e.replicas.bytes.Load()+e.standInBytes())*rank.HotPercent/100 {
		return false
	}

	return bar.Admits(h, margin) || (h.Used() && e.hasRoomForHot(size+coming))
}

// hasRoomForHot reports whether all copies together fall short of the hot part of the share. The bar only ranks
// those that are here, so it would refuse keys that are as hot as they.
func (e *Engine) hasRoomForHot(size int64) bool {
	p := e.policy.Load()

	return (p.evicts || p.volatile) && e.replicas.bytes.Load()+size < e.shareOfRows()*rank.HotPercent/100
}
