package engine

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// An undo log makes several writes of one hold a transaction. Writes go to the entries at once, so
// reads need no second place to look. The log keeps the old values, and holds back all that the
// engine tells of the saved keys (undo_held.go). Commit tells it. Rollback puts the values back
// and tells nothing, so that nobody outside the hold learns of the writes.

const (
	// maxUndo bounds the bytes of all undo logs of an engine. The first undoFree of each are not
	// counted, so that small logs do not fail because of large ones.
	maxUndo  = 64 << 20
	undoFree = 1 << 20
	// A policy that may refuse writes could refuse the old values too. With less than reserveBelow
	// of free memory, a log sets memory aside for its first reserveFor bytes.
	reserveBelow = 64 << 20
	reserveFor   = 16 << 20

	savedBytes = 104      // of a saved, with its share of the index and of spare capacity
	undoChunk  = 16 << 10 // keys and small values are copied to buffers of this size
	undoKeep   = 64       // an idle log keeps its lists if they are no longer
)

// Undo is an undo log for writes that cannot be planned, as Claim needs it. End it with Commit or
// Rollback before its hold ends.
type Undo struct {
	e      *Engine
	t      *Txn
	outlet Outlet
	shards []*shard // that point to this log

	saved  []saved
	index  []int32 // open addressing by hash: positions in saved, plus one; its length is a power of two
	chunk  []byte  // the newest buffer of copies
	bodies []*body // of saved keys; it keeps them, and their journals
	heldBack
	patchLog

	size      int64 // bytes of the log
	drawn     int64 // of them, from Engine.undoBytes
	abandoned bool
	restoring bool
	small     bool // see KeepSmall
	kept      bool // see Keep

	need     Need
	reserved int64
}

// saved is a key as it was before the first write, and what is to be told of it.
type saved struct {
	data     []byte // key and value
	body     *body  // in place of the value
	hash     uint64
	deadline int64
	keyLen   int32
	uncopied int32 // length of a value that data lacks: undo_patch.go
	slot     uint16
	db       DB
	typ      Type
	existed  bool
	lost     bool // it went before its value could be copied
	untold
}

func (k *saved) key() []byte   { return k.data[:k.keyLen] }
func (k *saved) value() []byte { return k.data[k.keyLen:] }

// NewUndo returns an empty undo log for a hold. With a nil t it only holds messages back.
func (e *Engine) NewUndo(t *Txn, outlet Outlet) *Undo {
	u, _ := e.undos.Get().(*Undo)
	if u == nil {
		u = &Undo{e: e, index: make([]int32, 16)}
	}
	u.t, u.outlet = t, outlet
	return u
}

// KeepSmall makes Save fail where the log would pass undoFree bytes. In return it is never abandoned for its size.
func (u *Undo) KeepSmall() { u.small = true }

// Keep makes Save fail once the logs have passed their bound. In return this one is not abandoned for its size.
func (u *Undo) Keep() { u.kept = true }

// Abandoned tells whether Rollback would fail because the logging has ended.
func (u *Undo) Abandoned() bool { return u.abandoned }

// Save remembers a key of the selected database that is about to change. After errs.ErrNoMemory, Rollback may find no room
// for it. Borrowed values are invalid afterwards. A log that grows beyond its bound is abandoned.
func (u *Undo) Save(key []byte) error { return u.save(key, false) }

func (u *Undo) save(key []byte, forEdit bool) error {
	if u.abandoned {
		return nil
	}
	if (u.small && u.size > undoFree) || (u.kept && u.overBound()) {
		return errs.ErrNoMemory
	}
	t := u.t
	t.turn(key)
	i := u.position(t.hash(key), key)
	if i < 0 && !u.add(key, forEdit) {
		return errs.ErrNoMemory
	}
	if i >= 0 && !forEdit {
		u.copyValue(i)
	}
	if u.abandoned || u.need.records == 0 || u.e.policy.Load().evicts || u.e.allowed()-u.e.used.Load() > reserveBelow {
		return nil
	}
	more := t.room(&u.need) - u.reserved
	if more <= 0 {
		return nil
	}
	defer t.mutated()
	if err := t.s.reserve(ordinaryWrite, more, more); err != nil {
		return err
	}
	u.reserved += more
	return nil
}

