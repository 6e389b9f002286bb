package server

import (
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/transport/acl"
)

// Rehearse tries the parts of a start that depend on files and on the kernel, without a listener.
// It returns the users that the server would have.
func Rehearse(o Options) (*acl.Users, error) {
	if o.IO == IOUring {
		if err := tryUring(); err != nil {
			return nil, fmt.Errorf("io %s: %w; choose %s", o.IO, err, IOAuto)
		}
	}

	return loadUsers(&o)
}

// HoldClients makes the commands of clients wait until release is called, or at most for a time.
// Peers may sign in meanwhile.
func (s *Server) HoldClients(limit time.Duration) (release func()) {
	s.pause.admitsPeers.Store(true)
	s.pause.begin(s.o.Now(), limit, true)

	return func() {
		s.pause.end()
		s.pause.admitsPeers.Store(false)
	}
}
