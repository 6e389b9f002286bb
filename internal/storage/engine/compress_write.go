package engine

import (
	"errors"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// Two kinds of write cannot wait for the compressor.
//
// Entries from other nodes come several times as large as they were stored there, and faster than the compressor
// works. So they are compressed on their way in, and whoever brings them does a part of the compressor's work.
//
// A change of a compressed entry needs room for the plain value, which a policy may refuse. But HDEL
// or a rollback must not fail for memory. Such a write is compressed at once, and stays in its place. If
// it has become longer by that, it takes from the overdraft, which other writes leave free.
//
// No overdraft is always enough: a value may compress worse with every element that it loses, and the limit
// may be lowered. So removals and rollbacks pass the limit as their last resort. Refusing them would leave
// an application no way to free memory. They bring no new data, and writes that do are refused meanwhile.

const (
	// catchUpFactor is how many bytes an import compresses for each one that it brings. That frees more
	// than it takes, if values shrink by a quarter.
	catchUpFactor = 3
	// catchUpPart is the part of the memory that may arrive before that work is done, as a divisor.
	catchUpPart = 256

	// maxEncodedInHold is the longest copy that is compressed under its shard's lock.
	maxEncodedInHold = 16 << 10
)

// CatchUp is for a caller that is about to store so many bytes from elsewhere. In a nearly full engine it first
// compresses more than that, as far as anything is left to compress. No shard lock may be held.
func (e *Engine) CatchUp(bytes int) {
	all := &e.compression
	if all.rules.Load() == nil || !e.NearlyFull() {
		return
	}
	if all.debt.Add(int64(bytes)) < min(sliceBytes, e.ceiling.Load()/catchUpPart) {
		return
	}

	c := &all.curator
	c.mu.Lock()
	defer c.mu.Unlock()

	left := catchUpFactor * int(all.debt.Swap(0))
	for left > 0 && c.work(min(left, sliceBytes), catchingUp) {
		left -= sliceBytes
	}
}

// compressesArrivals returns the rules, if entries from elsewhere are compressed now. That begins before the
// engine is nearly full, since the compressor keeps it just below that for as long as it can.
func (e *Engine) compressesArrivals() *CompressRules {
	rules := e.compression.rules.Load()
	if rules == nil || rules.Eager {
		return rules
	}

	ceiling := e.ceiling.Load()
	if e.used.Load() < ceiling-2*(ceiling/nearlyFullPart) {
		return nil
	}
	return rules
}

// compressNew compresses a value that is not stored yet, into b. stored is nil if it stays plain. Rules and
// codec get copies, or the keys and values of all writes would have to be on the heap.
func (e *Engine) compressNew(b *batch, rules *CompressRules, db DB, key []byte, typ Type, value []byte) (d *dictionary, stored []byte) {
	if rules == nil || !rules.takes(len(value)) {
		return nil, nil
	}

	b.bytes = append(b.bytes[:0], key...)
	rule := rules.Match(db, b.bytes)
	if rule < 0 {
		return nil, nil
	}

	d = e.compression.current(group{rules.Names[rule], e.swaps.Load().tagOf(db)})
	if d == nil || d.meter.Skips() {
		return nil, nil
	}

	b.bytes = append(b.bytes[:0], value...)
	if e.lease != nil && e.lease(b.bytes) {
		return nil, nil
	}
	return d, d.attempt(b, rules, typ, b.bytes)
}

// compressArrival gives an arrival its compressed form, in b.
func (e *Engine) compressArrival(b *batch, a *Arrival) {
	if !a.Paged && a.stored == nil {
		a.dictionary, a.stored = e.compressNew(b, e.compressesArrivals(), a.DB, a.Key, a.Type, a.Value)
	}
}

// staysCompressed reports whether an arrival has a compressed form whose dictionary may still be used. One
// from a warm file has no other form. Its shard is held.
func (a *Arrival) staysCompressed(tag dbTag) bool {
	return a.stored != nil && (a.Value == nil || (a.dictionary.tag == tag && !a.dictionary.retired.Load()))
}

// plainSize returns the length of the value as its writer gave it.
func (w *write) plainSize() int {
	if !w.compressed {
		return len(w.value)
	}

	_, size, _ := parseCompressed(w.value)
	return size
}

// compressInHold compresses the value of w, if the rules, which may be nil, have a dictionary for it.
func (s *shard) compressInHold(w *write, rules *CompressRules) {
	if w.paged || w.spare > 0 {
		return
	}

	b := s.e.newBatch()
	defer s.e.freeBatch(b)

	if _, stored := s.e.compressNew(b, rules, w.db, w.key, w.typ, w.value); stored != nil {
		w.value = s.copyForHold(stored)
		w.compressed = true
	}
}

// StoreAfterRemoval is Store for a command that must work in a full node, as HDEL.
func (p *Pages) StoreAfterRemoval(typ Type, value []byte) error {
	p.t.turn(p.key)
	s := p.t.s

	s.removing = true
	err := p.Store(typ, value)
	s.removing = false
	return err
}

// storeAmongCompressed is store for a client's write while the engine is Compressing.
func (s *shard) storeAmongCompressed(w *write, old loc, r record) error {
	e := s.e
	expands := old != 0 && r.compressed()
	if expands && w.typ != TypeString {
		s.notePartUse(w.h)
	}
	if rules := e.compression.rules.Load(); rules != nil && rules.Eager {
		s.compressInHold(w, rules)
	}

	if w.paged || len(w.value) > maxCompressed || e.policy.Load().evicts {
		return s.store(w, old)
	}

	restores := s.undo != nil && s.undo.restoring
	grows := !restores && (old == 0 || w.plainSize() > s.sizeOfValue(r))
	overdrawn := e.overdraft() > 0 && e.used.Load() > e.ceiling.Load()
	if !expands && !restores && !(grows && overdrawn) {
		return s.store(w, old)
	}

	// A store that fails may have moved the records from which these are borrowed.
	key := s.copyForHold(w.key)
	value := s.copyForHold(w.value)
	if !overdrawn {
		if err := s.store(w, old); !errors.Is(err, errs.ErrNoMemory) {
			return err
		}
	}

	w.key = key
	w.value = value
	w.spare = 0
	if grows && overdrawn && s.claimed == 0 {
		// What is free in the open segments now belongs to the overdraft, so that is paid back first.
		if err := s.reserve(w.kind, 0, 0); err != nil {
			return err
		}
	}
	return s.storeTightly(w, restores, grows)
}

// storeTightly stores a write for whose plain value there is no memory.
func (s *shard) storeTightly(w *write, restores, grows bool) error {
	e := s.e
	old, r := s.find(w.slot, w.tag, w.h, w.key)

	switch {
	case w.compressed:
	case old != 0 && r.compressed():
		s.compressLike(w, r)
	case restores:
		s.compressInHold(w, e.compression.rules.Load())
	}

	if w.compressed && old != 0 && s.overwriteCompressed(w, old, r) {
		return nil
	}

	if grows {
		return s.store(w, old)
	}
	return s.storeOverdrawn(w, old, restores || s.removing)
}

// storeOverdrawn stores a write that is no longer than the value it replaces, or that it restores.
func (s *shard) storeOverdrawn(w *write, old loc, mustSucceed bool) error {
	e := s.e

	// Other writes could use the overdraft up, by bringing values that shrink less. They get half.
	most := e.overdraft() / 2
	if mustSucceed {
		most = e.overdraft()
	}

	// The open segment mostly has room, which spares the search for holes in all shards.
	if mustSucceed && s.fitsBeside(w, old) {
		return s.store(w, old)
	}

	// A record that finds no run of blocks draws a second time, for a chain.
	need := 2 * int64(e.arena.chainBlocks(maxBody+len(w.key)+len(w.value))+2) << e.arena.BlockShift
	if !s.overdraw(need, most) {
		if !mustSucceed {
			old, _ = s.find(w.slot, w.tag, w.h, w.key)
			return s.store(w, old)
		}
		e.used.Add(need)
	}

	claimed := s.claimed
	s.claimed += need
	err := errs.ErrNoMemory
	if e.arena.Stretch(e.used.Load()) {
		old, _ = s.find(w.slot, w.tag, w.h, w.key)
		err = s.store(w, old)
		e.arena.EndStretch()
	}

	if left := s.claimed - claimed; left > 0 {
		s.claimed = claimed
		e.used.Add(-left)
	}
	return err
}

// fitsBeside reports whether store will need no memory to replace the record of a served slot.
func (s *shard) fitsBeside(w *write, old loc) bool {
	if old == 0 || w.typ == TypeString || s.e.reclasses() { // those may change their queue or class
		return false
	}

	w.class = s.classOfWrite(w)
	w.queue = int(s.segs[s.segOf(old)].queue)
	s.shape(w, false)
	return s.fitsNow(w, old)
}

// compressLike compresses the value of w with the dictionary of the record that it replaces. That may be
// retired: it is not freed, because this shard has a record of it all the while.
func (s *shard) compressLike(w *write, r record) {
	b := s.e.newBatch()
	defer s.e.freeBatch(b)

	d := s.dictionaryOf(r)
	b.bytes = append(b.bytes, w.value...)
	if d == nil || len(w.value) == 0 || (s.e.lease != nil && s.e.lease(b.bytes)) {
		return
	}

	if stored := d.encode(b, w.typ, b.bytes, max(len(w.value), r.vlen())); stored != nil {
		w.value = s.copyForHold(stored)
		w.compressed = true
	}
}

// overwriteCompressed stores a compressed write in the place of the old record, if it fits there.
func (s *shard) overwriteCompressed(w *write, old loc, r record) bool {
	if r.paged() || r.typ() != w.typ || r.form() != s.formOf(w.deadline) || !s.shrink(old, r, w.value) {
		return false
	}

	r = s.e.arena.record(old)
	w.head = r.head()
	w.form = r.form()
	if w.form != formNone {
		s.lowerDeadline(&s.segs[s.segOf(old)], r.p, w)
	}

	r.hit(s.e.tick())
	s.after(&w.mutation, updated)
	return true
}
