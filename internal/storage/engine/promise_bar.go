package engine

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// Beyond its quota, only the most recently used keys of a class are promised. A list in that order would cost
// every read a lock, so a sample finds the bar: the recency at which the quota is full. A bar is a moment and
// not an age, so an old one promises too much and never too little.

const (
	// A sample has up to barRecords records from each of barPages pages of the index. Segments would not do,
	// since neighbours there are equally old.
	barPages   = 24
	barRecords = 64
	// barChange is the part of an account, as a divisor, that may be new before its bar is set again.
	barChange = 16
	// ageTurn is in how many seconds ageClasses visits all slots. It is less than aheadFrom-rank.MaxIdle.
	ageTurn = 100
)

// recency orders the records of a class. A header tells no idle time beyond rank.MaxIdle. The deadline
// decides then, because sessions get theirs anew when they are used.
type recency struct {
	second   int64 // of the last access; minTime: long ago
	deadline int64
	lot      uint16
}

func (a recency) compare(b recency) int {
	return cmp.Or(cmp.Compare(a.second, b.second), cmp.Compare(a.deadline, b.deadline), cmp.Compare(a.lot, b.lot))
}

// idleOf returns the seconds since the last access, which a reader without a lock may have made after now.
func idleOf(r record, now int64) int64 {
	const ahead = 2
	return max(0, int64(r.heat(false, tickOf(now)+ahead).Idle())-ahead)
}

func (s *shard) recencyOf(r record, now int64) recency {
	at := recency{second: minTime, deadline: cmp.Or(s.deadline(r), maxTime), lot: uint16(s.hashOf(r))}
	if idle := idleOf(r, now); idle < rank.MaxIdle {
		at.second = now/1000 - idle
	}

	return at
}

// fitBars renews the bars that are due, before anything is evicted. The shard lock is held.
func (s *shard) fitBars(now int64) {
	for class := 0; s.book != nil && class < len(s.book.accounts); class++ {
		s.fitBar(class, false, now)
		s.fitBar(class, true, now)
	}
}

func (s *shard) fitBar(class int, copies bool, now int64) {
	a := s.book.account(class, copies)
	bytes := a.bytes.Load()
	quota := s.e.quota(s.book.promises, class, copies)
	barQuota := a.barQuota.Load()

	switch {
	case bytes <= quota || quota == 0:
		if a.bar.Load() != nil {
			a.bar.Store(nil)
		}
	case now >= a.barEnds.Load() || a.added.Load() > bytes/barChange || max(quota-barQuota, barQuota-quota) > quota/barChange:
		a.barQuota.Store(quota)
		a.barEnds.Store(now + surveyEvery)
		a.added.Store(0)
		a.bar.Store(barOf(s.sampleClass(class, copies, bytes, now), float64(quota)/float64(bytes)))
	}
}

// weighted is a sampled record, with the part of its account that it stands for.
type weighted struct {
	recency
	weight float64
}

// sampleClass chooses slots at even distances in the bytes of an account. It passes over shards that are busy.
func (s *shard) sampleClass(class int, copies bool, bytes, now int64) []weighted {
	sample := make([]weighted, 0, barPages*barRecords)
	distance := bytes/barPages + 1
	passed := int64(s.rand.next() % uint64(distance))

	for i := range s.e.shards {
		o := &s.e.shards[i]
		s.within(o, func() {
			if o.book == nil || o.book.promises != s.book.promises { // the classes are being changed
				return
			}

			o.doubtFloors()
			for place := range o.slots {
				if own := o.book.ofSlot(place)[class]; own > 0 && o.slots[place].replica == copies {
					passed += own
				}
				for ; passed >= distance; passed -= distance {
					sample = o.samplePage(sample, o.slotNumber(place), class, now)
				}
			}
		})
	}

	return sample
}

// doubtFloors has arrivals look again at the segments in which everything was promised under the old bar.
func (s *shard) doubtFloors() {
	for id := range s.segs {
		if g := &s.segs[id]; g.floor == ranks {
			g.floor = 0
		}
	}
}

// samplePage appends records of one account from a page of a slot. Their weights add up to 1.
func (s *shard) samplePage(sample []weighted, slot uint16, class int, now int64) []weighted {
	page, _, found := s.pageFor(slot, s.rand.next())
	if !found {
		return sample
	}

	first := len(sample)
	seen := 0
	page.each(func(_ place, _ byte, l loc) {
		r := s.e.arena.record(l)
		if s.keyClassOf(r) != class || s.slot(r.slot()).replica != s.slot(slot).replica {
			return
		}

		// A small engine has so few pages that each is asked several times, and must give other records then.
		seen++
		if seen <= barRecords {
			sample = append(sample, weighted{s.recencyOf(r, now), float64(s.chargeOf(r))})
		} else if i := s.rand.below(seen); i < barRecords {
			sample[first+i] = weighted{s.recencyOf(r, now), float64(s.chargeOf(r))}
		}
	})

	sum := 0.0
	for _, w := range sample[first:] {
		sum += w.weight
	}
	for i := first; i < len(sample); i++ {
		sample[i].weight /= sum
	}

	return sample
}

// barOf returns the recency from which on a sample has a part of its weight, or nil for all of it.
func barOf(sample []weighted, part float64) *recency {
	slices.SortFunc(sample, func(a, b weighted) int { return b.compare(a.recency) })

	var sum, squares float64
	for _, w := range sample {
		sum += w.weight
		squares += w.weight * w.weight
	}

	// Three standard errors more, so that chance does not cut into the quota.
	left := part*sum + 3*math.Sqrt(part*(1-part)*squares)
	for _, w := range sample {
		left -= w.weight
		if left < 0 {
			return new(w.recency)
		}
	}

	return nil
}

// nearQuota reports whether the order within some class may matter soon.
func (e *Engine) nearQuota(t *promises) bool {
	for class := 0; t != nil && class < len(t.accounts); class++ {
		for _, copies := range [...]bool{false, true} {
			if quota := e.quota(t, class, copies); quota > 0 && t.account(class, copies).bytes.Load() > quota/2 {
				return true
			}
		}
	}

	return false
}

// ageClasses holds the idle times of keys with a class at rank.MaxIdle, in some slots for each second that has
// passed. The time in a header wraps, so a forgotten session would otherwise be the newest every 17 minutes.
func (e *Engine) ageClasses() {
	t := e.promises.Load()
	if !e.nearQuota(t) {
		return
	}

	const mostSeconds = 4 // that one call makes up for
	second := e.now() / 1000
	perShard := int64(Slots >> e.bits)

	for t.agedAt = max(t.agedAt, second-mostSeconds); t.agedAt < second; t.agedAt++ {
		var slots []HeatMap
		portion := t.agedAt % ageTurn
		for i := portion * Slots / ageTurn; i < (portion+1)*Slots/ageTurn; i++ {
			slots = append(slots, HeatMap{Slot: uint16((i%perShard)<<e.bits | i/perShard)}) // neighbours share pages
		}

		now := e.now()
		e.eachInSlots(slots, func(_ *HeatMap, s *shard, _ loc, r record) {
			// The clock is read again, lest a stalled walk takes a key that was just used for an old one.
			if idleOf(r, now) > rank.MaxIdle && t.of(e.dbOf(r), s.key(r)) != noClass && idleOf(r, e.now()) > rank.MaxIdle {
				r.holdIdle(tickOf(now))
			}
		})
	}
}
