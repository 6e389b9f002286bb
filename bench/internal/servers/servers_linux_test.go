package servers

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

func TestPeersAreToldByTheirVersion(t *testing.T) {
	for program, kind := range map[string]Kind{"redis-server": Redis, "memcached": Memcached} {
		peer, err := Peer(redistest.Program(t, program))
		if err != nil || peer.Kind != kind || !strings.Contains(peer.Name, ".") {
			t.Fatalf("%s: %+v, %v", program, peer, err)
		}

		server, err := peer.Start(Options{MemoryMiB: 16})
		if err != nil {
			t.Fatal(err)
		}
		if usage, err := server.Usage(); err != nil || usage.CPU == 0 || usage.Resident == 0 {
			t.Errorf("%s has used %+v: %v", program, usage, err)
		}

		server.Close()
		if _, err := server.Usage(); err == nil {
			t.Errorf("%s was measured after its end", program)
		}
	}

	if _, err := Peer("env"); err == nil {
		t.Error("env passed for a cache")
	}
}
