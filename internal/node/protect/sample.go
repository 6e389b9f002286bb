package protect

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// The sample follows some keys from a miss or a delete to their next store, with or without rules.
//
// It is "sample and hold" (Estan and Varghese, 2002): each miss and delete begins to follow its key with
// a small probability, and from then on all that happens to the key is counted. A stampede has many
// misses, so it is caught almost at once, and the estimates have no bias. Sampling by key or by slot
// would overlook the one key that matters.

const (
	// The probability is adjusted so that between these many keys are picked in a second.
	fewPicks, manyPicks = 16, 64
	maxInterval         = 1 << 20
	// maxFollowed bounds the keys that are followed at a time, and maxEpisodes those that are kept.
	maxFollowed = 1024
	maxEpisodes = 4096
	// keepEpisodes is for how long they are kept, in ms, and maxName how much of their keys.
	keepEpisodes = 10 * 60_000
	maxName      = 128
)

// What weigh returns beside a weight.
const (
	followed = 0              // it counts only if the key is followed already
	passed   = math.MaxUint32 // it does not count
)

type sample struct {
	interval atomic.Uint32                  // one in so many is picked; a power of two
	slots    [ring.Slots / 32]atomic.Uint32 // a bit for each that has followed keys; written under mu

	mu       sync.Mutex
	picks    int // since the last tick or doubling
	open     map[keyID]*episode
	perSlot  map[uint16]int
	episodes []episode // that have ended, the oldest first

	untraced []missedKey // since the last tick; manyPicks at most
	evicted  []missedKey // those that traceMisses has kept; maxEpisodes at most
}

// episode is the time from a key's miss or delete to its store. Its counts are estimates for all keys
// that it stands for.
type episode struct {
	name          string // package dbkey
	slot          uint16
	began         int64
	missed        int64 // when first; 0: never
	deleted       int64 // when last; 0: never
	stored        int64 // 0: it was not within longestLoad
	misses, first int64 // all misses, and those that were no duplicates
	deletes       int64
	added         bool // its store would not have overwritten a value
	timing
	conduct
}

func (t *sample) follows(slot uint16) bool {
	return t.slots[slot/32%(ring.Slots/32)].Load()>>(slot%32)&1 != 0
}

// weigh returns for how many a miss or a delete in a slot stands if its key is new.
func (t *sample) weigh(slot uint16) uint32 {
	switch interval := t.interval.Load(); {
	case rand.Uint32()&(interval-1) == 0:
		return interval
	case t.follows(slot):
		return followed
	}
	return passed
}

// Picks reports whether a miss in a slot may count, and with what weight.
func (s *Service) Picks(slot uint16) (weight uint32, counts bool) {
	weight = s.sample.weigh(slot)
	return weight, weight != passed
}

// SampleMiss tells the sample that a client will load a key.
func (s *Service) SampleMiss(by Caller, db dbkey.DB, slot uint16, key []byte, weight uint32) {
	s.sample.mu.Lock()
	defer s.sample.mu.Unlock()
	e, counts := s.follow(db, slot, key, weight)
	switch {
	case e == nil:
		return
	case e.missed == 0:
		e.missed, e.misses, e.first = s.o.Now(), counts, counts
		e.weight = counts
		e.noteMiss(e.missed)
		if len(s.sample.untraced) < manyPicks {
			s.sample.untraced = append(s.sample.untraced, missedKey{e.name, slot, e.missed})
		}
	default: // so the misses that the first one stood for were mostly duplicates
		e.misses, e.first = e.misses+1, 1
		e.noteMiss(s.o.Now())
	}
	e.noteReader(by)
}

func (s *Service) sampleDelete(d *edit, key []byte, m moment) {
	s.sample.mu.Lock()
	defer s.sample.mu.Unlock()

	if e := s.sample.open[s.place(d.db, d.slot, key).id]; e != nil && e.stored != 0 && e.lingers(m.at) {
		e.noteDelete(m)
		return
	}
	if e, counts := s.follow(d.db, d.slot, key, d.weight); e != nil {
		e.deleted = m.at
		e.deletes = counts
		e.noteDelete(m)
	}
}

