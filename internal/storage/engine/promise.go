package engine

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// A key class is a promise: within its quota, its keys are not evicted, not refused in a move, and keep their
// copies. This file says which records are promised. Beyond a quota, promise_bar.go chooses among them, and
// promise_vault.go keeps them out of the policy's way. promise_growth.go raises the quotas while a member is away.
//
// Only its key says what class a record has. Nothing of that is in a header, a segment or a warm file, so
// classes can change without moving a record, and any release can open the data.
//
// Each class has two accounts: one for the node's own entries, and one for copies. Otherwise a flood at
// another node would end the promise here.

const noClass = -1

// promises is one list of classes, with their use by all shards.
type promises struct {
	classes  []keyclass.Class
	patterns []classPattern // the narrowest first, and those of the stock class after the others
	initials [256]bool      // of the keys that may fit one
	digest   uint32         // of the patterns; the same on all nodes, and never 0
	accounts []classAccounts
	agedAt   int64 // the second up to which ageClasses has worked; only the sweeper uses it
}

type classPattern struct {
	keypattern.Pattern
	class int
}

type classAccounts struct{ own, copies account }

type account struct {
	bytes    atomic.Int64 // charges
	added    atomic.Int64 // bytes since the bar was set
	evicted  atomic.Int64 // keys
	bar      atomic.Pointer[recency]
	barEnds  atomic.Int64 // ms
	barQuota atomic.Int64 // for which the bar was set
	growth   growthFactor
}

// classBook is a shard's part of the accounts. It goes by slots, since those become copies and cease to be.
type classBook struct {
	*promises
	bytes []int64 // by the place of a slot, then by class
}

func (b *classBook) ofSlot(place int) []int64 {
	n := len(b.accounts)
	return b.bytes[place*n : (place+1)*n]
}

func (t *promises) account(class int, copies bool) *account {
	if copies {
		return &t.accounts[class].copies
	}
	return &t.accounts[class].own
}

// newPromises returns nil if there is nothing to promise.
func newPromises(classes []keyclass.Class) *promises {
	if len(classes) == 0 {
		return nil
	}

	t := &promises{classes: classes, accounts: make([]classAccounts, len(classes))}
	var yielding []classPattern
	for i, c := range classes {
		patterns := &t.patterns
		if c.Stock {
			patterns = &yielding
		}
		for _, p := range c.Patterns {
			*patterns = append(*patterns, classPattern{p, i})
		}
	}

	narrowest := func(a, b classPattern) int { return keypattern.Compare(a.Pattern, b.Pattern) }
	slices.SortFunc(t.patterns, narrowest)
	t.patterns = append(t.patterns, yielding...)

	for _, p := range t.patterns {
		t.digest += uint32(fingerprinter.sum([]byte(p.String())))
	}
	t.digest = max(t.digest, 1)

	for b := range t.initials {
		t.initials[b] = slices.ContainsFunc(t.patterns, func(p classPattern) bool { return p.Key == "" || p.Key[0] == byte(b) })
	}
	return t
}

// of returns the class of a key, or noClass.
func (t *promises) of(db DB, key []byte) int {
	if len(key) > 0 && !t.initials[key[0]] {
		return noClass
	}

	for i := range t.patterns {
		if p := &t.patterns[i]; keypattern.Fits(&p.Pattern, db, key) {
			return p.class
		}
	}
	return noClass
}

// InKeyClass reports whether a key is of a key class, as sessions and locks are.
func (e *Engine) InKeyClass(db DB, key []byte) bool {
	t := e.promises.Load()
	return t != nil && t.of(db, key) != noClass
}

// HasClass is InKeyClass for a name of package dbkey.
func (e *Engine) HasClass(name string) bool { return e.InKeyClass(dbkey.Split([]byte(name))) }

// keyClassOf needs a classBook.
func (s *shard) keyClassOf(r record) int { return s.book.of(s.e.dbOf(r), s.key(r)) }

