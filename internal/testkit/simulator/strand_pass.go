package simulator

import (
	"context"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Virtual time cannot hold a goroutine in the middle of its work, since that may have a lock. But a process knows of a
// freeze only by its clock. So the pass is begun at the end of the freeze, while that clock still stands, and the clock
// jumps at one of the readings that the pass makes. To the node, it has frozen at that very point.

// writeInPass writes all keys in one pipeline, in each of the ways that take their own path through a node. The frozen
// victim wakes after so many readings of its clock.
func (w *world) writeInPass(victim *process, keys []string, readings int) {
	conn, err := w.net.Dialer(strandedName)(context.Background(), victim.addr())
	if err != nil {
		return
	}
	defer conn.Close()

	var pipeline []byte
	add := func(args ...string) { pipeline = resp.AppendCommandStrings(pipeline, args...) }
	for i, key := range keys {
		switch i % 3 {
		case 0:
			add("SET", key, "given up")
		case 1:
			add("MULTI")
			add("SET", key, "given up")
			add("EXEC")
		default:
			add("EVAL", "redis.call('SET', KEYS[1], 'given up')", "1", key)
		}
	}

	pass(strandedFor) // the freeze began a millisecond after this call, and has that long to go
	victim.wakesAfter.Store(int64(readings))
	defer victim.wakesAfter.Store(0)
	giveUp(conn, pipeline)
}

// giveUp sends a request whose caller no longer waits. Errors say that the node has closed the connection.
func giveUp(conn net.Conn, request []byte) {
	_, _ = conn.Write(request)
	_ = conn.SetReadDeadline(time.Now().Add(callWait))
	_, _ = conn.Read(make([]byte, 256))
}
