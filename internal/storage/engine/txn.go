package engine

import "github.com/ringcache/ringcache/internal/lib/invariant"

// Item is what the engine knows about a key.
type Item struct {
	Value      []byte // borrowed: see the method that gave the Item
	Type       Type
	Paged      bool  // it has pages in place of a Value (see Pages), but Get and Peek put a string together
	Size       int   // bytes of the value, also where Value is not given
	Deadline   int64 // absolute ms, 0 = none
	LastAccess int64 // ms of the last access before this one, in whole seconds, up to a sweep late; after 17 minutes modulo that
	Bytes      int64 // what the key is charged against the memory limit
}

// Txn is one hold of a shard for one slot: everything between Lock and Unlock
// is one step for all other callers. Its methods must not be called after
// Unlock, nor by another goroutine, and no Engine method may be called before
// Unlock. Keep holds short: other slots of the shard wait.
type Txn struct {
	s         *shard
	st        *slotState
	span      *Span // if not nil, s, st and slot follow the keys
	now       int64 // unread until it is needed
	slot      uint16
	db        DB    // see Select
	tag       dbTag // of db
	held      bool
	found     bool     // this hold has looked at an entry
	special   bool     // Unlock has more to do than to unlock
	writing   bool     // see Writing
	renewing  bool     // see Renewing
	edits     bool     // see Edits
	noTouch   bool     // reads leave recency as it is
	unaudited bool     // see Unaudited
	expiring  bool     // see Expiring
	basis     Stamp    // when the oldest entry that went into an edit was written; 0: it does not matter
	author    uint64   // who makes the changes, for the Observer
	editing   *body    // that has writes without a Commit
	journal   *journal // a small one that is idle, or nil
	borrowed  [][]byte // checked builds only: what was lent, to be overwritten
	use       commandUse
}

func (s *shard) begin(slot uint16, st *slotState) *Txn {
	t := &s.txn
	t.st, t.slot, t.now, t.held, t.found = st, slot&(Slots-1), unread, true, false
	t.db, t.tag = 0, s.e.swaps.Load().tagOf(0)
	return t
}

// Unlock ends the hold. Borrowed values are invalid from here on.
func (t *Txn) Unlock() {
	t.check()
	t.mutated()
	t.held = false
	if t.special {
		if t.editing != nil {
			t.abortEdit()
		}
		t.EndUse()
		t.edits = false
		t.basis = 0
		t.expiring = false
		if t.span != nil {
			t.span.release()
			return
		}
		t.s.unclaim()
		t.s.settled()
		t.special, t.noTouch, t.writing, t.unaudited, t.author = false, false, false, false, 0
	}
	t.s.unlock()
}

// Now returns the time in ms; it does not move during a hold.
func (t *Txn) Now() int64 {
	t.now = t.s.e.timed(t.now)
	return t.now
}

// Slot returns the slot that is held.
func (t *Txn) Slot() uint16 { return t.slot }

// Get returns the item of key, counts a hit or a miss and makes the key the
// most recent of its shard. An expired key is absent. Item.Value is borrowed
// until the next mutation through this Txn or Unlock.
func (t *Txn) Get(key []byte) (Item, bool) {
	r, ok := t.read(key)
	if !ok {
		return Item{}, false
	}
	return t.lendWhole(r), true
}

// Value is Open for a caller who needs nothing else of the Item, and so need not pay for it.
// It sets *pages only for a paged entry. Of a string with more than most bytes it may return only the
// length, as long. That is no read yet: the caller makes room, and calls AppendValue.
func (t *Txn) Value(key []byte, pages *Pages, most int) (value []byte, typ Type, long int, ok bool) {
	l, r := t.readable(key)
	if l != 0 && (r.large() || r.paged()) && t.s.sizeToCopy(r) > most {
		return nil, TypeString, t.s.sizeToCopy(r), true
	}

	t.count(key, l, r)
	switch {
	case l == 0:
		return nil, 0, 0, false
	case r.paged():
		*pages = t.pagesOf(key, r)
	case invariant.Enabled:
		value = t.lend(r).Value
	case r.large():
		value = t.valueOf(r)
	default:
		value = t.s.value(r)
	}
	return value, r.typ(), 0, true
}

// AppendValue is Get that appends the value to dst. A large value, which Get may
// have to put together first, is copied only once.
func (t *Txn) AppendValue(dst, key []byte) []byte {
	switch r, ok := t.read(key); {
	case ok && r.pagedString():
		return t.s.e.arena.appendPages(dst, t.s.bodyOf(r))
	case !ok || r.paged():
		return dst
	case r.large() && !r.compressed():
		return t.s.e.arena.appendChain(dst, r.chain(), r.klen(), r.vlen())
	default:
		return append(dst, t.s.value(r)...)
	}
}

