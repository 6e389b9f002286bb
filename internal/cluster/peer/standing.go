package peer

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// standingConns holds the connection of the last probe that each member has answered. A new one would
// queue behind that member's clients: to be accepted, for TLS, and twice to prove the secret.
//
// It is no Lane, because a probe has its connection to itself. While one waits, the next opens
// another, and so tells a connection that was silently dropped from a silent member.
type standingConns struct {
	idle   sync.Map // a probeConn by topology.NodeID
	closed atomic.Bool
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
	v, _ := s.idle.LoadAndDelete(id)
	c, found := v.(probeConn)

	return c, found
}

// keep holds c for the next probe, or closes it if there is one already.
func (s *standingConns) keep(c probeConn) {
	if _, surplus := s.idle.LoadOrStore(c.PeerID(), c); surplus {
		c.Close()
	} else if s.closed.Load() { // read after the store, so either this or close finds c
		s.drop(c.PeerID())
	}
}

// drop makes the next probe of a member open a new connection.
func (s *standingConns) drop(id topology.NodeID) {
	if c, found := s.take(id); found {
		c.Close()
	}
}

// prune closes the connections to nodes that are not in v.
func (s *standingConns) prune(v *topology.View) {
	for id := range s.idle.Range {
		if _, member := v.Index(id.(topology.NodeID)); !member {
			s.drop(id.(topology.NodeID))
		}
	}
}

func (s *standingConns) close() {
	s.closed.Store(true)
	for id := range s.idle.Range {
		s.drop(id.(topology.NodeID))
	}
}
