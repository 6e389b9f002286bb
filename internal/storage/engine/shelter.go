package engine

// S3-FIFO evicts a new key that nobody reads after a small part of the memory has been written. That
// suits values which can be loaded again. But nobody reads a lock while it is held, a tag set until
// it is invalidated, or a login until the next click, and their loss cannot be made good.
//
// Such keys begin in the shelter, a queue beside the small one that is left alone while it is within
// its share. So they outlive what LRU would keep, as long as they are less than that share of the
// bytes that are written. What exceeds the share counts as a part of the small queue.
//
// The shelter must not shorten the main queue, on whose length the hits of loops depend. So it takes
// its memory from the small queue, as long as that keeps half of its own. And while most of what is
// written wants shelter, as in a cache that is filled by SET NX, it is flooded and has no share.
//
// The shelter is longer while keys wait in it, after the small queue: see rank.Part.Waits.
//
// Why not let them begin in the main queue? An application that fills its whole cache by SET NX
// would then lose the protection from scans.

const (
	// shelterPart is the share of the shelter in a shard's memory, as a divisor.
	shelterPart = 32
	// loginPart is how many times smaller than the usual new entry one must be to count as a login.
	loginPart = 8
	// usualShift is log2 of the number of new entries over which their usual size is averaged.
	usualShift = 6
)

// Acquire is Set for a key that the client wants only if it is absent, which the caller has found
// it to be. Locks are taken that way, so the policy does not wait for a read to keep it.
func (t *Txn) Acquire(key, value []byte, deadline int64) error {
	if err := t.s.e.checkSizes(key, TypeString, value); err != nil {
		return err
	}

	w := write{mutation: t.mutation(byClient, EventWrite, key)}
	w.value = value
	w.deadline = deadline
	w.basis = t.basis
	w.kind = acquiringWrite

	defer t.mutated()
	return t.s.put(&w)
}

// noteSize adds a new entry to the moving average of their sizes, and finds out whether the shelter is flooded.
func (s *shard) noteSize(w *write) {
	s.newBytes += int64(len(w.key)+len(w.value)) - s.newBytes>>usualShift
	s.shelteredBytes -= s.shelteredBytes >> usualShift

	// Neither sign is enough: many locks are released at once, and the small queue can be empty for a moment.
	s.flooded = 2*s.shelteredBytes > s.newBytes && s.shelterExcess() > s.queues[small].bytes
}

// needsShelter reports whether a write looks like a lock, a tag set or a login.
func (s *shard) needsShelter(w *write) bool {
	switch {
	case w.kind == acquiringWrite:
		return true
	case w.deadline == 0 || w.kind != ordinaryWrite:
		return false
	case w.typ == TypeSet || w.typ == TypeSortedSet:
		return true
	}

	// Only its size tells a login that is stored by SETEX from a cached value.
	return !w.paged && !w.keepsChain && int64(len(w.key)+len(w.value))*loginPart < s.newBytes>>usualShift
}

// shelters reports whether the policy keeps any keys for what they look like. The classes of a custom policy are the user's own order.
func (e *Engine) shelters() bool { return e.classes == nil && e.policy.Load().probes }

// giveShelter moves a write that needs it from the small queue to the shelter.
func (s *shard) giveShelter(w *write) {
	if !s.e.shelters() || !s.needsShelter(w) {
		return
	}

	s.shelteredBytes += int64(len(w.key) + len(w.value))

	// Before the first eviction, keys may enter the main queue without having earned it.
	if w.queue == small || (s.onDemand && s.shelterExcess() == 0) {
		w.queue = shelter
	}
}

// shelterExcess returns the bytes by which the shelter is above its share.
func (s *shard) shelterExcess() int64 {
	if s.flooded {
		return s.queues[shelter].bytes
	}

	memory := max(s.queuedBytes(), s.e.ceiling.Load()>>s.e.bits)
	return max(0, s.queues[shelter].bytes-memory/shelterPart-s.e.returns.WaitingRoom(s.queuedBytes()))
}

// oldestSmall returns the oldest segment of the small queue and the shelter's excess, or 0.
func (s *shard) oldestSmall() uint32 {
	if s.shelterExcess() == 0 {
		return s.queues[small].oldest
	}

	return s.olderOf(s.queues[small].oldest, s.queues[shelter].oldest)
}
