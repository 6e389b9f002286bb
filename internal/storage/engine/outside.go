package engine

// outsideShare is the part of the limit, as a divisor, that memory outside of
// the engine may take away from the entries at most.
const outsideShare = 2

// BookOutside says how many bytes the process holds beside the engine that count against the memory
// limit: entries get the rest, at least half of the limit. It never waits. FitOutside or
// FitOutsideHeld must follow.
func (e *Engine) BookOutside(n int64) { e.outside.Store(max(n, 0)) }

// FitOutside returns when the entries leave free what is booked, after evicting as SetMaxBytes does.
// Under noeviction writes fail instead, until there is room again. No shard may be held.
func (e *Engine) FitOutside() {
	if e.limit.Load() == unlimited || (e.ceiling.Load() == e.allowed() && e.used.Load() <= e.allowed()) {
		return
	}

	e.limitMu.Lock()
	defer e.limitMu.Unlock()

	if e.ceiling.Load() != e.allowed() && !e.closed.Load() {
		e.enforceLimit(e.policy.Load())
	}
}

// Outside returns what BookOutside was told last.
func (e *Engine) Outside() int64 { return e.outside.Load() }

// allowed is how much of the limit is left for entries.
func (e *Engine) allowed() int64 {
	limit := min(e.limit.Load(), e.arena.Reach())
	if e.limit.Load() == unlimited {
		return limit
	}
	return limit - min(e.outside.Load()+e.ownBooked(), limit/outsideShare)
}

// OwnBookings returns the bytes that the engine takes from the entries by itself, since it also runs
// without a node: for the log of departures, for the dictionaries and the overdraft, and for the reserve for TTLs.
func (e *Engine) OwnBookings() (departures, compression, ttls int64) {
	limit := e.limit.Load()
	return e.departureRoom(limit), e.DictionaryBytes() + e.overdraft(), e.ttlReserve.booked(e.policy.Load(), limit)
}

func (e *Engine) ownBooked() int64 {
	departures, compression, ttls := e.OwnBookings()
	return departures + compression + ttls + e.HeirBytes()
}

// TableBytes is what the arena needs, outside the limit and the Go heap, to find the owners of its blocks when it is full.
func (e *Engine) TableBytes() int64 { return e.arena.OwnerBytes(min(e.MaxBytes(), e.arena.Reach())) }

// WindowBytes is Stats.WindowBytes without a lock.
func (e *Engine) WindowBytes() int64 { return e.windows.Load() + e.offers.filterBytes.Load() }

// MostOutside is the most bytes that BookOutside can take from the entries.
func (e *Engine) MostOutside() int64 {
	limit := e.limit.Load()
	return max(0, limit/outsideShare-e.ownBooked())
}

// Unused is how many bytes BookOutside can be told without evicting anything.
func (e *Engine) Unused() int64 {
	limit := e.limit.Load()
	return max(0, limit-e.ownBooked()-e.used.Load())
}

// Vacant is how many bytes the process can hold beside the entries without going above the limit.
// It is less than Unused while blocks that entries have left are still resident.
func (e *Engine) Vacant() int64 {
	limit := e.limit.Load()
	return min(e.Unused(), max(e.outside.Load(), limit-e.ownBooked()-e.arena.Touched()))
}

// Full reports whether new entries displace others.
func (e *Engine) Full() bool {
	ceiling := e.ceiling.Load()
	return e.used.Load() >= ceiling-ceiling/fullPart
}

// fullPart is the part of the limit that a full engine has free at most; the cleaner keeps less.
const fullPart = 32

// Ceiling is how many bytes the entries may take at present.
func (e *Engine) Ceiling() int64 { return e.ceiling.Load() }
