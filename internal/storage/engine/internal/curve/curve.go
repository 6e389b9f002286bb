// Package curve owns the models of a cache under several memory limits, on a sample of its keys. It never
// chooses that sample.
//
// A sample holds no keys and no values. It knows a key by its hash, and for each model in which
// queue the key is, how often it was read and when it expires. A model follows the engine's policy
// key by key, where the engine takes a segment at a time. It knows no classes and no custom policy.
//
// The application is taken to load what it misses. So a model that lacks a key which the engine has
// gets it at once, and the write that follows a miss of the engine is nothing to a model that hit.
//
// Concurrency: the caller guards a Sample.
package curve

import (
	"math"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

const (
	// Sizes is the number of models, and MaxKeys the most keys that the caller may let a Sample have.
	// Eight times as many keys move the curve by a point, and cost a small node a twentieth of its CPU.
	Sizes   = 7
	MaxKeys = 1 << 12

	sampleHeads = 1 << 12
	// Deadlines are counted in units of so many ms from the beginning of the sample, which is
	// replaced after sampleLife ms, long before they could overflow.
	sampleUnit = 16
	sampleLife = 365 * 24 * 3600 * 1000
)

// The queues of a model.
const (
	inNone = iota
	inSmall
	inMain
	inGhosts
)

// Entry describes an entry of the engine; Bytes is 0 if there is none.
type Entry struct {
	Family rank.Family
	Bytes  uint32
	TTL    int64 // ms; 0: no deadline
}

// sampledKey is a key that some model has or remembers.
type sampledKey struct {
	hash   uint64
	bytes  uint32
	ttl    uint32 // in sampleUnit, that it was last stored with; 0: none
	next   uint16 // in its chain
	family rank.Family
	missed bool // the engine's last read of it has missed, and no write has followed
	states [Sizes]keyState
	places [Sizes]keyPlace
}

// keyState has a key's queue in one model, and its reads in the lower two bits.
type keyState uint8

func stateOf(queue, reads int) keyState { return keyState(queue<<2 | reads) }
func (s keyState) queue() int           { return int(s >> 2) }
func (s keyState) reads() int           { return int(s & 3) }
func (s keyState) held() bool           { return s.queue() == inSmall || s.queue() == inMain }

type keyPlace struct {
	older, newer uint16
	deadline     uint32 // in sampleUnit; 0: none
}

// Sample is the keys and the models. Keys are numbered from 1.
type Sample struct {
	keys   []sampledKey
	heads  [sampleHeads]uint16
	free   uint16 // chain of unused keys
	count  int
	began  int64
	Policy Policy
	models [Sizes]cacheModel
}

// cacheModel is the cache under one limit.
type cacheModel struct {
	room    int64
	queues  [inGhosts + 1]modelQueue
	returns rank.Returns
	sweep   uint16 // the key that was last checked for expiry
}

type modelQueue struct {
	oldest, newest uint16
	keys           int
	bytes          int64
}

func (m *cacheModel) keys() int    { return m.queues[inSmall].keys + m.queues[inMain].keys }
func (m *cacheModel) bytes() int64 { return m.queues[inSmall].bytes + m.queues[inMain].bytes }

// segmentExcess is by how many per cent of a shard the engine's small queue is above its share on
// average, since it grows and shrinks by whole segments.
const segmentExcess = 2

// smallExceeds reports whether the small queue has more than its share.
func (m *cacheModel) smallExceeds() bool {
	return m.queues[inSmall].bytes*100 > m.bytes()*(m.returns.SmallShare()+segmentExcess)
}

// Policy is as much of the engine's as a model knows.
type Policy struct {
	Evicts  bool
	Probes  bool         // new keys go through the small queue
	Verdict rank.Verdict // nil: that of the default policy
}

// New returns an empty sample, which needs its Policy and SetRoom.
func New(now int64) *Sample { return &Sample{keys: make([]sampledKey, 1), began: now} }

// SetRoom gives model i so many bytes.
func (s *Sample) SetRoom(i int, bytes int64) { s.models[i].room = bytes }

// Held returns the number of entries in model i.
func (s *Sample) Held(i int) int { return s.models[i].keys() }

// Keys returns how many keys the sample knows.
func (s *Sample) Keys() int { return s.count }

// MostKeys returns for how many keys it has memory.
func (s *Sample) MostKeys() int { return len(s.keys) - 1 }

// Resize gives a key another size without using it.
func (s *Sample) Resize(h uint64, bytes uint32) {
	if id := s.find(h); id != 0 {
		s.resize(id, bytes)
	}
}

// Outlived reports whether the sample must be replaced.
func (s *Sample) Outlived(now int64) bool { return now < s.began || now-s.began > sampleLife }

func (s *Sample) clock(now int64) uint32 { return uint32((now-s.began)/sampleUnit) + 1 }

// Read applies a read that has found an entry or not, and returns which models had the key. known is
// false for an entry that the sample has not seen coming, such as one from a warm file.
func (s *Sample) Read(h uint64, found Entry, now int64) (hits [Sizes]bool, known bool) {
	id, clock := s.find(h), s.clock(now)
	for i := range s.models {
		if returns := &s.models[i].returns; returns.Samples(h) {
			returns.Read(h)
		}
	}
	if id == 0 {
		if found.Bytes != 0 {
			s.Write(h, found, false, now)
		}
		return hits, false
	}
	k := &s.keys[id]
	k.missed = found.Bytes == 0
	if !k.missed {
		s.resize(id, found.Bytes)
	}
	for i := range s.models {
		s.expire(i, id, clock)
		hits[i] = k.states[i].held()
		if hits[i] {
			k.countRead(i)
		} else if !k.missed {
			s.insert(i, id, clock)
		}
	}
	s.release(id)
	return hits, true
}

// Write applies a write, or only a new deadline.
func (s *Sample) Write(h uint64, entry Entry, onlyTTL bool, now int64) {
	id, clock := s.find(h), s.clock(now)
	if id == 0 {
		id = s.add(h)
	}
	k := &s.keys[id]
	s.resize(id, entry.Bytes)
	k.family = entry.Family
	k.ttl = uint32((min(entry.TTL, sampleLife) + sampleUnit - 1) / sampleUnit)
	for i := range s.models {
		s.expire(i, id, clock)
		switch {
		case !k.states[i].held():
			s.insert(i, id, clock)
		case onlyTTL && k.places[i].deadline == 0: // a first deadline only completes a write
			k.renew(i, clock)
		case onlyTTL || !k.missed:
			k.renew(i, clock)
			k.countRead(i)
		}
	}
	k.missed = false
	s.release(id)
}

// Remove applies a deletion.
func (s *Sample) Remove(h uint64) {
	if id := s.find(h); id != 0 {
		s.drop(id)
	}
}

// KeepBelow takes the keys out that are no longer sampled.
func (s *Sample) KeepBelow(below uint64) {
	for id := 1; id < len(s.keys); id++ {
		if k := &s.keys[id]; k.hash >= below && k.states != [Sizes]keyState{} {
			s.drop(uint16(id))
		}
	}
}

func (k *sampledKey) countRead(i int) {
	if k.states[i].reads() < rank.MaxReads {
		k.states[i]++
	}
}

func (k *sampledKey) renew(i int, clock uint32) {
	k.places[i].deadline = 0
	if k.ttl != 0 {
		k.places[i].deadline = uint32(min(uint64(clock)+uint64(k.ttl), math.MaxUint32))
	}
}

// expire takes a key out of model i if its deadline there has passed, and reports whether it did.
func (s *Sample) expire(i int, id uint16, clock uint32) bool {
	k := &s.keys[id]
	deadline := k.places[i].deadline
	if deadline == 0 || clock < deadline || !k.states[i].held() {
		return false
	}
	s.unlink(i, id)
	return true
}

// insert stores a key that model i lacks. The caller releases the key.
func (s *Sample) insert(i int, id uint16, clock uint32) {
	m, k, p := &s.models[i], &s.keys[id], s.Policy
	remembered := k.states[i].queue() == inGhosts
	s.unlink(i, id)
	s.sweep(i, id, clock)
	if !p.Evicts && m.bytes()+int64(k.bytes) > m.room {
		return
	}
	for m.keys() > 0 && m.bytes()+int64(k.bytes) > m.room {
		s.evict(i, clock)
	}
	queue := inSmall
	if !p.Probes || remembered {
		queue = inMain
	}
	if remembered && m.returns.Samples(k.hash) {
		m.returns.Remembered(int(k.bytes))
	}
	s.push(i, id, stateOf(queue, 0))
	k.renew(i, clock)
}

// sweepLooks is how many keys an insertion checks for expiry, in place of the engine's sweeper.
const sweepLooks = 8

func (s *Sample) sweep(i int, busy uint16, clock uint32) {
	if s.keys[busy].ttl == 0 {
		return
	}
	m := &s.models[i]
	for range sweepLooks {
		m.sweep = m.sweep%uint16(len(s.keys)-1) + 1
		if s.expire(i, m.sweep, clock) {
			s.release(m.sweep)
		}
	}
}

// evict takes one step towards room in model i.
func (s *Sample) evict(i int, clock uint32) {
	m := &s.models[i]
	queue := inMain
	if m.queues[inMain].keys == 0 || m.smallExceeds() || !s.Policy.Probes && m.queues[inSmall].keys > 0 {
		queue = inSmall
	}
	id := m.queues[queue].oldest
	if s.expire(i, id, clock) {
		s.release(id)
		return
	}

	k := &s.keys[id]
	reads := k.states[i].reads()
	var stay bool
	switch {
	case s.Policy.Verdict != nil:
		reads, stay = s.Policy.Verdict(reads)
	case queue == inMain:
		reads, stay = m.returns.JudgeOld(reads)
	default:
		m.returns.Fit(int64(m.keys()))
		reads, stay = m.returns.JudgeNew(k.hash, k.family, int(k.bytes), reads, m.queues[inSmall].bytes > m.bytes()/5*3)
	}

	s.unlink(i, id)
	switch {
	case stay:
		s.push(i, id, stateOf(inMain, reads))
	case queue == inSmall:
		s.push(i, id, stateOf(inGhosts, 0))
		for ghosts := &m.queues[inGhosts]; ghosts.keys > m.keys()+m.keys()/8; {
			oldest := ghosts.oldest
			s.unlink(i, oldest)
			s.release(oldest)
		}
	default:
		if m.returns.Samples(k.hash) {
			m.returns.Evicted(k.hash)
		}
		s.release(id)
	}
}

func (s *Sample) find(h uint64) uint16 {
	id := s.heads[h%sampleHeads]
	for id != 0 && s.keys[id].hash != h {
		id = s.keys[id].next
	}
	return id
}

func (s *Sample) add(h uint64) uint16 {
	id := s.free
	if id != 0 {
		s.free = s.keys[id].next
	} else {
		id = uint16(len(s.keys))
		if len(s.keys) == cap(s.keys) { // append's small steps would leave four times its size as garbage
			s.keys = append(make([]sampledKey, 0, min(3*len(s.keys), MaxKeys+1)), s.keys...)
		}
		s.keys = append(s.keys, sampledKey{})
	}
	s.keys[id] = sampledKey{hash: h, next: s.heads[h%sampleHeads]}
	s.heads[h%sampleHeads] = id
	s.count++
	return id
}

// release frees a key that no model has or remembers.
func (s *Sample) release(id uint16) {
	k := &s.keys[id]
	if k.states != [Sizes]keyState{} {
		return
	}
	at := &s.heads[k.hash%sampleHeads]
	for *at != id {
		at = &s.keys[*at].next
	}
	*at, k.next, s.free = k.next, s.free, id
	s.count--
}

func (s *Sample) drop(id uint16) {
	for i := range s.models {
		s.unlink(i, id)
	}
	s.release(id)
}

func (s *Sample) resize(id uint16, bytes uint32) {
	k := &s.keys[id]
	for i := 0; i < Sizes && bytes != k.bytes; i++ {
		if queue := k.states[i].queue(); queue != inNone {
			s.models[i].queues[queue].bytes += int64(bytes) - int64(k.bytes)
		}
	}
	k.bytes = bytes
}

func (s *Sample) push(i int, id uint16, state keyState) {
	k, q := &s.keys[id], &s.models[i].queues[state.queue()]
	k.states[i] = state
	k.places[i].older, k.places[i].newer = q.newest, 0
	if q.newest == 0 {
		q.oldest = id
	} else {
		s.keys[q.newest].places[i].newer = id
	}
	q.newest = id
	q.keys++
	q.bytes += int64(k.bytes)
}

// unlink takes a key out of its queue in model i, if it is in one.
func (s *Sample) unlink(i int, id uint16) {
	k := &s.keys[id]
	if k.states[i].queue() == inNone {
		return
	}
	q, at := &s.models[i].queues[k.states[i].queue()], k.places[i]
	if at.older == 0 {
		q.oldest = at.newer
	} else {
		s.keys[at.older].places[i].newer = at.newer
	}
	if at.newer == 0 {
		q.newest = at.older
	} else {
		s.keys[at.newer].places[i].older = at.older
	}
	q.keys--
	q.bytes -= int64(k.bytes)
	k.states[i] = 0
}
