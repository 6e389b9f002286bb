package protection

import "time"

const (
	// justSeen is for how long a caller may rely on a key that it has found.
	justSeen = 100 * time.Millisecond
	// Reads that follow each other within burstGap are a burst. One of longBurst reads has several callers.
	burstGap  = 2 * time.Millisecond
	longBurst = 8
)

// Seen knows the keys that a connection has read last, so that early does not take a value from a caller
// who has just found it. Laravel's has() and get(), for example, are two GETs.
//
// Sparing every repeated read would end early for the keys that need it most, since one connection may
// read those all the time. In such a run, a read is spared if it can be the second of a pair.
//
// The zero value is ready. It is not for concurrent use. Keys are hashes, and times are of any one clock.
type Seen struct {
	runs [8]readRun
}

// readRun is the reads of one key, each within justSeen of the one before.
type readRun struct {
	key   uint64
	last  time.Duration
	gap   time.Duration // before the last read
	reads uint32
	burst uint32 // reads of the last burst
}

// Read notes a read, and reports whether its caller may have just seen the key.
func (s *Seen) Read(key uint64, now time.Duration) bool {
	run := s.find(key)
	gap := now - run.last
	if run.reads == 0 || run.key != key || gap >= justSeen {
		*run = readRun{key: key, last: now, gap: justSeen, reads: 1, burst: 1}
		return false
	}

	if gap >= burstGap {
		run.burst = 0
	}
	quicker := 2*gap < run.gap
	run.last = now
	run.gap = gap
	run.reads++
	run.burst++

	return run.reads%2 == 0 || quicker || (run.burst > 1 && run.burst <= longBurst)
}

// Missed notes that a read has found nothing, so that the next one begins a pair.
func (s *Seen) Missed(key uint64) {
	if run := s.find(key); run.key == key {
		*run = readRun{}
	}
}

// find returns the run of a key, or else the oldest.
func (s *Seen) find(key uint64) *readRun {
	oldest := &s.runs[0]
	for i := range s.runs {
		run := &s.runs[i]
		if run.key == key {
			return run
		}
		if run.reads == 0 || run.last < oldest.last {
			oldest = run
		}
	}
	return oldest
}
