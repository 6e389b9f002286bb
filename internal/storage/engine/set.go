package engine

import (
	"fmt"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// A SET goes put -> store -> append. If the record fits neither in the place of the old one nor
// in the open segment, prepare reserves memory first, and that may evict (room.go).

// maxInlineBytes is the largest record that may lie in a segment. Beyond it, or
// where no run of blocks is long enough, key and value go to a chain.
const maxInlineBytes = vlenMask

// write is a mutation on its way to a record.
type write struct {
	mutation
	lent  bool // see Arrival
	large bool

	compressed  bool // the value is that of a compressed record
	keepsChain  bool // it has no value, and takes the chain of the record that it replaces
	renewsChain bool // it has changed a deadline that a record with a chain had already

	heat  Heat   // that it had where it comes from
	lo    uint32 // frequency and last access, shifted
	spare int    // bytes by which the value can grow in place; it then lies in a chain

	class  int
	head   int // where the deadline begins
	form   int
	size   int // bytes in the segment
	blocks int // of the chain
	queue  int
	lane   int
}

// Set stores value under key until deadline (absolute ms, 0 = none), as
// Txn.Set does, under a hold of its own.
func (e *Engine) Set(slot uint16, key, value []byte, deadline int64) error {
	return e.SetUnless(slot, key, value, deadline, nil)
}

// SetUnless is Set, but refuses as for a slot that is not served if barred, which runs in the hold, says so.
func (e *Engine) SetUnless(slot uint16, key, value []byte, deadline int64, barred func() bool) error {
	var w write
	w.key, w.value, w.deadline, w.now, w.slot = key, value, deadline, unread, slot&(Slots-1)
	w.h = e.hash.sum(key)
	return e.set(&w, barred)
}

func (e *Engine) set(w *write, barred func() bool) error {
	if err := e.checkSizes(w.key, TypeString, w.value); err != nil {
		return err
	}
	s := &e.shards[w.slot&e.mask]
	if optimisticReads && e.optimistic && s.readAhead != 0 { // the buckets arrive while the lock is taken
		home, _ := e.bucketsOf(s, w.slot, w.h)
		s.prefetchHome(home)
	}
	s.mu.Lock()
	if !s.served(e.place(w.slot)) || (barred != nil && barred()) {
		s.unlock()
		return e.refusal()
	}
	if swaps := e.swaps.Load(); swaps != nil {
		w.tag = swaps.tagOf(0)
		w.h ^= salt(w.tag)
	}
	key, expires := w.key, w.deadline != 0 // put changes both
	w.origin = byClient
	err := s.put(w)
	if err == nil && e.listener.Load() != nil {
		e.announce(w.slot, 0, OpSet, key)
		if expires {
			e.announce(w.slot, 0, OpExpire, key)
		}
	}
	s.unlock()
	return err
}

// Set stores value under key until deadline (absolute ms, 0 = none). A deadline
// that has passed removes the key instead. key and value are copied first, so
// they may be borrowed from this hold.
//
// Errors: errs.ErrTooLarge when key or value is above its limit;
// errs.ErrNoMemory when the entry alone is above the memory limit, or the
// policy is noeviction and the limit is reached. After an error the old value
// is still there. (Only if the memory limit or the policy is changed while the
// call evicts may the old value have been evicted.)
func (t *Txn) Set(key, value []byte, deadline int64) error {
	return t.Put(key, TypeString, value, deadline)
}

// Put is Set for a value of any type, in place of one of any type. MaxValue bounds only strings.
func (t *Txn) Put(key []byte, typ Type, value []byte, deadline int64) error {
	if err := t.s.e.checkSizes(key, typ, value); err != nil {
		return err
	}
	return t.putAnySize(byClient, key, typ, value, deadline)
}

// putAnySize is Put without the limits of keys and values.
func (t *Txn) putAnySize(by origin, key []byte, typ Type, value []byte, deadline int64) error {
	t.check()
	t.turn(key)
	var w write
	w.key, w.value, w.deadline, w.now, w.slot = key, value, deadline, t.now, t.slot
	w.db, w.tag, w.typ, w.h = t.db, t.tag, typ, t.hash(key)
	w.origin = by
	w.basis = t.basis
	err := t.s.put(&w)
	t.mutated()
	return err
}

// foreignCopyOf is copyOf for a value from a linked cluster or an old cache, which is new to this cluster.
func (t *Txn) foreignCopyOf(key []byte, typ Type, value []byte, deadline int64) (write, error) {
	w, err := t.copyOf(key, typ, value, deadline)
	if err != nil {
		return w, err
	}

	return w, t.s.e.checkSizes(key, typ, value)
}

// copyOf begins the write of a value that belongs to another holder.
func (t *Txn) copyOf(key []byte, typ Type, value []byte, deadline int64) (write, error) {
	w := write{mutation: t.mutation(byNode, EventWrite, key)}
	w.typ, w.value, w.deadline, w.now = typ, value, deadline, t.Now()
	if typ >= typeCompressed {
		return w, errs.ErrWrongType
	}
	return w, t.s.e.checkStored(len(key), len(value))
}

// checkStored is checkSizes for an entry that a member or a warm file has. MaxValue may have been higher when a
// client wrote it, and does not bind it any more.
func (e *Engine) checkStored(key, value int) error {
	if value > maxValueLimit {
		return fmt.Errorf("value is %d bytes, limit %d: %w", value, maxValueLimit, errs.ErrTooLarge)
	}

	return e.tooLarge(key, TypeString, 0)
}

// checkSizes refuses a key or value that is above its limit.
func (e *Engine) checkSizes(key []byte, typ Type, value []byte) error {
	if len(key) > e.maxKey || len(value) > min(e.MaxValue(), DefaultMaxValue) {
		return e.tooLarge(len(key), typ, len(value))
	}
	return nil
}

// tooLarge returns nil for lengths within the limits, and counts those that are large all the same.
func (e *Engine) tooLarge(key int, typ Type, value int) error {
	limit := e.MaxValue()
	if typ != TypeString {
		limit = maxValueLimit
	}
	switch {
	case key > e.maxKey:
		return fmt.Errorf("key is %d bytes, limit %d: %w", key, e.maxKey, errs.ErrTooLarge)
	case value > limit:
		return fmt.Errorf("value is %d bytes, limit %d: %w", value, limit, errs.ErrTooLarge)
	case typ == TypeString && value > DefaultMaxValue:
		e.largeValues.Add(1)
	}
	return nil
}

// put is Set under a hold: it stores value, or removes the key if the deadline has
// passed.
func (s *shard) put(w *write) error {
	w.event = EventWrite
	m := &w.mutation
	old, r := s.before(m)
	if m.lapses() {
		m.event, m.cause = EventDelete, CauseExpired
		if old == 0 {
			s.after(m, lapsed)
		} else {
			s.removeFor(m, old)
		}
		return nil
	}
	m.written, m.blind = true, m.typ == TypeString && !m.paged && s.holder().isBlind() // a new collection may lack members
	if old != 0 && m.deadline == 0 && m.typ == TypeString && !m.paged && !s.e.reclasses() && s.replace(r, len(m.key), m.value) {
		s.sets++
		m.key = view(r.p, headBytes, len(m.key)) // it may have been a part of the old value
		s.after(m, updated)
		return nil
	}
	if old != 0 && m.typ != TypeString && s.rewrite(r, w) {
		s.sets++
		s.after(m, updated)
		return nil
	}
	var err error
	if s.e.Compressing() {
		err = s.storeAmongCompressed(w, old, r)
	} else {
		err = s.store(w, old)
	}
	if err != nil {
		m.cause = CauseNoMemory
		s.after(m, refused)
		return err
	}
	s.sets++
	return nil
}

// shape chooses how the record will be stored.
func (s *shard) shape(w *write, large bool) {
	a := &s.e.arena
	w.head, w.form = headBytes, s.formOf(w.deadline)
	if w.tag != 0 || w.typ != TypeString || w.paged || w.compressed {
		w.head += extBytes
	}
	n := len(w.key) + len(w.value)
	w.size = a.Pad(w.head + formBytes[w.form] + n)
	w.large, w.blocks = large || w.size > min(maxInlineBytes, 1<<a.ChunkShift/4), 0
	if w.large {
		w.size, w.blocks = a.Pad(w.head+formBytes[w.form]+largeBody), a.chainBlocks(n+w.spare)
		if w.keepsChain {
			w.blocks = 0
		}
	}
	w.lane = w.class*buckets + s.bucketOf(w)
}

// replace is the common case of overwrite: a string of database 0, no deadline before or after, and as
// many bytes of the segment. So nothing but the record changes.
func (s *shard) replace(r record, klen int, value []byte) bool {
	a := &s.e.arena
	was := int(r.lo & vlenMask)
	if r.lo&(largeBit|formMask) != 0 || a.Pad(headBytes+klen+was) != a.Pad(headBytes+klen+len(value)) || len(value) > vlenMask {
		return false
	}
	copy(view(r.p, headBytes+klen, len(value)), value) // memmove: value may be a part of the old one
	write32(r.p, accessed(r.lo, s.e.tick())&^vlenMask|uint32(len(value)))
	return true
}

// rewrite is replace for a packed collection that keeps its type, its length and its deadline.
func (s *shard) rewrite(r record, w *write) bool {
	if w.paged || r.paged() || r.large() || r.compressed() || r.typ() != w.typ || r.vlen() != len(w.value) || s.deadline(r) != w.deadline || s.e.reclasses() {
		return false
	}
	body := r.body()
	copy(view(r.p, body+len(w.key), len(w.value)), w.value)
	w.key = view(r.p, body, len(w.key)) // it may have been a part of the old value
	r.hit(s.e.tick())
	return true
}

// store writes a record in place of old (0 if the key is new) and calls after.
// Key and value may be borrowed from this hold: they are copied before anything
// moves. An error leaves old as it was, unless old had to be evicted to make
// room; what is to be told then is the caller's choice.
func (s *shard) store(w *write, old loc) error {
	w.class = s.classOfWrite(w)
	s.shape(w, w.spare > 0 || w.keepsChain)
	if old != 0 && s.overwrite(w, old) {
		s.after(&w.mutation, updated)
		return nil
	}
	what := updated
	if old == 0 {
		what = created
		if t := s.e.classes; t != nil && w.origin == byClient {
			t.allowance.Repay(int64(len(w.key) + len(w.value)))
		}
	}
	w.lo = s.e.tick() << timeShift
	if w.kind.arrives() {
		w.queue, w.lo = s.queueOfArrival(w), usageOf(w.heat.Reads(), s.e.tick()-w.heat.Idle())
	} else if old != 0 {
		s.inherit(w, old)
	} else if w.kind == guestWrite && s.e.policy.Load().probes {
		w.queue = small
	} else {
		w.queue = main
		// A large bitmap alone would overfill the small queue, and be evicted before its second use.
		if w.kind != replicaWrite && !(w.paged && w.typ == TypeString) {
			w.queue = s.queueOf(w)
			s.noteSize(w)
			s.giveShelter(w)
		}
	}
	if s.replicaSlots > 0 && s.e.KeepsReplicas() && s.slot(w.slot).replica {
		w.queue = replicas
	}
	if !s.fitsNow(w, old) || (s.owesReserve() && w.queue != replicas) {
		s.replaced = old
		err := s.prepare(w)
		old, s.replaced = s.replaced, 0
		if err == nil && old == 0 && w.keepsChain {
			err = errs.ErrNotFound // it was evicted with its chain
		}
		if err != nil {
			s.freeScratch()
			return err
		}
		if old == 0 && w.event == EventTTL {
			w.event = EventWrite // it was reported as evicted
		}
	}
	if w.queue == replicas {
		s.putBehindHand(&s.segs[s.open[replicas][w.lane]])
		s.e.replicas.survey.changed.Add(int64(len(w.key) + len(w.value) + Overhead))
	} else if w.heat.Level() == rank.Proven || w.queue == shelter {
		s.segs[s.open[w.queue][w.lane]].proven = true
	}
	s.append(w, old)
	s.after(&w.mutation, what)
	s.freeScratch()
	return nil
}

func (s *shard) freeScratch() {
	if s.scratch != nil {
		s.e.freeBatch(s.scratch)
		s.scratch = nil
	}
}

// inherit gives the new record of a key the place in the queues of the old one.
// A change of its deadline is no access, a write is one.
func (s *shard) inherit(w *write, old loc) {
	r := s.e.arena.record(old)
	w.queue = int(s.segs[s.segOf(old)].queue)
	if w.queue == vault {
		w.queue = main
	}
	if w.event == EventTTL {
		w.lo = r.lo & (1<<formShift - 1) &^ vlenMask
		if r.form() == formNone { // a first deadline completes a write
			s.giveShelter(w)
		}
		return
	}
	if w.queue == shelter && w.typ == TypeString && len(w.value) > 2*s.sizeOfValue(r) {
		w.queue = s.queueOf(w) // a lease has become a value, which must not crowd locks out
	}
	w.lo |= uint32(min(r.freq()+1, maxFreq)) << freqShift
}

func (s *shard) fitsNow(w *write, old loc) bool {
	return !w.large && s.hasSpace(w.queue, w.lane, w.size) && (old != 0 || s.hasRoom(w.slot, w.h))
}

// formBits is the form that the header of w has.
func (w *write) formBits() uint32 {
	if w.head > headBytes {
		return formExtended << formShift
	}
	return uint32(w.form) << formShift
}

// overwrite stores w in the place of old if it fits there.
func (s *shard) overwrite(w *write, old loc) bool {
	a := &s.e.arena
	r := a.record(old)
	had := a.sizeOf(r)
	if w.large || r.large() || r.lo&formMask != w.formBits() || r.form() != w.form || w.size > had || w.class != s.classAt(old) {
		return false
	}
	if r.extended() && (w.paged || r.paged() || w.compressed || r.compressed() || r.typ() != w.typ) {
		return false
	}
	body := w.head + formBytes[w.form]
	copy(view(r.p, body+len(w.key), len(w.value)), w.value) // memmove: value may be a part of the old one
	writeExtension(r.p, w)
	w.key = view(r.p, body, len(w.key)) // for the report: the key too may have been a part of it
	if w.event != EventTTL {
		r.hit(s.e.tick())
	}
	write32(r.p, read32(r.p)&^vlenMask|uint32(len(w.value)))
	g := &s.segs[s.segOf(old)]
	if w.form != formNone {
		s.lowerDeadline(g, r.p, w)
	}
	if gap := had - w.size; gap > 0 {
		a.markDead(unsafe.Add(r.p, w.size), gap)
		s.countResize(g, r, -gap, -int64(gap))
	}
	return true
}

func (s *shard) lowerDeadline(g *segment, p unsafe.Pointer, w *write) {
	writeDeadline(p, w)
	if w.deadline < g.soonest {
		s.e.markDirty()
	}
	g.soonest, g.latest = min(g.soonest, w.deadline), max(g.latest, w.deadline)
	s.walkSoonest = min(s.walkSoonest, w.deadline)
	s.soonest = min(s.soonest, w.deadline)
}

// append writes the record behind those of the open segment, where there is
// room now, and takes the old one out.
func (s *shard) append(w *write, old loc) {
	a := &s.e.arena
	l := s.push(w.queue, w.lane, w.size)
	p := a.At(l, w.size)
	if optimisticReads && w.typ != TypeString { // a collection that grows is written anew: the next one comes here
		prefetch(unsafe.Add(p, w.size), min(w.size, maxReadAhead))
	}
	lo := w.lo | w.formBits()
	body := w.head + formBytes[w.form]
	vlen := len(w.value)
	if w.keepsChain {
		lo |= largeBit
		vlen = a.record(old).vlen()
		write32(unsafe.Add(p, body), uint32(vlen))
		write32(unsafe.Add(p, body+4), s.detachChain(old))
	} else if w.large {
		lo |= largeBit
		chain := a.takeChain(w.blocks)
		a.writeChain(chain, w.key, w.value)
		write32(unsafe.Add(p, body), uint32(len(w.value)))
		write32(unsafe.Add(p, body+4), chain)
	} else {
		lo |= uint32(len(w.value))
		to := view(p, body, len(w.key)+len(w.value))
		copy(to[copy(to, w.key):], w.value)
		w.key = to[:len(w.key)] // for the report: it may be borrowed from the record that goes now
	}
	write64(p, uint64(lo)|uint64(len(w.key))<<(32+slotBits)|uint64(w.slot)<<32)
	writeExtension(p, w)
	writeDeadline(p, w)
	r := a.record(l)
	if w.compressed {
		markCompressed(p)
		r = a.record(l)
		s.countCompressed(r, 1)
	}
	if w.head > headBytes || (old != 0 && a.record(old).extended()) {
		s.recount(old, r)
	}
	s.admitRecord(&s.segs[s.open[w.queue][w.lane]], r, w.size)
	charge := a.charge(body, len(w.key), vlen)
	if w.paged {
		charge += s.weightOf(r)
	}
	s.charge(w.slot, classOfLane(uint8(w.lane)), charge)
	if old != 0 {
		was := a.record(old)
		had := a.chargeOf(was)
		if was.paged() {
			had += s.weightOf(was)
		} else if s.uses != nil && was.compressed() {
			s.countCompressed(was, -1)
		}
		s.chargeSlot(s.slot(w.slot), charge-had)
		s.chargeKey(r, charge-had, false)
		s.discharge(w.slot, old, had, false)
		s.move(w.slot, w.h, old, l)
		s.kill(old)
		return
	}
	s.indexInsert(w.slot, w.h, l)
	st := s.slot(w.slot)
	st.keys++
	s.chargeSlot(st, charge)
	s.chargeKey(r, charge, false)
	s.keys++
}

// needs returns how many blocks w lacks.
func (s *shard) needs(w *write, want int) int {
	n := w.blocks
	if !s.hasSpace(w.queue, w.lane, w.size) {
		n += want
	}
	if s.replaced == 0 && !s.hasRoom(w.slot, w.h) {
		n++
	}
	return n
}

// prepare makes room for w: a place in an open segment, one in the index, and
// the blocks of its chain. All that is needed is reserved at once, so that no
// writer waits for memory while it holds some. What is evicted on the way may
// take a place that was there before, so everything is looked at again after
// it.
func (s *shard) prepare(w *write) error {
	if s.e.closed.Load() {
		return errs.ErrClosed // Close waits for this lock before the arena goes
	}
	s.scratch = s.e.newBatch()
	a := &s.e.arena
	b := append(s.scratch.bytes[:0], w.key...)
	if a.MayHold(w.value) {
		b = append(b, w.value...)
		w.value = b[len(w.key):]
	}
	s.scratch.bytes, w.key = b, b[:len(w.key):len(w.key)]
	modest := false // the shortest segment will do
	for all, claimed := false, false; ; {
		least := a.BlocksFor(w.size)
		if err := s.e.checkNeed(w.blocks + least + 1); err != nil {
			return err
		}
		for i := 0; i < maxCompactions && s.reclaim(compactShare); i++ {
		}
		w.lane = s.openLane(w)
		want := max(s.target(w.queue, w.lane, w.size), least)
		modest = modest || (!w.large && !claimed && s.outrunsReplicas(w, want))
		if w.large || claimed || modest {
			want = least
		}
		if s.redating && !s.e.Evicts() && s.e.Full() {
			want = max(min(want, s.reserveSegment()), least)
		}
		ask := s.needs(w, want)
		if all {
			ask = w.blocks + want + 1
		}
		if err := s.draw(w.kind, int64(ask)<<a.BlockShift, int64(w.blocks+least+1)<<a.BlockShift, claimed); err != nil {
			if s.redating && want > least { // the reserve may have enough for the shortest segment
				modest = true
				continue
			}
			if claimed || s.claimed == 0 {
				return err
			}
			claimed = true
			continue
		}
		if s.needs(w, want) > ask {
			s.e.used.Add(-int64(ask) << a.BlockShift)
			all = true
			continue
		}
		left, fits := s.build(w, ask, want)
		ready := fits && s.hasSpace(w.queue, w.lane, w.size) && (s.replaced != 0 || s.hasRoom(w.slot, w.h))
		if ready {
			left -= w.blocks // append takes them
		}
		s.e.used.Add(-int64(left) << a.BlockShift)
		if ready {
			return nil
		}
		if !fits {
			s.shape(w, true)
		}
	}
}

// build turns reserved blocks into a segment and an index page, as w needs
// them, and returns how many are left. fits is false if no run of blocks is
// long enough for the segment.
func (s *shard) build(w *write, ask, want int) (left int, fits bool) {
	a := &s.e.arena
	if !s.hasSpace(w.queue, w.lane, w.size) {
		block, got := a.TakeRun(want, w.size)
		if got == 0 {
			return ask, false
		}
		s.beginSegment(w.queue, w.lane, block, got, w.lent)
		ask -= got
	}
	if s.replaced == 0 && !s.hasRoom(w.slot, w.h) {
		block, _ := a.TakeRun(1, a.BlockBytes)
		s.grow(w.slot, w.h, block, s.orphan)
		ask--
	}
	return ask, true
}

// checkNeed refuses what could never be stored.
func (e *Engine) checkNeed(blocks int) error {
	if need, limit := int64(blocks)<<e.arena.BlockShift, e.allowed(); need > limit {
		return fmt.Errorf("entry needs %d bytes, memory limit is %d: %w", need, limit, errs.ErrNoMemory)
	}
	return nil
}
