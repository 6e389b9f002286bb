package workload

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// loadInline is up to how many bytes without a reply a connection is written
	// to by whoever has a request for it: the kernel takes them at once. Beyond,
	// a goroutine writes, so that a server that stalls holds up nobody else.
	loadInline = 16 << 10
	// maxHops bounds how often a request is sent elsewhere.
	maxHops = 8
	// maxDraws bounds the search for a key of a node.
	maxDraws = 1 << 16
	loadKey  = len("key:000000000000")
)

// loadRequest is one request; due is since the start of the load.
type loadRequest struct {
	due  time.Duration
	key  int
	size int32 // on the wire
	set  bool
	hops uint8
}

// loadFIFO is a queue of requests.
type loadFIFO struct {
	items []loadRequest
	head  int
}

func (q *loadFIFO) len() int { return len(q.items) - q.head }

func (q *loadFIFO) push(r loadRequest) {
	if q.head > 64 && q.head >= len(q.items)/2 {
		q.items = q.items[:copy(q.items, q.items[q.head:])]
		q.head = 0
	}
	q.items = append(q.items, r)
}

func (q *loadFIFO) pop() loadRequest {
	r := q.items[q.head]
	q.head++
	return r
}

// drain empties the queue and returns what it held.
func (q *loadFIFO) drain() []loadRequest {
	rest := q.items[q.head:]
	*q = loadFIFO{}
	return rest
}

// loadNode is one server.
type loadNode struct {
	e      *loadEngine
	addr   string
	errors atomic.Uint64

	mu     sync.Mutex // guards what follows, and the fields of its connections named there
	queue  loadFIFO   // requests that no connection has taken
	ready  []*loadConn
	conns  []*loadConn
	source loadSource
}

// loadConn is a connection. Its reader ends with the connection.
type loadConn struct {
	n *loadNode

	// Guarded by n.mu.
	nc      net.Conn // nil while there is none
	pending loadFIFO
	bytes   int    // of out and of what was written to nc without a reply yet
	out     []byte // not written yet
	spare   []byte // the array of out before
	writing bool
	isReady bool // in n.ready

	// Of the reader.
	in       *bufio.Reader
	get, set Histogram
	hits     uint64
	last     time.Duration // when the latest counted reply arrived
}

// offer puts a request into the queue of a node. The caller pumps.
func (n *loadNode) offer(r loadRequest) {
	n.mu.Lock()
	n.queue.push(r)
	n.mu.Unlock()
}

// pump hands requests to connections that may send, and writes.
func (n *loadNode) pump() {
	var buf [16]*loadConn
	dirty := buf[:0]
	n.mu.Lock()
	for len(n.ready) > 0 {
		r, ok := n.next()
		if !ok {
			break
		}
		c := n.ready[0]
		n.ready = n.ready[:copy(n.ready, n.ready[1:])]
		c.isReady = false
		if len(c.out) == 0 {
			dirty = append(dirty, c)
		}
		c.add(r)
		c.room()
	}
	n.write(dirty)
}

// room puts a connection among those that may send. n.mu is held.
func (c *loadConn) room() {
	if !c.isReady && c.nc != nil && c.pending.len() < int(c.n.e.depth.Load()) {
		c.isReady = true
		c.n.ready = append(c.n.ready, c)
	}
}

// next returns a queued request or, in a load without a rate, a new one. n.mu is held.
func (n *loadNode) next() (loadRequest, bool) {
	e := n.e
	if n.queue.len() > 0 {
		return n.queue.pop(), true
	}
	if e.saturates() {
		r := loadRequest{due: e.since(), set: n.source.set()}
		for range maxDraws {
			r.key = n.source.key()
			if !e.cluster || e.route(r) == n {
				e.open.Add(1)
				return r, true
			}
		}
	}
	return loadRequest{}, false
}

func appendKey(b []byte, key int) []byte {
	b = append(b, "key:000000000000"...)
	PutDigits(b, key)
	return b
}

// add appends a request to what is to be written. n.mu is held.
func (c *loadConn) add(r loadRequest) {
	e, was := c.n.e, len(c.out)
	if !r.set {
		c.out = appendKey(append(c.out, "*2\r\n$3\r\nGET\r\n$16\r\n"...), r.key)
		c.out = append(c.out, "\r\n"...)
	} else {
		size := e.o.MinValue
		if more := e.o.MaxValue - size; more > 0 {
			size += int(Mix(uint64(r.key)^uint64(r.due)) % uint64(more+1))
		}
		head := "*3\r\n$3\r\nSET\r\n$16\r\n"
		if e.ttl != "" {
			head = "*5\r\n$3\r\nSET\r\n$16\r\n"
		}
		c.out = appendKey(append(c.out, head...), r.key)
		c.out = strconv.AppendInt(append(c.out, "\r\n$"...), int64(size), 10)
		c.out = append(append(append(c.out, "\r\n"...), e.value[:size]...), "\r\n"...)
		c.out = append(c.out, e.ttl...)
	}
	r.size = int32(len(c.out) - was)
	c.bytes += int(r.size)
	c.pending.push(r)
}

