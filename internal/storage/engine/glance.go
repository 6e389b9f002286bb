package engine

// This file is for a node that looks after a client's command, in the same hold.

// Glance is Stat that leaves no trace: a write that follows is still blind, and a missing key is not
// logged as one that a command has tried to change.
func (t *Txn) Glance(key []byte) (Stat, bool) {
	t.turn(key)
	t.check()

	l, r, now := t.s.alive(t.slot, t.tag, t.hash(key), key, t.now)
	t.now = now
	if l == 0 || t.s.withholds(t.slot, t.db, key) {
		return Stat{}, false
	}
	return t.statOf(r), true
}

// Shorten gives a key that was just written an earlier deadline, or removes it if there is no room for
// one. The Auditor has heard of the write, and is not told: to it a shorter life outdates a value.
func (t *Txn) Shorten(key []byte, deadline int64) {
	w := write{mutation: t.mutation(byClient, EventTTL, key)}
	w.unaudited = true
	if t.redate(&w, deadline) {
		return
	}

	m := t.mutation(byClient, EventDelete, key)
	m.unaudited = true
	l, _ := t.s.before(&m)
	t.drop(&m, l)
}
