package server

import (
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// connState says what a connection of a loop is doing.
type connState uint8

const (
	serving   connState = iota
	finishing           // executes nothing more, ends when its replies are sent
	lingering           // has shut down its side, drops what still comes
	over
)

// loopConn is the transport of a session on a loop. While the session has nothing
// at hand it owns no buffer: it is read into one of the loop's, and its replies
// are made in one of the pool's. Except where a comment says otherwise,
// everything belongs to the loop's goroutine.
//
// While it is away, a goroutine of its own drives the session, which owns the
// session and the buffers; the loop keeps the connection and its queue.
type loopConn struct {
	buffers
	l *loop

	fd         int32 // -1 when it is closed; written under mu
	token      int32 // position in loop.conns
	generation int32 // tells it from those that had the token before
	watched    uint32
	window     uint32 // of crowd, in which it had requests
	state      connState
	away       bool
	silent     bool // the client sends nothing more: end without lingering
	hasRest    bool // in holds commands that were not executed yet
	inMore     bool
	inDirty    bool
	timed      bool

	taken   int     // bytes of in that were consumed before it went away
	used    int     // and by its goroutine since; otherwise what the last turn needed of in
	verdict verdict // of its goroutine

	queue   []chunk // replies that the client did not take yet
	waiting int     // bytes of it
	slice   int     // bytes that the client has to take until the deadline
	until   time.Time
	// until is when the client must have taken a slice of the queue, or when
	// lingering ends.
	idleUntil time.Time // when buffers are given back

	waits     atomic.Int64 // waiting, for other goroutines
	disturbed atomic.Bool  // a message about the stop flag is on its way
	nudged    atomic.Bool  // the same about the outbox
}

func (c *loopConn) interrupt(bool) {
	if !c.disturbed.Swap(true) {
		c.l.post(c, disturbed)
	}
}

func (c *loopConn) nudge() {
	if !c.nudged.Swap(true) {
		c.l.post(c, nudged)
	}
}

// deliver sends the messages that were pushed to a session that has nothing to
// do here. One that is away takes them itself, or does when it is back.
func (c *loopConn) deliver() {
	if c.fd < 0 || c.away || c.state != serving || !c.s.pushed() {
		return
	}
	c.borrowReplyBuffer()
	c.s.takePushes()
	c.reply()
}

func (c *loopConn) queued() int { return int(c.waits.Load()) }

// begin starts to serve.
func (c *loopConn) begin() {
	l := c.l
	if n := len(l.vacant); n > 0 {
		c.token = l.vacant[n-1]
		l.vacant = l.vacant[:n-1]
	} else {
		c.token = int32(len(l.conns))
		l.conns = append(l.conns, nil)
	}
	l.conns[c.token] = c
	c.generation = int32(c.s.id)
	if c.control(unix.EPOLL_CTL_ADD, unix.EPOLLIN) {
		l.watch(c)
		c.heed()
	}
}

// readable tells whether the loop should read: the session executes what comes,
// or the connection lingers.
func (c *loopConn) readable() bool {
	switch c.state {
	case serving:
		return !c.away && !c.hasRest && c.mayAdd()
	case lingering:
		return true
	}
	return false
}

// mayAdd tells whether so few replies wait that the session may make more.
func (c *loopConn) mayAdd() bool { return c.waiting == 0 || c.waiting <= c.maxWaiting() }

// interest tells the kernel what the loop waits for.
func (c *loopConn) interest() {
	var want uint32
	if c.readable() {
		want = unix.EPOLLIN
	}
	if c.waiting > 0 {
		want |= unix.EPOLLOUT
	}
	if want != c.watched && c.fd >= 0 {
		c.control(unix.EPOLL_CTL_MOD, want)
	}
}

// control sets the events that epoll reports, and closes the connection if that fails.
func (c *loopConn) control(op int, events uint32) bool {
	c.watched = events
	err := c.l.poller.control(op, int(c.fd), events, c.token, c.generation)
	if err != nil {
		c.srv.log.Warn("session closed: epoll cannot watch its socket", "session", c.s.id, "err", err)
		c.cut()
	}
	return err == nil
}

// giveBack returns a small read buffer without anything in it.
func (c *loopConn) giveBack() {
	if c.filled > 0 || len(c.in) == 0 || len(c.in) > readSize {
		return
	}
	c.l.pool.put(c.in)
	c.in = nil
	c.book(true)
}

// goOn executes what an earlier turn left over, unless too many replies wait.
func (c *loopConn) goOn() {
	if c.fd < 0 || c.state != serving || c.away || !c.hasRest || !c.mayAdd() {
		return
	}
	c.hasRest = false
	c.execute(c.in[:c.filled], -1)
}

// leave hands the session to a goroutine that may wait, for the command that
// was put off and what was read behind it.
func (c *loopConn) leave() {
	if c.fd < 0 {
		c.away = false
		c.end()
		return
	}
	c.s.mayWait = true
	c.l.workers.run(c)
}

// back takes the session back.
func (c *loopConn) back() {
	c.away, c.s.mayWait = false, false
	if c.fd < 0 {
		c.end()
		return
	}
	if c.s.pushed() {
		c.borrowReplyBuffer()
		c.s.takePushes()
	}
	c.settle(c.in[:c.filled], c.taken+c.used, c.verdict, -1)
	c.interest()
}

// heed looks at the stop flag.
func (c *loopConn) heed() {
	switch c.s.stop.Load() {
	case stopCut:
		c.cut()
	case stopDrain:
		if c.state == serving && !c.away && !c.hasRest {
			c.finish()
			c.reply()
		}
	}
}

// finish lets nothing more be executed.
func (c *loopConn) finish() {
	c.state = finishing
	c.filled, c.hasRest = 0, false
	if c.silent && len(c.s.w.Buf) == 0 {
		c.rest()
	}
}

// linger shuts down the sending side and drops what the client still sends, for
// a short time, as the function of that name does.
func (c *loopConn) linger() {
	if c.silent || unix.Shutdown(int(c.fd), unix.SHUT_WR) != nil {
		c.cut()
		return
	}
	c.state, c.slice, c.until = lingering, lingerBytes, c.l.now.Add(lingerTime)
	c.interest()
	c.l.watch(c)
}

// cut closes the connection. The session ends at once or, if it is away, when it
// comes back.
func (c *loopConn) cut() {
	if c.fd < 0 {
		return
	}
	c.mu.Lock()
	unix.Close(int(c.fd))
	c.fd = -1
	c.mu.Unlock()
	c.l.conns[c.token] = nil
	c.l.vacant = append(c.l.vacant, c.token)
	c.dropQueue()
	if c.away {
		c.s.stop.Store(stopCut) // what it waits for is of no use any more
		return
	}
	c.end()
}

// end forgets the session.
func (c *loopConn) end() {
	c.state = over
	c.s.later, c.s.laterArgs = nil, nil
	c.discard()
	c.l.left--
	c.l.load.Add(-1)
	c.srv.remove(c.s)
}

// failed ends a session whose replies cannot be sent.
func (c *loopConn) failed(err error) {
	if _, broken := err.(syscall.Errno); !broken {
		c.s.unsendable(err, c.waiting)
	}
	c.cut()
}