// SetKeyClasses replaces the classes by a result of keyclass.ParseSetting. It reads all keys of a shard in one
// hold. Meanwhile the accounts are too low, which errs on the side of keeping.
func (e *Engine) SetKeyClasses(classes []keyclass.Class) {
	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	t := newPromises(classes)
	t.inheritGrowth(e.promises.Load())
	e.promises.Store(t)
	for s := range e.eachShard {
		if !e.closed.Load() {
			s.openBook(t)
		}
	}

	// Without a bar all keys of a class are promised. A node that handed them over before its next eviction
	// would have the others evict their own keys for all of them.
	s := &e.shards[0]
	s.mu.Lock()
	defer s.unlock()

	if e.Full() && !e.closed.Load() {
		s.fitBars(e.now())
	}
}

// openBook counts the shard's records anew, by classes that may be nil.
func (s *shard) openBook(t *promises) {
	s.clearBook()
	s.book = nil
	s.mergeQueue(vault)
	s.rankedBy = nil // the floors of segments depend on promises
	if t == nil {
		return
	}

	s.book = &classBook{t, make([]int64, len(s.slots)*len(t.accounts))}
	for id := range s.segs {
		s.eachRecord(&s.segs[id], 0, func(_ loc, r record) bool {
			s.bookRecord(r, s.chargeOf(r), false)
			return true
		})
	}
}

// clearBook takes all records of the shard out of the accounts.
func (s *shard) clearBook() {
	for place := 0; s.book != nil && place < len(s.slots); place++ {
		for class, bytes := range s.book.ofSlot(place) {
			s.bookBytes(s.slotNumber(place), class, -bytes)
		}
	}
}

// bookSwap follows an exchange of two databases, which changes the class of keys if a pattern names either.
func (s *shard) bookSwap(a, b DB) {
	affected := func(p classPattern) bool { return p.Includes(a) != p.Includes(b) }
	if s.book != nil && slices.ContainsFunc(s.book.patterns, affected) {
		s.openBook(s.book.promises)
	}
}

// chargeKey adds to the account of a record. It is inlined, so an engine without classes pays one comparison.
func (s *shard) chargeKey(r record, bytes int64, evicted bool) {
	if s.book != nil {
		s.bookRecord(r, bytes, evicted)
	}
}

func (s *shard) bookRecord(r record, bytes int64, evicted bool) {
	class := s.keyClassOf(r)
	if r.paged() {
		s.bindings[s.bindingOf(r)].class = int8(class)
	}
	if class == noClass {
		return
	}

	s.bookBytes(r.slot(), class, bytes)
	if evicted {
		s.book.account(class, s.slot(r.slot()).replica).evicted.Add(1)
	}
}

func (s *shard) bookBytes(slot uint16, class int, bytes int64) {
	if class == noClass || bytes == 0 {
		return
	}

	s.book.ofSlot(s.e.place(slot))[class] += bytes
	s.book.account(class, s.slot(slot).replica).add(bytes)
}

func (a *account) add(bytes int64) {
	a.bytes.Add(bytes)
	if bytes > 0 {
		a.added.Add(bytes)
	}
}

// rebook moves a slot to the accounts of copies, or back.
func (s *shard) rebook(slot uint16, copies bool) {
	if s.book == nil {
		return
	}

	for class, bytes := range s.book.ofSlot(s.e.place(slot)) {
		s.book.account(class, !copies).add(-bytes)
		s.book.account(class, copies).add(bytes)
	}
}

// quota returns how many bytes of an account are promised.
func (e *Engine) quota(t *promises, class int, copies bool) int64 {
	return e.grownQuota(t, class, copies, t.account(class, copies).growth.load())
}

