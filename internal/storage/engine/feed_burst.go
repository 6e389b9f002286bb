package engine

// Writes spread over the shards, but evictions come a segment at a time, and a segment of small entries
// has more of them than a shard's feed. So the feeds of one reader share a few long rings. A full feed
// borrows one until it has been read.

const (
	// burstFactor is how many times as long as a feed such a ring is.
	burstFactor = 8
	// There is one for so many feeds, which adds a quarter to their memory once all have been used.
	feedsPerBurst = 4 * burstFactor
)

// AllowBursts gives the feeds of one SubscribeAll their long rings.
func AllowBursts(feeds []*Feed) {
	rings := make(chan []Event, len(feeds)/feedsPerBurst)
	for range cap(rings) {
		rings <- nil // made when it is needed
	}

	for _, f := range feeds {
		f.s.mu.Lock()
		f.bursts = rings
		f.s.unlock()
	}
}

// beginBurst moves the events into a long ring, if one is free. The shard lock is held.
func (f *Feed) beginBurst() {
	var long []Event
	select {
	case long = <-f.bursts:
	default:
		return
	}
	if long == nil {
		long = make([]Event, burstFactor*len(f.ring))
	}

	for number := f.first; number < f.next; number++ {
		from := f.cell(number)
		to := &long[number%uint64(len(long))]
		buffer := to.Key
		*to = *from
		from.Key = buffer
	}
	f.own = f.ring
	f.ring = long
}

// endBurst gives the long ring back if it is empty. The shard lock is held.
func (f *Feed) endBurst() {
	if f.own == nil || f.first < f.next {
		return
	}

	f.bursts <- f.ring // never blocks: the ring's place is free
	f.ring = f.own
	f.own = nil
}
