package engine

import (
	"cmp"
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// staleTurnovers is after how many turnovers of the memory a segment of the main queue is judged, even if
// nothing presses into that queue.
const staleTurnovers = 10

// policy decides what leaves when the memory limit is reached. It is asked per
// segment and per record of a segment that is being emptied, never on a read:
// a read only counts in the record's own header.
type policy struct {
	name     string
	alias    string // what Redis calls it, if that differs
	evicts   bool   // any key, so there is always room in the end
	volatile bool   // it evicts keys with a deadline only: volatile.go
	probes   bool   // new keys go through the small queue
	// deadlines: segments are divided by remaining time in shards of any size.
	deadlines  bool
	byDeadline bool // it evicts what expires next, except for leases: spare.go
	custom     bool // the embedding program's
	// cost orders what shards would give up next, the lowest first; nil if the
	// age of their segments does. A shard with nothing to give costs maxTime.
	cost func(s *shard) int64
	// victim returns the segment of s to empty next, 0 if there is none.
	victim func(s *shard) uint32
	// verdict is asked about each of its records. A policy that probes asks Engine.returns instead.
	verdict rank.Verdict
}

var policies = []policy{
	{name: "s3fifo", evicts: true, probes: true, victim: bySmallShare},
	{name: "lru", alias: "allkeys-lru", evicts: true, victim: oldestSegment, verdict: rank.SecondChance},
	{name: "lfu", alias: "allkeys-lfu", evicts: true, victim: oldestSegment, verdict: rank.CountDown},
	{name: "ttl", evicts: true, deadlines: true, byDeadline: true, cost: soonest, victim: soonestSegment, verdict: rank.NoChance},
	{name: "noeviction", victim: func(*shard) uint32 { return 0 }, verdict: rank.NoChance},
	byDeadline(volatilePolicy("volatile-ttl", bySoonest, rank.NoChance)),
	volatilePolicy("volatile-lru", byAge, rank.SecondChance),
	volatilePolicy("volatile-lfu", byAge, rank.CountDown),
	volatilePolicy("volatile-random", byChance, rank.NoChance),
	{name: "allkeys-random", evicts: true, victim: randomSegment, verdict: rank.NoChance},
	{name: PolicyCustom, evicts: true, custom: true, cost: leastScore, victim: byScore},
}

func byDeadline(p policy) policy {
	p.byDeadline = true
	return p
}

// PolicyCustom is the name of the policy that is Options.Custom.
const PolicyCustom = "custom"

// bySmallShare takes from the small queue while it has more than its share, unless the main queue is stale.
func bySmallShare(s *shard) uint32 {
	veteran := s.queues[main].oldest
	if veteran != 0 && !s.smallExceeds() {
		return veteran
	}

	novice := cmp.Or(s.oldestSmall(), s.queues[shelter].oldest)
	if veteran != 0 && s.isStale(&s.segs[veteran]) {
		return s.olderOf(veteran, novice)
	}

	return novice
}

func (s *shard) isStale(g *segment) bool {
	return s.e.births.Load()-g.born > uint64(staleTurnovers*s.full)<<s.e.bits
}

// smallExceeds reports whether the small queue and the shelter together have more than the share of
// the small queue, and half of that share can be evicted.
func (s *shard) smallExceeds() bool {
	both := s.queues[small].bytes + s.queues[shelter].bytes
	bytes := both
	if s.queues[shelter].bytes != 0 {
		bytes = min(both, 2*(s.queues[small].bytes+s.shelterExcess()))
	}

	// If spared records counted, the small queue could be entitled to all that they leave. Each write would
	// then search the main queue in vain.
	veterans := s.queues[main].bytes
	if s.lastingKeys > 0 && s.e.sparesLasting(s.e.policy.Load()) {
		veterans = max(0, veterans-s.lastingBytes-s.lastingOverhead)
	}

	return bytes*100 > (both+veterans)*s.e.returns.SmallShare()
}

func oldestSegment(s *shard) uint32 {
	return s.olderOf(s.olderOf(s.queues[small].oldest, s.queues[main].oldest), s.queues[shelter].oldest)
}

// olderOf returns the older of two segments, either of which may be 0.
func (s *shard) olderOf(a, b uint32) uint32 {
	if a == 0 || b != 0 && s.segs[b].born < s.segs[a].born {
		return b
	}
	return a
}

// randomSegment leaves the segments alone that are being filled, which would give back little.
func randomSegment(s *shard) uint32 {
	for i, first := 0, s.rand.below(max(len(s.segs), 1)); i < len(s.segs); i++ {
		id := uint32((first + i) % len(s.segs))
		if g := &s.segs[id]; g.count > 0 && g.queue < policyQueues && s.open[g.queue][g.lane] != id {
			return id
		}
	}
	return oldestSegment(s)
}

// soonestSegment returns the segment whose deadlines pass first; those with
// records that never expire come last, in the order of their age.
func soonestSegment(s *shard) uint32 {
	best, at := uint32(0), int64(maxTime)
	for id := range s.segs {
		g := &s.segs[id]
		if g.blocks > 0 && g.queue < policyQueues && g.vols == g.count && s.rankOf(g, g.latest) < at && !s.holdsOnlyReplaced(uint32(id)) {
			best, at = uint32(id), s.rankOf(g, g.latest)
		}
	}
	if best == 0 {
		return oldestSegment(s)
	}
	return best
}

// soonest is when the deadlines of the segment to leave next have passed.
func soonest(s *shard) int64 {
	id := soonestSegment(s)
	if id == 0 {
		return maxTime
	}
	g := &s.segs[id]
	if g.vols == g.count {
		return s.rankOf(g, g.latest)
	}
	return maxTime/2 + int64(g.born)
}

// queueOf returns the queue of a new key.
func (s *shard) queueOf(w *write) int {
	if !s.e.policy.Load().probes {
		if s.ghosts.sets > 0 && s.ghosts.take(&s.e.arena, w.h) {
			s.returned++
		}
		return main
	}

	if s.ghosts.take(&s.e.arena, w.h) {
		if s.e.returns.Samples(w.h) {
			s.e.returns.Remembered(len(w.key) + len(w.value) + Overhead)
		}
		s.returned++
		return main
	}
	if s.onDemand && s.smallExceeds() {
		return main
	}

	return small
}

// fitPolicy is called whenever a segment is begun or evicted.
func (s *shard) fitPolicy() {
	e := s.e
	s.weighLasting()
	if s.keys == 0 || e.limit.Load() == unlimited || !e.policy.Load().probes {
		return
	}

	e.returns.Fit(e.ceiling.Load() / (e.arenaOf(s)/s.keys + 1))
	s.surveyFamilies()

	// Keys that somebody has asked for may take the empty main queue, so that a loop over more than the memory
	// hits in its second round. Those of a bulk load stay in the small queue, and go before any newer key.
	s.onDemand = s.ghosts.sets == 0 && s.misses+e.reads.sum().misses>>e.bits > s.keys/2
}

// Policies returns the names that Options.Policy and SetPolicy take. Where
// Options.Custom is given, they take PolicyCustom too. They also take the names of OwnPolicyName.
func Policies() []string {
	var names []string
	for i := range policies {
		if !policies[i].custom {
			names = append(names, policies[i].name)
		}
	}
	return names
}

func policyNamed(name string) *policy {
	for i := range policies {
		if policies[i].name == name || name != "" && policies[i].alias == name {
			return &policies[i]
		}
	}
	return nil
}

// OwnPolicyName returns the name in Policies for one that Redis uses. Any other is returned as it is.
func OwnPolicyName(name string) string {
	if p := policyNamed(name); p != nil {
		return p.name
	}
	return name
}

// Policy returns the name of the eviction policy.
func (e *Engine) Policy() string {
	p := e.policy.Load()
	if p.custom {
		return e.customName
	}

	return p.name
}

// CustomPolicy returns the name of Options.Custom, whether or not it is in force; "" if there is none.
func (e *Engine) CustomPolicy() string {
	if e.classes == nil {
		return ""
	}

	return e.customName
}

// PolicyPanics returns how often Options.Custom has panicked, and the first time or nil. It takes no lock.
func (e *Engine) PolicyPanics() (count int64, first *PolicyPanic) {
	if e.CustomPolicy() == "" {
		return 0, nil
	}

	return e.classes.custom.Panics()
}

// Evicts reports whether the policy evicts any key.
func (e *Engine) Evicts() bool { return e.policy.Load().evicts }

// SetPolicy changes the eviction policy; entries, their order and their counts
// stay.
func (e *Engine) SetPolicy(name string) error {
	p := policyNamed(name)
	if name == e.customName {
		p = policyNamed(PolicyCustom)
	}
	if p == nil || (p.custom && e.CustomPolicy() == "") {
		return fmt.Errorf("engine: policy is %q, must be one of %q: %w", name, Policies(), errs.ErrConfig)
	}
	e.limitMu.Lock()
	defer e.limitMu.Unlock()
	if used := e.used.Load(); p.evicts && used > e.ceiling.Load() {
		// What noeviction let stand leaves in steps, not in the first writer's hold.
		// The arena must have the chunks for it first: they may be trimmed since.
		e.arena.Bound(used)
		e.ceiling.Store(used)
	}
	e.policy.Store(p)
	e.enforceLimit(p)
	return nil
}
