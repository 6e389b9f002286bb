package server

import (
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/transport/poller"
)

const (
	// chunkSize is the size of the pieces that small replies wait in.
	chunkSize = readSize
	// maxVector is how many pieces one call sends, and maxSend about how many
	// bytes: the others of the loop come next.
	maxVector = 32
	maxSend   = 256 << 10
)

// errNotRead ends a session whose client took too long to read.
var errNotRead = fmt.Errorf("write: %w", os.ErrDeadlineExceeded)

// chunk is a piece of the replies that wait; rest is not sent yet. The budget
// counts size bytes for it.
type chunk struct {
	rest []byte
	size int
	from []byte // the reply buffer that rest is the end of, if it was handed over

	large *unsentReply // takes the place of from for a large buffer
}

// sendLater queues the replies in s.w.Buf, of which n bytes were sent.
func (c *loopConn) sendLater(n int) {
	if err := c.enqueue(n); err != nil {
		c.failed(err)
		return
	}
	c.afterFlush()
	c.updateEvents()
}

// enqueue lets the replies in s.w.Buf wait, without their first n bytes. Small
// ones are copied, so that the session gives its buffer back; a large buffer is
// handed over.
func (c *loopConn) enqueue(n int) error {
	buf := c.s.w.Buf
	b := buf[n:]
	c.s.w.Buf = buf[:0]
	if c.waiting+len(b) > c.srv.o.OutputLimit && !c.s.paced() {
		return errOutputLimit
	}
	if c.waiting == 0 {
		c.restartWriteTimeout()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	shared := c.l.sharedEnd(b)
	switch {
	case c.s.overBudget:
		// The buffer is beyond the budget; what waits must find room in it.
		c.s.w.Buf = nil
		c.account(len(c.in)+c.lists, c.queueHeld, 0, true)
	case shared != nil:
		if err := c.copyToQueue(b[:len(b)-len(shared)]); err != nil {
			return err
		}
		c.queue = append(c.queue, chunk{rest: shared})
		c.addWaiting(len(shared))
		return nil
	case cap(buf) > keepSize && len(b) > min(cap(buf)/2, maxSend):
		handed := c.handOver(buf, n)
		c.s.w.Buf = nil
		c.account(len(c.in)+c.lists, c.queueHeld+handed.size, 0, true)
		c.queue = append(c.queue, handed)
		c.addWaiting(len(b))
		return nil
	}
	return c.copyToQueue(b)
}

// handOver makes a chunk of a reply buffer, of which n bytes were sent.
func (c *loopConn) handOver(buf []byte, n int) chunk {
	if cap(buf) <= largeSize {
		return chunk{rest: buf[n:], size: cap(buf), from: buf}
	}

	// The rest has no capacity left, or the queue would append to what other clients read too.
	large := c.srv.unsent.hold(buf)
	return chunk{rest: slices.Clip(large.bytes[n:]), size: cap(large.bytes), large: large}
}

// release gives the buffer of a chunk up.
func (c *loopConn) release(q *chunk) {
	c.srv.unsent.release(q.large)
	c.keepSent(q.from)
}

// copyToQueue fills the last chunk and appends new ones. c.mu is held.
func (c *loopConn) copyToQueue(b []byte) error {
	for len(b) > 0 {
		if n := len(c.queue); n > 0 {
			last := &c.queue[n-1]
			if room := min(cap(last.rest)-len(last.rest), len(b)); room > 0 {
				last.rest = append(last.rest, b[:room]...)
				c.addWaiting(room)
				b = b[room:]
				continue
			}
		}
		size := chunkSize
		if !c.account(c.own, c.queueHeld+size, 0, false) {
			size = min(len(b), chunkSize)
			if !c.account(c.own, c.queueHeld+size, 0, c.s.paced()) {
				return errBufferLimit
			}
		}
		c.queue = append(c.queue, chunk{rest: make([]byte, 0, size), size: size})
	}
	return nil
}

func (c *loopConn) addWaiting(n int) {
	c.waiting += n
	c.waits.Store(int64(c.waiting))
}

func (c *loopConn) restartWriteTimeout() {
	c.until, c.slice = c.l.now.Add(c.srv.o.WriteTimeout), flushSlice
}

// progressed notes that the client has taken n bytes.
func (c *loopConn) progressed(n int) {
	c.slice -= n
	if c.slice <= 0 {
		c.restartWriteTimeout()
	}
}

// sendChunks sends what the client takes of the queue, up to maxSend.
func (c *loopConn) sendChunks() unix.Errno {
	parts, size := c.l.vector[:0], 0
	for i := range c.queue {
		rest := c.queue[i].rest
		if len(parts) == maxVector || size >= maxSend {
			break
		}
		rest = rest[:min(len(rest), maxSend-size)]
		v := unix.Iovec{Base: &rest[0]}
		v.SetLen(len(rest))
		parts = append(parts, v)
		size += len(rest)
	}
	n, errno := poller.SendVector(c.fd, parts)
	clear(parts)
	if errno == 0 {
		c.countSend(n)
		c.dequeue(n)
		c.progressed(n)
	}
	return errno
}

// sendQueue sends a part of the queue, and lets the session go on if it waited for that. It reports
// false if the connection ended.
func (c *loopConn) sendQueue() bool {
	var errno unix.Errno
	if c.tls != nil {
		errno = c.sendSealed()
	} else {
		errno = c.sendChunks()
	}
	if errno == unix.EAGAIN {
		return true
	}
	if errno != 0 {
		c.broken()
		return c.fd >= 0
	}
	c.goOn()
	if !c.onWorker && c.s.canCollect() {
		c.wake()
	}
	if c.waiting == 0 && c.state == finishing && !c.inDirty && !c.s.hasDeferred() {
		c.linger()
	} else {
		c.updateEvents()
	}
	return c.fd >= 0
}

// dequeue removes n bytes from the front of the queue.
func (c *loopConn) dequeue(n int) {
	c.addWaiting(-n)
	done, freed := 0, 0
	for n > 0 {
		q := &c.queue[done]
		if n < len(q.rest) {
			q.rest = q.rest[n:]
			break
		}
		n -= len(q.rest)
		freed += q.size
		c.release(q)
		done++
	}
	if done == 0 {
		return
	}
	c.queue = slices.Delete(c.queue, 0, done)
	if len(c.queue) == 0 {
		c.queue = nil
	}
	c.mu.Lock()
	c.account(c.own, c.queueHeld-freed, 0, true)
	c.mu.Unlock()
}

// dropQueue forgets the replies that wait.
func (c *loopConn) dropQueue() {
	for i := range c.queue {
		c.release(&c.queue[i])
	}
	c.queue = nil
	if c.tls != nil {
		c.tls.unsent = nil
	}
	c.addWaiting(-c.waiting)
	c.mu.Lock()
	c.account(c.own, 0, 0, true)
	c.mu.Unlock()
}
