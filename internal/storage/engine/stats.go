package engine

import (
	"math/bits"
	"runtime"
	"sync/atomic"
	"unsafe"

	"github.com/ringcache/ringcache/eviction"
)

// counters counts what happened in a shard since the start or ResetStats; the shard lock
// guards them.
type counters struct {
	hits, misses, sets, added int64
	returned, touches         int64
	removed                   [EventFlush]int64 // by cause
}

func (c *counters) addTo(r *Stats) {
	r.Hits += c.hits
	r.Misses += c.misses
	r.Sets += c.sets
	r.Returned += c.returned
	r.Added += c.added
	r.Expired += c.removed[EventExpire]
	r.Evicted += c.removed[EventEvict]
	r.Deleted += c.removed[EventDelete]
	r.Invalidated += c.removed[EventInvalidate]
}

// Stats describes the engine. Every shard's part is consistent in itself.
type Stats struct {
	Keys            int64 // entries, in all slots, expired ones that were not met yet included
	ServedKeys      int64 // of these, in slots whose serving bit is on
	ServedSlots     int
	Volatile        int64 // of Keys, those with a deadline
	ReplicaKeys     int64 // of Keys, those in replica slots
	ReplicaBytes    int64 // of Bytes, their charges
	ReplicaVolatile int64 // of Volatile, those in replica slots
	Bytes           int64 // charged to the entries: keys, values, deadlines, padding and Overhead
	MaxBytes        int64 // memory limit, 0 = none

	Hits, Misses int64 // Get and Txn.Get
	Sets         int64 // successful Set
	Added        int64 // AddToWindow that stored
	Expired      int64 // removed because their deadline had passed
	Evicted      int64 // removed to make room
	Returned     int64 // stored anew while the ghosts of s3fifo remembered their eviction
	Deleted      int64 // removed by Delete or a write with a passed deadline
	Invalidated  int64 // removed by Invalidate, DropSlot and Flush

	ArenaBytes int64 // what counts against MaxBytes: blocks taken, writes under way included
	IndexBytes int64 // of these, pages of the index
	GhostBytes int64 // of these, memory of evicted keys
	ChainBytes int64 // of these, blocks of large values
	LiveBytes  int64 // bytes of live records in segments
	DeadBytes  int64 // bytes of segments that no live record takes and no new one can yet
	FreeBytes  int64 // bytes of segments behind their records: open ones, and ends
	SlackBytes int64 // memory of blocks that are free, beside ArenaBytes: kept, or between others

	OutsideBytes int64 // of MaxBytes, what BookOutside took away
	WindowBytes  int64 // filters of import windows, beside MaxBytes
	FeedBytes    int64 // the logs of the followers, beside MaxBytes
	Policy       string
	SmallShare   int                   // per cent of a shard that new keys have under s3fifo; it adapts
	Classes      []eviction.ClassStats // nil without Options.Custom
	PolicyFaults int64                 // panics of Options.Custom
	Shards       int
}

// SlotStats counts what a slot holds.
type SlotStats struct {
	Keys  int64 // entries, expired ones that were not met yet included
	Bytes int64 // their charges
}

// SlotStats returns exact figures of slot.
func (e *Engine) SlotStats(slot uint16) SlotStats {
	s, st := e.hold(slot)
	defer s.unlock()
	return SlotStats{Keys: st.keys, Bytes: st.bytes}
}

// Stats returns the figures of the whole engine; it locks one shard after the
// other.
func (e *Engine) Stats() Stats {
	r := Stats{WindowBytes: e.WindowBytes(), Policy: e.Policy(), Shards: len(e.shards)}
	c := e.reads.sum()
	c.addTo(&r)
	for s := range e.eachShard {
		s.counters.addTo(&r)
		r.Keys += s.keys
		r.Volatile += s.vols
		r.IndexBytes += int64(s.pages) << e.arena.BlockShift
		r.GhostBytes += int64(len(s.ghosts.blocks)) << e.arena.BlockShift
		r.LiveBytes += s.live
		r.DeadBytes += s.dead
		s.refreshSums()
		s.sums.addTo(&r)
		r.FreeBytes += s.queuedBytes() - s.sums.chainBytes - s.live - s.dead
	}
	if routes := e.routes.Load(); routes != nil {
		for _, f := range routes.Followers {
			if f != nil {
				r.FeedBytes += f.Bytes()
			}
		}
	}
	r.ArenaBytes, r.OutsideBytes = e.used.Load(), e.outside.Load()
	r.SlackBytes = max(0, e.arena.Touched()-r.ArenaBytes)
	r.SmallShare, r.Classes = int(e.returns.SmallShare()), e.classStats()
	r.PolicyFaults, _ = e.PolicyPanics()
	if limit := e.limit.Load(); limit != unlimited {
		r.MaxBytes = limit
	}
	return r
}

