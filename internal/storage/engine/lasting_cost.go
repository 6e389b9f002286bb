package engine

const (
	// A lasting record counts as unread after idleUnread ms without use, or after idleNeverRead if it
	// has no use to its credit.
	idleUnread    = 5 * 60_000
	idleNeverRead = 60_000
	// unreadSegments is how many segments with lasting records are looked at, in all shards together.
	unreadSegments = 64

	// CostlyShare is the SparedShare from which on Stats.Returned is counted under every policy.
	CostlyShare = 0.2
)

// SparedShare returns the part of the memory for entries that is kept for lasting records now.
// It takes no lock.
func (e *Engine) SparedShare() float64 {
	if p := e.policy.Load(); !p.evicts || p.custom {
		return 0
	}

	return float64(min(e.lastingMemory(), e.lastingLimit())) / float64(max(e.ceiling.Load(), 1))
}

// SparedUse returns which part of their bound the spared records take, from 0 to 1.
func (e *Engine) SparedUse() float64 {
	return e.SparedShare() * float64(e.ceiling.Load()) / float64(max(e.lastingLimit(), 1))
}

// UnreadLasting estimates which part of the bytes of lasting records is unread. Times of access
// wrap, so it errs on the low side.
func (e *Engine) UnreadLasting() float64 {
	var unread, all float64
	for i := range e.shards {
		s := &e.shards[i]
		s.mu.Lock()
		unread += float64(s.lastingBytes) * s.unreadLasting(max(1, unreadSegments/len(e.shards)))
		all += float64(s.lastingBytes)
		s.unlock()
	}

	return unread / max(all, 1)
}

// unreadLasting is UnreadLasting by some segments of one shard.
func (s *shard) unreadLasting(segments int) float64 {
	var unread, all int64
	now := s.e.now()
	first := s.rand.below(max(len(s.segs), 1))

	for i := 0; i < len(s.segs) && segments > 0; i++ {
		g := &s.segs[(first+i)%len(s.segs)]
		if g.lasting == 0 {
			continue
		}

		segments--
		s.eachRecord(g, 0, func(_ loc, r record) bool {
			if !r.lasting() || s.slot(r.slot()).replica { // a copy is read at its owner
				return true
			}

			all += s.chargeOf(r)
			if idle := now - lastAccess(r, now); idle >= idleUnread || (idle >= idleNeverRead && r.freq() == 0) {
				unread += s.chargeOf(r)
			}
			return true
		})
	}

	return float64(unread) / float64(max(all, 1))
}
