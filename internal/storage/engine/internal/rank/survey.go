package rank

// Logins and locks are a small part of a cache. Surveys of its segments tell which families are minor like that. Those
// cost next to nothing to keep when a move or a lower limit makes the cache evict much at once.

const (
	// LeastSurveys is after how many surveys any family is known to be minor.
	LeastSurveys = 8 * epochSurveys
	epochSurveys = 16
	// markedPart is rarePart for Marked. A move asks only once, so a family near the limit must not depend on the
	// luck of the latest surveys. And logins take more of a node that stands in for another.
	markedPart = rarePart / 2
)

// Surveyed tells of a segment that was drawn by lot: its bytes, and the families and sizes of some entries.
func (r *Returns) Surveyed(bytes int64, some []Family, sizes []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	var seen int64
	for _, size := range sizes {
		seen += size
	}
	for i, f := range some {
		r.stored.bytes[f] += float32(bytes) * float32(sizes[i]) / float32(seen)
	}
	r.stored.all += float32(bytes)

	r.surveys++
	if r.surveys%epochSurveys != 0 {
		return
	}

	common := r.stored.age()
	unmarked := r.stored.beyond(markedPart)
	for f, bytes := range r.stored.bytes {
		if marked := bytes < unmarked && r.surveys >= LeastSurveys; r.marked[f].Load() != marked {
			r.marked[f].Store(marked)
		}
		if minor := bytes < common && r.surveys >= LeastSurveys; r.minor[f].Load() != minor {
			r.minor[f].Store(minor)
		}

		if r.unread.all > 0 {
			continue
		}
		standing := rare // the first evictions have nothing else to go by
		if bytes > r.stored.all/2 {
			standing = fleeting
		}
		r.standing[f].Store(standing)
	}
}

// Minor reports whether a family is among those that have a sixteenth of the memory together, and not
// just because its keys are evicted at once.
func (r *Returns) Minor(f Family) bool { return r.minor[f].Load() && r.standing[f].Load() != fleeting }

// Marked is Minor with a margin, for the Heat by which entries move and get copies.
func (r *Returns) Marked(f Family) bool {
	return r.marked[f].Load() && r.standing[f].Load() != fleeting
}
