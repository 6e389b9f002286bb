package server

import (
	"cmp"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// On a connection that callers share, a parked reply delays those to all others. This file adds up that
// time. A count of commands would hide it, because callers who are held up send no more.

const (
	// Others may be held up for one part in heldUpShare of the time, beyond freeHeldUp.
	heldUpShare = 32
	freeHeldUp  = 50 * time.Millisecond
	// mostHeldUp bounds what is remembered.
	mostHeldUp = 2 * time.Second
	// From fewParked replies on, their wait is worth more than the delay of the others.
	fewParked = 16
)

// heldUp has times of the server's clock. It belongs to the goroutine that drives the session.
type heldUp struct {
	since   time.Duration // when the last reply was queued behind the present wait; 0: none was
	evenOut time.Duration // when the waits are within their share again
}

// noteHeldUp is called for a reply that is queued behind others. The waiter's own pipeline comes at once,
// and so counts for nothing. Nor does a write, which may be the store that it waits for.
func (s *Session) noteHeldUp() {
	if s.deferred.parked.Load() == 0 || s.lastSeen == nil || s.lastSeen.Flags.Has(command.Write) {
		return
	}

	h := &s.deferred.heldUp
	now := s.timer.since
	h.evenOut = min(max(h.evenOut, now)+(now-cmp.Or(h.since, now))*heldUpShare, now+mostHeldUp*heldUpShare)
	h.since = now

	if s.HoldsUpOthers() && s.deferred.parked.Load() < fewParked {
		s.EachParked(func(owner Hurrier) {
			if y, ok := owner.(Yielder); ok {
				y.Yield()
			}
		})
	}
}

// Yielder is a Hurrier that wants to know when its reply holds up others for too long.
type Yielder interface{ Yield() }

// HoldsUpOthers reports whether replies of Park have lately delayed others for more than their share of
// the time. Only a Handler of the current command may call it.
func (s *Session) HoldsUpOthers() bool {
	return s.deferred != nil && s.deferred.heldUp.evenOut > s.timer.since+freeHeldUp*heldUpShare
}
