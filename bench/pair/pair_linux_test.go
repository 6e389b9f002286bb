package main

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// A server against itself.
func TestEveryKindOfLoadIsMeasured(t *testing.T) {
	peer, err := servers.Peer(redistest.Program(t, "redis-server"))
	if err != nil {
		t.Fatal(err)
	}
	certificate := t.TempDir()
	if err := servers.WriteCertificate(certificate); err != nil {
		t.Fatal(err)
	}

	o := options{load: load{conns: 4, size: 64, keys: 1001}, block: 10 * time.Millisecond, pairs: minPairs}
	for _, name := range []string{"get-x8", "set-2kb", "tls-script-connect"} {
		l, _ := o.load.named(name)
		all, err := o.measure([]servers.Product{peer, peer}, l, certificate)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		for _, s := range all {
			if cpu, _, _ := median(s.Front); len(s.Front) != minPairs || cpu <= 0 {
				t.Errorf("%s: %+v", name, s)
			}
		}
	}
}
