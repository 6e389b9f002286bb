package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func dialCrowd(t *testing.T, s *Server, n int) (crowd []*peerConn) {
	for range n {
		c := dial(t, s)
		c.ask("PING", "PONG")
		crowd = append(crowd, c)
	}
	return crowd
}

// The connections pass buffers around here, so each value is checked too.
func TestPoolKeepsEmptyReadBuffers(t *testing.T) {
	eachTransport(t, func(t *testing.T) {
		const headroom = 256 << 10
		s, node := start(t, Options{Loops: 1})
		s.SetHeadroom(headroom)
		crowd := dialCrowd(t, s, 30)
		random := rand.New(rand.NewPCG(1, 2))

		for round := range 6 {
			values := make([]string, len(crowd))
			for i, c := range crowd {
				values[i] = strings.Repeat(fmt.Sprintf("%d-%02d", round, i), 4000+random.IntN(1000<<round))
				c.send(string(resp.AppendCommandStrings(nil, "SET", fmt.Sprint(i), values[i])))
			}

			for i, c := range crowd {
				c.expect("OK")
				c.ask("PING", "PONG")
				if string(node.value(fmt.Sprint(i))) != values[i] {
					t.Fatalf("round %d: connection %d has stored another value", round, i)
				}
			}
			if held := s.Stats().BufferBytes; held > headroom {
				t.Fatalf("round %d: idle connections hold %d bytes", round, held)
			}
		}
	})
}

func TestPublishDisconnectsHealthySubscribers(t *testing.T) {
	eachTransport(t, func(t *testing.T) {
		s, _ := start(t, Options{Loops: 1, BufferLimit: 64 << 10})
		crowd := dialCrowd(t, s, 50)
		first := crowd[0].session(s)
		for _, c := range crowd {
			c.ask("SUBSCRIBE news", "[subscribe news 1]")
		}

		texts := []string{strings.Repeat("a", 2000), "b", strings.Repeat("c", 4000)}
		for _, text := range texts {
			if n := s.Publish([]byte("news"), []byte(text), false); n != len(crowd) {
				t.Fatalf("%d subscribers got it", n)
			}
			first.Push(pushOf("own", text[:1]))
		}

		for i, c := range crowd {
			for _, text := range texts {
				c.expect("[message news " + text + "]")
				if i == 0 {
					c.expect("[own " + text[:1] + "]")
				}
			}
		}
		eventually(t, "nothing is held", func() bool { return s.Stats().BufferBytes == 0 })
	})
}

func TestSharedMessageIsBookedOnceUntilTheLastSessionEnds(t *testing.T) {
	s, node := start(t, Options{})
	all := subscribers{}
	for _, c := range dialCrowd(t, s, shareFrom) {
		all[c.session(s)] = true
		c.send("DEL block\r\n")
		<-node.entered
	}

	msg := pushOf("note", strings.Repeat("v", 100_000))
	s.pushToAll(all, onChannel, "", "", msg)
	if held := s.Stats().BufferBytes; held != int64(len(msg)) {
		t.Errorf("%d bytes are booked for a message of %d", held, len(msg))
	}

	s.cut()
	close(node.release)
	eventually(t, "nothing is held", func() bool { return s.Stats().BufferBytes == 0 })
}

func TestKernelHoldsMegabytesForAStalledClient(t *testing.T) {
	s, _ := start(t, Options{IO: IOAuto})
	c := dial(t, s).session(s).transport.(*loopConn)

	c.mu.Lock()
	defer c.mu.Unlock()
	if most, err := unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); most != maxKernelUnsent {
		t.Errorf("the socket takes %d unsent bytes: %v", most, err)
	}
}

func TestIdleTLSConnectionKeepsItsLargestRecord(t *testing.T) {
	for _, name := range []string{"rawInput", "hand"} {
		if bufferOf(new(tls.Conn), name) == nil {
			t.Fatalf("tls.Conn has no buffer %s in this release of Go: adapt tlsbuffers_linux.go", name)
		}
	}

	useTLS(t)
	s, _ := start(t, Options{})
	c := dial(t, s)
	state := c.session(s).transport.(*loopConn).tls
	c.send(string(resp.AppendCommandStrings(nil, "SET", "k", strings.Repeat("v", 200_000))))
	c.expect("OK")

	s.Close() // the loop owns the state until then
	if kept := state.input.Cap(); kept > 0 {
		t.Errorf("it keeps %d bytes", kept)
	}
}

func TestStalledHandshakesKeepOthersOut(t *testing.T) {
	useTLS(t)
	s, _ := start(t, Options{Loops: 1})
	for range 2 * handshakeWindow {
		dialAddr(t, s.Addr().String()).send("\x16") // the first byte of a ClientHello
	}

	dial(t, s).ask("PING", "PONG")

	if err := s.Drain(t.Context()); err != nil || s.ConnectionBytes() != 0 {
		t.Errorf("%d bytes are left after the drain: %v", s.ConnectionBytes(), err)
	}
}

func TestHandshakeGate(t *testing.T) {
	file, other, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer other.Close()

	g := &handshakeGate{most: handshakeWindow + 10, turns: make(chan struct{}, 1)}
	now := time.Unix(1000, 0)
	fill := func(compute bool, want int) {
		t.Helper()
		for g.admits(now) {
			h := g.add(file, now)
			if compute {
				h.awaitTurn()
				h.pause()
			}
		}
		if len(g.open) != want {
			t.Fatalf("%d handshakes are open, want %d", len(g.open), want)
		}
	}

	fill(false, turnQueue)
	for _, h := range g.open {
		h.awaitTurn()
		h.pause()
	}
	fill(true, handshakeWindow)

	now = now.Add(lateAfter)
	fill(true, g.most)
	other.WriteString("xx")
	if _, err := g.open[0].file.Read(make([]byte, 1)); err != nil {
		t.Errorf("a late handshake reads %v", err)
	}

	now = now.Add(stalledAfter)
	fill(true, g.most)
	if _, err := g.open[0].file.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a stalled handshake reads %v", err)
	}
}
