package engine

import (
	"cmp"
	"math"
	"sync/atomic"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/invariant"
)

// cacheLine is what two cores cannot write at the same time.
const cacheLine = 64

// shard is one lock partition: every 1/n-th slot.
type shard struct {
	shardState
	_ [cacheLine - unsafe.Sizeof(shardState{})%cacheLine]byte // so each begins on a line of its own; never empty, which would cost a word
}

// shardState is a shard without padding. What leads a read to its bucket stands first and seldom
// changes. The lock has another cache line, so waiting for that overlaps with waiting for the bucket.
type shardState struct {
	index
	withholding atomic.Int32 // slots that withhold entries: withhold.go
	_           [36]byte

	mu      lock // guards all fields; readers without it (get.go) see what its version tells
	lending bool // this hold has compressState.holdBytes

	// Nearly every hold looks at these. They stand together, so that they take few cache lines: prefetch.go.
	fenced    bool       // one of the fences may be open
	windows   int32      // import windows that are open
	serving   int        // slots whose bit is on
	span      *Span      // that holds the shard and has entered it
	redating  bool       // the running write only changes deadlines: ttl_reserve.go
	stretched bool       // and has stretched the arena
	claimed   int64      // bytes that the running hold has set aside: claim.go
	unsettled *Observer  // who was told of a change in the running hold
	audit     *audit     // nil without an Auditor
	undo      *Undo      // holds back what is told of the running hold's writes; nil without one
	watched   watches    // nil if there is none
	wake      func()     // is called after this hold: see keylog.Routes
	keys      int64      // entries of all its slots
	book      *classBook // nil without classes: promise.go
	txn       Txn

	counters
	sums sums
	data
	ghosts ghosts
	oldest atomic.Int64 // birth of the segment that leaves next, for the choice of a shard to evict from

	used useList
	log  changeLog
	fences

	latches *latchTable // nil until the first

	told []byte // the key that the Observer is being told
	rand rng
	sweep
	replicaState
	pagedState
	compressState
	scratch  *batch           // copies of the running write's key and value, once anything may move
	restored map[uint64]usage // by hash of the key: txn.go
	checks   uint32           // holds ended, for the sampling of checked builds

	lendable atomic.Bool // a span holds it and waits; whoever clears this may evict here
	departed departures

	newBytes int64 // moving sum of the sizes of new entries: shelter.go

	shelteredBytes int64 // the same of those that want shelter
	flooded        bool  // the shelter has no share

	onDemand bool // the shard has not evicted yet, and its keys come after misses: fitPolicy
	ageing   ageing
	respite  int     // see respiteVictims
	rankedBy *policy // by which the floors of the segments were found

	vaultVictims int // see vaultTurns
}

// emptyStamp is the published age of a shard without segments.
const emptyStamp = math.MaxInt64

func (s *shard) init(e *Engine, id int, seed uint64) {
	s.e, s.id = e, id
	s.slots = make([]slotState, Slots/len(e.shards))
	s.cells = make([]atomic.Uint32, len(s.slots))
	s.rand = rng{seed ^ uint64(id+1)*0xd1342543de82ef95}
	s.oldest.Store(emptyStamp)
	s.era = e.now()
	s.departed.epoch = s.era/1000 - epochLead
	s.walkSoonest = maxTime
	s.soonest = minTime // a warm file may bring segments
	s.txn.s = s
}

// unlock ends a hold: it evicts what waiting writers need, releases the lock and
// wakes who sends to the followers.
func (s *shard) unlock() {
	if s.e.deficit.Load() > 0 {
		s.coverDeficit()
	}
	if invariant.Enabled {
		s.sampleCheck()
	}
	if s.lending {
		s.endLending()
	}
	wake := s.wake
	if wake == nil {
		s.mu.Unlock()
		return
	}
	s.wake = nil
	s.mu.Unlock()
	wake()
}

// unread stands for the current time before anybody has read the clock, which costs as much as
// the rest of a GET.
const unread = minTime

// timed returns now, and asks the clock if nobody has.
func (e *Engine) timed(now int64) int64 {
	if now == unread {
		return e.now()
	}
	return now
}

// alive returns the record of key; the location is 0 if there is none. An
// expired entry is removed on sight. now may be unread: the clock is asked if
// the key has a deadline. It is returned.
func (s *shard) alive(slot uint16, tag dbTag, h uint64, key []byte, now int64) (loc, record, int64) {
	l, r := s.find(slot, tag, h, key)
	if l == 0 {
		return 0, r, now
	}
	if r.form() == formNone {
		return l, r, now
	}
	now = s.e.timed(now)
	if expired(s.deadline(r), now) {
		if s.rewindLateEdit(s.deadline(r), now) {
			return l, r, s.txn.now
		}
		s.remove(slot, h, l, EventExpire)
		return 0, record{}, now
	}
	return l, r, now
}

// writeTime returns the time for a write with a deadline. It may remove expired records, so
// call it before the lookup. It moves none, because key and value may be borrowed.
func (s *shard) writeTime(now int64) int64 {
	now = s.e.timed(now)
	if now-s.era > maxEra {
		s.expireAll(now) // no live deadline may lie before the era
		s.era = now
	}
	return now
}

// publish makes the age of the segment to be evicted next visible to other
// shards.
func (s *shard) publish() {
	id := oldestSegment(s)
	if id != 0 && s.e.policy.Load().probes {
		// A shard that takes from main next is not older for that, nor for what it shelters.
		id = cmp.Or(s.oldestSmall(), s.queues[main].oldest)
	}
	stamp := int64(emptyStamp)
	if id != 0 {
		stamp = int64(s.segs[id].born)
	} else if s.queues[replicas].oldest != 0 || s.queues[shelter].oldest != 0 || s.queues[vault].oldest != 0 {
		stamp = onlySparedStamp
	}
	if s.oldest.Load() != stamp {
		s.oldest.Store(stamp)
	}
}

// closeAll gives back what an empty shard has: a writer that waits for memory
// looks for it only where there are segments.
func (s *shard) closeAll() {
	s.ghosts.drop(s.e)
	s.weighLasting()
	for q := range s.open {
		for _, id := range s.open[q] {
			if id != 0 && id != s.working && s.segs[id].count == 0 {
				s.freeSegment(id)
			}
		}
	}
}

// arenaOf returns the bytes that a shard has taken.
func (e *Engine) arenaOf(s *shard) int64 {
	return s.queuedBytes() + int64(s.pages+len(s.ghosts.blocks))<<e.arena.BlockShift
}

// minTime is before every deadline: nothing is expired then.
const minTime = -1 << 63