func (s *Service) sampleStore(d *edit, key []byte, f *fill) {
	s.sample.mu.Lock()
	defer s.sample.mu.Unlock()

	id := s.place(d.db, d.slot, key).id
	e := s.sample.open[id]
	if e == nil || !f.stores(e.storer) {
		return
	}

	if e.stored == 0 || e.lingers(f.at) {
		e.noteStore(f)
		if e.stores == 1 && e.reads > 0 {
			s.census.note(d.db, key, e.usage(), f.at)
		}
	}
	if !e.lingers(f.at) {
		s.endEpisode(id, e)
	}
}

// awaitsStore reports whether the sample knows of a miss that a store of the key would answer.
func (s *Service) awaitsStore(at place) bool {
	if !s.sample.follows(at.slot) {
		return false
	}

	s.sample.mu.Lock()
	defer s.sample.mu.Unlock()
	e := s.sample.open[at.id]
	return e != nil && e.unanswered > 0
}

// follow returns the episode of a key, or nil, and for how many a miss or a delete counts. The sample
// is locked.
func (s *Service) follow(db dbkey.DB, slot uint16, key []byte, weight uint32) (e *episode, counts int64) {
	t, id := &s.sample, s.place(db, slot, key).id
	e = t.open[id]
	if e != nil && e.stored != 0 { // it was only waiting for further stores
		s.endEpisode(id, e)
		e = nil
	}
	if e != nil || weight == followed {
		return e, 1
	}
	t.picks++
	if t.picks >= manyPicks {
		t.picks = 0
		t.interval.Store(min(2*t.interval.Load(), maxInterval))
	}
	if len(t.open) >= maxFollowed {
		return nil, 0
	}
	if t.open == nil {
		t.open, t.perSlot = map[keyID]*episode{}, map[uint16]int{}
	}
	e = &episode{name: string(dbkey.Name(db, key[:min(len(key), maxName)])), slot: slot, began: s.o.Now()}
	t.open[id] = e
	t.perSlot[slot]++
	t.slots[slot/32].Or(1 << (slot % 32))
	s.updateActive()
	return e, int64(weight)
}

// endEpisode stops following a key. The sample is locked.
func (s *Service) endEpisode(id keyID, e *episode) {
	t := &s.sample
	delete(t.open, id)
	t.perSlot[e.slot]--
	if t.perSlot[e.slot] == 0 {
		delete(t.perSlot, e.slot)
		t.slots[e.slot/32].And(^uint32(1 << (e.slot % 32)))
	}
	s.updateActive()
	if e.missed == 0 && e.stored == 0 {
		return
	}
	if len(t.episodes) == maxEpisodes {
		t.episodes = slices.Delete(t.episodes, 0, maxEpisodes/16) // in place, or the list would grow anew
	}
	t.episodes = append(t.episodes, *e)
}

// updateActive is called with the sample locked. It writes seldom, because every request reads.
func (s *Service) updateActive() {
	if active := len(s.sample.open) > 0 || s.Ruled(); active != s.active.Load() {
		s.active.Store(active)
	}
}

func (s *Service) tickSample() {
	t := &s.sample
	t.mu.Lock()
	defer t.mu.Unlock()
	interval := t.interval.Load()
	if t.picks == 0 {
		t.interval.Store(max(interval/4, 1))
	} else if t.picks < fewPicks {
		t.interval.Store(max(interval/2, 1))
	}
	t.picks = 0
	if len(t.open) == 0 && len(t.episodes) == 0 {
		return
	}
	now := s.o.Now()
	for id, e := range t.open {
		if (e.stored != 0 && !e.lingers(now)) || now-cmp.Or(e.stored, e.began) > longestLoad {
			s.endEpisode(id, e)
		}
	}
	for len(t.episodes) > 0 && now-t.episodes[0].began > keepEpisodes {
		t.episodes = t.episodes[1:]
	}
	if len(t.episodes) == 0 {
		t.episodes = nil
	}
}