// sums are totals over the slots and segments of a shard. They are kept until it changes.
type sums struct {
	bytes, chainBytes                      int64
	replicaKeys, replicaBytes, replicaVols int64
	servedKeys                             int64
	servedSlots                            int32
	valid                                  bool
}

func (s *shard) refreshSums() {
	if !s.sums.valid {
		s.sums = s.addUp()
	}
}

func (s *shard) addUp() sums {
	t := sums{valid: true}
	t.chainBytes = s.heldBytes()
	for i := range s.slots {
		st := &s.slots[i]
		t.bytes += st.bytes
		if st.replica {
			t.replicaKeys += st.keys
			t.replicaBytes += st.bytes
			t.replicaVols += int64(st.replicaVols)
		}
		if s.served(i) {
			t.servedKeys += st.keys
			t.servedSlots++
		}
	}
	return t
}

func (t *sums) addTo(r *Stats) {
	r.Bytes += t.bytes
	r.ChainBytes += t.chainBytes
	r.ReplicaKeys += t.replicaKeys
	r.ReplicaBytes += t.replicaBytes
	r.ReplicaVolatile += t.replicaVols
	r.ServedKeys += t.servedKeys
	r.ServedSlots += int(t.servedSlots)
}

// ResetStats sets all counters to 0; Keys and Bytes are no counters.
func (e *Engine) ResetStats() {
	e.reads.reset()
	for s := range e.eachShard {
		s.counters = counters{}
	}
	e.restartCurve()
	if t := e.promises.Load(); t != nil {
		for class := range t.accounts {
			t.accounts[class].own.evicted.Store(0)
		}
	}
	if t := e.classes; t != nil {
		for c := range t.use {
			t.use[c].evicted.Store(0)
		}
		t.custom.ResetPanics()
	}
}

// StaleShare estimates which part of the entries with a deadline has expired and is
// still stored, 0 to 1. Within a segment it takes deadlines to be spread evenly.
func (e *Engine) StaleShare() float64 {
	var stale, all float64
	now := e.now()
	for s := range e.eachShard {
		all += float64(s.vols)
		for j := 0; j < len(s.segs) && s.soonest < now; j++ {
			if g := &s.segs[j]; g.vols > 0 && g.soonest < now {
				stale += float64(g.vols) * min(1, float64(now-g.soonest)/(float64(g.latest-g.soonest)+1))
			}
		}
	}
	return stale / max(all, 1)
}

// Reads without a lock count what they found in stripes: one cache line per
// processor would be the least, several keep two goroutines from sharing one by
// chance.
const (
	stripesPerProcessor = 16
	maxStripes          = 1 << 10
	stackShift          = 11 // log2 of the smallest stack
)

// tallies are hits and misses; a sum over all stripes is exact.
type tallies struct {
	hits, misses atomic.Int64
	_            [cacheLine - 16]byte
}

type stripes struct {
	of    []tallies // a power of two
	shift uint8
}

func newStripes() stripes {
	n := min(maxStripes, 1<<bits.Len(uint(stripesPerProcessor*runtime.GOMAXPROCS(0)-1)))
	return stripes{make([]tallies, n), 64 - uint8(bits.TrailingZeros(uint(n)))}
}

// mine returns the stripe of the calling goroutine: which one it is depends on
// where its stack lies, and any would be right.
func (s *stripes) mine() *tallies {
	var here byte
	at := uint64(uintptr(unsafe.Pointer(&here)))
	return &s.of[at>>stackShift*0x9e3779b97f4a7c15>>s.shift]
}

// sum returns the totals.
func (s *stripes) sum() (c counters) {
	for i := range s.of {
		c.hits += s.of[i].hits.Load()
		c.misses += s.of[i].misses.Load()
	}
	return c
}

func (s *stripes) reset() {
	for i := range s.of {
		s.of[i].hits.Store(0)
		s.of[i].misses.Store(0)
	}
}

// EachSlotKeys calls fn for every slot of a bitmap that has entries, with their number. fn runs under a shard's lock.
func (e *Engine) EachSlotKeys(slots [Slots / 64]uint64, fn func(slot uint16, keys int64)) {
	for s := range e.eachShard {
		for j := 0; j < len(s.slots) && s.keys > 0; j++ {
			// The bit comes first, since reading the state of a slot misses the processor's cache.
			if slot := s.slotNumber(j); slots[slot/64]&(1<<(slot%64)) != 0 && s.slots[j].keys > 0 {
				fn(slot, s.slots[j].keys)
			}
		}
	}
}
