package main

import (
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

func TestConnectionsWithServersGetTheRoundTrip(t *testing.T) {
	const roundTrip = 20 * time.Millisecond

	if !isIsolated() {
		spec, err := machines.Isolated(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		must(t, err)
		if out, err := exec.CommandContext(t.Context(), spec.Binary, spec.Args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}

	stop, err := keepDistance(t.Context(), roundTrip)
	must(t, err)
	defer stop()

	const host = "127.251.0.9"
	server, err := net.Listen("tcp", host+":0")
	must(t, err)
	defer server.Close()

	for name, from := range map[string]net.Addr{"a client": nil, "a server": &net.TCPAddr{IP: net.ParseIP(host)}} {
		near, err := (&net.Dialer{LocalAddr: from, Timeout: time.Minute}).Dial("tcp", server.Addr().String())
		must(t, err)
		defer near.Close()
		far, err := server.Accept()
		must(t, err)
		defer far.Close()

		began := time.Now()
		for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
			_, err = way[0].Write([]byte{1})
			must(t, err)
			_, err = io.ReadFull(way[1], make([]byte, 1))
			must(t, err)
		}
		if took := time.Since(began); took < roundTrip {
			t.Errorf("%s had its answer after %v", name, took)
		}

		// The meter tells the two apart by this address.
		if isServer := far.RemoteAddr().(*net.TCPAddr).IP.String() == host; isServer != (from != nil) {
			t.Errorf("%s comes from %v", name, far.RemoteAddr())
		}
	}
}
