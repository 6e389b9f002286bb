package respclient

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	readBuffer = 16 << 10  // bytes; what a connection starts with
	fullRead   = 64 << 10  // the read buffer grows to this while reads fill it
	keepBuffer = 256 << 10 // an idle connection keeps no larger buffer
	busyBuffer = 4 << 20   // nor does a busy one keep a larger write buffer
)

// reader parses replies off a socket. The buffer grows with received bytes, up
// to the limit of one reply.
type reader struct {
	nc       net.Conn
	read     func([]byte) (int, error)
	deadline time.Time // of reads
	heard    func()    // after every read that brought something; nil during the handshake
	parser   resp.ReplyParser
	limits   resp.ReplyLimits
	buf      []byte
	r, w     int // the unread bytes are buf[r:w]
}

func newReader(nc net.Conn, maxReply int) reader {
	return reader{nc: nc, read: nc.Read, buf: make([]byte, readBuffer), limits: resp.ReplyLimits{
		MaxDepth: maxReplyDepth, MaxElems: maxReplyElems, MaxBulk: maxReply, MaxBytes: maxReply}}
}

func (rd *reader) setDeadline(t time.Time) {
	rd.deadline = t
	rd.nc.SetReadDeadline(t) // if it fails, so does the next read
}

// next returns the next reply or push frame, borrowed until the next call.
func (rd *reader) next() (resp.Value, error) {
	for {
		if rd.r < rd.w {
			v, n, err := rd.parser.Next(rd.buf[rd.r:rd.w], &rd.limits)
			if err != nil {
				return resp.Value{}, fmt.Errorf("%w: %w", errs.ErrProtocol, err)
			}
			if n > 0 {
				rd.r += n
				return v, nil
			}
		}
		if err := rd.fill(rd.read); err != nil {
			return resp.Value{}, err
		}
	}
}

// fill reads at least one more byte.
func (rd *reader) fill(read func([]byte) (int, error)) error {
	crowded := rd.w == len(rd.buf) && len(rd.buf) < fullRead // the last read may have left bytes behind
	switch {
	case rd.r == rd.w:
		rd.r, rd.w = 0, 0
		if len(rd.buf) > keepBuffer {
			rd.buf = make([]byte, readBuffer)
			rd.parser = resp.ReplyParser{} // the elements of earlier replies point into the large buffer
		}
	case rd.r > 0:
		rd.w = copy(rd.buf, rd.buf[rd.r:rd.w])
		rd.r = 0
	}
	if crowded || rd.w == len(rd.buf) {
		grown := make([]byte, 2*len(rd.buf))
		copy(grown, rd.buf[:rd.w])
		rd.buf = grown
	}
	n, err := read(rd.buf[rd.w:])
	rd.w += n
	if n > 0 {
		if rd.heard != nil {
			rd.heard()
		}
		return nil
	}
	if err == nil {
		err = io.ErrNoProgress
	}
	return err
}

// readLoop delivers replies until the connection breaks.
func (c *Conn) readLoop() {
	defer c.exit()
	for {
		v, err := c.rd.next()
		if err != nil {
			c.fail(fmt.Errorf("read: %w", err))
			return
		}
		if v.Kind == resp.Push {
			if c.o.OnPush != nil {
				c.o.OnPush(c.addr, v)
			}
			continue
		}
		alone, err := c.deliver(v)
		if err != nil {
			c.fail(err)
			return
		}
		if alone && !c.pauseReader() {
			return
		}
	}
}

// deliver gives a reply to the oldest call, and tells whether callers come one at a time.
func (c *Conn) deliver(v resp.Value) (alone bool, err error) {
	c.mu.Lock()
	if c.pend.n == 0 {
		c.mu.Unlock()
		return false, errSpurious
	}
	if cl := c.pend.front(); cl.skip > 0 {
		cl.skip--
		c.mu.Unlock()
		return false, nil
	}
	cl := c.pend.pop()
	if c.retired && c.pend.n == 0 {
		err = errRetired
	}
	alone = c.alone == soloAfter
	c.mu.Unlock()
	cl.finish(v, nil)
	return alone, err
}

// writeLoop writes what callers queued, all of it in one call, until the
// connection breaks.
func (c *Conn) writeLoop() {
	defer c.exit()
	for {
		select {
		case <-c.wake:
		case <-c.dead:
			return
		}
		// Callers that are about to queue get a chance to share this write.
		runtime.Gosched()
		for {
			buf := c.takeOut()
			if buf == nil {
				break
			}
			if err := c.writeAll(buf); err != nil {
				c.fail(fmt.Errorf("write: %w", err))
				return
			}
			c.giveBack(buf)
		}
	}
}

// writeAll waits until the socket has taken b. A short write is over too soon to tell the scheduler.
func (c *Conn) writeAll(b []byte) (err error) {
	n := 0
	if c.direct != nil && len(b) <= fullRead {
		n, err = c.direct.write(b)
	}
	if err == nil && n < len(b) {
		_, err = c.nc.Write(b[n:])
	}
	return err
}

// takeOut takes the queued bytes, or ends the turn of the writer.
func (c *Conn) takeOut() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.out) == 0 || c.err != nil {
		c.busy = false
		return nil
	}
	buf := c.out
	c.out, c.spare = c.spare[:0], nil
	return buf
}

// giveBack keeps a written buffer for reuse, a large one only until the watchdog next runs.
func (c *Conn) giveBack(buf []byte) {
	c.mu.Lock()
	if c.err == nil && (cap(buf) <= keepBuffer || c.armed && cap(buf) <= busyBuffer) {
		c.spare = buf[:0]
	}
	c.mu.Unlock()
}

// trim drops large write buffers that are empty. The caller holds mu.
func (c *Conn) trim() {
	if cap(c.spare) > keepBuffer {
		c.spare = nil
	}
	if len(c.out) == 0 && cap(c.out) > keepBuffer {
		c.out = nil
	}
}

// writeDirect writes a request from its caller's goroutine, without blocking.
// What the socket does not take at once goes to the writer, in front of what
// was queued meanwhile. The caller set busy.
func (c *Conn) writeDirect(req []byte) error {
	n, err := c.direct.write(req)
	if err != nil {
		return fmt.Errorf("write: %w", err)
	}
	c.mu.Lock()
	if n < len(req) && c.err == nil {
		c.out = slices.Insert(c.out, 0, req[n:]...)
	}
	if len(c.out) == 0 {
		c.busy = false
		c.mu.Unlock()
		return nil
	}
	c.busy = false // so that the writer is woken
	c.wakeWriter()
	return nil
}
