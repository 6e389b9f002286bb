package loader

import (
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/twogen"
)

const (
	memoryShards   = 8
	writeStripes   = 256 // per shard
	memoryOverhead = 312 // bytes per entry beside key and value

	// A key is hot after hotReads reads from the cluster, each within hotGap of the last.
	hotReads = 3
	hotGap   = 2 * time.Second

	// A stamp packs 24 bits of a version, 16 of the changes to the memory, and 24 of the time in
	// units of 2^unitBits ns (17 ms). A period has 2^periodBits units (1.07 s).
	unitBits, periodBits = 24, 6
	timeMask             = 1<<24 - 1
	versionShift         = 40

	// The stamps of versions with the same low bits share a set, which is one cache line. With a
	// single place for each, half of 10,000 keys would keep pushing each other out.
	stampSets, stampsPerSet = 2048, 8
)

// memory keeps the last known answers of a process.
type memory struct {
	// recent has stamps of confirmations, by version, so that frequent reads take no lock.
	// It comes first, so that its sets begin where cache lines do.
	recent [stampSets][stampsPerSet]atomic.Uint64
	turns  atomic.Uint64 // of generations
	seed   maphash.Seed
	_      [48]byte // keeps the first shard's lock off the line of turns, which every read needs
	shards [memoryShards]memoryShard
}

type memoryShard struct {
	mu    sync.Mutex
	memos twogen.Map[*memo]
	// written has the tick at which the last write ended, by hash of the key. A read that
	// began before it may have seen the previous value and is not remembered.
	written [writeStripes]uint64
}

type memo struct {
	version   uint64    // of the entry; 0 if unknown
	confirmed time.Time // when it was last known to be current
	tick      uint64    // of that moment
	reads     int
	answer
}

func (m *memo) hot() bool            { return m.reads >= hotReads && !m.absent && m.basis.IsZero() }
func (m *memo) size(name string) int { return len(name) + cap(m.data) + len(m.tags) + memoryOverhead }

// mayBeLost tells whether a failure at the given time explains that the cluster lacks the value.
func (m *memo) mayBeLost(at time.Time) bool {
	return !at.IsZero() && (m.unstored || !at.Before(m.confirmed))
}

func newMemory(bytes int) *memory {
	m := &memory{seed: maphash.MakeSeed()}
	for i := range m.shards {
		m.shards[i].memos = twogen.New[*memo](bytes / memoryShards / 2)
	}
	return m
}

// lock returns the locked shard of a key and its stripe of written.
func (m *memory) lock(name string) (*memoryShard, *uint64) {
	h := maphash.String(m.seed, name)
	s := &m.shards[h%memoryShards]
	s.mu.Lock()
	return s, &s.written[h/memoryShards%writeStripes]
}

func (m *memory) get(name string) (memo, bool) {
	s, _ := m.lock(name)
	defer s.mu.Unlock()
	if e, ok := s.memos.Get(name); ok {
		return m.updated(*e), true
	}
	return memo{}, false
}

func stampOf(version, changes uint64, at time.Time) uint64 {
	return version>>versionShift<<versionShift | changes&0xffff<<24 | uint64(at.UnixNano()>>unitBits)&timeMask
}

// confirmedRecently notes a read, and tells whether one of this version has reached put in the
// current period, with no write and no new generation since. If not, the caller must call put.
func (m *memory) confirmedRecently(version uint64, began moment) bool {
	stamp := stampOf(version, began.tick+m.turns.Load(), began.time)
	last := m.placeOf(version, stamp)

	return last.Load() == stamp || last.Swap(stamp)>>periodBits == stamp>>periodBits
}

// placeOf returns the place that has a version's stamp, or else the one of its set that is longest unused at the time of now.
func (m *memory) placeOf(version, now uint64) *atomic.Uint64 {
	set := &m.recent[version%stampSets]
	for i := range set {
		if set[i].Load()>>versionShift == version>>versionShift {
			return &set[i]
		}
	}

	oldest := &set[0]
	for i := range set {
		if (now-set[i].Load())&timeMask > (now-oldest.Load())&timeMask {
			oldest = &set[i]
		}
	}

	return oldest
}

// updated returns e with the time of the last read that only left a stamp.
func (m *memory) updated(e memo) memo {
	last := m.placeOf(e.version, 0).Load()
	if own := stampOf(e.version, last>>24, e.confirmed); last > own && last>>periodBits == own>>periodBits {
		e.confirmed = e.confirmed.Add(time.Duration(last-own-1) << unitBits)
	}
	return e
}

// put remembers the answer to a read or load. A version that it has is only confirmed.
func (m *memory) put(name string, a *answer, version uint64, began moment) {
	s, written := m.lock(name)
	defer s.mu.Unlock()
	if began.tick < *written {
		// Its caller may get a newer answer than the memo, and must not get the memo afterwards.
		if e, ok := s.memos.Get(name); ok && (e.version != version || version == 0) && !e.confirmed.After(began.time) {
			s.memos.Take(name)
		}
		return
	}
	e, _ := s.memos.Young(name)
	if e == nil || e.version != version || version == 0 {
		e, _ = s.memos.Take(name)
		if e == nil {
			e = new(memo)
		}
		if !e.confirmed.After(began.time) {
			e.answer, e.version, e.tick = *a, version, began.tick
		}
		m.add(s, name, e)
	}
	if e.version == version && version != 0 {
		e.tick = max(e.tick, began.tick)
	}
	switch gap := began.time.Sub(e.confirmed); {
	case gap >= hotGap:
		e.confirmed, e.reads = began.time, 1
	case gap >= 0:
		e.confirmed, e.reads = began.time, min(e.reads+1, hotReads)
	}
}

// overwrite follows a write. Its value, if any, is kept unless another write overlapped.
func (m *memory) overwrite(name string, a *answer, began, ended moment) {
	s, written := m.lock(name)
	defer s.mu.Unlock()
	s.memos.Take(name)
	if a != nil && began.tick >= *written {
		m.add(s, name, &memo{answer: *a, confirmed: began.time, tick: began.tick})
	}
	*written = max(*written, ended.tick)
}

func (m *memory) drop(name string) {
	s, _ := m.lock(name)
	defer s.mu.Unlock()
	s.memos.Take(name)
}

// clear follows the deletion of all keys with a prefix.
func (m *memory) clear(prefix string, ended moment) {
	for i := range m.shards {
		s := &m.shards[i]
		s.mu.Lock()
		for name := range s.memos.All() {
			if strings.HasPrefix(name, prefix) {
				s.memos.Take(name)
			}
		}
		for j, tick := range s.written {
			s.written[j] = max(tick, ended.tick)
		}
		s.mu.Unlock()
	}
}

func (m *memory) add(s *memoryShard, name string, e *memo) {
	if s.memos.Put(name, e, e.size(name)) {
		m.turns.Add(1)
	}
}
