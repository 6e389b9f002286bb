package selfcheck

import (
	"sync/atomic"
	"time"
)

// Wall follows the steps of the wall clock, which a Clock ignores.
type Wall struct {
	clock *Clock
	read  func() time.Time // nil: it never steps
	lead  atomic.Int64     // ms
}

// stepNoise is the difference, in ms, that is no step. The lead must not waver, or a deadline would not read back as it was set.
const stepNoise = int64(suspendNoise / time.Millisecond)

// NewWall compares a Clock with the real wall clock, or in tests with read.
func NewWall(c *Clock, read func() time.Time) *Wall {
	if read == nil && c.now == nil {
		read = time.Now
	}

	return &Wall{clock: c, read: read}
}

// Lead returns by how many ms the Clock is ahead of the wall clock.
func (w *Wall) Lead() int64 {
	if w.read == nil {
		return 0
	}

	known := w.lead.Load()
	if isNear(w.clock.Millis()-w.read().UnixMilli(), known) {
		return known
	}

	// A suspension looks like a step, and so does a thread that was held up between its two readings.
	w.clock.Refresh()
	for range 3 {
		before := w.clock.Millis()
		lead := before - w.read().UnixMilli()
		if w.clock.Millis()-before > stepNoise/10 {
			continue
		}

		if isNear(lead, 0) {
			lead = 0
		}
		if !isNear(lead, known) {
			w.lead.CompareAndSwap(known, lead)
		}
		break
	}

	return w.lead.Load()
}

func isNear(a, b int64) bool { return max(a-b, b-a) <= stepNoise }
