package server

import (
	"strings"
	"testing"
)

// A monitor that does not read is dropped and holds up nobody.
func TestMonitorThatDoesNotRead(t *testing.T) {
	s, _ := start(t, Options{OutputLimit: 1 << 20})
	m, c := dial(t, s), dial(t, s)
	m.ask("MONITOR", "OK")
	long := strings.Repeat("x", 50_000)
	for i := 0; s.monitors.n.Load() > 0; i++ {
		if i > 10_000 {
			t.Fatal("the monitor was never dropped")
		}
		c.ask("ECHO "+long, long)
	}
	if got := s.Stats().OutputLimit; got != 1 {
		t.Errorf("%d sessions were cut off", got)
	}
	c.ask("MONITOR", "OK")
	c.ask("RESET", "RESET")
	c.ask("PING", "PONG")
	if s.monitors.n.Load() != 0 {
		t.Error("RESET does not end MONITOR")
	}
}
