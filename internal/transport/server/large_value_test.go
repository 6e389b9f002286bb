package server

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// preferring answers every command with one value, as GET does.
type preferring struct {
	nopHandler
	value string
}

func (p preferring) Exec(_ Client, _ *command.Command, _ [][]byte, w *resp.Writer, _ bool) bool {
	if w.Prefer(len(w.Buf), len(p.value)+resp.BulkOverhead) {
		w.BulkString(p.value)
	}

	return true
}

// withValue runs a test against a server whose entries can give so much room, and whose value has 2 MiB.
func withValue(t *testing.T, room int64, test func(t *testing.T, s *Server, get func() *peerConn, value string)) {
	synctest.Test(t, func(t *testing.T) {
		ln := newMemListener()
		value := strings.Repeat("v", 2<<20)
		s, _ := start(t, Options{Listener: ln, Handler: preferring{value: value}})
		s.SetLedger(&fixedRoom{size: room})

		get := func() *peerConn {
			c := ln.dial(t, local)
			c.send("GET k\r\n")
			synctest.Wait()

			return c
		}
		test(t, s, get, value)
	})
}

func TestReadersOfALargeValueEachHeldACopy(t *testing.T) {
	withValue(t, 5<<20, func(t *testing.T, s *Server, get func() *peerConn, value string) {
		var readers []*peerConn
		for range 8 {
			readers = append(readers, get())
		}

		pass(readerStall / 2)
		if held := s.Stats().BufferBytes; held > 5<<20 {
			t.Errorf("%d bytes are held", held)
		}

		for _, c := range readers {
			c.expect(value)
		}
	})
}

func TestReadersOfALargeValueTakeNoTurnsWhileTheProcessHasMemoryToSpare(t *testing.T) {
	withValue(t, 0, func(t *testing.T, s *Server, get func() *peerConn, value string) {
		s.ledger.(*fixedRoom).spare = 9 << 20
		s.SetHeadroom(1 << 30) // so that they share no copy

		var readers []*peerConn
		for range 8 {
			readers = append(readers, get())
		}

		if copies := s.Stats().BufferBytes / int64(len(value)); copies != 4 {
			t.Errorf("%d readers have got their reply, want the 4 that fit", copies)
		}

		for _, c := range readers {
			c.expect(value)
		}
	})
}

func TestReadersOfALargeValueAllWentAheadOnceOneHadNoRoom(t *testing.T) {
	for _, tc := range []struct {
		name string
		room int64
		more int // GETs that the first reader sends before it reads
	}{
		{"the second value of a pipeline", 3 << 20, 1},
		{"the first value", 0, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withValue(t, tc.room, func(t *testing.T, s *Server, get func() *peerConn, value string) {
				first := get()
				for range tc.more {
					first.send("GET k\r\n")
					synctest.Wait()
				}
				before := s.Stats().BufferBytes

				var others []*peerConn
				for range 8 {
					others = append(others, get())
				}
				pass(readerStall / 2)
				if grown := s.Stats().BufferBytes - before; grown > 1<<20 {
					t.Errorf("the other readers hold %d bytes", grown)
				}

				first.expect(slices.Repeat([]string{value}, 1+tc.more)...)
				for _, c := range others {
					c.expect(value)
				}
			})
		})
	}
}

func TestClientsThatNeverReadDelayALargeValueOnlyOnce(t *testing.T) {
	withValue(t, 0, func(t *testing.T, _ *Server, get func() *peerConn, value string) {
		for range 20 {
			get()
		}

		began := time.Now() // virtual time
		get().expect(value)
		if waited := time.Since(began); waited > 3*readerStall {
			t.Errorf("the reader has waited for %s", waited)
		}
	})
}

func TestLargeValueIsNotRefusedForTheLackOfRoom(t *testing.T) {
	withValue(t, 0, func(t *testing.T, _ *Server, get func() *peerConn, value string) {
		first := get()
		get().expect(value)
		first.expect(value)
	})
}

func TestClientThatReadsItsLargeValueLateHoldsNobodyUp(t *testing.T) {
	withValue(t, 3<<20, func(t *testing.T, s *Server, get func() *peerConn, value string) {
		late := get()
		next := get()
		pass(3 * readerStall)
		if held := s.Stats().BufferBytes; held < 3<<20 {
			t.Errorf("%d bytes are held, so the second reader still waits", held)
		}
		next.expect(value)

		began := time.Now() // virtual time
		get().expect(value)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("a later reader has waited for %s", waited)
		}

		pass(2 * stalledAfter)
		late.expect(value)
	})
}

func TestLargeValueAboveTheBufferLimitIsStillRefused(t *testing.T) {
	s, _ := start(t, Options{BufferLimit: 1 << 20, Handler: preferring{value: strings.Repeat("v", 2<<20)}})
	c := dial(t, s)

	if got := c.try("GET k"); !strings.HasPrefix(got, "-RCBUSY ") {
		t.Errorf("%.80q", got)
	}
	c.ask("PING", "PONG")
}
