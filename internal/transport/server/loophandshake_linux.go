package server

import (
	"cmp"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A handshake of crypto/tls blocks, and its arithmetic takes as long as a hundred requests. So a
// goroutine makes it. Until the client has spoken and the handshakeGate admits it, the connection
// stays on its loop, where it costs next to nothing. The session exists from the start: it counts as
// a client, and can be listed and killed.

// handshakeQueue has the connections of one loop whose handshakes have yet to begin.
type handshakeQueue struct {
	gate    *handshakeGate
	waiting []queuedConn // the oldest first; some may have ended
	open    int          // handshakes of this loop that have begun
}

type queuedConn struct {
	c     *loopConn
	since time.Time
}

// greeted handles an event of a connection whose handshake has not begun.
func (c *loopConn) greeted() {
	if c.state == awaitingTurn { // the client has given up
		c.cut()
		return
	}

	l := c.l
	c.state = awaitingTurn
	l.handshakes.waiting = append(l.handshakes.waiting, queuedConn{c, l.now})
	l.startHandshakes()
	if c.state == awaitingTurn {
		c.control(unix.EPOLL_CTL_MOD, unix.EPOLLRDHUP)
	}
}

// startHandshakes begins as many as the gate admits. A loop may always have one, so that the other
// loops cannot starve it.
func (l *loop) startHandshakes() {
	q := &l.handshakes
	for len(q.waiting) > 0 && (q.gate.admits(l.now) || q.open == 0) {
		next := q.waiting[0]
		q.waiting[0] = queuedConn{}
		q.waiting = q.waiting[1:]

		if next.c.state == awaitingTurn {
			next.c.s.since += l.now.Sub(next.since) // the wait is not taken from the time to sign in
			next.c.startHandshake()
		}
	}
}

// startHandshake moves the socket from the loop to a goroutine.
func (c *loopConn) startHandshake() {
	if !c.control(unix.EPOLL_CTL_DEL, 0) {
		return
	}
	c.vacate()

	file := os.NewFile(uintptr(c.fd), "session") // the runtime's poller waits for it
	c.setDescriptor(-1)
	if !c.s.trusted() {
		_ = file.SetDeadline(c.s.authDeadline()) // if it cannot wait, the handshake fails
	}

	c.state = shakingHands
	c.l.handshakes.open++
	c.srv.handshakeBytes.Add(handshakeBytes)
	c.tls.records.handshake = c.l.handshakes.gate.add(file, c.l.now)
	c.srv.work.Go(c.shakeHands) // ends with the handshake, which abortHandshake cuts short
}

func (c *loopConn) setDescriptor(fd int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fd = int32(fd)
}

// abortHandshake ends a connection whose handshake is not over.
func (c *loopConn) abortHandshake() {
	if c.state == shakingHands {
		c.tls.records.handshake.abort()
	} else {
		c.cut()
	}
}

// shakeHands makes the handshake, and gives the connection back to its loop.
func (c *loopConn) shakeHands() {
	t := c.tls
	h := t.records.handshake
	h.awaitTurn()

	t.fd = -1
	t.conn = c.srv.o.TLS.Server(&t.records)
	if err := t.conn.Handshake(); err != nil {
		c.srv.log.Debug("TLS handshake failed", "session", c.s.id, "remote", addrText(c.s.remote), "err", err)
	} else if t.fd, err = duplicate(h.file); err != nil {
		c.srv.log.Warn("session closed: no descriptor for its socket", "session", c.s.id, "err", err)
	}
	t.adoptBuffers()

	h.close()
	c.l.post(c, secured)
}

// beginSecure is begin after a handshake. That may have read the first commands with its last
// message, of which epoll will not tell.
func (c *loopConn) beginSecure() {
	c.l.handshakes.open--
	c.srv.handshakeBytes.Add(-handshakeBytes)
	c.tls.records.handshake = nil
	if c.tls.fd < 0 {
		c.s.authTimedOut() // counts one that was accepted beyond the limit
		c.end()
		return
	}

	c.state = serving
	c.setDescriptor(c.tls.fd)
	c.begin()
	if c.fd < 0 || c.state != serving {
		return
	}
	if plain := c.decrypt(nil); len(plain) > 0 {
		c.filled = copy(c.extend(len(plain)), plain)
		c.l.netIn += int64(len(plain))
		c.hasRest = true
		c.goOn()
	}
	c.sendAnswers()
	c.deliver()
}

// duplicate returns another descriptor of a socket, or -1. It is unknown to the runtime's poller,
// which every packet would wake.
func duplicate(socket syscall.Conn) (fd int, err error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return -1, err
	}
	fault := raw.Control(func(own uintptr) { fd, err = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) })
	if err = cmp.Or(fault, err); err != nil {
		return -1, err
	}
	return fd, nil
}
