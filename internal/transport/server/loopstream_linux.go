package server

import (
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/transport/poller"
)

// With epoll, a request that comes alone costs three system calls. So a connection that keeps
// sending small requests is streamed: it moves from epoll to the loop's multishot ring, where a
// whole turn takes one. Anything unusual moves it back: a large request, a client that does not read,
// a paused session, the end. What was received waits in the ring's buffers, which bounds it, and is
// read before the socket.

// streamAfter is how many small reads in a row make a connection streamed.
const streamAfter = 16

// largeRequest is from how many bytes on the socket itself is read. They would take too many of the ring's
// buffers, and copying them out of those costs more than the system calls.
const largeRequest = 3 * poller.BufferSize

type streamState uint8

const (
	polled    streamState = iota // epoll watches the socket
	starting                     // the same, until the next wait
	streaming                    // the ring receives from it
	stopping                     // it is on its way back to epoll
)

// stream is a connection's part of streams.
type stream struct {
	state       streamState
	smallReads  uint8
	first, last uint8 // its unread pieces; 0: none
}

// piece is the unread part of a buffer. Its number is that of the buffer plus one.
type piece struct {
	from, to uint16
	next     uint8
}

// streams is the ring of a loop, with the connections on it.
type streams struct {
	after    uint8 // streamAfter; 0 where nothing is streamed
	armed    int   // receives that have not had their last result
	ring     *poller.Multishot
	starting []*loopConn
	stopping []uint64
	ended    []*loopConn // have had their last result
	unread   []*loopConn // have pieces
	pieces   [poller.Buffers + 1]piece
}

// tag names the connection in the results of its receive.
func (c *loopConn) tag() uint64 {
	return uint64(c.token)<<32 | uint64(uint32(c.generation))
}

// countRead notes that n bytes were read from the socket itself.
func (c *loopConn) countRead(n int) {
	st := &c.l.streams
	c.stream.smallReads++
	if n >= largeRequest {
		c.stream.smallReads = 0
	}
	if st.after > 0 && c.stream.smallReads >= st.after && c.stream.state == polled && len(st.starting) < maxBatch {
		c.stream.state, c.stream.smallReads = starting, 0
		st.starting = append(st.starting, c)
	}
}

// startStreams arms the receives. This happens just before the wait, because a descriptor that was
// closed in between might already be another connection's.
func (l *loop) startStreams() {
	st := &l.streams
	if st.ring == nil {
		runtime.LockOSThread() // until close
		var err error
		if st.ring, err = poller.OpenMultishot(&l.poller); err != nil {
			l.srv.log.Debug("multishot receives are not available", "why", err)
			st.after = 0
			runtime.UnlockOSThread()
		}
	}
	for _, c := range st.starting {
		c.stream.state = polled
		if st.ring != nil && c.fd >= 0 && c.state == serving && c.watched == unix.EPOLLIN && c.control(unix.EPOLL_CTL_DEL, unix.EPOLLIN) {
			st.ring.Receive(c.fd, c.tag())
			c.stream.state = streaming
			st.armed++
		}
	}
	st.starting = slices.Delete(st.starting, 0, len(st.starting))
}

// stopStream begins to move a connection back to epoll.
func (c *loopConn) stopStream() {
	st := &c.l.streams
	if c.stream.state == streaming {
		c.stream.state = stopping
		st.stopping = append(st.stopping, c.tag())
	}
}

// sendsWithWait reports whether the scheduled replies may leave with the next wait. The loop learns
// that they were sent only when it wakes up, so nothing may depend on that.
func (l *loop) sendsWithWait() bool {
	return l.streams.armed > 0 && len(l.leaving) == 0 && len(l.dirty) <= maxBatch && !slices.ContainsFunc(l.dirty, func(c *loopConn) bool {
		return c.stream.state != streaming || c.state != serving || c.waiting > 0 || c.holdsBuffers() || !c.s.trusted() ||
			c.tls != nil && len(c.s.w.Buf) > maxPlain
	})
}

