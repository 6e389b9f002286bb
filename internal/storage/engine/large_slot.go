package engine

// One slot may have all keys of a node. A merge looks at each of them while nobody serves it, so that walk has to be
// quick, and need not be polite. It takes a whole index page in each hold, and loads the page's records side by side.

// LargeSlot is the number of keys above which a slot counts as large. A walk in short holds takes about 30 ms for so many.
const LargeSlot = 1 << 16

// walkToRemove is slotInHolds for an fn that moves no record. match may be asked twice about one that stays.
func walkToRemove(e *Engine, slot uint16, from, end uint64, match func(*shard, record) bool, fn func(*shard, []found)) {
	if whole := (from == 0) && (end == scanEnd); !whole || e.Serving(slot) || (e.SlotStats(slot).Keys <= LargeSlot) {
		e.slotInHolds(slot, from, end, match, fn)
		return
	}

	s, _ := e.at(slot)

	var some []found
	for at := uint64(0); at < scanEnd; {
		s.mu.Lock()
		some, at = s.matchInPage(slot, at, match, some[:0])
		fn(s, some)
		s.unlock()
		s.mu.yield()
	}
}

// matchInPage appends the matching records of the page at a position, and returns where the next page begins.
func (s *shard) matchInPage(slot uint16, at uint64, match func(*shard, record) bool, some []found) (_ []found, next uint64) {
	g, _, ok := s.pageFor(slot, at<<positionBits)
	if !ok {
		return some, scanEnd
	}

	s.eachIn(g, s.bucketsOf(g, slot), func(l loc, r record) {
		if (r.slot() == slot) && ((match == nil) || match(s, r)) {
			some = append(some, found{l, s.hashOf(r)})
		}
	})

	span := uint64(scanEnd) >> s.prefixOf(g)

	return some, (at &^ (span - 1)) + span
}
