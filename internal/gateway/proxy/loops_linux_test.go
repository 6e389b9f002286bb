package proxy

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/server"
)

// A slow command delays all clients of its connection, so a calm proxy must not put them on fewer.
func TestCalmProxyHasAsManyConnectionsAsABusyOne(t *testing.T) {
	const loops = 3

	began := time.Now()
	standingStill := func() time.Time { return began } // so no loop ever looks busy
	o := Options{Timeout: 10 * patience, Server: server.Options{Loops: loops, HoldProcessor: true, Now: standingStill}}
	p := startProxy(t, o, addNode(t).Addr)

	for range 2 * loops {
		dial(t, p.Addr()).want("GET k", "nil")
	}

	for _, l := range p.loops {
		l.Lock()
		if p.own.routes[l.index][New][0].pipe == nil {
			t.Errorf("loop %d has no connection to the node, want one on each of %d", l.index, loops)
		}
		l.Unlock()
	}
}
