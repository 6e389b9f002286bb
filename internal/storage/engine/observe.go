package engine

// Observer is told of every change, whoever makes it. Changed and Lost are called
// under the lock of the shard: what they do there happens together with the
// change, seen from every hold of a slot of that shard. They must be short, must
// not block and must not call the Engine.
type Observer interface {
	// Changed: a key was written, deleted, given another deadline, expired,
	// evicted or invalidated, during a hold for which Txn.By named an author, 0
	// for none. With EventFlush and EventFlushDB any key of the shard may be gone; key is nil and
	// slot AllSlots then. key is borrowed.
	Changed(shard int, kind EventKind, slot uint16, db DB, key []byte, author uint64)
	// Settled follows Changed, under the same lock, when the step is over that the
	// change belongs to: at the end of a Txn, else at once.
	Settled(shard int)
	// Lost: the slot is not served any more.
	Lost(shard int, slot uint16)
	// Flushed is called when Flush, FlushDB or SwapDB is done, with no shard locked or with all.
	Flushed()
}

// Observe makes o the observer, in place of the one before, from now on. A change
// is told only if it follows, under its shard's lock, a hold that began after
// Observe returned. nil ends the observation.
func (e *Engine) Observe(o Observer) {
	if o == nil {
		e.observer.Store(nil)
		return
	}
	e.observer.Store(&o)
}

// flushed tells the Observer that all shards have reported a change of many keys.
func (e *Engine) flushed() {
	if o := e.observer.Load(); o != nil {
		(*o).Flushed()
	}
}

// By names who makes the changes of this hold, for the Observer.
func (t *Txn) By(author uint64) { t.author, t.special = author, true }

// LeaveRecency makes the reads of this hold leave the recency of keys, and what
// the policies count, as they are. Touch and writes do what they always do.
func (t *Txn) LeaveRecency() { t.noTouch, t.special = true, true }

// tellKeep is up to how many bytes a shard keeps of the last key told.
const tellKeep = 256

// tell reports a change to the observer, under the shard lock. It passes a copy of the key.
// Otherwise the key and value of every write would escape to the heap, observed or not.
func (s *shard) tell(o *Observer, m *mutation) {
	author := uint64(0)
	if s.txn.held {
		author = s.txn.author
	}
	s.told = append(s.told[:0], m.key...)
	(*o).Changed(s.id, m.event, m.slot, m.db, s.told, author)
	s.unsettled = o
	if s.txn.held {
		s.txn.special = true
	} else {
		s.settled()
	}
	if cap(s.told) > tellKeep {
		s.told = nil
	}
}

func (s *shard) settled() {
	if s.unsettled != nil {
		(*s.unsettled).Settled(s.id)
		s.unsettled = nil
	}
}

// Operation names what a caller did to a key, which the engine cannot tell from
// the writes that it sees: a rename is a write and a deletion here.
type Operation string

// The operations that the engine announces by itself.
const (
	OpNew    Operation = "new"     // a write made the key
	OpMiss   Operation = "keymiss" // a read did not find it
	OpSet    Operation = "set"     // by Engine.Set
	OpExpire Operation = "expire"  // by Engine.Set with a deadline
	OpDelete Operation = "del"     // by Engine.Delete, or a write whose deadline has passed
)

// Listener hears of operations in slots that are served. It may be called under
// the lock of a shard, with the rules of an Observer.
type Listener interface {
	// Wants tells whether Hear is to be called for an operation.
	Wants(op Operation) bool
	Hear(op Operation, db DB, key []byte)
}

// Listen makes l the listener; nil for none.
func (e *Engine) Listen(l Listener) {
	if l == nil {
		e.listener.Store(nil)
		return
	}
	e.listener.Store(&l)
}

// Heard tells whether there is a Listener.
func (t *Txn) Heard() bool { return t.s.e.listener.Load() != nil }

// Announce tells the Listener, if there is one, of an operation on a key.
func (t *Txn) Announce(op Operation, key []byte) { t.s.announce(t.slot, t.db, op, key) }

// announceMutation tells the Listener what only the engine knows of a client's write.
func (s *shard) announceMutation(m *mutation) {
	switch {
	case m.effect == created && m.written:
		s.tellListener(m.slot, m.db, OpNew, m.key)
	case m.effect == removed && m.cause == CauseExpired:
		s.tellListener(m.slot, m.db, OpDelete, m.key)
	}
}

// announce is Engine.announce under the shard's lock, where an undo log may hold it back.
func (s *shard) announce(slot uint16, db DB, op Operation, key []byte) {
	if s.e.listener.Load() != nil {
		s.tellListener(slot, db, op, key)
	}
}

func (s *shard) tellListener(slot uint16, db DB, op Operation, key []byte) {
	if s.undo == nil {
		s.e.tellListener(slot, db, op, key)
	} else if l := s.e.listener.Load(); l != nil && (*l).Wants(op) {
		s.undo.holdOperation(slot, db, op, key)
	}
}

func (e *Engine) announce(slot uint16, db DB, op Operation, key []byte) {
	if e.listener.Load() != nil {
		e.tellListener(slot, db, op, key)
	}
}

// tellListener copies the key for the reason given at tell.
func (e *Engine) tellListener(slot uint16, db DB, op Operation, key []byte) {
	if l := e.listener.Load(); l != nil && (*l).Wants(op) && e.Serving(slot) {
		(*l).Hear(op, db, append(make([]byte, 0, len(key)), key...))
	}
}
