package peer

import (
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// standingConns holds the connection of the last probe that each member has answered. A new one would
// queue behind that member's clients: to be accepted, for TLS, and twice to prove the secret.
//
// It is no Lane, because a probe has its connection to itself. While one waits, the next opens
// another, and so tells a connection that was silently dropped from a silent member.
type standingConns struct {
	mu     sync.Mutex
	idle   map[topology.NodeID]probeConn
	closed bool
}

// probeConn is a connection with what its handshake has proved.
type probeConn struct {
	*respclient.Conn
	boot    uint64
	secrets []string
}

// proves reports whether an answer on c is as good as one on a new connection to m.
func (c probeConn) proves(m topology.Member, secrets []string) bool {
	return c.boot == m.Boot && c.Addr() == m.Addr() && slices.Equal(c.secrets, secrets)
}

// take removes the connection to a member. The caller must keep or close it.
func (s *standingConns) take(id topology.NodeID) (probeConn, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	c, found := s.idle[id]
	delete(s.idle, id)

	return c, found
}

// keep holds c for the next probe, or closes it if there is one already.
func (s *standingConns) keep(c probeConn) {
	s.mu.Lock()
	surplus := s.closed || s.idle[c.PeerID()].Conn != nil
	if !surplus {
		s.idle[c.PeerID()] = c
	}
	s.mu.Unlock()

	if surplus {
		c.Close()
	}
}

// drop makes the next probe of a member open a new connection.
func (s *standingConns) drop(id topology.NodeID) {
	if c, found := s.take(id); found {
		c.Close()
	}
}

// prune closes the connections to nodes that are not in v; all of them if v is nil.
func (s *standingConns) prune(v *topology.View) {
	var former []topology.NodeID
	s.mu.Lock()
	for id := range s.idle {
		if v == nil {
			former = append(former, id)
		} else if _, member := v.Index(id); !member {
			former = append(former, id)
		}
	}
	s.mu.Unlock()

	for _, id := range former {
		s.drop(id)
	}
}

func (s *standingConns) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()

	s.prune(nil)
}
