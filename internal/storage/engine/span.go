package engine

import (
	"math/bits"
	"runtime"
)

// Span is a set of shards that are held together, for a node that serves all slots and runs
// commands over any keys. Its Txn turns to the slot of each key that it is given.
//
// All shards are locked before the first access and until the last, so optimistic readers see the
// hold as one step too. They are locked in ascending order, so spans cannot deadlock. A Span
// belongs to one goroutine, and is empty again after Unlock or a failed Lock.
type Span struct {
	e      *Engine
	slotOf func(key []byte) uint16
	set    []uint64 // a bit for each shard
	held   []*shard
	key    []byte // a copy for slotOf, lest all keys escape to the heap
	txn    Txn

	known []knownKey // see AddKnown
	next  int        // the one of them that is expected next
}

// knownKey is a key whose slot need not be computed again.
type knownKey struct {
	key  []byte
	slot uint16
}

// maxKnown bounds what an idle Span keeps allocated.
const maxKnown = 256

// NewSpan returns an empty span for keys whose slots slotOf tells.
func (e *Engine) NewSpan(slotOf func(key []byte) uint16) *Span {
	return &Span{e: e, slotOf: slotOf, set: make([]uint64, (len(e.shards)+63)/64)}
}

func (p *Span) add(shard int)      { p.set[shard/64] |= 1 << (shard % 64) }
func (p *Span) has(shard int) bool { return p != nil && p.set[shard/64]&(1<<(shard%64)) != 0 }

// Add includes a key.
func (p *Span) Add(key []byte) { p.add(p.e.ShardOf(p.slotOf(key))) }

// AddKnown is Add for a key whose slot is at hand. A hold that uses such keys in the same order does
// not compute their slots again. The key must not change until Unlock.
func (p *Span) AddKnown(key []byte, slot uint16) {
	p.add(p.e.ShardOf(slot))
	if len(p.known) < maxKnown {
		p.known = append(p.known, knownKey{key, slot})
	}
}

// AddWatched includes the keys of a watch.
func (p *Span) AddWatched(w *Watch) {
	for _, k := range w.keys {
		p.add(p.e.ShardOf(k.slot))
	}
}

// AddAll includes every key.
func (p *Span) AddAll() {
	for i := range p.e.shards {
		p.add(i)
	}
}

// Lock holds the shards, of which there must be one at least. It asks mayBlock before it waits
// for one, and reports busy if it may not. Unless all their slots are served, it fails as
// Engine.Lock does.
func (p *Span) Lock(mayBlock func() bool) (tx *Txn, busy bool, err error) {
	return p.lock(mayBlock, true)
}

// LockAll holds every shard, whichever slots are served. The caller uses only keys of those that are.
func (p *Span) LockAll() (*Txn, error) {
	p.AddAll()
	tx, _, err := p.lock(func() bool { return true }, false)
	return tx, err
}

func (p *Span) lock(mayBlock func() bool, allServed bool) (tx *Txn, busy bool, err error) {
	for i, word := range p.set {
		for ; word != 0; word &= word - 1 {
			s := &p.e.shards[i*64+bits.TrailingZeros64(word)]
			if !s.mu.TryLock() {
				if !mayBlock() {
					p.release()
					return nil, true, nil
				}
				p.waitFor(s)
			}
			p.held = append(p.held, s)
			if allServed && s.serving < len(s.slots) || p.e.closed.Load() {
				p.release()
				return nil, false, p.e.refusal()
			}
		}
	}
	p.txn = Txn{span: p, now: unread, tag: p.e.swaps.Load().tagOf(0), held: true, special: true}
	p.enter(p.held[0].slotNumber(0))
	return &p.txn, false, nil
}

// waitFor locks a shard that somebody holds. That may be a writer who waits for memory which lies
// in the shards that are held here, so others may evict from them meanwhile.
func (p *Span) waitFor(next *shard) {
	for _, s := range p.held {
		s.lendable.Store(true)
	}
	next.mu.Lock()
	for _, s := range p.held {
		for !s.lendable.CompareAndSwap(true, false) {
			runtime.Gosched()
		}
	}
}

// release ends the holds.
func (p *Span) release() {
	for _, s := range p.held {
		if s.span != nil {
			s.span, s.txn.special = nil, true
			s.txn.Unlock()
		} else {
			s.unlock()
		}
	}
	clear(p.known)
	p.known = p.known[:0]
	p.next = 0
	clear(p.set)
	p.held = p.held[:0]
}

