package server

import (
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// A subscriber is stranded if its only channels are shard channels of another node. go-redis ignores
// both the sunsubscribe and the MOVED that say so, and subscribes again only on a new connection.
// So a stranded connection is closed, unless its client has another use for it.

const (
	// graceAfterMove is how long a client has to use its connection after an sunsubscribe.
	graceAfterMove = 250 * time.Millisecond
	// graceAfterRedirect is the same after MOVED. It also paces a client that comes back to this
	// node until it has reloaded its table of slots.
	graceAfterRedirect = time.Second
)

// refuseSubscription answers SUBSCRIBE or a relative with an error.
func (s *Session) refuseSubscription(refusal string) {
	s.w.Error(refusal)
	if !strings.HasPrefix(refusal, "MOVED ") {
		return
	}

	h := &s.srv.hub
	h.mu.Lock()
	defer h.mu.Unlock()

	if s.subs == nil {
		s.subs = &subscriptions{}
	}
	h.closeIfStranded(s, graceAfterRedirect)
}

// closeIfStranded closes a session that is still stranded after the grace. mu is held.
func (h *hub) closeIfStranded(s *Session, grace time.Duration) {
	// Other subscriptions would be lost for good: go-redis renews all shard channels in one
	// command, which fails if they are of several slots.
	if s.subs.total.Load() > 0 || s.subs.stranded != nil || !s.mayIgnoreMoves() {
		return
	}

	var timer *time.Timer
	timer = time.AfterFunc(grace, func() {
		h.mu.Lock()
		defer h.mu.Unlock()

		if s.subs.stranded != timer { // it was stopped too late
			return
		}

		s.subs.stranded = nil
		if s.onlyListens() {
			s.interrupt(stopDrain)
		}
	})
	s.subs.stranded = timer
}

// cancelClose undoes closeIfStranded. hub.mu is held.
func (s *subscriptions) cancelClose() {
	if s.stranded != nil {
		s.stranded.Stop()
		s.stranded = nil
	}
}

// mayIgnoreMoves reports whether the client is go-redis, or may be. Others can share the connection
// with requests, which a close would fail.
func (s *Session) mayIgnoreMoves() bool {
	library := s.profile.Load().libName
	return library == "" || strings.HasPrefix(library, "go-redis")
}

// onlyListens reports whether nothing shows another use of the session than subscribing.
func (s *Session) onlyListens() bool {
	last := s.last.Load()
	if last == nil || s.tracks.Load() != nil || s.queued.Load() > 0 || s.monitors.Load() {
		return false
	}

	_, subscribes := subscribing[last.ID]
	return subscribes || last.ID == command.Ping
}
