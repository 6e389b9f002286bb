package rank

// A Verdict says whether an entry with so many reads survives the eviction of its segment, and with how many.
type Verdict func(reads int) (left int, stays bool)

// SecondChance approximates LRU.
func SecondChance(reads int) (int, bool) { return 0, reads > 0 }

// CountDown approximates LFU.
func CountDown(reads int) (int, bool) { return max(reads-1, 0), reads > 0 }

// NoChance is for policies under which reads do not count.
func NoChance(int) (int, bool) { return 0, false }

// JudgeNew is the default policy's verdict at the end of the small queue. overdue says that the entry has waited
// longer than any of the main queue, so keeping it unread would cost one that was used more recently.
func (r *Returns) JudgeNew(h uint64, f Family, size, reads int, overdue bool) (left int, stays bool) {
	if size >= largeBytes || r.Samples(h) {
		r.noteJudged(h, f, size, reads)
	}

	// While most new keys are kept, a turn of the main queue is shorter than a key would last under LRU.
	minor := r.admits(f)
	if minor && r.byRecency.Load() {
		return 1, true
	}

	return 0, reads > 0 || minor || (r.returning[f].Load() && !overdue)
}

func (r *Returns) noteJudged(h uint64, f Family, size, reads int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	bytes := r.weight(size)
	r.unread.all += bytes
	if reads > 0 {
		r.read[f] += bytes
	} else {
		r.unread.bytes[f] += bytes
	}

	// Large entries could fill the memory before the epoch ends.
	if size >= largeBytes && r.unread.bytes[f] > r.unread.all*minorQuota/2 && r.admits(f) {
		r.inflow[f] = r.unread.bytes[f] / r.unread.all
		r.returning[f].Store(r.trusted[f] > 0)
		r.allot()
	}

	if !r.Samples(h) {
		return
	}
	if reads == 0 {
		r.beginWatch(h, int(f))
	}
	r.pass()
}

// JudgeOld is its Verdict at the end of the main queue. While new keys come back far more often than
// veterans, popularity is shifting, and the reads of earlier turns mean nothing.
func (r *Returns) JudgeOld(reads int) (left int, stays bool) {
	if r.byRecency.Load() {
		return SecondChance(reads)
	}

	return CountDown(reads)
}

// Evicted tells of a veteran.
func (r *Returns) Evicted(h uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.beginWatch(h, veterans)
}
