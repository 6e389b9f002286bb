package server

import (
	"strings"
	"testing"
)

func TestSlowReadersOfOneValueLeaveRoomForAnotherReader(t *testing.T) {
	for _, io := range []string{IOEpoll, IOStd} {
		t.Run(io, func(t *testing.T) { shareOneValue(t, io) })
	}
}

func shareOneValue(t *testing.T, io string) {
	const size = 8 << 20 // more than the kernel takes for a client that does not read
	const room = 2*size + size/2

	value := strings.Repeat("v", size)
	s, _ := start(t, Options{IO: io, Loops: 2, Handler: preferring{value: value}, Ledger: &fixedRoom{size: room}})
	s.SetHeadroom(size)

	// Each has the start of its reply, so none waits for its turn.
	slow := dialCrowd(t, s, 8)
	for _, c := range slow {
		session := c.session(s)
		c.send("GET k\r\n")
		eventually(t, "the reply to wait", func() bool { return session.transport.queued() > 0 })
	}

	if held := s.Stats().BufferBytes; held > size+size/4 {
		t.Errorf("eight readers hold %d bytes, want one copy of %d", held, size)
	}

	// The reader whose buffer they share leaves, and a further reply follows the shared one.
	slow[0].Close()
	slow[1].send("PING\r\n")
	dial(t, s).ask("GET k", value)

	slow[1].expect(value, "PONG")
	for _, c := range slow[2:] {
		c.expect(value)
	}
	eventually(t, "all memory is back", func() bool { return s.Stats().BufferBytes == 0 })
}