// enter points the Txn at a slot. Memory that it has claimed goes with it.
func (p *Span) enter(slot uint16) {
	t := &p.txn
	s, st := p.e.at(slot)
	if !p.has(s.id) {
		panic("engine: a key outside of the span")
	}
	if t.s != nil && t.s != s {
		s.claimed, t.s.claimed = t.s.claimed, 0
	}
	t.s, t.st, t.slot = s, st, slot
	s.span, s.txn.held, s.txn.author = p, true, t.author
}

// holder returns the Txn through which a shard is being changed.
func (s *shard) holder() *Txn {
	if s.span != nil {
		return &s.span.txn
	}
	return &s.txn
}

func (p *Span) enterKey(key []byte) {
	if p.next < len(p.known) && string(p.known[p.next].key) == string(key) {
		p.enter(p.known[p.next].slot)
		p.next++
		return
	}

	p.key = append(p.key[:0], key...)
	p.enter(p.slotOf(p.key))
}

// turn begins every method of Txn that takes a key.
func (t *Txn) turn(key []byte) {
	if t.span != nil {
		t.span.enterKey(key)
	}
}

// Whole reports whether t is a span of all shards. t may be nil.
func (t *Txn) Whole() bool {
	return t != nil && t.span != nil && len(t.span.held) == len(t.s.e.shards)
}

// Spans reports whether t is a span. t may be nil.
func (t *Txn) Spans() bool { return t != nil && t.span != nil }

// Reaches reports whether t, which is a span, holds the shard of a slot.
func (t *Txn) Reaches(slot uint16) bool { return t.span.has(t.s.e.ShardOf(slot)) }

// borrow runs work, which evicts from another shard or looks at it, if that needs no waiting: the
// lock is free, or the caller's own span holds it, or a span that waits. s is held.
func (s *shard) borrow(o *shard, work func()) bool {
	switch {
	case s.span.has(o.id):
		work()
	case o.mu.TryLock():
		work()
		o.unlock()
	case o.lendable.CompareAndSwap(true, false):
		work()
		o.lendable.Store(true)
	default:
		return false
	}
	return true
}

// Keyspace is the operations on all keys of a database. They lock shard by shard, unless the caller holds all.
type Keyspace struct {
	e    *Engine
	held bool
	db   DB
}

// Keyspace returns those operations for database 0, and a caller whose hold t is nil or Whole.
func (e *Engine) Keyspace(t *Txn) Keyspace { return Keyspace{e: e, held: t.Whole()} }

// In returns the operations for another database.
func (k Keyspace) In(db DB) Keyspace {
	k.db = db
	return k
}

// tag is that of the database. A shard is held.
func (k Keyspace) tag() dbTag { return k.e.swaps.Load().tagOf(k.db) }

func (k Keyspace) lock(s *shard) {
	if !k.held {
		s.mu.Lock()
	}
}

func (k Keyspace) unlock(s *shard) {
	if !k.held {
		s.unlock()
	}
}

// eachShard yields one shard after the other, and holds it meanwhile.
func (k Keyspace) eachShard(yield func(*shard) bool) {
	for i, more := 0, true; more && i < len(k.e.shards); i++ {
		s := &k.e.shards[i]
		k.lock(s)
		more = yield(s)
		k.unlock(s)
	}
}

func (e *Engine) eachShard(yield func(*shard) bool) { Keyspace{e: e}.eachShard(yield) }

// hold is at, and locks the shard.
func (e *Engine) hold(slot uint16) (*shard, *slotState) {
	s, st := e.at(slot)
	s.mu.Lock()
	return s, st
}

// Len returns the number of entries in slots that are served.
func (k Keyspace) Len() (n int64) {
	for s := range k.eachShard {
		n += s.servedKeysOf(k.tag())
	}
	return n
}

// Alone reports whether no other database has an entry, in any slot.
func (k Keyspace) Alone() bool {
	for s := range k.eachShard {
		if s.keys > s.keysOf(k.tag()) {
			return false
		}
	}
	return true
}

// entries returns the number of entries in all slots.
func (k Keyspace) entries() (n int64) {
	for s := range k.eachShard {
		n += s.keysOf(k.tag())
	}
	return n
}
