package engine

// A slot whose entries may be out of date lets them fade, and spares what clients write anew. But HSET,
// INCR or RENAME carry an old value on, and must not save it. So in such a slot the change log dates
// the result of an edit like the oldest entry that went into it.

// Doubt says that the entries of a slot which were set or created before a stamp may be out of date; 0: none are.
func (e *Engine) Doubt(slot uint16, before Stamp) {
	s, st := e.hold(slot)
	defer s.unlock()

	st.doubted = before
	if before != 0 {
		e.disinheritHeld(slot)
	}
}

// isBlind tells whether a value that is written now cannot depend on any entry.
func (t *Txn) isBlind() bool { return !t.held || (!t.found && !t.edits) }

// Edits says whether the next writes of the hold are made from the entries that it looks at from now on.
// Otherwise they store whole values of the client's.
func (t *Txn) Edits(on bool) {
	t.edits = on
	t.basis = 0
	t.special = true
}

// noteBasis notes that an edit has looked at the entry of a key, in a slot that is in doubt.
func (t *Txn) noteBasis(h uint64, key []byte) {
	last := t.s.log.lastChange(t.s.e.place(t.slot), fingerprintOf(t.db, key))

	// An entry of unknown age is in doubt, but the result of an edit is never withheld.
	begun := max(last.begun(), t.st.withheld, 1)
	if t.s.undo != nil { // the log has yet to hear of the writes of this hold
		if k := t.s.undo.find(h, key); (k != nil) && k.written {
			begun = k.basis
		}
	}

	if (begun != 0) && ((t.basis == 0) || (begun < t.basis)) {
		t.basis = begun
	}
}
