package engine

import "slices"

// SomeHashes calls fn for the names (package dbkey) of the hashes among a few keys of a served slot, without any lock.
// Positions are those of SlotKeys. A slot that has only strings of database 0 costs no look at them.
func (e *Engine) SomeHashes(slot uint16, at uint64, fn func(name []byte)) (next uint64, looked int, done bool) {
	b := e.newBatch()
	defer e.freeBatch(b)

	s, _ := e.at(slot)
	i := e.place(slot)
	now := e.now()
	next = scanEnd

	s.mu.Lock()
	if s.served(i) && slices.ContainsFunc(s.censuses, func(c census) bool { return c.slots[i].keys > 0 }) {
		next, looked = s.step(slot, at, stepEntries, now, func(_ loc, r record, _ uint64) {
			if r.typ() == TypeHash {
				s.copyTo(b, r, now, copyName)
			}
		})
	}
	s.unlock()

	for i := range b.items {
		name, _ := b.get(i, false)
		fn(name)
	}

	return next, looked, next >= scanEnd
}
