package server

import (
	"bytes"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// shareFrom is the number of subscribers from which a message is not copied for each of them.
const shareFrom = 8

// sharedMessage is a push that waits in many outboxes. The budget counts it once, until the last
// session has taken it.
type sharedMessage struct {
	bytes   []byte // never written
	holders atomic.Int32
}

// share returns a shared copy of msg, which the caller holds, or nil if the budget has no room.
func (s *Server) share(msg []byte) *sharedMessage {
	if !s.budget.take(int64(len(msg))) {
		return nil
	}

	m := &sharedMessage{bytes: bytes.Clone(msg)}
	m.holders.Store(1)
	return m
}

// release ends one hold. m may be nil.
func (m *sharedMessage) release(srv *Server) {
	if m != nil && m.holders.Add(-1) == 0 {
		srv.budget.held.Add(-int64(len(m.bytes)))
	}
}

// pushToAll hands msg to the sessions that get those of its origin, and counts those that took it.
func (s *Server) pushToAll(all subscribers, t topic, name, origin string, msg []byte) (n int) {
	var shared *sharedMessage
	if len(all) >= shareFrom {
		shared = s.share(msg)
		defer shared.release(s)
	}

	for session, hears := range all {
		if hears && session.subs.takes(origin) && session.push(msg, shared) {
			n += session.subs.weight(t, name)
		}
	}
	return n
}

// ExpectShared precedes a long reply whose bytes never change, and which many sessions may ask for at
// once. On an event loop, what the client does not take at once then waits without a copy.
func (s *Session) ExpectShared(w *resp.Writer, reply *[]byte) {
	c, hasLoop := s.transport.(interface{ expectShared(*[]byte) })
	if hasLoop && !s.mayWait && w == &s.w { // a script has a Writer of its own
		c.expectShared(reply)
	}
}
