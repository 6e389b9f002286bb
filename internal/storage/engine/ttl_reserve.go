package engine

import "sync/atomic"

// A record that gains a deadline grows. If its segment has no bytes to spare (deadline.go), it is written anew. Where
// the policy refuses writes, a full engine would refuse that too, although a TTL is how its keys would go. So such a
// write may use a reserve.
//
// The reserve is counted from the use at which the first of them was refused, and not from the ceiling. The use may
// be above that already: after a lowered limit, a change of the policy, or the load of a file that has no reserve.
// Ordinary writes are refused until one finds memory of its own again, so they cannot use it up.

const (
	// reservePart is the part of the limit, as a divisor, that the reserve has; maxReserve bounds it.
	reservePart = 32
	maxReserve  = 16 << 20
	// segmentsInReserve is how many new segments of each shard fit into it.
	segmentsInReserve = 8

	// A shard's holes are closed for the reserve once they exceed a finestShare of its live bytes. A hash whose field
	// gets a TTL leaves a hole of its whole size, so the reserve would soon be nothing else.
	finestShare = 1024
	// gatherTurns is how often gatherHoles may go on in one shard.
	gatherTurns = 8
)

// ttlReserve is the account of that reserve.
type ttlReserve struct {
	// open is false while a warm file is read, which may fill the whole limit.
	open atomic.Bool
	// end is the use at which the reserve is gone; 0 while nothing is taken from it.
	end atomic.Int64
}

// reserveSize returns the size of the reserve under a memory limit.
func reserveSize(limit int64) int64 { return min(limit/reservePart, maxReserve) }

// booked returns what ordinary writes leave free for it. A volatile policy leaves nothing: the first key that gets a
// deadline can be evicted for the second.
func (r *ttlReserve) booked(p *policy, limit int64) int64 {
	if !r.open.Load() || p.evicts || p.volatile || limit == unlimited {
		return 0
	}

	return reserveSize(limit)
}

// inUse tells whether something was taken from it, and no ordinary write has found memory since.
func (r *ttlReserve) inUse() bool { return r.end.Load() != 0 }

// repaid follows a write that has found memory below the ceiling.
func (r *ttlReserve) repaid() {
	if r.inUse() {
		r.end.Store(0)
	}
}

// endFrom returns up to which use it reaches, for a write that was refused at some use.
func (r *ttlReserve) endFrom(used, size int64) int64 {
	for {
		end := r.end.Load()
		if end != 0 && end <= used+size {
			return end
		}
		if r.end.CompareAndSwap(end, used+size) {
			return used + size
		}
	}
}

// BeginRedating lets the writes in a key's shard use the reserve, until EndRedating. They must only change deadlines, as
// those of a hash's fields. SetDeadline does that by itself.
func (t *Txn) BeginRedating(key []byte) {
	t.turn(key)
	t.s.redating = true
}

// EndRedating takes the key of BeginRedating.
func (t *Txn) EndRedating(key []byte) {
	t.turn(key)
	t.s.endRedating()
}

// ClaimForDeadlines is Claim for writes that only change deadlines.
func (t *Txn) ClaimForDeadlines(n *Need) error {
	s := t.s
	s.redating = true
	defer s.endRedating()

	return t.Claim(n)
}

func (s *shard) endRedating() {
	s.redating = false
	if s.stretched {
		s.stretched = false
		s.e.arena.EndStretch()
	}
}

// stretch makes the arena reach a use until endRedating, and reports whether it can.
func (s *shard) stretch(used int64) bool {
	if !s.e.arena.Stretch(used) {
		return false
	}

	if s.stretched {
		s.e.arena.EndStretch() // one is enough; the arena keeps the larger
	}
	s.stretched = true

	return true
}

// drawReserve takes n bytes for a write that the policy would refuse, if that may have them.
func (s *shard) drawReserve(kind writeKind, n int64) bool {
	e := s.e
	limit := e.limit.Load()

	switch {
	case s.redating:
		end := e.ttlReserve.endFrom(e.used.Load(), reserveSize(limit))
		return s.stretch(end) && s.overdrawTo(n, end, (*shard).closeAnyHoles)
	case kind == forcedArrival:
		// The entry has no other place, and its previous owner may have used the reserve, or have none.
		end := e.ceiling.Load() + e.ttlReserve.booked(e.policy.Load(), limit)
		drawn := s.overdrawTo(n, end, func(*shard) bool { return false })
		if drawn {
			e.ttlReserve.repaid() // TTLs get theirs from here on
		}
		return drawn
	}

	return false
}

// closeAnyHoles frees a block, however many records have to move for it.
func (s *shard) closeAnyHoles() bool {
	gained := s.reclaim(replicaShare)
	for turn := 0; !gained && turn < gatherTurns && s.dead >= int64(s.e.arena.BlockBytes); turn++ {
		gained = s.gatherHoles(finestShare)
	}

	return gained
}

// owesReserve tells whether a write must find memory of its own, even if an open segment has room for it. That
// room may have come from the reserve.
func (s *shard) owesReserve() bool { return s.e.ttlReserve.inUse() && s.isOrdinary() }

// isOrdinary is false for the writes that must work in a full engine.
func (s *shard) isOrdinary() bool {
	return !s.redating && !s.removing && s.claimed == 0 && (s.undo == nil || !s.undo.restoring)
}

// reserveSegment returns the most blocks of a segment that may come from the reserve.
func (s *shard) reserveSegment() int {
	e := s.e

	return int(reserveSize(e.limit.Load()) / int64(segmentsInReserve*len(e.shards)) >> e.arena.BlockShift)
}
