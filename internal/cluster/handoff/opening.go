package handoff

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// Requests wait for slots that are being opened, or take the detour to their previous owner. So that work goes
// before imports and refills, for which nobody waits. But a member that does not agree must not hold those up.

// opening says until when the opening of slots counts as under way.
type opening struct {
	until   atomic.Pointer[time.Time] // nil: no slot waits
	waiting int                       // slots, when last noted; under Runner.mu
	doubted atomic.Bool               // see Counts
}

// note follows new targets, a Recheck and each answer.
func (o *opening) note(b *Barrier) {
	o.doubted.Store(b.isDoubted())
	waiting := b.gained.Len() + b.later.Len()

	switch {
	case waiting == 0:
		o.until.Store(nil)
	case waiting != o.waiting:
		o.until.Store(new(time.Now().Add(timing.Slow)))
	}
	o.waiting = waiting
}

// OpensSlots reports whether slots wait to be opened here, and that has made progress lately. It takes no lock.
func (r *Runner) OpensSlots() bool {
	until := r.opening.until.Load()

	return until != nil && time.Now().Before(*until)
}

// HoldsRefills is OpensSlots for copies. They also wait while a node that was away still serves entries that its stand-ins may
// have changed. Those stand-ins have agreed already, so they would take the old values, and answer reads with them.
func (r *Runner) HoldsRefills() bool { return r.opening.doubted.Load() || r.OpensSlots() }