// read counts an access and returns the record with its header as it was before.
func (t *Txn) read(key []byte) (record, bool) {
	l, r := t.readable(key)
	t.count(key, l, r)
	return r, l != 0
}

// count counts a read of key, whose record is at l if there is one.
func (t *Txn) count(key []byte, l loc, r record) {
	if below := t.s.e.curve.readsBelow.Load(); (below != 0 || t.s.ghosts.sets > 0) && !t.noTouch {
		h := t.hash(key)
		if t.s.e.returns.Samples(h) {
			t.s.e.returns.Read(h)
		}
		if h < below {
			t.s.sampleRead(h, l, r)
		}
	}
	if l == 0 {
		t.s.misses++
		t.Announce(OpMiss, key)
		return
	}
	t.s.hits++
	if t.s.e.hitSample.picks(t.s.hits) {
		t.s.e.hitSample.add(t.slot, t.db, key)
	}
	if !t.noTouch {
		t.s.read(r, t.s.e.tick())
	}
}

// Counted returns the hits and misses of the shards that are held; t may be nil. The difference of
// two calls is what Uncount takes.
func (t *Txn) Counted() (hits, misses int) {
	switch {
	case t == nil:
	case t.span == nil:
		return int(t.s.hits), int(t.s.misses)
	default:
		for _, s := range t.span.held {
			hits, misses = hits+int(s.hits), misses+int(s.misses)
		}
	}
	return hits, misses
}

// Uncount takes back hits and misses of this hold, for reads that will be repeated.
func (t *Txn) Uncount(hits, misses int) {
	t.s.hits -= int64(hits)
	t.s.misses -= int64(misses)
}

// Size returns the length of the value of key, without counting or changing recency.
func (t *Txn) Size(key []byte) (int, bool) {
	l, r := t.live(key)
	if l == 0 {
		return 0, false
	}
	return t.s.sizeOfValue(r), true
}

// Peek is Get without counting and without changing recency.
func (t *Txn) Peek(key []byte) (Item, bool) {
	l, r := t.readable(key)
	if l == 0 {
		return Item{}, false
	}
	return t.lendWhole(r), true
}

// Has says whether key is present, without counting or changing recency.
func (t *Txn) Has(key []byte) bool {
	l, _ := t.live(key)
	return l != 0
}

// Touch makes key the most recent of its shard without counting.
func (t *Txn) Touch(key []byte) bool {
	l, r := t.live(key)
	if l != 0 {
		t.s.touches++
		t.s.read(r, t.s.e.tick())
	}
	return l != 0
}

// SetDeadline changes when key expires (absolute ms, 0 = never) and says
// whether key was there. A deadline that has passed removes the key, which
// counts as a deletion. A key that gets its first deadline, or a far one, grows. If
// the policy refuses writes and the reserve for that is used up (ttl_reserve.go), the
// deadline stays as it was and the answer is false, although the key is there.
func (t *Txn) SetDeadline(key []byte, deadline int64) bool {
	w := write{mutation: t.mutation(byClient, EventTTL, key)}
	return t.redate(&w, deadline)
}

// redate is SetDeadline for a write that has been begun.
func (t *Txn) redate(w *write, deadline int64) bool {
	key := w.key
	if t.renewing && t.s.withholds(t.slot, t.db, key) {
		return false
	}

	w.deadline, w.now = deadline, t.Now()
	l, r := t.s.before(&w.mutation)
	if (l == 0) && t.renewing {
		t.mutated() // it may have found the key expired
		return false
	}
	if l != 0 && w.lapses() {
		w.event = EventDelete
		return t.drop(&w.mutation, l)
	}
	defer t.mutated()
	if l != 0 && t.use.active && !t.noTouch {
		t.noteRenewal(r)
	}
	w.redated = l != 0
	w.renewal = l != 0 && lastsAsLong(deadline, t.s.deadline(r))
	if l != 0 && t.s.setDeadline(w, l) {
		return true
	}
	w.key = key // setDeadline may have left its copy there
	t.s.after(&w.mutation, unchanged)
	return false
}

// Delete removes key and says whether it was there. An absent key counts as
// touched for the import window all the same: its deletion must not be undone.
func (t *Txn) Delete(key []byte) bool { return t.discard(byClient, EventDelete, key) }

// Invalidate is Delete under another name: it counts and reports an
// invalidation, for entries that leave because another copy replaces them.
func (t *Txn) Invalidate(key []byte) bool { return t.discard(byNode, EventInvalidate, key) }

func (t *Txn) discard(by origin, why EventKind, key []byte) bool {
	m := t.mutation(by, why, key)
	l, _ := t.s.before(&m)
	return t.drop(&m, l)
}

// drop ends a mutation that removes the record at l, if that is not 0.
func (t *Txn) drop(m *mutation, l loc) bool {
	if l == 0 {
		t.s.after(m, absent)
		return false
	}
	m.cause = causeOfEvent[m.event]
	t.s.removeFor(m, l)
	t.mutated()
	return true
}

