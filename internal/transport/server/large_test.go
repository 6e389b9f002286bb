package server

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// measuring answers every command with one value, whose size it announces.
type measuring struct {
	nopHandler
	value string
}

func (m measuring) Exec(_ Client, _ *command.Command, _ [][]byte, w *resp.Writer, _ bool) bool {
	if w.Reserve(len(w.Buf), len(m.value)+resp.BulkOverhead) {
		w.BulkString(m.value)
	}
	return true
}

func TestUnreadLargeRepliesTakeMemoryOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln, value := newMemListener(), strings.Repeat("v", 2<<20)
		s, _ := start(t, Options{Listener: ln, Handler: measuring{value: value}})
		s.SetHeadroom(1 << 20)
		stalled, reader := ln.dial(t, local), ln.dial(t, local)
		for _, c := range []*peerConn{stalled, reader} {
			c.send("MGET k\r\n")
			pass(time.Second)
		}
		if st := s.Stats(); st.BufferBytes > 3<<20 || st.Connected != 2 {
			t.Errorf("%d bytes for %d clients, want one reply for two", st.BufferBytes, st.Connected)
		}
		reader.expect(value)
		stalled.ended()

		reader.ask("CLIENT NO-EVICT on", "OK")
		reader.send("MGET k\r\n")
		pass(time.Second)
		next := ln.dial(t, local)
		next.send("MGET k\r\n")
		pass(3 * stalledAfter)
		next.expect(value)
		reader.expect(value)
		s.Close()
		if held, heavy := s.budget.held.Load(), s.budget.heavy.Load(); held != 0 || heavy != 0 {
			t.Errorf("%d bytes and %d large replies are left", held, heavy)
		}
	})
}

func TestReplyAboveTheBufferLimitIsRefusedAtOnce(t *testing.T) {
	s, _ := start(t, Options{BufferLimit: 1 << 20, Handler: measuring{value: strings.Repeat("v", 2<<20)}})
	c := dial(t, s)
	if got := c.try("MGET k"); !strings.HasPrefix(got, "-RCBUSY ") {
		t.Errorf("%.80q", got)
	}
	c.ask("PING", "PONG")
}

// givingUp abandons a long reply to MGET, and tells other commands whether its buffer is still there.
type givingUp struct{ nopHandler }

func (givingUp) Exec(_ Client, cmd *command.Command, _ [][]byte, w *resp.Writer, _ bool) bool {
	mark := len(w.Buf)
	switch {
	case cmd.ID == command.MGet:
		w.Bulk(make([]byte, 4*largeSize))
		w.Buf = w.Buf[:mark]
		w.Simple("refused")
	case cap(w.Buf) > largeSize:
		w.Simple("held")
	default:
		w.Simple("free")
	}
	return true
}

func TestRefusedReplyDoesNotKeepItsMemory(t *testing.T) {
	s, _ := start(t, Options{Handler: givingUp{}})
	c := dial(t, s)
	c.send("MGET k\r\nGET k\r\n")
	c.expect("refused")
	c.expect("free")
}

func TestLargeRequestsDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln, value := newMemListener(), strings.Repeat("v", 2<<20)
		s, _ := start(t, Options{Listener: ln, Handler: measuring{value: value}})
		s.SetHeadroom(1 << 20)
		clients := []*peerConn{ln.dial(t, local), ln.dial(t, local)}
		for _, c := range clients {
			c.send("*50002\r\n$4\r\nMGET\r\n" + strings.Repeat("$1\r\nk\r\n", 50000))
		}
		for _, c := range clients {
			c.send("$1\r\nk\r\n")
			pass(time.Second)
		}
		for _, c := range clients {
			c.expect(value)
		}
	})
}

// fixedRoom has so many bytes for buffers.
type fixedRoom struct {
	size  int64
	spare int64 // beyond size, for values
	held  func() int64
}

func (r *fixedRoom) Count(held func() int64) { r.held = held }
func (r *fixedRoom) Admit(n int64) bool      { return r.held()+n <= r.size }
func (r *fixedRoom) Spares(n int64) bool     { return r.spare > 0 && r.held()+n <= r.size+r.spare }
func (r *fixedRoom) Expect(int64)            {}
func (r *fixedRoom) Mapped(int64)            {}

func TestLargeReplyWasRefusedForTheUnreadOneBeforeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln, value := newMemListener(), strings.Repeat("v", 2<<20)
		s, _ := start(t, Options{Listener: ln, Handler: measuring{value: value}})
		s.SetLedger(&fixedRoom{size: 3 << 20})
		c := ln.dial(t, local)
		c.send("MGET k\r\nMGET k\r\n")
		pass(2 * stalledAfter)
		c.expect(value)
		c.expect(value)
	})
}
