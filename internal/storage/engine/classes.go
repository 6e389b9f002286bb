package engine

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/custom"
)

// maxPrefix bounds the prefix of a class, in bytes.
const maxPrefix = 256

// classTable is the configuration of classes, and their use by all shards.
type classTable struct {
	list   []eviction.Class // never changed; 0 is that of all other keys
	custom *custom.Policy   // gives the classes instead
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
	if o.Custom != nil {
		return &classTable{list: make([]eviction.Class, eviction.MaxClasses), custom: custom.Guard(o.Custom)}
	}
	if len(o.Classes) == 0 {
		return nil
	}
	t := &classTable{list: make([]eviction.Class, 1, eviction.MaxClasses)}
	for _, c := range o.Classes {
		if c.Prefix == "" {
			t.list[0] = c
		} else {
			t.list = append(t.list, c)
		}
	}
	return t
}

func checkClasses(list []eviction.Class) error {
	var faults []error
	seen := map[string]bool{}
	others := 1
	for _, c := range list {
		switch {
		case seen[c.Prefix]:
			faults = append(faults, fmt.Errorf("class %q is given twice", c.Prefix))
		case len(c.Prefix) > maxPrefix:
			faults = append(faults, fmt.Errorf("the prefix of class %.16q... has %d bytes, limit %d", c.Prefix, len(c.Prefix), maxPrefix))
		case c.Rank < -eviction.MaxRank || c.Rank > eviction.MaxRank:
			faults = append(faults, fmt.Errorf("class %q has rank %d, must be %d to %d", c.Prefix, c.Rank, -eviction.MaxRank, eviction.MaxRank))
		case c.Quota < 0:
			faults = append(faults, fmt.Errorf("class %q has a quota of %d, must not be negative", c.Prefix, c.Quota))
		}
		seen[c.Prefix] = true
		if c.Prefix == "" {
			others = 0
		}
	}
	if n := len(list) + others; n > eviction.MaxClasses {
		faults = append(faults, fmt.Errorf("%d classes, that of all other keys included, limit %d", n, eviction.MaxClasses))
	}
	return errors.Join(faults...)
}

// of returns the class of a key by its longest prefix.
func (t *classTable) of(key []byte) int {
	best, length := 0, 0
	for i := 1; i < len(t.list); i++ {
		if p := t.list[i].Prefix; len(p) > length && len(key) >= len(p) && string(key[:len(p)]) == p {
			best, length = i, len(p)
		}
	}
	return best
}

// identity tells tables apart that put keys into different classes. What a
// custom policy does cannot be seen from here.
func (t *classTable) identity() uint64 {
	switch {
	case t == nil:
		return 0
	case t.custom != nil:
		return 1
	}
	h := newHasher(1)
	id := uint64(2)
	for _, c := range t.list {
		id = id*0x9e3779b97f4a7c15 + h.sum([]byte(c.Prefix))
	}
	return id
}

// level orders classes: that with the lowest gives memory first.
func (t *classTable) level(c int) int {
	k := &t.list[c]
	if k.Quota == 0 || t.use[c].bytes.Load() <= k.Quota {
		return k.Rank + 2*eviction.MaxRank + 1
	}
	return k.Rank
}

// lowest returns the class among those of a mask that gives memory first.
func (t *classTable) lowest(mask uint32) (class, level int) {
	level = math.MaxInt
	for c := range t.list {
		if mask&(1<<c) == 0 {
			continue
		}
		if l := t.level(c); l < level {
			class, level = c, l
		}
	}
	return class, level
}

func classOfLane(lane uint8) int { return int(lane) / buckets }

// classAt returns the class of a record.
func (s *shard) classAt(l loc) int { return classOfLane(s.segs[s.segOf(l)].lane) }

// reclasses says whether a write of a key may change its class.
func (e *Engine) reclasses() bool { return e.classes != nil && e.classes.custom != nil }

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
	switch t := s.e.classes; {
	case t == nil:
		return 0
	case t.custom != nil:
		return s.classify(w, s.e.timed(w.now))
	default:
		return t.of(w.key)
	}
}

// byPriority takes from the class that gives memory first, by the share of the
// small queue in it.
func byPriority(s *shard) uint32 {
	t := s.e.classes
	if t == nil {
		return bySmallShare(s)
	}
	for mask := s.present.Load(); mask != 0; {
		class, _ := t.lowest(mask)
		if id := s.victimOf(class); id != 0 {
			return id
		}
		mask &^= 1 << class // it has only the record that is being replaced
	}
	return oldestSegment(s)
}

func (s *shard) victimOf(class int) uint32 {
	var bytes [queues]int64
	var oldest [queues]uint32
	for id := range s.segs {
		g := &s.segs[id]
		if g.blocks == 0 || g.queue >= policyQueues || classOfLane(g.lane) != class || s.holdsOnlyReplaced(uint32(id)) {
			continue
		}
		bytes[g.queue] += s.heldBy(g)
		if o := oldest[g.queue]; o == 0 || g.born < s.segs[o].born {
			oldest[g.queue] = uint32(id)
		}
	}
	if oldest[main] == 0 || oldest[small] != 0 && bytes[small]*100 > (bytes[small]+bytes[main])*s.e.returns.SmallShare() {
		return oldest[small]
	}
	return oldest[main]
}

// lowestShard returns, from shard number first on, the one whose next class is
// the lowest and below bar.
func (e *Engine) lowestShard(t *classTable, first, bar int) (best *shard) {
	for i := range e.shards {
		o := &e.shards[(first+i)&int(e.mask)]
		if _, l := t.lowest(o.present.Load()); l < bar {
			best, bar = o, l
		}
	}
	return best
}

// classStats returns the figures of all classes.
func (e *Engine) classStats() []eviction.ClassStats {
	t := e.classes
	if t == nil {
		return nil
	}
	r := make([]eviction.ClassStats, len(t.list))
	for c := range r {
		r[c] = eviction.ClassStats{Class: t.list[c], Bytes: t.use[c].bytes.Load(), Evicted: t.use[c].evicted.Load()}
	}
	return r
}
