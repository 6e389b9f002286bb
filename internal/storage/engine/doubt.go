package engine

// A slot whose entries may be out of date lets them fade, and spares what clients write anew. But HSET,
// INCR or RENAME carry an old value on, and must not save it. So in such a slot the change log dates
// the result of an edit like the oldest entry that went into it.

// Doubt says that the entries of a slot which were written before a time may be out of date; 0: none are.
func (e *Engine) Doubt(slot uint16, before int64) {
	s, st := e.hold(slot)
	defer s.unlock()

	st.doubted = before
	if before != 0 {
		e.disinheritHeld(slot)
	}
}

// Edits says whether the next writes of the hold are made from the entries that it looks at from now on.
// Otherwise they store whole values of the client's.
func (t *Txn) Edits(on bool) {
	t.edits = on
	t.basis = 0
	t.special = true
}

// noteBasis notes that an edit has looked at the entry of a key, in a slot that is in doubt.
func (t *Txn) noteBasis(key []byte) {
	last := t.s.log.lastChange(t.s.e.place(t.slot), fingerprintOf(t.db, key), t.Now())

	// To merges a key without any time of writing is one that was never written here.
	written := max(last.Written, t.st.doubted-1)
	if t.basis == 0 || written < t.basis {
		t.basis = written
	}
}
