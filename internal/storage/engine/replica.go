package engine

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// Replica slots hold copies of what another node serves. Unless they have a share of the memory
// (replica_share.go), their entries are evicted before all others, under every policy, noeviction too.
// Storing one may then evict other replica entries, but never an entry that this node serves.

const (
	// replicaStep is how many entries of a replica slot are taken before a look at
	// whether that gave a block back.
	replicaStep = 64
	// replicaShare is the same as fullShare, where any block is worth the work.
	replicaShare = 1 << 20
)

// replicaState is what a shard knows of its replica slots; its lock guards all but
// the atomic fields.
type replicaState struct {
	hasReplicas   atomic.Bool // a replica slot may have entries; changed by setHasReplicas
	replicaSlots  int         // replica slots
	replicaCursor int         // where the last eviction from them stopped

	guestBytes   guestBytes     // custom_usage.go
	replicaBytes int64          // charges of the entries of replica slots
	replicaTimes []replicaTimes // by slot; nil before the first replica slot
	nextJudged   atomic.Uint64  // no segment.judged is lower; 0: none is set
}

// replicaTimes belong to a replica slot.
type replicaTimes struct {
	stored int64  // ms: when its latest copy was stored
	heated uint32 // the second at which its owner last told its heat
	aged   uint32 // see AgeReplicas
}

// secondOf is tickOf that does not wrap.
func secondOf(now int64) uint32 { return uint32(now / 1000) }

func (s *shard) timesOf(slot uint16) *replicaTimes { return &s.replicaTimes[s.e.place(slot)] }

// EvictedReplicas counts the copies that an engine without a share has evicted. None of them was
// stored after the given time.
func (e *Engine) EvictedReplicas() (count, storedAt int64) {
	return e.replicas.evictions.Load(), e.replicas.evictedAt.Load()
}

// noteEvictedReplica is the bookkeeping for EvictedReplicas.
func (s *shard) noteEvictedReplica(slot uint16) {
	all := &s.e.replicas
	stored := s.timesOf(slot).stored
	for latest := all.evictedAt.Load(); latest < stored; latest = all.evictedAt.Load() {
		all.evictedAt.CompareAndSwap(latest, stored)
	}
	all.evictions.Add(1)
}

// SetReplica marks a slot that is not served as a replica, or ends that. SetServing ends it
// too, and the entries stay as ordinary ones.
func (e *Engine) SetReplica(slot uint16, on bool) {
	s, st := e.at(slot)
	s.mu.Lock()
	s.setReplica(slot&(Slots-1), st, on && !s.served(e.place(slot)))
	s.unlock()
}

func (s *shard) setReplica(slot uint16, st *slotState, on bool) {
	if st.replica == on {
		return
	}
	st.replica, st.replicaVols, s.sums.valid = on, 0, false
	s.rebook(slot, on)
	if on {
		st.reserve = false
		s.setPromoted(slot, 0)
		s.replicaSlots++
		if s.replicaTimes == nil {
			s.replicaTimes = make([]replicaTimes, len(s.slots))
		}
		s.timesOf(slot).heated = secondOf(s.e.now())
		s.chargeReplicas(st.bytes)
		s.step(slot, 0, int(st.keys)+1, minTime, func(l loc, r record, _ uint64) {
			if s.e.KeepsReplicas() {
				s.putBehindHand(&s.segs[s.segOf(l)])
			}
			if r.form() != formNone {
				st.replicaVols++
			}
		})
		s.setHasReplicas(s.hasReplicas.Load() || st.keys > 0)
		return
	}
	if s.e.KeepsReplicas() || s.e.reclasses() { // see custom_usage.go
		s.beginStandIn(slot)
	}
	s.recountGuests(slot)
	s.chargeReplicas(-st.bytes)
	if st.keys > 0 {
		s.mergeQueue(replicas)
	}
	s.replicaSlots--
	if s.replicaSlots == 0 {
		s.setHasReplicas(false)
	}
}

// setHasReplicas notes whether replica slots may have entries.
func (s *shard) setHasReplicas(on bool) {
	if s.hasReplicas.Load() == on {
		return
	}
	s.hasReplicas.Store(on)
	if on {
		s.e.hasReplicas.Add(1)
	} else {
		s.e.hasReplicas.Add(-1)
	}
}

