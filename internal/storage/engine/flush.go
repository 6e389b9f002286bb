package engine

// trash is what a shard held before it was cleared. It is unreachable, so it can be freed
// without the lock.
type trash struct {
	slots    []trashSlot
	segs     []segment
	ghosts   []uint32
	bindings []binding
}

// trashSlot is the page of a slot, or its directory.
type trashSlot struct {
	block uint32
	dir   *directory
}

// Flush removes all entries of all databases and closes all import windows, so that an import that began
// earlier cannot bring anything back. The length of its holds does not depend on the number of
// entries.
func (e *Engine) Flush() {
	e.Keyspace(nil).Flush()
}

// Flush is described at Engine.Flush.
func (k Keyspace) Flush() {
	e := k.e
	e.flushes.Add(1)
	if !k.held { // else Close waits for the shards
		e.clearing.Lock()
		defer e.clearing.Unlock()
	}
	k.flushDictionaries(true)
	defer k.flushDictionaries(true)
	for i := range e.shards {
		if e.closed.Load() {
			return
		}
		s := &e.shards[i]
		k.lock(s)
		s.listFlushed()
		keys, rest := s.detach()
		s.removed[EventInvalidate] += int64(keys)
		s.afterFlush()
		k.unlock(s)
		s.mu.yield()
		s.discard(rest)
	}
	e.flushed()
}

// flushHold is about how many entries FlushDB looks at in one hold. Most slots have fewer, and so
// lose theirs in one step.
const flushHold = 4096

// FlushDB removes all entries of the database, in all slots. Nothing of it comes back by an import
// that began earlier; those of other databases go on.
func (k Keyspace) FlushDB() {
	e := k.e
	e.dbFlushes.Add(1)
	if !k.held {
		e.clearing.Lock()
		defer e.clearing.Unlock()
	}
	k.flushDictionaries(false)
	defer k.flushDictionaries(false)
	for i := 0; i < len(e.shards) && !e.closed.Load(); i++ {
		s := &e.shards[i]
		k.lock(s)
		s.beforeFlushDB(k.db)
		var rest trash
		switch s.keysOf(k.tag()) {
		case 0:
		case s.keys:
			s.listFlushed()
			s.removed[EventInvalidate] += s.keys
			rest = s.detachEntries()
		default:
			k.flushSlots(s)
		}
		s.afterFlushDB(k.db)
		k.unlock(s)
		s.mu.yield()
		s.discard(rest)
	}
	e.flushed()
}

// flushSlots removes the entries of the database from a shard that has others too. It is held
// before and afterwards, but not all the while.
func (k Keyspace) flushSlots(s *shard) {
	var some []found
	looked := 0
	for i := range s.slots {
		slot := s.slotNumber(i)
		for at := uint64(0); at < scanEnd && s.keysIn(k.tag(), i) > 0; some = some[:0] {
			tag := k.tag()
			for most := looked + flushHold; at < scanEnd && looked < most; {
				at = s.from(slot, at, func(l loc, r record, h uint64) {
					looked++
					if r.tag() == tag {
						some = append(some, found{l, h})
					}
				})
			}
			for _, f := range some {
				s.invalidate(byFlush, slot, f, CauseFlushed)
			}
			if looked >= stepEntries {
				looked = 0
				k.unlock(s)
				s.mu.yield()
				k.lock(s)
			}
		}
	}
}

// detach makes the shard empty and returns how many entries there were, and what is
// to be given back. It costs what the number of slots costs. The shard lock is held.
func (s *shard) detach() (keys int, rest trash) {
	for i := range s.slots {
		s.closeWindow(i)
		s.endFences(i)
	}
	keys = int(s.keys)
	return keys, s.detachEntries()
}

// detachEntries is detach that leaves windows and fences open.
func (s *shard) detachEntries() (rest trash) {
	rest.slots = make([]trashSlot, 0, 16)
	last := uint32(0)
	for i := range s.slots {
		st := &s.slots[i]
		dir, block := st.dir.Load(), s.blockAt(i)
		if dir != nil || block != 0 && block != last {
			rest.slots = append(rest.slots, trashSlot{block, dir})
		}
		last = block
		if dir != nil || block != 0 {
			st.dir.Store(nil)
			s.setBlock(i, 0)
		}
		st.keys = 0 // first: the index is gone, and must not be walked
		s.setPromoted(s.slotNumber(i), 0)
		st.bytes = 0
		st.replicaVols = 0
	}
	rest.segs, rest.ghosts = s.segs, s.ghosts.blocks
	s.ghosts = ghosts{}
	s.pages = 0
	s.keys = 0
	for c, n := range s.classBytes {
		if n != 0 {
			s.chargeClass(noGuests, c, -n)
		}
	}
	s.clearGuests()
	s.clearBook()
	rest.bindings = s.bindings
	s.addLasting(-s.lastingBytes)
	s.e.lastingOverhead.Add(-s.lastingOverhead)
	s.chargeReplicas(-s.replicaBytes)
	s.data = data{}
	s.modified()
	s.sweep = sweep{walkSoonest: maxTime}
	s.publish()
	return rest
}

