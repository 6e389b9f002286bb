package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	// forceFrom and forceAll are after how many segments of one eviction that
	// gave nothing back the frequency of a record counts less, and no more: so
	// the time of one write is bounded whatever is hot.
	forceFrom = 8
	forceAll  = 16
	// promoteFrom is how many reads a record of the small queue needs to stay.
	promoteFrom = 1
)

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
	classed    bool // classes count
	custom     bool // the embedding program's
	lastResort bool // it evicts lasting records like others (lasting.go), and copies within their share
	// keepsReplaced: it gives up rather than evict the record that the running write replaces.
	keepsReplaced bool
	// cost orders what shards would give up next, the lowest first; nil if the
	// age of their segments does.
	cost func(s *shard) (int64, bool)
	// victim returns the segment of s to empty next, 0 if there is none.
	victim func(s *shard) uint32
	// turn takes the place of victim in a volatile policy: the segment with the lowest goes first.
	turn func(s *shard, g *segment) int64
	// verdict says whether a record read freq times since it was last asked
	// about stays, and with which count. round is how many segments this
	// eviction has emptied without gain.
	verdict func(freq, from, round int) (left int, stay bool)
	// spares takes the place of verdict while an arrival displaces: a record for which it
	// returns true stays with its count.
	spares func(r record) bool
}

var policies = []policy{
	{name: "s3fifo", evicts: true, probes: true, victim: bySmallShare, verdict: twoQueues},
	{name: "lru", alias: "allkeys-lru", evicts: true, victim: oldestSegment, verdict: secondChance},
	{name: "lfu", alias: "allkeys-lfu", evicts: true, victim: oldestSegment, verdict: countDown},
	{name: "ttl", evicts: true, deadlines: true, byDeadline: true, cost: soonest, victim: soonestSegment, verdict: noChance},
	{name: "priority", evicts: true, probes: true, classed: true, victim: byPriority, verdict: twoQueues},
	{name: "noeviction", victim: func(*shard) uint32 { return 0 }, verdict: func(freq, _, _ int) (int, bool) {
		return freq, true
	}},
	byDeadline(volatilePolicy("volatile-ttl", bySoonest, noChance)),
	volatilePolicy("volatile-lru", byAge, secondChance),
	volatilePolicy("volatile-lfu", byAge, countDown),
	volatilePolicy("volatile-random", byChance, noChance),
	{name: "allkeys-random", evicts: true, victim: randomSegment, verdict: noChance},
	{name: PolicyCustom, evicts: true, custom: true, cost: leastScore, victim: byScore},
}

func byDeadline(p policy) policy {
	p.byDeadline = true
	return p
}

// PolicyCustom is the name of the policy that is Options.Custom.
const PolicyCustom = "custom"

// secondChance is the verdict that approximates LRU, and countDown that for LFU.
func secondChance(freq, _, round int) (int, bool) { return 0, freq > bar(round) }
func countDown(freq, _, round int) (int, bool)    { return freq - 1, freq > bar(round) }

// noChance is the verdict of policies for which reads do not count.
func noChance(int, int, int) (int, bool) { return 0, false }

// twoQueues is S3-FIFO's verdict.
func twoQueues(freq, from, round int) (int, bool) {
	if from == small || from == shelter {
		return 0, freq >= promoteFrom && round < forceAll
	}
	return freq - 1, freq > bar(round)
}

// bar is the frequency that is not enough to stay.
func bar(round int) int {
	switch {
	case round < forceFrom:
		return 0
	case round < forceAll:
		return maxFreq - 1
	}
	return maxFreq
}

// bySmallShare takes from the small queue while it has more than its share.
func bySmallShare(s *shard) uint32 {
	if s.queues[main].oldest == 0 || s.smallExceeds() {
		return cmp.Or(s.oldestSmall(), s.queues[shelter].oldest)
	}
	return s.queues[main].oldest
}

// smallExceeds reports whether the small queue and the shelter together have more than the share of
// the small queue, and half of that share can be evicted.
func (s *shard) smallExceeds() bool {
	both := s.queues[small].bytes + s.queues[shelter].bytes
	bytes := both
	if s.queues[shelter].bytes != 0 {
		bytes = min(both, 2*(s.queues[small].bytes+s.shelterExcess()))
	}
	return bytes*100 > (both+s.queues[main].bytes)*s.e.smallShare()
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
		if g := &s.segs[id]; g.count > 0 && g.queue != replicas && s.open[g.queue][g.lane] != id {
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
		if g.blocks > 0 && g.queue != replicas && g.vols == g.count && s.rankOf(g, g.latest) < at && !s.holdsOnlyReplaced(uint32(id)) {
			best, at = uint32(id), s.rankOf(g, g.latest)
		}
	}
	if best == 0 {
		return oldestSegment(s)
	}
	return best
}

// soonest is when the deadlines of the segment to leave next have passed.
func soonest(s *shard) (int64, bool) {
	id := soonestSegment(s)
	if id == 0 {
		return 0, false
	}
	g := &s.segs[id]
	if g.vols == g.count {
		return s.rankOf(g, g.latest), true
	}
	return maxTime/2 + int64(g.born), true
}

