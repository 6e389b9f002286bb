package engine

import (
	"math/bits"
	"sync/atomic"
)

// Which copies are hot is a question of rank: the hottest stay as long as they fill hotPercent of the
// share. A survey of some segments finds the bar, which is the coldness at which they end.
//
// The smallest copies rank with the hottest, as long as all of their size take next to nothing. Among
// large rows or pages, those are the logins and locks: seldom read, and missed the most.

const (
	// hotPercent leaves the rest of the share to new copies. Of the default share, that is as many
	// bytes as the small queue has at first, so a new copy lives about as long as a new entry.
	hotPercent = 70
	// tinyPart is the part of the share, as a divisor, that copies may take for being small.
	tinyPart = 16
	// A survey reads about surveySegments segments, or more if those have fewer than surveyRecords.
	surveySegments = 48
	surveyRecords  = 16 << 10
	// A survey is repeated after surveyEvery ms, or once 1/surveyChange of the copies has changed.
	surveyEvery  = 10_000
	surveyChange = 4
	// refillChange is how many times a refill counts for that. Under an old bar, refills would push out new copies.
	refillChange = 4
	// crampedFor is for how many ms after an eviction of copies free memory counts as accidental.
	crampedFor = 10_000

	// maxIdle is the most seconds since its last access that an entry is known to have. The time in a
	// header wraps, and an entry that was long forgotten would otherwise seem hot every 17 minutes.
	maxIdle = 768
	// aheadFrom is the idle time from which on a copy is taken to have been used after its owner's last word.
	aheadFrom = 896
)

// coldness orders copies, the hottest first. It has a grade, and below that gradeBits by which
// the bar can divide a grade.
type coldness uint32

const (
	gradeBits = 8
	// grades is the number of grades, and the grade of a copy that nobody has read.
	grades = 64
	// wantMargin is by how much a key must beat the bar to be copied again. Without it, those near the
	// bar would come and go all the time.
	wantMargin = 2 << gradeBits
	// refillMargin is the same for a value that has been sent already.
	refillMargin = 1 << gradeBits
)

// gradeOf estimates the time between two reads of a key, in four steps for each doubling.
func gradeOf(reads int, idle uint32) coldness {
	if reads == 0 {
		return grades
	}

	interval := (min(idle, maxIdle) + 1) * [...]uint32{1: 32, 2: 16, 3: 4}[reads]
	doublings := bits.Len32(interval) - 3
	return coldness(4*doublings) + coldness((interval>>doublings)&3)
}

// sizeClasses is the number of results of sizeClass.
const sizeClasses = 16

// sizeClass rises with each doubling of a value's size, from 64 bytes on.
func sizeClass(size int64) int32 { return int32(min(bits.Len64(uint64(size)/64), sizeClasses-1)) }

func (e *Engine) isTiny(size int64) bool { return sizeClass(size) < e.replicas.survey.tinyBelow.Load() }

// reads is the count that a copy of an entry with this heat has in its header.
func (h Heat) reads() int {
	if h.level() == levelProven {
		return 1
	}

	return max(h.level()-levelProven, 0)
}

// Idle returns the seconds since the last access.
func (h Heat) Idle() uint32 { return uint32(h) & (1<<timeBits - 1) }

// gradeOfReplica goes by the moment at which the owner last told the heat of the slot. By the present
// time, even the hottest key would cool down until the owner comes round again.
func (s *shard) gradeOfReplica(r record) coldness { return gradeOf(r.freq(), s.idleOfReplica(r)) }

func (s *shard) idleOfReplica(r record) uint32 {
	idle := (s.timesOf(r.slot()).heated - r.lo>>timeShift) & (1<<timeBits - 1)
	if idle >= aheadFrom {
		idle = 0
	}

	return idle
}

// isHotReplica draws lots within the bar's own grade. By the key's hash, the winners would pile up.
func (s *shard) isHotReplica(r record, bar coldness) bool {
	if bar > 0 && s.e.isTiny(int64(s.sizeOfValue(r))) {
		return true
	}

	grade := s.gradeOfReplica(r)
	if grade != bar>>gradeBits || grade == grades {
		return grade < bar>>gradeBits
	}

	return grade<<gradeBits|coldness(s.rand.below(1<<gradeBits)) < bar
}

// heatReplica gives a copy the heat of its original.
func (s *shard) heatReplica(l loc, r record, h Heat) {
	if h.reads() != r.freq() {
		s.e.replicas.survey.changed.Add(s.chargeOf(r))
		s.segs[s.segOf(l)].floor = 0
	}

	const usage = 1<<formShift - 1<<timeShift
	last := (s.timesOf(r.slot()).heated - min(h.Idle(), maxIdle)) & (1<<timeBits - 1)
	write32(r.p, r.lo&^usage|uint32(h.reads())<<freqShift|last<<timeShift)
}

