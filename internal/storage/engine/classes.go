package engine

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/custom"
)

// classTable is a custom policy, and the use of its classes by all shards.
type classTable struct {
	custom *custom.Policy
	use    [eviction.MaxClasses]classUse

	allowance custom.Allowance // see custom_loan.go
}

type classUse struct {
	bytes   atomic.Int64
	evicted atomic.Int64
	guests  [guestKinds]atomic.Int64 // of bytes: custom_usage.go
	_       [24]byte                 // classes are written all the time: each on its cache line
}

func newClasses(o *Options) *classTable {
	if o.Custom == nil {
		return nil
	}

	return &classTable{custom: custom.Guard(o.Custom)}
}

// identity is what a warm file says of its classes: 0 for none, and 1 for those of any custom policy. Files of
// releases up to 0.3.0 may have another number, a hash of the prefixes of the setting classes. The entries of a file
// with another identity than the engine's all begin in class 0.
func (t *classTable) identity() uint64 {
	if t == nil {
		return 0
	}

	return 1
}

func classOfLane(lane uint8) int { return int(lane) / buckets }

// classAt returns the class of a record.
func (s *shard) classAt(l loc) int { return classOfLane(s.segs[s.segOf(l)].lane) }

// reclasses says whether a write of a key may change its class.
func (e *Engine) reclasses() bool { return e.classes != nil }

// charge counts bytes of a class in a slot.
func (s *shard) charge(slot uint16, class int, bytes int64) {
	if s.e.classes != nil {
		s.chargeClass(s.slot(slot).guests, class, bytes)
	}
}

func (s *shard) chargeClass(kind guestKind, class int, bytes int64) {
	s.classBytes[class] += bytes
	s.e.classes.use[class].bytes.Add(bytes)
	s.chargeGuests(kind, class, bytes)
}

// discharge counts a record that leaves its class.
func (s *shard) discharge(slot uint16, l loc, bytes int64, evicted bool) {
	if t := s.e.classes; t != nil {
		c := s.classAt(l)
		s.charge(slot, c, -bytes)
		if evicted {
			t.use[c].evicted.Add(1)
		}
	}
}

// classOfWrite returns the class of what is being written.
func (s *shard) classOfWrite(w *write) int {
	if s.e.classes == nil {
		return 0
	}

	return s.classify(w, s.e.timed(w.now))
}

// classStats returns the figures of all classes.
func (e *Engine) classStats() []eviction.ClassStats {
	t := e.classes
	if t == nil {
		return nil
	}
	r := make([]eviction.ClassStats, len(t.use))
	for c := range r {
		r[c] = eviction.ClassStats{Bytes: t.use[c].bytes.Load(), Evicted: t.use[c].evicted.Load()}
	}
	return r
}