// queueOf returns the queue of a new key.
func (s *shard) queueOf(p *policy, h uint64) int {
	switch {
	case !p.probes:
		return main
	case s.takeGhost(h):
		s.returned++
		return main
	case s.ghosts.sets == 0 && s.smallExceeds():
		return main // nothing was evicted yet: the queues fill in their proportion
	}
	return small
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
func (e *Engine) Policy() string { return e.policy.Load().name }

// Evicts reports whether the policy evicts any key.
func (e *Engine) Evicts() bool { return e.policy.Load().evicts }

// SetPolicy changes the eviction policy; entries, their order and their counts
// stay.
func (e *Engine) SetPolicy(name string) error {
	p := policyNamed(name)
	if p == nil || p.custom && (e.classes == nil || e.classes.custom == nil) {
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

// ghosts remembers keys that were recently evicted from the small queue, as 16-bit
// fingerprints in small FIFO sets. It takes blocks of the arena from the first eviction on. It
// remembers about as many keys as the shard holds; with many more, a repeated scan would look
// popular. A false positive (1 in 2000) costs one place in the main queue.
type ghosts struct {
	blocks []uint32 // a power of two
	sets   uint32   // in use, a power of two, from the first block on
	ways   uint32   // fingerprints of each that are in use
}

const (
	ghostSet   = 64
	ghostPrint = 2
	ghostWays  = ghostSet / ghostPrint
)

func ghostPrintOf(h uint64) uint16 { return max(1, uint16(h>>8)) }

// ghostSetAt returns set i.
func (s *shard) ghostSetAt(i uint32) []byte {
	a := &s.e.arena
	perBlock := uint32(a.BlockBytes / ghostSet)
	at := i % perBlock * ghostSet
	return a.BlockBytesAt(s.ghosts.blocks[i/perBlock], 1)[at : at+ghostSet : at+ghostSet]
}

// ghostSet returns the part of a key's set that is in use. It is chosen by bits
// of the hash that neither the print nor the tag uses.
func (s *shard) ghostSet(h uint64) []byte {
	g := &s.ghosts
	return s.ghostSetAt(uint32(h>>24) & (g.sets - 1))[:g.ways*ghostPrint]
}

func (s *shard) addGhost(h uint64) {
	if len(s.ghosts.blocks) == 0 {
		return
	}
	set := s.ghostSet(h)
	copy(set[ghostPrint:], set)
	binary.LittleEndian.PutUint16(set, ghostPrintOf(h))
}

// takeGhost says whether h is remembered, and forgets it.
func (s *shard) takeGhost(h uint64) bool {
	rest := s.ghostOf(h)
	if rest != nil {
		clear(rest[copy(rest, rest[ghostPrint:]):])
	}
	return rest != nil
}

// ghostOf returns the set of h from its print on, or nil if it is not remembered.
func (s *shard) ghostOf(h uint64) []byte {
	if len(s.ghosts.blocks) == 0 {
		return nil
	}
	set := s.ghostSet(h)
	var fp [ghostPrint]byte
	binary.LittleEndian.PutUint16(fp[:], ghostPrintOf(h))
	for at := 0; ; {
		i := bytes.Index(set[at:], fp[:])
		if i < 0 {
			return nil
		}
		i += at
		if i%ghostPrint == 0 {
			return set[i:]
		}
		at = i + 1
	}
}

// fitGhosts makes the table remember an eighth more keys than the shard holds.
// Sets double while they are too few, if the limit has room for their blocks: a
// copy of a set answers like the original.
func (s *shard) fitGhosts() {
	g, a := &s.ghosts, &s.e.arena
	keys := s.keys
	if keys == 0 {
		return // an empty shard has no memory
	}
	aim := max(1, uint32(keys+keys/8))
	perBlock := uint32(a.BlockBytes / ghostSet)
	for aim > g.sets*ghostWays {
		if g.sets == uint32(len(g.blocks))*perBlock && !s.moreGhosts() {
			break
		}
		for i := range g.sets {
			copy(s.ghostSetAt(g.sets+i), s.ghostSetAt(i))
		}
		g.sets = max(1, g.sets*2)
	}
	for g.sets > 1 && aim < g.sets*ghostWays/4 {
		g.sets /= 2
	}
	if g.sets > 0 {
		g.ways = max(1, min(ghostWays, aim/g.sets))
	}
}

// moreGhosts doubles the blocks.
func (s *shard) moreGhosts() bool {
	g, a := &s.ghosts, &s.e.arena
	n := max(1, len(g.blocks))
	if !s.e.tryReserve(int64(n * a.BlockBytes)) {
		return false
	}
	for range n {
		block, _ := a.TakeRun(1, a.BlockBytes)
		clear(a.BlockBytesAt(block, 1))
		g.blocks = append(g.blocks, block)
	}
	return true
}

func (s *shard) dropGhosts() {
	for _, b := range s.ghosts.blocks {
		s.e.free(b, 1)
	}
	s.ghosts = ghosts{}
}
