package engine

// When a member stops for a restart or falls silent, its copies here become served entries, the stand-ins. If their
// part of the share were filled with other copies, a full node would evict as many of its own entries, which exist
// nowhere else. So whatever its slots hold counts against the share, until they are copies again or the loan runs out:
//
//	the member      copies get                          refills bring
//	restarts        what the stand-ins leave of it      logins, locks and keys that were used just now
//	is silent       the same                            the hottest keys, since it may be dead
//	has crashed     the whole share                     the hottest keys

// Absence is what is known about a member whose slots this node serves.
type Absence int32

// The kinds of Absence.
const (
	Crashed Absence = iota
	Silent
	Restarting
	// Leaving is said by a node of itself, and is final. Its copies are about to end, so they displace no entry.
	Leaving
)

// returnsWithin is after how many ms a member that is not back counts as Crashed.
const returnsWithin = 120_000

// NoteAbsence says why a member is away. The latest word counts for all stand-ins.
func (e *Engine) NoteAbsence(why Absence) {
	if e.absence() != Leaving {
		e.replicas.absentAt.Store(e.now())
		e.replicas.absence.Store(int32(why))
	}
}

func (e *Engine) absence() Absence {
	why := Absence(e.replicas.absence.Load())
	if (why == Silent || why == Restarting) && e.now()-e.replicas.absentAt.Load() >= returnsWithin {
		return Crashed
	}

	return why
}

// shareLeft is what stand-ins leave of replicaLimit.
func (e *Engine) shareLeft() int64 {
	limit := e.replicaLimit()
	why := e.absence()
	if why == Crashed || !e.Evicts() {
		return limit
	}

	least := min(limit, e.promisedBytes(true)+limit/4) // the quarter is for new writes
	if why == Leaving {
		return least
	}

	// What the move takes of the heap is at the cost of copies too.
	return max(limit-e.replicas.standIns.Load()-e.outside.Load(), least)
}

// refillsWait reports whether rows get no new copies, because a member will be back before those could be of use.
func (e *Engine) refillsWait() bool {
	why := e.absence()

	return why == Leaving || (why == Restarting && e.replicas.standIns.Load() > 0)
}

// closeHolesOfStandIns frees a block by compacting sooner than usual. The share does not count the holes that
// stand-ins and the copies among them leave, so the node's own entries would pay for those.
func (s *shard) closeHolesOfStandIns() bool {
	return s.e.replicas.standIns.Load() > 0 && s.e.absence() != Crashed && s.reclaim(strayShare)
}

// countStandIn says whether a slot that has been copies counts against the share.
func (s *shard) countStandIn(st *slotState, on bool) {
	if !st.wasReplica || st.standIn == on {
		return
	}

	st.standIn = on
	if on {
		s.e.replicas.standIns.Add(st.bytes)
	} else {
		s.e.replicas.standIns.Add(-st.bytes)
	}
}

func (s *shard) endStandIn(st *slotState) {
	s.countStandIn(st, false)
	st.wasReplica = false
}
