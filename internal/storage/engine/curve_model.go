package engine

import "math"

// A sample holds no keys and no values. It knows a key by its hash, and for each model in which
// queue the key is, how often it was read and when it expires. A model follows the engine's policy
// key by key, where the engine takes a segment at a time. It knows no classes and no custom policy.
//
// The application is taken to load what it misses. So a model that lacks a key which the engine has
// gets it at once, and the write that follows a miss of the engine is nothing to a model that hit.

const (
	sampleHeads = 1 << 13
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

// entryFacts describe an entry of the engine; bytes is 0 if there is none.
type entryFacts struct {
	bytes uint32
	ttl   int64 // ms; 0: no deadline
}

// sampledKey is a key that some model has or remembers.
type sampledKey struct {
	hash   uint64
	bytes  uint32
	ttl    uint32 // in sampleUnit, that it was last stored with; 0: none
	next   uint16 // in its chain
	missed bool   // the engine's last read of it has missed, and no write has followed
	states [curveSizes]keyState
	places [curveSizes]keyPlace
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

// keySample is the keys and the models. Keys are numbered from 1.
type keySample struct {
	keys   []sampledKey
	heads  [sampleHeads]uint16
	free   uint16 // chain of unused keys
	count  int
	began  int64
	parts  uint32 // into which a model's keys are divided, like the engine's into shards
	policy *policy
	models [curveSizes]cacheModel

	mostUsed int64 // the most memory that the engine has used since the sample began
}

// cacheModel is the cache under one limit.
type cacheModel struct {
	room    int64
	queues  [inGhosts + 1]modelQueue
	evicted bool
	// The small queue's share adapts as the engine's does.
	shadows    [shadowShards]*shadow
	shadowMask uint32
	tally      tally
	sweep      uint16 // the key that was last checked for expiry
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
	return m.queues[inSmall].bytes*100 > m.bytes()*(smallShares[m.tally.best]+segmentExcess)
}

func newSample(now int64, shards int) *keySample {
	s := &keySample{keys: make([]sampledKey, 1), began: now, parts: uint32(min(shards, 4*shadowShards))}
	for i := range s.models {
		s.models[i].tally.best = shareAtFirst
	}
	return s
}

func (s *keySample) outlived(now int64) bool { return now < s.began || now-s.began > sampleLife }

func (s *keySample) clock(now int64) uint32 { return uint32((now-s.began)/sampleUnit) + 1 }

// read applies a read that has found an entry or not, and returns which models had the key. known is
// false for an entry that the sample has not seen coming, such as one from a warm file.
func (s *keySample) read(h uint64, found entryFacts, now int64) (hits [curveSizes]bool, known bool) {
	id, clock := s.find(h), s.clock(now)
	for i := range s.models {
		s.shade(i, h, true)
	}
	if id == 0 {
		if found.bytes != 0 {
			s.write(h, found, false, now)
		}
		return hits, false
	}
	k := &s.keys[id]
	k.missed = found.bytes == 0
	if !k.missed {
		s.resize(id, found.bytes)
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

// write applies a write, or only a new deadline.
func (s *keySample) write(h uint64, entry entryFacts, onlyTTL bool, now int64) {
	id, clock := s.find(h), s.clock(now)
	if id == 0 {
		id = s.add(h)
	}
	k := &s.keys[id]
	s.resize(id, entry.bytes)
	k.ttl = uint32((min(entry.ttl, sampleLife) + sampleUnit - 1) / sampleUnit)
	for i := range s.models {
		s.expire(i, id, clock)
		switch {
		case !k.states[i].held():
			s.shade(i, h, false)
			s.insert(i, id, clock)
		case onlyTTL:
			k.renew(i, clock)
		case !k.missed:
			k.renew(i, clock)
			k.countRead(i)
		}
	}
	k.missed = false
	s.release(id)
}

// remove applies a deletion.
func (s *keySample) remove(h uint64) {
	if id := s.find(h); id != 0 {
		s.drop(id)
	}
}

// keepBelow takes the keys out that are no longer sampled.
func (s *keySample) keepBelow(below uint64) {
	for id := 1; id < len(s.keys); id++ {
		if k := &s.keys[id]; k.hash >= below && k.states != [curveSizes]keyState{} {
			s.drop(uint16(id))
		}
	}
}

func (k *sampledKey) countRead(i int) {
	if k.states[i].reads() < maxFreq {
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
func (s *keySample) expire(i int, id uint16, clock uint32) bool {
	k := &s.keys[id]
	deadline := k.places[i].deadline
	if deadline == 0 || clock < deadline || !k.states[i].held() {
		return false
	}
	s.unlink(i, id)
	return true
}

// insert stores a key that model i lacks. The caller releases the key.
func (s *keySample) insert(i int, id uint16, clock uint32) {
	m, k, p := &s.models[i], &s.keys[id], s.policy
	remembered := k.states[i].queue() == inGhosts
	s.unlink(i, id)
	s.sweep(i, id, clock)
	if !p.evicts && !p.volatile && m.bytes()+int64(k.bytes) > m.room {
		return
	}
	for m.keys() > 0 && m.bytes()+int64(k.bytes) > m.room {
		s.evict(i, clock)
	}
	queue := inSmall
	if !p.probes || remembered || !m.evicted && m.smallExceeds() {
		queue = inMain
	}
	s.push(i, id, stateOf(queue, 0))
	k.renew(i, clock)
}

// sweepLooks is how many keys an insertion checks for expiry, in place of the engine's sweeper.
const sweepLooks = 8

func (s *keySample) sweep(i int, busy uint16, clock uint32) {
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
func (s *keySample) evict(i int, clock uint32) {
	m := &s.models[i]
	queue, from := inMain, main
	if m.queues[inMain].keys == 0 || m.smallExceeds() || !s.policy.probes && m.queues[inSmall].keys > 0 {
		queue, from = inSmall, small
	}
	id := m.queues[queue].oldest
	if s.expire(i, id, clock) {
		s.release(id)
		return
	}
	reads, stay := 0, false
	if verdict := s.policy.verdict; verdict != nil && (s.policy.evicts || s.policy.volatile) {
		reads, stay = verdict(s.keys[id].states[i].reads(), from, 0)
	} else if s.policy.custom {
		reads, stay = twoQueues(s.keys[id].states[i].reads(), from, 0)
	}
	s.unlink(i, id)
	m.evicted = true
	switch {
	case stay:
		s.push(i, id, stateOf(inMain, max(reads, 0)))
	case queue == inSmall:
		s.push(i, id, stateOf(inGhosts, 0))
		for ghosts := &m.queues[inGhosts]; ghosts.keys > m.keys()+m.keys()/8; {
			oldest := ghosts.oldest
			s.unlink(i, oldest)
			s.release(oldest)
		}
	default:
		s.release(id)
	}
}

// shade shows a request to the shadows of model i, which begin when it first evicts.
func (s *keySample) shade(i int, h uint64, read bool) {
	m := &s.models[i]
	part := uint32(h>>16) % s.parts
	if !m.evicted || part >= shadowShards || uint32(h)&m.shadowMask != 0 || !s.policy.probes {
		return
	}
	if m.shadows[part] == nil {
		m.shadows[part] = new(shadow)
	}
	d := m.shadows[part]
	m.shadowMask = d.fit(m.keys() / int(s.parts))
	d.see(uint32(h>>20), read, &m.tally)
}

func (s *keySample) find(h uint64) uint16 {
	id := s.heads[h%sampleHeads]
	for id != 0 && s.keys[id].hash != h {
		id = s.keys[id].next
	}
	return id
}

func (s *keySample) add(h uint64) uint16 {
	id := s.free
	if id != 0 {
		s.free = s.keys[id].next
	} else {
		id = uint16(len(s.keys))
		if len(s.keys) == cap(s.keys) { // append's small steps would leave four times its size as garbage
			s.keys = append(make([]sampledKey, 0, min(3*len(s.keys), maxSampled+1)), s.keys...)
		}
		s.keys = append(s.keys, sampledKey{})
	}
	s.keys[id] = sampledKey{hash: h, next: s.heads[h%sampleHeads]}
	s.heads[h%sampleHeads] = id
	s.count++
	return id
}

// release frees a key that no model has or remembers.
func (s *keySample) release(id uint16) {
	k := &s.keys[id]
	if k.states != [curveSizes]keyState{} {
		return
	}
	at := &s.heads[k.hash%sampleHeads]
	for *at != id {
		at = &s.keys[*at].next
	}
	*at, k.next, s.free = k.next, s.free, id
	s.count--
}

func (s *keySample) drop(id uint16) {
	for i := range s.models {
		s.unlink(i, id)
	}
	s.release(id)
}

func (s *keySample) resize(id uint16, bytes uint32) {
	k := &s.keys[id]
	for i := 0; i < curveSizes && bytes != k.bytes; i++ {
		if queue := k.states[i].queue(); queue != inNone {
			s.models[i].queues[queue].bytes += int64(bytes) - int64(k.bytes)
		}
	}
	k.bytes = bytes
}

func (s *keySample) push(i int, id uint16, state keyState) {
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
func (s *keySample) unlink(i int, id uint16) {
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
