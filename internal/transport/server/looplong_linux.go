package server

import (
	"bytes"
	"time"
	"weak"

	"github.com/ringcache/ringcache/internal/transport/poller"
)

// A command that is longer than one read needs a buffer of its own. If every connection of a large
// pool held one, the buffers would displace entries. So a loop finishes such a command before it turns
// to the next connection, and when memory is tight its connections pass one buffer around.

// spareTime is how long a loop keeps that buffer unused.
const spareTime = 100 * time.Millisecond

// spareBuffer is an empty read buffer, larger than readSize, that no connection holds.
type spareBuffer struct {
	bytes  []byte
	region region
	until  time.Time
}

func (b *spareBuffer) release(srv *Server) {
	b.region.release(srv, b.bytes)
	b.bytes = nil
}

// readRest reads and executes the rest of a long command, as far as it has arrived. The last read
// has filled its buffer. slot is a buffer of the loop that the connection may use.
func (c *loopConn) readRest(slot int) {
	for total := 0; total < largeSize && c.awaitsRest(); {
		c.l.warm = nil // its buffer may hold bytes of this batch that are not counted as filled yet
		t := poller.Transfer{FD: c.fd, Buf: c.readBuffer(slot)}
		if t.Buf == nil {
			return
		}

		t.Receive()
		arrived := t.N
		if arrived > 0 {
			c.l.received++
			if c.tls != nil {
				c.unseal(&t)
			}
			c.l.netIn += int64(t.N)
			c.l.flushStats()
		}

		before := c.s.Commands()
		c.received(&t, slot)
		if arrived == 0 || c.onWorker || c.fd < 0 {
			return
		}
		if c.s.Commands() != before {
			c.giveBack() // for the next connection of the batch
			return
		}
		total += arrived
	}
}

// awaitsRest reports whether the connection holds much of an unfinished command or TLS record, and
// its socket may be read now.
func (c *loopConn) awaitsRest() bool {
	if c.fd < 0 || c.state != serving || !c.readable() || c.stream.state != polled || c.stream.first != 0 {
		return false
	}
	if c.s.passIsFull() { // its replies go first
		return false
	}
	return c.filled > poolMedium || (c.tls != nil && c.tls.borrowed != nil)
}

// takeSpare moves the unread bytes to the loop's spare buffer, if they need size bytes that only
// that one has.
func (c *loopConn) takeSpare(size int) {
	spare := c.l.spare
	if size <= max(len(c.in), readSize) || size > len(spare.bytes) || len(c.in) > keepSize {
		return
	}
	if !c.s.trusted() || !c.bookAs(len(spare.bytes), c.lists, false) {
		return
	}

	copy(spare.bytes, c.in[:c.filled])
	c.l.pool.put(c.in)
	c.in = spare.bytes
	c.region = spare.region
	c.l.spare = spareBuffer{}
}

// giveSpare takes the connection's empty read buffer away. The loop keeps the largest, up to largeSize.
func (c *loopConn) giveSpare() {
	given := spareBuffer{c.in, c.region, c.l.now.Add(spareTime)}
	c.in = nil
	c.region = region{}

	if len(given.bytes) <= len(c.l.spare.bytes) || len(given.bytes) > largeSize {
		given.release(c.srv)
		return
	}
	c.l.spare.release(c.srv)
	c.l.spare = given
	c.l.expireSpare()
}

// expireSpare releases the spare buffer if it is due, and otherwise schedules that.
func (l *loop) expireSpare() {
	switch until := l.spare.until; {
	case l.spare.bytes == nil:
	case !l.now.Before(until):
		l.spare.release(l.srv)
	case l.nextScan.IsZero() || until.Before(l.nextScan):
		l.nextScan = until
	}
}

// sentBuffer returns a buffer that has been sent and suits the session's last bulky replies, or nil.
// GET cannot ask for one beforehand.
func (c *loopConn) sentBuffer() []byte {
	size := int(c.largeReply)
	if size > 4*largeSize { // too much of the budget for more than one guess
		c.largeReply = 0
	}

	budget := &c.srv.budget
	var buf []byte
	switch {
	case size <= keepSize, size <= maxGrown && len(c.l.pool.grown) > 0:
	case budget.held.Load()+int64(size) > budget.headroom.Load():
	case size > largeSize:
		buf = c.srv.largePool.reuse(size)
	default:
		buf = c.l.mediumPool.reuse(size)
	}

	if buf == nil {
		return c.l.getGrown()
	}
	return buf
}

// expectShared notes the reply, and exchanges the buffer for a used one that has room for it.
func (c *loopConn) expectShared(reply *[]byte) {
	c.l.sharedReply = weak.Make(reply)

	more := len(*reply)
	was := c.s.w.Buf
	if len(was)+more <= max(cap(was), poolLarge) {
		return
	}

	c.largeReply = int32(len(was) + more)
	if buf := c.sentBuffer(); cap(buf) >= len(was)+more {
		c.s.w.Buf = append(buf, was...)
		c.l.pool.put(was)
	}
}

// sharedEnd returns the part of that reply with which the unsent bytes end, or nil.
func (l *loop) sharedEnd(unsent []byte) []byte {
	reply := l.sharedReply.Value()
	if reply == nil {
		return nil
	}

	// It has no capacity left, or the queue would append to it.
	size := len(*reply)
	end := (*reply)[max(0, size-len(unsent)):size:size]
	if len(end) < allowance || !bytes.HasSuffix(unsent, end) {
		return nil
	}
	return end
}

// keepSent offers a reply buffer that nobody uses any more to sentBuffer, if it is above keepSize.
func (c *loopConn) keepSent(buf []byte) {
	switch {
	case cap(buf) > largeSize:
		c.srv.largePool.put(buf)
	case cap(buf) > keepSize && !c.s.relayed: // a relay has Server.recycle
		c.l.mediumPool.add(buf)
	}
}