// Untouched says whether key may still be pulled from the previous owner: the
// window is open, and the key is absent and was not touched since it opened.
func (t *Txn) Untouched(key []byte) bool {
	t.turn(key)
	h := t.hash(key)
	t.check()
	l, _, _ := t.s.alive(t.slot, t.tag, h, key, t.now)
	return l == 0 && t.st.win != nil && t.st.win.mayBring(t.db, h, key) && !t.s.undo.hidesFromWindow(h, key)
}

// MarkTouched makes Untouched false for key until the window is opened anew:
// for a key that the previous owner is known not to have.
func (t *Txn) MarkTouched(key []byte) {
	m := t.mutation(byNode, EventInvalidate, key)
	t.s.after(&m, absent)
}

func (t *Txn) live(key []byte) (loc, record) {
	t.turn(key)
	return t.liveAs(t.hash(key), key)
}

// liveAs is live after turn, for a key whose hash is known.
func (t *Txn) liveAs(h uint64, key []byte) (loc, record) {
	t.check()
	l, r, now := t.s.alive(t.slot, t.tag, h, key, t.now)
	t.now = now
	if l != 0 && t.s.withholds(t.slot, t.db, key) {
		l, r = 0, record{}
	}
	if l != 0 {
		t.found = true
		if t.use.looking {
			t.noteFound(h, r)
		}
		if t.edits && t.st.doubted != 0 {
			t.noteBasis(h, key)
		}
	} else if t.writing && !t.renewing {
		t.missed(key)
	}
	return l, r
}

// missed notes that a command which may write has not found key: see Writing.
func (t *Txn) missed(key []byte) {
	m := t.mutation(byClient, EventWrite, key)
	t.s.after(&m, unchanged)
}

func (t *Txn) lend(r record) Item {
	now := t.now
	if now == unread {
		now = t.s.e.recent()
	}
	it := t.s.itemOf(r, now)
	if it.Paged {
		return it
	}
	it.Value = t.valueOf(r)
	if invariant.Enabled {
		it.Value = append([]byte(nil), it.Value...)
		t.borrowed = append(t.borrowed, it.Value)
	}
	return it
}

// mutated ends the time of all borrowed values.
func (t *Txn) mutated() {
	t.use.looking = false
	if invariant.Enabled {
		for _, b := range t.borrowed {
			invariant.Poison(b)
		}
		t.borrowed = nil
	}
}

func (t *Txn) check() {
	if invariant.Enabled {
		invariant.Check(t.held, "slot %d: a Txn was used after Unlock", t.slot)
	}
}

func (s *shard) itemOf(r record, now int64) Item {
	it := Item{
		Type: r.typ(), Size: r.vlen(), Deadline: s.deadline(r),
		LastAccess: lastAccess(r, now), Bytes: s.e.arena.chargeOf(r),
	}
	if r.paged() {
		b := s.bodyOf(r)
		it.Paged, it.Size, it.Bytes = true, b.size, it.Bytes+s.e.arena.weight(b)
	} else if r.compressed() {
		it.Size = s.sizeOfValue(r)
		it.Bytes = s.plainChargeOf(r)
	}
	return it
}

// maxRestored bounds the keys of a shard whose usage is kept beside their records.
const maxRestored = 256

// usage is what SetUsage was told. A header counts three reads and 17 minutes, which
// is all that policies ask; the exact figures hold while the header is unchanged.
type usage struct {
	header     uint32
	reads      int
	lastAccess int64
}

// Usage tells how often key was read since the policy last asked, and when it was
// last used (see Item.LastAccess), without counting. Policies but lfu forget reads
// sooner.
func (t *Txn) Usage(key []byte) (reads int, last int64) {
	l, r := t.live(key)
	if l == 0 {
		return 0, 0
	}
	if u, ok := t.s.restored[t.hash(key)]; ok && u.header == r.lo {
		return u.reads, u.lastAccess
	}
	return r.freq(), lastAccess(r, t.Now())
}

// SetUsage gives key the history that it had elsewhere: a number of reads, and the
// seconds since it was last used.
func (t *Txn) SetUsage(key []byte, reads int, idle int64) {
	l, r := t.live(key)
	if l == 0 {
		return
	}
	s, now := t.s, t.Now()
	idle = min(idle, now/1000)
	tick := tickOf(now - 1000*min(idle, 1<<timeBits/2)) // leaves it time to age before it wraps
	header := t.writeUsage(l, r, uint32(min(reads, maxFreq))<<freqShift|tick<<timeShift)
	if s.restored == nil || len(s.restored) == maxRestored {
		s.restored = map[uint64]usage{}
	}
	s.restored[t.hash(key)] = usage{header, reads, now - 1000*idle}
}