// replicaSurvey is the result of the last survey.
type replicaSurvey struct {
	bar       atomic.Uint32
	tinyBelow atomic.Int32 // a size class
	until     atomic.Int64 // ms
	changed   atomic.Int64 // bytes of copies that were stored or got other reads since
}

// replicaBar returns the coldness from which on copies go. The shard lock is held.
func (s *shard) replicaBar(now int64) coldness {
	all := &s.e.replicas
	if now >= all.survey.until.Load() || all.survey.changed.Load() > all.bytes.Load()/surveyChange {
		all.survey.until.Store(now + surveyEvery)
		all.survey.changed.Store(0)
		bar, tinyBelow := s.surveyReplicas()
		all.survey.bar.Store(uint32(bar))
		all.survey.tinyBelow.Store(tinyBelow)
	}

	return coldness(all.survey.bar.Load())
}

// surveyReplicas finds the bar. It passes over shards that are busy.
func (s *shard) surveyReplicas() (bar coldness, tinyBelow int32) {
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
	var bytes replicaHistogram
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
			if o.slot(r.slot()).replica {
				bytes.add(sizeClass(int64(o.sizeOfValue(r))), o.gradeOfReplica(r), standsFor*float64(o.chargeOf(r)))
			}
			return true
		})
	})

	fitting := min(float64(e.replicaLimit())/float64(e.replicas.bytes.Load()+1), 1)
	return bytes.divide(fitting * bytes.all)
}

// replicaHistogram has the bytes of copies.
type replicaHistogram struct {
	all     float64
	bySize  [sizeClasses]float64
	byGrade [grades + 1][sizeClasses]float32
}

func (h *replicaHistogram) add(class int32, grade coldness, bytes float64) {
	h.all += bytes
	h.bySize[class] += bytes
	h.byGrade[grade][class] += float32(bytes)
}

// divide gives the hot part of a share to tiny copies, and then to those that were read, by grade.
func (h *replicaHistogram) divide(share float64) (bar coldness, tinyBelow int32) {
	tiny := 0.0
	for tinyBelow < sizeClasses-1 && tiny+h.bySize[tinyBelow] < share/tinyPart {
		tiny += h.bySize[tinyBelow]
		tinyBelow++
	}

	// The neighbours of the usual size are not cheap, only rare.
	for range min(tinyBelow, 2) {
		tinyBelow--
		tiny -= h.bySize[tinyBelow]
	}

	left := share*hotPercent/100 - tiny
	for grade := range grades {
		bytes := 0.0
		for _, n := range h.byGrade[grade][tinyBelow:] {
			bytes += float64(n)
		}
		if bytes > left {
			return coldness((float64(grade) + left/bytes) * (1 << gradeBits)), tinyBelow
		}
		left -= bytes
	}

	return grades << gradeBits, tinyBelow
}

// hasRoomForReplica reports whether a copy can be stored without evicting another.
func (e *Engine) hasRoomForReplica(size, now int64) bool {
	p := e.policy.Load()
	limit := e.replicaLimit()
	left := limit - e.replicas.bytes.Load() - e.replicas.standIns.Load() - size
	if trimmed := e.replicas.trimmedAt.Load(); trimmed != 0 && now-trimmed < crampedFor {
		return p.evicts && left > limit/8
	}

	return e.hasUnused(size) || (left > 0 && (p.evicts || p.volatile))
}

// hasUnused reports whether the engine would not be full with so many bytes more.
func (e *Engine) hasUnused(size int64) bool {
	ceiling := e.ceiling.Load()
	return e.used.Load()+size < ceiling-ceiling/fullPart
}

// wantsReplica reports whether an entry that has no copy here should get one.
func (s *shard) wantsReplica(h Heat, size int64, margin coldness, now int64) bool {
	e := s.e
	if e.hasRoomForReplica(size, now) {
		return true
	}
	bar := s.replicaBar(now)
	if e.isTiny(size) && (h.reads() > 0 || margin == refillMargin) { // unread ones are not worth asking for
		return true
	}
	if h.reads() == 0 || size > min(e.replicaLimit(), e.replicas.bytes.Load()+e.replicas.standIns.Load())*hotPercent/100 {
		return false
	}

	return gradeOf(h.reads(), h.Idle())<<gradeBits+margin < bar
}
