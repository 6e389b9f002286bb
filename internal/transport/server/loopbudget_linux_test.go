package server

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestPoolsOfManyLoopsEvictedTheCache(t *testing.T) {
	page := strings.Repeat("p", 400<<10)
	s, _ := start(t, Options{IO: IOEpoll, Loops: 64, Handler: measuring{value: page}})
	s.SetPoolBudget(minPoolBudget)

	for _, c := range dialCrowd(t, s, 128) {
		c.ask("MGET k", page)
	}
	if held := s.PoolBytes(); held == 0 || held > minPoolBudget {
		t.Errorf("the pools hold %d bytes", held)
	}
}

func TestAnIdleLoopKeptItsBuffers(t *testing.T) {
	page := strings.Repeat("p", 40<<10)
	s, _ := start(t, Options{IO: IOEpoll, Loops: 1, Handler: measuring{value: page}})
	c := dial(t, s)

	eventually(t, "the buffer is counted", func() bool {
		c.ask("MGET k", page)
		return s.PoolBytes() > minKeep
	})
	eventually(t, "the pool is empty", func() bool { return s.PoolBytes() == 0 })
}

// sharing gives everybody the same reply.
type sharing struct {
	nopHandler
	reply *[]byte
}

func (h sharing) Exec(c Client, _ *command.Command, _ [][]byte, w *resp.Writer, _ bool) bool {
	c.(*Session).ExpectShared(w, h.reply)
	w.Raw(*h.reply)
	return true
}

func TestUnreadSlotTablesBrokeTheMemoryBound(t *testing.T) {
	table := strings.Repeat("0123456", 70_000)
	w := resp.Writer{Buf: make([]byte, 0, 2*len(table))}
	w.BulkString(table)

	eachTransport(t, func(t *testing.T) {
		const each = 12 // more than the kernel takes
		s, _ := start(t, Options{Loops: 1, Handler: sharing{reply: &w.Buf}})
		crowd := dialCrowd(t, s, 4)

		for _, c := range crowd {
			session := c.session(s)
			c.send(strings.Repeat("PING\r\nMGET k\r\n", each))
			eventually(t, "replies wait", func() bool { return session.transport.queued() > 2*len(table) })
		}
		if held := s.Stats().BufferBytes; s.io != IOStd && held > int64(len(crowd)*len(table)) {
			t.Errorf("the sessions hold %d bytes", held)
		}

		for _, c := range crowd {
			for range each {
				c.expect("PONG")
				c.expect(table)
			}
		}
		if w.Buf[:cap(w.Buf)][len(w.Buf)] != 0 {
			t.Error("a session has written behind the shared reply")
		}
	})
}
