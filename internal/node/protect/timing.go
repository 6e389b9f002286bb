package protect

// Not every miss is followed by a load. A reader may only look, fail, or store under another key, as
// Django does for HEAD. The time from its miss to a later reader's store is no load time, and under
// early it would be about three times the true one.
//
// Stores do not say which miss they answer. So where misses came after a pause that is longer than the
// rest of the episode, the sample goes on counting stores. If each miss gets one, the first loader was
// merely slow. Otherwise the load is timed from the end of the pause.

// leastPause is, in ms, the shortest pause between two misses that raises a doubt.
const leastPause = 20

// timing is what an episode knows of its single misses.
type timing struct {
	latest     int64 // miss
	pause      int64 // the longest between two misses
	resumed    int64 // when that ended
	unanswered int64 // misses less stores
}

func (t *timing) noteMiss(now int64) {
	if t.latest != 0 && now-t.latest > t.pause {
		t.pause, t.resumed = now-t.latest, now
	}
	t.latest = now
	t.unanswered++
}

// doubtful reports whether the first miss of a stored episode seems to have had no load.
func (e *episode) doubtful() bool {
	return e.unanswered > 0 && e.pause >= leastPause && e.pause > e.stored-e.resumed
}

// took returns the time, in ms, of the load that ended an episode.
func (e *episode) took() int64 {
	if e.doubtful() {
		return e.stored - e.resumed
	}
	return e.stored - e.missed
}
