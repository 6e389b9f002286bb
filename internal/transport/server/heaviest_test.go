package server

import (
	"slices"
	"testing"
)

func TestHeaviestClientsAreCountedByHost(t *testing.T) {
	ln := newMemListener()
	s, _ := start(t, Options{Listener: ln, Unprotected: true})
	ln.dial(t, remote(1)).ask("PING\r\nPING\r\nPING\r\nPING\r\nPING", "PONG", "PONG", "PONG", "PONG", "PONG")
	ln.dial(t, remote(2)).ask("PING", "PONG")
	ln.dial(t, remote(2)).ask("PING", "PONG")
	ln.dial(t, remote(3)).ask("RC.AUTH ok\r\nRC.PING", "OK", "PONG")

	// The second call finds only connections.
	for _, want := range []ClientLoad{{"192.0.2.1", 1, 0.6}, {"192.0.2.2", 2, 2.0 / 3}} {
		if got := s.TakeHeaviest(1); !slices.Equal(got, []ClientLoad{want}) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