// add saves a key of the shard that the hold has turned to. It leaves no trace of a read.
// It reports false, before it copies anything, if the value is too large for a small log.
func (u *Undo) add(key []byte, forEdit bool) bool {
	t, s := u.t, u.t.s
	m := t.mutation(byNode, EventInvalidate, key) // never made: it finds what a change would find
	k := saved{hash: m.h, keyLen: int32(len(key)), slot: t.slot, db: t.db}
	var value []byte
	l, r := s.before(&m)
	t.now = m.now
	if l != 0 && r.compressed() {
		l = s.ifIntact(l, r)
	}
	if forEdit && l != 0 && u.mayLeave(s, r) {
		k.uncopied = int32(r.vlen())
		u.uncopied += r.vlen()
	} else if u.small && l != 0 && !r.paged() && u.size+int64(s.sizeOfValue(r)) > undoFree {
		return false
	}
	if l != 0 {
		k.existed, k.typ, k.deadline = true, r.typ(), s.deadline(r)
	}
	if l != 0 && k.uncopied == 0 {
		value = s.value(r)
	}
	if l != 0 && r.paged() {
		k.body, value = s.bodyOf(r), nil
		k.body.users++
		k.body.keeper, u.bodies = u, append(u.bodies, k.body)
	}
	if !u.charge(savedBytes+len(key)+len(value)) && !u.kept {
		u.Abandon()
		return true
	}
	if k.existed && u.size+int64(u.uncopied) <= reserveFor {
		t.Plan(&u.need, len(key)+len(value)+int(k.uncopied))
	}
	k.data = u.copyOf(key, value)
	u.saved = append(u.saved, k)
	if 2*len(u.saved) > len(u.index) {
		u.index = make([]int32, 2*len(u.index))
		for i := range len(u.saved) - 1 {
			u.enter(i)
		}
	}
	u.enter(len(u.saved) - 1)
	u.attach(s)
	return true
}

// attach begins the holding back in a shard.
func (u *Undo) attach(s *shard) {
	if s.undo == nil {
		s.undo, u.shards = u, append(u.shards, s)
	}
}

// enter puts saved[i] into the index.
func (u *Undo) enter(i int) {
	mask := uint64(len(u.index) - 1)
	at := u.saved[i].hash & mask
	for u.index[at] != 0 {
		at = (at + 1) & mask
	}
	u.index[at] = int32(i + 1)
}

// position returns where a key is in saved, or -1.
func (u *Undo) position(h uint64, key []byte) int32 {
	mask := uint64(len(u.index) - 1)
	for at := h & mask; u.index[at] != 0; at = (at + 1) & mask {
		i := u.index[at] - 1
		if k := &u.saved[i]; k.hash == h && bytes.Equal(k.key(), key) {
			return i
		}
	}
	return -1
}

// find returns a saved key or nil. The pointer is valid until the next Save.
func (u *Undo) find(h uint64, key []byte) *saved {
	if i := u.position(h, key); i >= 0 {
		return &u.saved[i]
	}
	return nil
}

// copyOf returns a and b joined, in memory that lasts as long as the log.
func (u *Undo) copyOf(a, b []byte) []byte {
	n := len(a) + len(b)
	if n > undoChunk/4 {
		return append(append(make([]byte, 0, n), a...), b...)
	}
	if n > cap(u.chunk)-len(u.chunk) {
		u.chunk = make([]byte, 0, undoChunk)
	}
	from := len(u.chunk)
	u.chunk = append(append(u.chunk, a...), b...)
	return u.chunk[from:]
}

// charge counts n more bytes, and reports whether the log is still within its bound.
func (u *Undo) charge(n int) bool {
	u.size += int64(n)
	lacking := u.size - undoFree - u.drawn
	if lacking <= 0 || u.small {
		return true
	}
	more := max(lacking, undoFree)
	u.drawn += more
	return u.e.undoBytes.Add(more) <= maxUndo
}

// Abandon tells what was held back and ends the logging, for a change that cannot be undone.
// Rollback will fail.
func (u *Undo) Abandon() {
	if !u.abandoned {
		u.detach()
		u.tell(false)
		u.release()
		u.abandoned = true
	}
}

