package server

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// idleLooks is how often the sessions are looked at within Options.IdleTimeout.
const idleLooks = 8

// idleLimit is Options.IdleTimeout as it is now.
type idleLimit struct {
	timeout atomic.Int64
	changed await.Signal
}

// IdleTimeout returns what SetIdleTimeout has set last, or else the option.
func (s *Server) IdleTimeout() time.Duration { return time.Duration(s.idle.timeout.Load()) }

// SetIdleTimeout changes Options.IdleTimeout, for open sessions too.
func (s *Server) SetIdleTimeout(d time.Duration) {
	// An application may say the same on each new connection, which must not put the next look off.
	if s.idle.timeout.Swap(int64(d)) != int64(d) {
		s.idle.changed.Notify()
	}
}

// closeIdleClients enforces the timeout until the server stops.
func (s *Server) closeIdleClients() {
	var excused map[uint64]time.Time
	for {
		var look <-chan time.Time
		timeout := s.IdleTimeout()
		if timeout > 0 {
			look = time.After(max(timeout/idleLooks, 100*time.Millisecond))
		}

		select {
		case <-s.quit:
			return
		case <-s.idle.changed:
		case <-look:
			excused = s.closeIdle(timeout, excused)
		}
	}
}

// closeIdle looks at every session once. It takes and returns when sessions last had a reason to be
// silent, so that a client whose long wait has just ended gets the whole timeout.
func (s *Server) closeIdle(timeout time.Duration, before map[uint64]time.Time) map[uint64]time.Time {
	now := s.now()
	excused := map[uint64]time.Time{}

	for _, c := range s.snapshot() {
		active := c.lastActive()
		switch {
		case now.Sub(active) <= timeout/idleLooks:
		case c.mayBeSilent():
			excused[c.id] = now
		case now.Sub(before[c.id]) <= timeout:
			excused[c.id] = before[c.id]
		case now.Sub(active) > timeout:
			c.interrupt(stopDrain) // a command that is under way still gets its reply
		}
	}
	return excused
}

// lastActive is the time of the session's last pass. Any goroutine may call it.
func (s *Session) lastActive() time.Time {
	return s.created().Add(time.Duration(s.active.Load()) * time.Millisecond)
}

// mayBeSilent reports whether the session is a peer's, or waits for something from the server.
func (s *Session) mayBeSilent() bool {
	channels, shards, patterns := s.srv.hub.counts(s)
	return s.isPeer.Load() || s.monitors.Load() || s.waits.Load() || channels+shards+patterns > 0 || s.isBehind()
}

// isBehind reports whether the session has replies that are not sent yet, or not even known. Any goroutine may call it.
func (s *Session) isBehind() bool {
	return s.transport.queued() > 0 || (s.relayed && s.deferred.shown.Load() != 0)
}
