package server

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

func TestLoadingNodeAcceptedClientsAndSaidNothing(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	stop, err := ServeLoading(Options{Listener: ln, Password: "secret"})
	if err != nil {
		t.Fatal(err)
	}

	const loading = "-" + errLoading
	client := dialAddr(t, ln.Addr().String())
	client.ask("PING\r\nAUTH secret", "-NOAUTH Authentication required.", "OK")
	client.ask("PING\r\nCLUSTER SLOTS\r\nGET k\r\nMULTI\r\nSUBSCRIBE news", loading, loading, loading, loading, loading)

	peer, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()

	io.WriteString(peer, "RC.AUTH proof\r\n")
	peer.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if _, err := peer.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a peer is not left waiting: %v", err)
	}

	stop()
	peer.SetReadDeadline(time.Now().Add(time.Minute))
	if said, err := io.ReadAll(peer); len(said) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("in the end, the peer gets %q: %v", said, err)
	}

	// The port stays open between the two servers.
	early := dialAddr(t, ln.Addr().String())
	start(t, Options{Listener: ln})
	early.ask("PING", "PONG")
}