// Commit keeps the writes and tells of them. The log must not be used afterwards.
func (u *Undo) Commit() {
	u.Abandon()
	u.recycle()
}

// Rollback puts the saved keys back, and reports whether all are as they were. Nobody hears of the
// writes, except of those that stay. The log must not be used afterwards.
func (u *Undo) Rollback() (complete bool) {
	defer u.recycle()
	if u.abandoned {
		return false
	}
	if u.reserved > 0 {
		u.t.s.claimed += u.reserved
		u.reserved, u.t.special = 0, true
	}
	if len(u.saved) > 0 {
		defer u.t.Select(u.t.db)
	}
	for _, b := range u.bodies {
		u.t.abortEdit()
		u.e.revert(b, 0)
		u.e.settle(b)
	}
	for i := range u.saved {
		u.copyValue(int32(i))
	}
	u.restoring, complete = true, true
	for i := range u.saved { // first, since it makes room for the old values
		if k := &u.saved[i]; !k.existed || u.hasOtherBody(k) {
			u.t.Select(k.db)
			u.t.Invalidate(k.key())
		}
	}
	for i := range u.saved {
		if k := &u.saved[i]; k.existed && (k.lost || !u.restore(k)) {
			k.stays, complete = true, false
		}
	}
	u.detach()
	if !complete {
		u.tell(true)
	}
	u.release()
	return complete
}

// hasOtherBody reports whether a saved key has pages that it did not have. They may be another key's.
func (u *Undo) hasOtherBody(k *saved) bool {
	s, l, r := u.present(k)
	return l != 0 && r.paged() && s.bodyOf(r) != k.body
}

func (u *Undo) restore(k *saved) bool {
	t := u.t
	t.turn(k.key())
	t.Select(k.db)
	l, r, _ := t.s.alive(t.slot, t.tag, k.hash, k.key(), t.now)
	switch {
	case k.body == nil:
	case l != 0 && r.paged():
		return t.s.deadline(r) == k.deadline || t.SetDeadline(k.key(), k.deadline)
	default: // with a home, it has moved to a key that was not saved
		return k.body.home.s == nil && t.putPaged(byClient, k.key(), k.typ, k.body, k.deadline) == nil
	}
	if l != 0 && r.typ() == k.typ && bytes.Equal(t.s.value(r), k.value()) {
		return t.s.deadline(r) == k.deadline || t.SetDeadline(k.key(), k.deadline) // Put could not use the reserve
	}
	// It may have been stored under a higher MaxValue.
	return t.putAnySize(byClient, k.key(), k.typ, k.value(), k.deadline) == nil
}

// detach ends the holding back.
func (u *Undo) detach() {
	for _, s := range u.shards {
		s.undo = nil
	}
	u.shards = u.shards[:0]
}

// release empties the log and gives its memory back.
func (u *Undo) release() {
	for _, b := range u.bodies {
		b.keeper = nil
		if u.t.editing != b {
			u.e.settle(b)
		}
		u.e.release(b)
	}
	u.bodies = emptied(u.bodies)
	if u.reserved > 0 {
		u.e.used.Add(-u.reserved)
	}
	if u.drawn > 0 {
		u.e.undoBytes.Add(-u.drawn)
	}
	if len(u.saved) > undoKeep {
		u.index = make([]int32, 16)
	}
	clear(u.index)
	u.saved, u.chunk = emptied(u.saved), u.chunk[:0]
	u.heldBack = heldBack{emptied(u.told), emptied(u.notes), emptied(u.edits), u.operations[:0]}
	u.patchLog = patchLog{patches: emptied(u.patches)}
	u.size, u.drawn, u.reserved, u.need = 0, 0, 0, Need{}
}

// emptied returns an empty list, in the memory of the old one if that is small.
func emptied[T any](list []T) []T {
	if len(list) > undoKeep {
		return nil
	}
	clear(list)
	return list[:0]
}

func (u *Undo) recycle() {
	u.t, u.outlet, u.abandoned, u.restoring, u.small = nil, nil, false, false, false
	u.kept = false
	u.e.undos.Put(u)
}
