package engine

// No policy knows of key classes. A promised record lives like any other until the policy rejects it, and then
// moves to the vault, a queue from which no policy picks victims. So a class never shortens the life of its
// keys or changes that of others, and no writer searches among records that cannot go.
//
// A hand goes round the vault, and gives those segments back to the evictor whose promises have lapsed.

const (
	// lapsedPart is the part of a segment, as a divisor, that must be no longer promised for that.
	lapsedPart = 4
	// vaultTurns is how many victims in a row may come from the vault. They may be spared for another reason,
	// and free nothing.
	vaultTurns = 3
	// lastLooks is at how many segments the hand looks before a promise is broken.
	lastLooks = 16
)

// lapsedSegment moves the hand by one segment, and returns that if it should be judged again.
func (s *shard) lapsedSegment() uint32 {
	id := s.queues[vault].oldest
	if id == 0 || s.holdsOnlyReplaced(id) {
		return 0
	}
	if s.vaultVictims == vaultTurns {
		s.vaultVictims = 0
		return 0
	}

	g := &s.segs[id]
	due := s.isStale(g) // that closes its holes
	if !due && s.book.hasBar() {
		var promised int64
		s.eachRecord(g, 0, func(_ loc, r record) bool {
			if s.promised(r) {
				promised += s.chargeOf(r)
			}
			return true
		})

		all := int64(g.size) + int64(g.count)*indexCharge + g.held
		due = (all-promised)*lapsedPart >= all
		if !due {
			s.requeue(id, vault)
		}
	}
	if !due {
		return 0
	}

	s.vaultVictims++
	return id
}

// hasBar reports whether some class is beyond its quota.
func (t *promises) hasBar() bool {
	for class := range t.classes {
		if t.accounts[class].own.bar.Load() != nil {
			return true
		}
	}

	return false
}

// raidVault frees a block when the policy has nothing left, since no write may fail for a class. Only keys
// that the policy cannot evict, or a value of nearly the size of the memory, bring that about.
func (s *shard) raidVault(may rights, wait *waiter) bool {
	ev := s.e.newEvictor(may)
	if (!ev.evicts && !ev.volatile) || s.e.promisedBytes(false)+s.e.promisedBytes(true) == 0 {
		return false
	}

	ev.lastResort = ev.evicts
	for range lastLooks {
		if ev.near(s) {
			return true
		}
	}

	// A busy shard may have ordinary keys, and its holder will evict those, unless it is waiting too.
	if ev.evicts && ev.metBusy && s.e.deficit.Load() == wait.deficit {
		return false
	}

	ev.breaksPromises = true
	return ev.near(s)
}
