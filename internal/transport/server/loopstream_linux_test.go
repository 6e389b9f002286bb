package server

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/poller"
)

// streamingServer streams a connection from its second request on.
func streamingServer(t *testing.T) (*Server, *fakeNode) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ring, err := poller.OpenMultishot(nil)
	if err != nil {
		t.Skip(err)
	}
	ring.Close()
	return start(t, Options{IO: IOUring, Loops: 1})
}

func converse(c net.Conn, request, want []byte) error {
	c.SetDeadline(time.Now().Add(time.Minute))
	go c.Write(request)
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("%d of %d bytes, %v: %.80q", n, len(want), err, got)
	}
	return nil
}

// More connections than buffers move between epoll and the ring, while others end and leave their
// descriptors to new ones.
func TestStreamsKeepEveryByteInOrder(t *testing.T) {
	s, _ := streamingServer(t)
	randomClients(t, s, 3*poller.Buffers, func() {})
}

// randomClients checks the replies to pipelines of all sizes, and calls between after each.
func randomClients(t *testing.T, s *Server, n int, between func()) {
	var clients sync.WaitGroup
	for id := range n {
		clients.Go(func() {
			r := rand.New(rand.NewPCG(1, uint64(id)))
			for range scaled(2, 40) {
				c, err := connect(s)
				for n := r.IntN(20); n > 0 && err == nil; n-- {
					var request []byte
					var want resp.Writer
					for range 1 + r.IntN(1<<r.IntN(4)) {
						key := fmt.Sprint([]string{"a", "b", "c", "later"}[r.IntN(4)], id)
						value := strings.Repeat(fmt.Sprint(r.Int()), r.IntN(1<<r.IntN(11)))
						request = resp.AppendCommandStrings(resp.AppendCommandStrings(request, "SET", key, value), "GET", key)
						want.Simple("OK")
						want.BulkString(value)
					}
					err = converse(c, request, want.Buf)
					between()
				}
				if err != nil {
					t.Errorf("client %d: %v", id, err)
					return
				}
				c.Write([]byte("GET later\r\nPI"))
				socketOf(c).SetLinger(-r.IntN(2))
				c.Close()
			}
		})
	}
	clients.Wait()
}

// A client that asks one request at a time fills its socket with a send that leaves with a wait.
func TestStreamedClientThatReadsLateGetsAllReplies(t *testing.T) {
	s, node := streamingServer(t)
	value := bytes.Repeat([]byte("0123456789"), 300)
	node.set("k", value)
	late, other := dial(t, s), dial(t, s)
	var want resp.Writer
	for range 2500 {
		late.Write([]byte("GET k\r\n"))
		want.Bulk(value)
		if err := converse(other, []byte("PING\r\n"), []byte("+PONG\r\n")); err != nil {
			t.Fatal(err)
		}
	}
	late.Conn.(*net.TCPConn).CloseWrite()
	if got, err := io.ReadAll(late); err != nil || !bytes.Equal(got, want.Buf) {
		t.Fatalf("%d of %d bytes, %v", len(got), len(want.Buf), err)
	}
}

func TestPausedSessionsThatHoldAllBuffersStopNobody(t *testing.T) {
	s, node := streamingServer(t)
	const flood = poller.Buffers / 2 * poller.BufferSize / len("PING\r\n")
	ping, pong := []byte("PING\r\n"), []byte("+PONG\r\n")
	var clients sync.WaitGroup
	for range 8 {
		c := dial(t, s)
		for range 5 {
			if err := converse(c, ping, pong); err != nil {
				t.Fatal(err)
			}
		}
		c.Write([]byte("DEL block\r\n"))
		<-node.entered
		clients.Go(func() {
			if err := converse(c, bytes.Repeat(ping, flood), append([]byte(":1\r\n"), bytes.Repeat(pong, flood)...)); err != nil {
				t.Error(err)
			}
		})
	}
	close(node.release)
	clients.Wait()
}

// Each move to epoll and back costs system calls, and so does each request in between.
func TestValueOfFiveKilobytesEndedItsStream(t *testing.T) {
	for size, want := range map[int]streamState{5000: streaming, 3 * poller.BufferSize: stopping} {
		l := new(loop)
		c := &loopConn{l: l, stream: stream{state: streaming}}

		for id := uint16(0); size > 0; id++ {
			c.addPiece(id, min(size, poller.BufferSize))
			size -= poller.BufferSize
		}

		if c.stream.state != want {
			t.Errorf("the stream is in state %d, want %d", c.stream.state, want)
		}
	}
}