// IsReplica says whether the slot of the hold is a replica.
func (t *Txn) IsReplica() bool { return t.st.replica }

// SetReplica is Put in a replica slot. Beyond the share for copies it takes memory from them only, and
// leaves the recency of others as it is. Errors: errs.ErrNotServing if the slot is
// not a replica, errs.ErrTooLarge, and errs.ErrNoMemory where there is no memory to
// take; the old value is still there then.
func (t *Txn) SetReplica(key []byte, typ Type, value []byte, deadline int64) error {
	w, err := t.copyOf(key, typ, value, deadline)
	if err != nil {
		return err
	}
	return t.setReplica(&w)
}

func (t *Txn) setReplica(w *write) error {
	if !t.st.takesCopies() {
		return errs.ErrNotServing
	}
	s := t.s
	old, r := s.before(&w.mutation)
	if w.lapses() {
		w.event = EventInvalidate
		t.drop(&w.mutation, old)
		return nil
	}
	volatile := old != 0 && r.form() != formNone
	w.kind = replicaWrite
	if s.e.Compressing() && len(w.value) <= maxEncodedInHold {
		s.compressInHold(w, s.e.compressesArrivals())
	}
	err := s.store(w, old)
	if err != nil {
		return err
	}
	if !t.st.replica { // a reserve is counted when it becomes one
		t.mutated()
		return nil
	}
	if volatile {
		t.st.replicaVols--
	}
	if w.deadline != 0 {
		t.st.replicaVols++
	}
	times := s.timesOf(t.slot)
	times.stored = w.now
	if t.st.keys == 1 {
		times.heated = secondOf(w.now) // owners tell nothing of empty slots
	}
	s.setHasReplicas(true)
	s.noteHoles()
	t.mutated()
	return nil
}

// evictReplicas takes back at least one block at the expense of replica entries, of this
// shard or of another whose lock is free. It leaves them their share. The shard lock is held.
func (s *shard) evictReplicas(now int64) bool {
	if !s.e.replicasExceed() {
		return false
	}
	if s.closeHolesOfMirror(now) {
		return true
	}
	if s.e.KeepsReplicas() {
		return s.trimReplicas(now)
	}
	if s.evictOwnReplicas(now) {
		return true
	}
	first := s.rand.below(len(s.e.shards))
	for i := range s.e.shards {
		o := &s.e.shards[(first+i)&int(s.e.mask)]
		if o == s || !o.hasReplicas.Load() || !o.mu.TryLock() {
			continue
		}
		done := o.evictOwnReplicas(now)
		o.unlock()
		if done {
			return true
		}
	}
	return false
}

// evictOwnReplicas is evictor.in for replica entries. It ends with the last of them.
func (s *shard) evictOwnReplicas(now int64) bool {
	if !s.hasReplicas.Load() {
		return false
	}
	before := s.e.arenaOf(s)
	var room [replicaStep + pagePlaces]found
	for empty := 0; empty < len(s.slots); {
		i := s.replicaCursor % len(s.slots)
		st := &s.slots[i]
		if !st.replica || s.takeFrom(s.slotNumber(i), st, room[:0], now) == 0 {
			s.replicaCursor = i + 1
			empty++
			continue
		}
		empty = 0
		if s.reclaim(replicaShare) || s.e.arenaOf(s) < before {
			return true
		}
	}
	s.setHasReplicas(false)
	return false
}

// takeFrom removes some entries of a replica slot and returns how many.
func (s *shard) takeFrom(slot uint16, st *slotState, some []found, now int64) (n int) {
	if st.keys == 0 {
		return 0
	}
	s.step(slot, 0, replicaStep, minTime, func(l loc, _ record, h uint64) { some = append(some, found{l, h}) })
	for _, f := range some {
		if f.l == s.replaced {
			continue // the running write replaces it
		}
		why := EventEvict
		if expired(s.deadline(s.e.arena.record(f.l)), now) {
			why = EventExpire
		}
		s.remove(slot, f.h, f.l, why)
		n++
	}
	return n
}