// discard gives back what a shard had. Its memory counts as used until then.
func (s *shard) discard(t trash) {
	e, a := s.e, &s.e.arena
	for _, slot := range t.slots {
		if slot.dir == nil {
			e.free(slot.block, 1)
			continue
		}
		for j, b := range slot.dir.pages {
			if j == 0 || b != slot.dir.pages[j-1] {
				e.free(b&cellBlock, 1)
			}
		}
	}
	for _, bound := range t.bindings {
		if bound.body != nil {
			bound.body.home = address{}
			e.release(bound.body)
		}
	}
	for _, b := range t.ghosts {
		e.free(b, 1)
	}
	for i := range t.segs {
		g := &t.segs[i]
		if g.blocks == 0 {
			continue
		}
		if g.held > 0 {
			s.eachRecord(g, 0, func(_ loc, r record) bool {
				if r.large() {
					e.used.Add(-int64(a.putChain(r.chain())) << a.BlockShift)
				}
				return true
			})
		}
		e.free(g.start, int(g.blocks))
	}
}

// Flushes counts the calls of Flush, those under way included.
func (e *Engine) Flushes() uint64 { return e.flushes.Load() }

// DBFlushes is Flushes for FlushDB.
func (e *Engine) DBFlushes() uint64 { return e.dbFlushes.Load() }

// DropSlot removes all entries of slot, closes its import window and returns how many live
// entries it removed; they count as invalidated. It works in short holds, so entries that are
// written meanwhile may be removed too.
func (e *Engine) DropSlot(slot uint16) int { return e.DropSlotFor(slot, 0) }

// DropSlotFor is DropSlot with a cause for the departure log.
func (e *Engine) DropSlotFor(slot uint16, cause Cause) (dropped int) {
	slot &= Slots - 1
	e.Disinherit(slot)
	walkToRemove(e, slot, 0, scanEnd, nil, func(s *shard, some []found) {
		s.closeWindow(e.place(slot))
		now := e.now()
		live := s.live
		for _, f := range some {
			if expired(s.deadline(e.arena.record(f.l)), now) {
				s.remove(slot, f.h, f.l, EventExpire)
				continue
			}
			s.invalidate(byNode, slot, f, cause)
			dropped++
		}
		e.absence.holes.Add(live - s.live)
	})
	return dropped
}

// DropDB removes the entries that a database has in one slot.
func (e *Engine) DropDB(slot uint16, db DB) {
	e.Disinherit(slot)
	if e.CountInSlot(db, slot) > 0 {
		e.removeIn(slot, 0, 0, scanEnd, byNode, func(_ *shard, r record) bool { return e.dbOf(r) == db })
	}
}

// RemoveIf removes the entries of a slot for whose key and Fingerprint gone returns true, and counts them.
// Their keys stay untouched, so the slot's window may bring other values for them. gone runs
// under the shard lock.
func (e *Engine) RemoveIf(slot uint16, cause Cause, gone func(db DB, key []byte, fingerprint uint32) bool) int {
	return e.removeIn(slot, cause, 0, scanEnd, byHandoff, func(s *shard, r record) bool {
		db, key := e.dbOf(r), s.key(r)
		return gone(db, key, fingerprintOf(db, key))
	})
}

// RemoveOlder removes the entries that no client is known to have set or created since a stamp, in a
// part of a slot: keys are spread at random between 0 and 1.
func (e *Engine) RemoveOlder(slot uint16, cause Cause, since Stamp, from, to float64) int {
	return e.removeIn(slot, cause, uint64(from*scanEnd), uint64(min(to, 1)*scanEnd), byNode, func(s *shard, r record) bool {
		return s.log.lastChange(e.place(slot), s.fingerprint(r)).begun() < since
	})
}

// removeIn invalidates the matching entries between two scan positions.
func (e *Engine) removeIn(slot uint16, cause Cause, at, end uint64, by origin, gone func(*shard, record) bool) (removed int) {
	slot &= Slots - 1
	e.Disinherit(slot)
	walkToRemove(e, slot, at, end, gone, func(s *shard, some []found) {
		for _, f := range some {
			s.invalidate(by, slot, f, cause)
		}
		removed += len(some)
	})
	return removed
}

// invalidate removes a record for a cause that the caller knows.
func (s *shard) invalidate(by origin, slot uint16, f found, cause Cause) {
	s.removeFor(&mutation{slot: slot, h: f.h, origin: by, event: EventInvalidate, cause: cause}, f.l)
}

// slotInHolds walks a slot between two scan positions in short holds. In each it calls fn with
// the records that it has met and that match; a nil match takes all.
func (e *Engine) slotInHolds(slot uint16, at, end uint64, match func(*shard, record) bool, fn func(*shard, []found)) {
	s, st := e.at(slot)
	var some []found
	for at < end {
		some = some[:0]
		s.mu.Lock()
		for homes := 0; homes < holdHomes && len(some) < holdRecords && at < end && st.keys > 0; homes++ {
			at, _ = s.fromHome(slot, at, func(l loc, r record, h uint64) {
				if h>>32 < end && (match == nil || match(s, r)) {
					some = append(some, found{l, h})
				}
			})
		}
		fn(s, some)
		if st.keys == 0 {
			at = end
		}
		s.unlock()
		s.mu.yield()
	}
}
