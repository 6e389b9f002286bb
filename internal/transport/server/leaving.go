package server

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// This file has the steps by which a Relay stops, before Drain.

// StopAccepting closes the listener and goes on serving the sessions. If another process listens
// on the same port (see ListenShared), new connections go there and none is reset.
func (s *Server) StopAccepting() {
	s.mu.Lock()
	all := []net.Listener{s.o.Listener, s.o.DialectListener, s.listener, s.second} // loops have replaced the former
	s.mu.Unlock()
	for _, ln := range all {
		emptyBacklog(ln)
	}
	s.deaf.Store(true)
	s.closeListeners()
}

// HasSuccessor reports whether another process listens on the port; see ListenShared.
func (s *Server) HasSuccessor() bool {
	s.mu.Lock()
	given, inUse := s.o.Listener, s.listener // loops have replaced the former
	s.mu.Unlock()

	return hasSuccessor(given) || (inUse != given && hasSuccessor(inUse))
}

// EndStalled ends the sessions that stay behind with their replies for some time, and waits for them. If
// ctx ends first, it cuts them off and returns false.
func (s *Server) EndStalled(ctx context.Context, after time.Duration) bool {
	const looks = 10
	stalled := s.snapshot()
	for range looks {
		stalled = slices.DeleteFunc(stalled, func(c *Session) bool { return !c.isBehind() })
		if len(stalled) == 0 {
			return true
		}
		await.Sleep(ctx, after/looks)
	}

	for _, c := range stalled {
		c.interrupt(stopDrain)
	}
	if s.awaitEnd(ctx, stalled) {
		return true
	}

	for _, c := range stalled {
		c.interrupt(stopCut)
	}
	return false
}

// lastingAge tells a connection of a client's pool from that of one request of an application.
const lastingAge = time.Second

// Part ends each lasting session with its next reply, and waits for that until ctx ends.
//
// A pool looks whether a connection is closed just before it uses it. If the proxy closes at a moment of its
// own choosing, a command may be on its way, and fail. Right behind a reply, none is.
func (s *Server) Part(ctx context.Context) {
	now := s.now()
	lasting := slices.DeleteFunc(s.snapshot(), func(c *Session) bool {
		return now.Sub(c.created()) < lastingAge || now.Sub(c.lastActive()) > lastingAge
	})

	if len(lasting) > 0 {
		s.parting.Store(lasting[len(lasting)-1].id)
		s.awaitEnd(ctx, lasting)
	}
}

// part is called after a pass that has deferred a reply. It leaves alone a client that may have more to
// say, such as the rest of a long pipeline.
func (s *Session) part() {
	watches := s.lastSeen != nil && s.lastSeen.ID == command.Watch
	if s.multi == nil && !watches && !s.deferred.cutShort && s.suspended == nil && s.deferred.bytes <= allowance {
		s.interrupt(stopDrain)
	}
}
