package server

import "time"

// idleLooks is how often the sessions are looked at within Options.IdleTimeout.
const idleLooks = 8

// closeIdleClients enforces Options.IdleTimeout until the server stops.
func (s *Server) closeIdleClients() {
	ticker := time.NewTicker(max(s.o.IdleTimeout/idleLooks, 100*time.Millisecond))
	defer ticker.Stop()

	var excused map[uint64]time.Time
	for {
		select {
		case <-s.quit:
			return
		case <-ticker.C:
			excused = s.closeIdle(excused)
		}
	}
}

// closeIdle looks at every session once. It takes and returns when sessions last had a reason to be
// silent, so that a client whose long wait has just ended gets the whole timeout.
func (s *Server) closeIdle(before map[uint64]time.Time) map[uint64]time.Time {
	now := s.now()
	excused := map[uint64]time.Time{}

	for _, c := range s.snapshot() {
		active := c.lastActive()
		switch {
		case now.Sub(active) <= s.o.IdleTimeout/idleLooks:
		case c.mayBeSilent():
			excused[c.id] = now
		case now.Sub(before[c.id]) <= s.o.IdleTimeout:
			excused[c.id] = before[c.id]
		case now.Sub(active) > s.o.IdleTimeout:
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
	return s.isPeer.Load() || s.monitors.Load() || s.waits.Load() || channels+shards+patterns > 0 || s.transport.queued() > 0
}