// grownQuota returns the quota that a key class would have with a growth.
func (e *Engine) grownQuota(t *promises, class int, copies bool, growth float64) int64 {
	room := keyclass.Room{Memory: min(e.limit.Load(), e.arena.Reach()), ReplicaShare: e.replicaShare, Replicas: e.replicaCount}
	room.Unsharded = e.Sharding == ring.Unsharded
	if copies {
		room.Buffers = e.evictedForOutside()
	}

	// The stock class is the last one.
	for other := 0; t.classes[class].Stock && (other < class); other++ {
		room.Taken += min(t.account(other, copies).bytes.Load(), e.quota(t, other, copies))
	}

	// A lowered limit counts at once, since a volatile policy evicts before it lowers the ceiling.
	return room.QuotaWithin(min(e.ceiling.Load(), e.allowed()), t.classes, class, copies, growth)
}

// promisedBytes returns the charges of all promised copies, or of all other promised entries.
func (e *Engine) promisedBytes(copies bool) (bytes int64) {
	t := e.promises.Load()
	for class := 0; t != nil && class < len(t.accounts); class++ {
		bytes += min(t.account(class, copies).bytes.Load(), e.quota(t, class, copies))
	}

	return bytes
}

// promised reports whether a record has to stay.
func (s *shard) promised(r record) bool { return s.book != nil && s.withinQuota(r) }

func (s *shard) withinQuota(r record) bool {
	class := s.keyClassOf(r)
	if class == noClass {
		return false
	}

	isCopy := s.slot(r.slot()).replica
	a := s.book.account(class, isCopy)
	quota := s.e.quota(s.book.promises, class, isCopy)
	if quota == 0 {
		return false
	}

	bar := a.bar.Load()
	return a.bytes.Load() <= quota || bar == nil || s.recencyOf(r, s.e.now()).compare(*bar) >= 0
}

// promisesArrival reports whether an entry must be let in. Beyond the quota here, its sender's word counts:
// it may be more recent than those that fill the quota.
func (e *Engine) promisesArrival(a *Arrival) bool {
	t := e.promises.Load()
	if t == nil {
		return false
	}

	class := t.of(a.DB, a.Key)
	return class != noClass && (a.Heat.IsPromised() || t.accounts[class].own.bytes.Load() < e.quota(t, class, false))
}

// promisesCopy reports whether a copy would be promised once it is here. Its owner's mark is not enough: the
// class may not fit here, and then each round would bring the copies back that were just evicted.
func (s *shard) promisesCopy(db DB, key []byte, h Heat, now int64) bool {
	if s.book == nil || !h.IsPromised() {
		return false
	}

	class := s.book.of(db, key)
	if class == noClass {
		return false
	}

	a := s.book.account(class, true)
	quota := s.e.quota(s.book.promises, class, true)
	bar := a.bar.Load()
	if quota == 0 || bar == nil || a.bytes.Load() <= quota {
		return quota > 0
	}

	return h.Idle() < rank.MaxIdle && now/1000-int64(h.Idle()) > bar.second
}

// KeyClassStats are the figures of a key class.
type KeyClassStats struct {
	Name                       string
	Quota, Bytes               int64
	Evicted                    int64
	ReplicaQuota, ReplicaBytes int64

	// What the two quotas are while no member is away, and how far they can grow.
	UsualQuota, UsualReplicaQuota int64
	MostQuota, MostReplicaQuota   int64
}

// KeyClasses returns the figures of all key classes. It takes no lock.
func (e *Engine) KeyClasses() (all []KeyClassStats) {
	t := e.promises.Load()
	for class := 0; t != nil && class < len(t.classes); class++ {
		a := &t.accounts[class]
		all = append(all, KeyClassStats{
			Name: t.classes[class].Name, Quota: e.quota(t, class, false), Bytes: a.own.bytes.Load(), Evicted: a.own.evicted.Load(),
			ReplicaQuota: e.quota(t, class, true), ReplicaBytes: a.copies.bytes.Load(),
			UsualQuota: e.grownQuota(t, class, false, 1), UsualReplicaQuota: e.grownQuota(t, class, true, 1),
			MostQuota: e.grownQuota(t, class, false, math.Inf(1)), MostReplicaQuota: e.grownQuota(t, class, true, math.Inf(1)),
		})
	}

	return all
}