// write writes what was added to connections. n.mu is held, and released.
func (n *loadNode) write(dirty []*loadConn) {
	for i, c := range dirty {
		switch {
		case c.writing || c.nc == nil:
			dirty[i] = nil // whoever writes goes on, or the requests have failed
		case c.bytes > loadInline:
			c.writing, dirty[i] = true, nil
			n.e.work.Go(c.flush) // ends when all is written, or with the connection
		default:
			c.writing = true
		}
	}
	n.mu.Unlock()
	for _, c := range dirty {
		if c != nil {
			c.flush()
		}
	}
}

// flush writes until nothing is left. An error ends the connection, and its reader
// with it.
func (c *loadConn) flush() {
	n := c.n
	n.mu.Lock()
	for len(c.out) > 0 && c.nc != nil {
		nc, out := c.nc, c.out
		c.out, c.spare = c.spare[:0], nil
		n.mu.Unlock()
		_, err := nc.Write(out)
		if err != nil {
			nc.Close()
		}
		n.mu.Lock()
		c.spare = out
		if err != nil {
			break
		}
	}
	c.writing = false
	n.mu.Unlock()
}

// read takes the replies of a connection until it ends, and says why.
func (c *loadConn) read() error {
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		if err := c.reply(line); err != nil {
			return err
		}
		if c.in.Buffered() == 0 {
			c.n.pump()
		}
	}
}

// reply takes one reply, whose first line is line.
func (c *loadConn) reply(line []byte) error {
	n, e := c.n, c.n.e
	n.mu.Lock()
	if c.pending.len() == 0 {
		n.mu.Unlock()
		return fmt.Errorf("a reply to no request: %.80q", line)
	}
	r := c.pending.pop()
	c.bytes -= int(r.size)
	c.room()
	n.mu.Unlock()
	if line[0] == '-' {
		e.refused(n, r, line)
		return nil
	}
	found, err := c.skipValue(line)
	if err != nil {
		n.fail(1, err)
		return err
	}
	defer e.open.Add(-1) // last: once nothing is open, the next phase changes what counts
	if !e.counts(r.due) {
		return nil
	}
	c.last = e.since()
	if r.set {
		c.set.Record(c.last - r.due)
		return nil
	}
	c.get.Record(c.last - r.due)
	if found {
		c.hits++
	}
	return nil
}

// skipValue reads the rest of the reply that begins with line. found is false for a null.
func (c *loadConn) skipValue(line []byte) (found bool, err error) {
	if line[0] == '+' || line[0] == '_' {
		return line[0] == '+', nil
	}
	size, err := strconv.Atoi(string(bytes.TrimSpace(line[1:])))
	if line[0] != '$' || err != nil {
		return false, fmt.Errorf("reply %.80q", line)
	}
	if size >= 0 {
		_, err = c.in.Discard(size + 2)
	}
	return size >= 0, err
}

// serve reads replies from nc, and reconnects whenever there is no connection, until the
// load ends.
func (c *loadConn) serve(nc net.Conn) {
	n, e := c.n, c.n.e
	for {
		if nc != nil {
			err := c.read()
			nc.Close()
			if e.ctx.Err() == nil {
				c.lost(err)
			}
		}
		if proc.Pause(e.ctx, loadRetry) != nil {
			return
		}
		e.refresh()
		nc, _ = e.dial(e.ctx, n.addr)
		if nc != nil && !c.adopt(nc) {
			return
		}
		n.pump()
	}
}

// adopt takes a new connection, unless the load has ended.
func (c *loadConn) adopt(nc net.Conn) bool {
	n := c.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.e.ctx.Err() != nil {
		nc.Close()
		return false
	}
	c.in = bufio.NewReaderSize(nc, 16<<10)
	c.nc = nc
	c.room()
	return true
}

// lost fails the requests of a connection that broke.
func (c *loadConn) lost(err error) {
	n := c.n
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fail(len(c.pending.drain()), err)
	c.nc, c.out, c.bytes, c.isReady = nil, nil, 0, false
	n.ready = slices.DeleteFunc(n.ready, func(o *loadConn) bool { return o == c })
}