// waitOnRing is wait while connections are streamed. It sends the scheduled replies first.
func (l *loop) waitOnRing(timeout int) ([]unix.EpollEvent, error) {
	st, ring := &l.streams, l.streams.ring
	l.takeDirty()
	ring.Send(l.sends)
	rest := max(len(st.stopping)-maxBatch, 0)
	for _, tag := range st.stopping[rest:] {
		ring.Cancel(tag)
	}
	st.stopping = st.stopping[:rest]
	ring.Wait(timeout, l.batchDelay.least(), l.batchDelay.limit)
	l.now = l.srv.now()
	for r, ok := ring.Next(); ok; r, ok = ring.Next() {
		l.streamed(r)
	}
	l.finishSends()
	return ring.Events()
}

// streamed handles the result of a receive. After the last one epoll takes over, and reports the
// end of the connection again if that was the reason.
func (l *loop) streamed(r poller.Received) {
	st, c := &l.streams, l.conns[r.Tag>>32]
	open := c != nil && c.tag() == r.Tag
	id, filled := r.Buffer()
	switch {
	case !filled:
	case !open || r.N <= 0:
		st.ring.Provide(id)
	default:
		c.addPiece(id, int(r.N))
	}
	if !r.Last() {
		return
	}
	st.armed--
	if open {
		c.stream.state = stopping
		st.ended = append(st.ended, c)
	}
}

// addPiece takes a buffer into which n bytes were received.
func (c *loopConn) addPiece(id uint16, n int) {
	st := &c.l.streams
	at := uint8(id + 1)
	st.pieces[at] = piece{to: uint16(n)}
	if c.stream.first == 0 {
		c.stream.first = at
		st.unread = append(st.unread, c)
	} else {
		st.pieces[c.stream.last].next = at
	}
	c.stream.last = at

	if n == poller.BufferSize && c.hasUnread(largeRequest) {
		c.stopStream()
	}
}

// handleStreams is handleEvent for what the ring has reported.
func (l *loop) handleStreams() {
	st := &l.streams
	for i, c := range st.ended {
		st.ended[i] = nil
		if c.fd >= 0 {
			c.stream.state = polled
			c.control(unix.EPOLL_CTL_ADD, c.wantedEvents())
		}
	}
	st.ended = st.ended[:0]
	for _, c := range st.unread {
		if c.readable() {
			l.ready = append(l.ready, c)
		} else {
			c.stopStream()
		}
	}
}

// hasUnread forgets the connections that have no pieces left, and reports whether one of the others
// can be read now.
func (st *streams) hasUnread() bool {
	st.unread = slices.DeleteFunc(st.unread, func(c *loopConn) bool { return c.stream.first == 0 })
	return slices.ContainsFunc(st.unread, (*loopConn).readable)
}

// hasUnread tells whether so many bytes of the connection wait in the ring's buffers.
func (c *loopConn) hasUnread(bytes int) bool {
	pieces := &c.l.streams.pieces
	for at := c.stream.first; at != 0 && bytes > 0; at = pieces[at].next {
		bytes -= int(pieces[at].to - pieces[at].from)
	}

	return bytes <= 0
}

// readStream moves unread bytes to buf.
func (c *loopConn) readStream(buf []byte) (n int) {
	for st := &c.l.streams; c.stream.first != 0 && n < len(buf); {
		p := &st.pieces[c.stream.first]
		copied := copy(buf[n:], st.ring.Bytes(uint16(c.stream.first - 1))[p.from:p.to])
		n, p.from = n+copied, p.from+uint16(copied)
		if p.from == p.to {
			c.dropPiece()
		}
	}
	return n
}

func (c *loopConn) dropPiece() {
	c.l.streams.ring.Provide(uint16(c.stream.first - 1))
	c.stream.first = c.l.streams.pieces[c.stream.first].next
}

// endStream lets go of a closed connection, whose socket the ring would keep open.
func (c *loopConn) endStream() {
	c.stopStream()
	for c.stream.first != 0 {
		c.dropPiece()
	}
}

func (st *streams) close() {
	if st.ring != nil {
		st.ring.Close()
		runtime.UnlockOSThread()
	}
}
