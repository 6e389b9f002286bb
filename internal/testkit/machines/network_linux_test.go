//go:build integration

package machines

import (
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// repeatedInNamespace runs a test again in an empty network namespace, unless it is in one.
func repeatedInNamespace(t *testing.T) bool {
	if isIsolated() {
		return false
	}

	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	spec, err := Isolated(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	must(t, err)

	if out, err := exec.CommandContext(t.Context(), spec.Binary, spec.Args...).CombinedOutput(); err != nil {
		t.Fatalf("the test should pass in its namespace, but ends with %v: %s", err, out)
	}

	return true
}

func TestEveryConnectionWithAMachineGetsTheRoundTrip(t *testing.T) {
	const roundTrip = 20 * time.Millisecond

	if repeatedInNamespace(t) {
		return
	}

	// The second network shows that the first has left the namespace empty.
	for range 2 {
		network, err := NewNetwork(t.Context(), roundTrip)
		must(t, err)
		must(t, network.Connect(t.Context()))
		must(t, network.Connect(t.Context()))

		var server net.Listener
		must(t, network.Within(0, func() (err error) {
			server, err = net.Listen("tcp", Host(0)+":0")
			return err
		}))

		var fromMachine net.Conn
		must(t, network.Within(1, func() (err error) {
			fromMachine, err = net.DialTimeout("tcp", server.Addr().String(), time.Minute)
			return err
		}))
		if took := exchange(t, fromMachine, server); took < roundTrip {
			t.Errorf("a machine had its answer after %v, want at least %v", took, roundTrip)
		}

		fromCaller, err := net.DialTimeout("tcp", server.Addr().String(), time.Minute)
		must(t, err)
		if took := exchange(t, fromCaller, server); took < roundTrip {
			t.Errorf("the caller had its answer after %v, want at least %v", took, roundTrip)
		}

		must(t, server.Close())
		network.Close()
	}
}

// exchange sends a byte to a server and back, and closes the connection.
func exchange(t *testing.T, near net.Conn, server net.Listener) time.Duration {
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

	return time.Since(began)
}
