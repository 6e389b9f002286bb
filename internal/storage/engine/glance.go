package engine

// This file is for a node that looks after a client's command, in the same hold.

// Glance is Stat that leaves no trace: a write that follows is still blind, and a missing key is not
// logged as one that a command has tried to change.
func (t *Txn) Glance(key []byte) (Stat, bool) {
	found, writing := t.found, t.writing
	t.writing = false
	g, ok := t.Stat(key)
	t.found, t.writing = found, writing
	return g, ok
}

// Shorten gives a key that was just written an earlier deadline, or removes it if there is no room for
// one. The Auditor has heard of the write, and is not told: to it a shorter life outdates a value.
func (t *Txn) Shorten(key []byte, deadline int64) {
	t.turn(key)
	own := &t.s.txn // t may be a span
	unaudited := own.unaudited
	own.unaudited = true
	if !t.SetDeadline(key, deadline) {
		t.Delete(key)
	}
	own.unaudited = unaudited
}
