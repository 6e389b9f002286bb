package server

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/resp"
)

const (
	// slotSize is how much a loop reads from one connection in one turn, unless
	// a long command needs more. Its buffers begin slotShift bytes later from one
	// to the next: at equal offsets within their pages they would all compete
	// for the same sets of the processor's cache.
	slotSize  = readSize
	slotShift = 5 * 64
	slotRoom  = slotSize + 2<<10
	// maxRead bounds one read into a long command's own buffer.
	maxRead = 256 << 10
	// scanEvery is how late a deadline of a connection may be noticed.
	scanEvery = 20 * time.Millisecond
	// wakeToken marks the events of the wake-up descriptor.
	wakeToken = -1
)

// loop serves its connections on one goroutine: it waits for those that are
// ready, reads them, executes what they ask and flushes the replies, each step
// for up to maxBatch of them at once. It never waits for one of them: replies
// that a client does not take wait in a queue, and a session whose command may
// have to wait is driven by a goroutine of its own until it has been executed.
type loop struct {
	srv     *Server
	poller  poller
	io      batchIO
	crowd   crowd
	workers workers

	// Owned by the loop's goroutine.
	now      time.Time // of this turn
	conns    []*loopConn
	vacant   []int32 // positions in conns that are free
	ready    []*loopConn
	more     []*loopConn // have unexecuted commands at hand
	hasMore  []*loopConn // the same, being worked on
	dirty    []*loopConn // have replies in s.w.Buf
	leaving  []*loopConn // are handed over once the batch is flushed
	timed    []*loopConn // have a deadline
	nextScan time.Time   // when timed is looked at; zero: never
	reads    []transfer
	keys     [previewKeys][]byte // room of preview
	sends    []transfer
	slots    [maxBatch][]byte
	pool     pool
	lists    resp.Lists
	vector   [maxVector]unix.Iovec
	netIn    int64
	netOut   int64
	received int64 // reads that gave bytes
	writes   int64
	left     int // connections of the loop, those in the inbox not included

	load atomic.Int64 // connections, those in the inbox included

	mu     sync.Mutex // guards what follows; held for moments only
	inbox  []message
	taken  []message // the array of the inbox before
	awake  bool      // a wake-up is on its way
	closed bool      // the loop has ended
}

// run is the loop's goroutine. It keeps its thread where it holds a processor.
func (l *loop) run() {
	if l.poller.hold {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer exactSleep()()
	}
	for {
		events, err := l.poller.wait(l.timeout(), l.crowd.least())
		if err != nil {
			// Only a descriptor or an address that is not the loop's leads here.
			panic(os.NewSyscallError("epoll_wait", err))
		}
		l.now = l.srv.now()
		l.hear()
		for i := range events {
			l.sort(&events[i])
		}
		l.crowd.note(l.ready)
		l.goOn()
		l.work()
		l.expire()
		l.count()
		if l.finished() {
			l.release()
			return
		}
	}
}

// sort decides what is to be done about an event.
func (l *loop) sort(e *unix.EpollEvent) {
	if e.Fd == wakeToken {
		return // the inbox was read
	}
	c := l.conns[e.Fd]
	if c == nil || c.generation != e.Pad {
		return // it ended earlier in this turn
	}
	if e.Events&(unix.EPOLLOUT|unix.EPOLLERR|unix.EPOLLHUP) != 0 && c.waiting > 0 {
		if !c.sendQueue() {
			return
		}
	}
	if e.Events&(unix.EPOLLIN|unix.EPOLLRDHUP|unix.EPOLLERR|unix.EPOLLHUP) == 0 {
		return
	}
	switch {
	case c.readable():
		l.ready = append(l.ready, c)
	case e.Events&(unix.EPOLLERR|unix.EPOLLHUP) != 0:
		c.cut() // these events cannot be switched off, and nothing can be sent
	case !c.inMore: // otherwise it will be readable soon
		c.interest()
	}
}

// goOn lets connections execute what an earlier turn left over.
func (l *loop) goOn() {
	l.hasMore, l.more = l.more, l.hasMore[:0]
	for _, c := range l.hasMore {
		c.inMore = false
		c.goOn()
		if len(l.dirty) >= maxBatch {
			l.flush()
		}
	}
	clear(l.hasMore)
	l.flush()
}

// work reads and executes the connections that are ready.
func (l *loop) work() {
	for start := 0; start < len(l.ready); start += maxBatch {
		batch := l.ready[start:min(start+maxBatch, len(l.ready))]
		l.reads = l.reads[:0]
		for _, c := range batch {
			if c.fd < 0 {
				continue
			}
			if buf := c.room(len(l.reads)); buf != nil {
				l.reads = append(l.reads, transfer{c: c, fd: c.fd, buf: buf})
			}
		}
		if len(l.reads) > 0 {
			l.io.receive(l.reads)
		}
		for i := range l.reads {
			l.netIn += int64(l.reads[i].n)
			if l.reads[i].n > 0 {
				l.received++
			}
		}
		l.count()
		l.preview()
		for i := range l.reads {
			t := &l.reads[i]
			t.c.received(t, i)
			*t = transfer{}
		}
		l.flush()
	}
	clear(l.ready)
	l.ready = l.ready[:0]
}

// preview shows the Handler the first key of each connection of the batch.
func (l *loop) preview() {
	if len(l.reads) < 2 {
		return
	}
	n := 0
	for i := range l.reads {
		t := &l.reads[i]
		if t.n <= 0 || t.c.filled > 0 {
			continue
		}
		first, _ := resp.Ahead(l.keys[n:n:n+1], t.buf[:t.n])
		if n += len(first); n == previewKeys {
			l.srv.o.Handler.Prefetch(l.keys[:])
			n = 0
		}
	}
	if n > 0 {
		l.srv.o.Handler.Prefetch(l.keys[:n])
	}
	clear(l.keys[:])
}

// slot is the i-th read buffer of a batch.
func (l *loop) slot(i int) []byte {
	switch {
	case l.slots[i] != nil:
	case l.pool.has(slotSize): // a session that went away with one has put it there
		l.slots[i] = l.pool.get(slotSize)[:slotSize:slotSize]
	default:
		at := i * slotShift % (slotRoom - slotSize)
		l.slots[i] = make([]byte, slotRoom)[at : at+slotSize : at+slotSize]
	}
	return l.slots[i]
}

// room returns where to read to: the i-th buffer of the loop unless the session
// has one; nil if it cannot read, and is ending.
func (c *loopConn) room(i int) []byte {
	if len(c.in) == 0 || c.state == lingering {
		return c.l.slot(i)
	}
	if !c.grow() && !c.drop() {
		c.s.closing = true
		c.finish()
		c.reply()
		return nil
	}
	return c.in[c.filled:min(len(c.in), c.filled+maxRead)]
}

// received handles the result of a read; i is the position of t in its batch.
func (c *loopConn) received(t *transfer, i int) {
	switch {
	case t.errno == unix.EAGAIN:
	case t.errno != 0, t.n == 0 && c.state != serving:
		c.cut()
	case t.n == 0:
		c.silent = true
		c.finish()
	case c.state == lingering:
		if c.slice -= t.n; c.slice <= 0 {
			c.cut()
		}
	case len(c.in) > 0:
		c.filled += t.n
		c.execute(c.in[:c.filled], -1)
	default:
		c.execute(t.buf[:t.n], i)
	}
}

// execute lets the session execute data, which is in[:filled] or, if slot is not
// negative, in that buffer of the loop.
func (c *loopConn) execute(data []byte, slot int) {
	s := c.s
	s.pending.Store(int64(len(data)))
	c.borrowReplyBuffer()
	s.parser.Lend(&c.l.lists)
	n, v := s.turn(data)
	c.settle(data, n, v, slot)
}

// borrowReplyBuffer gives the session a reply buffer from the pool, unless it has one.
func (c *loopConn) borrowReplyBuffer() {
	if cap(c.s.w.Buf) == 0 {
		c.s.w.Buf = c.l.pool.get(poolMedium)
		c.s.paid = cap(c.s.w.Buf)
	}
}

// settle does what follows a turn that consumed n bytes of data.
func (c *loopConn) settle(data []byte, n int, v verdict, slot int) {
	switch {
	case v == handOff:
		if slot >= 0 { // the command's arguments are in it
			c.in, c.filled = data[:cap(data)], len(data)
			c.l.slots[slot] = nil
		}
		c.taken, c.away = n, true
		c.l.leaving = append(c.l.leaving, c)
		c.reply()
		return
	case v == endSession:
		n = len(data)
		c.finish()
	}
	c.s.parser.Return(&c.l.lists)
	c.used = len(data)
	rest := data[n:]
	switch {
	case slot < 0:
		c.filled = copy(c.in, rest)
	case len(rest) > 0:
		in := c.l.pool.get(len(rest))
		c.in = in[:cap(in)]
		c.filled = copy(c.in, rest)
	}
	c.hasRest = v == runAgain
	if c.hasRest && !c.inMore {
		c.inMore = true
		c.l.more = append(c.l.more, c)
	}
	if !c.hasRest && c.state == serving && c.s.stop.Load() == stopDrain {
		c.finish()
	}
	c.reply()
}

// reply lets the replies in s.w.Buf be flushed with those of others.
func (c *loopConn) reply() {
	if len(c.s.w.Buf) == 0 {
		c.rest()
		return
	}
	if !c.inDirty {
		c.inDirty = true
		c.l.dirty = append(c.l.dirty, c)
	}
}

// flush sends the replies of a batch, each connection's by one call, and then
// hands over the sessions that cannot go on here.
func (l *loop) flush() {
	for len(l.dirty) > 0 {
		n := min(len(l.dirty), maxBatch)
		l.sends = l.sends[:0]
		for _, c := range l.dirty[:n] {
			c.inDirty = false
			switch {
			case c.fd < 0:
			case c.waiting > 0: // behind earlier replies
				c.sendLater(0)
			case len(c.s.w.Buf) > 0:
				l.sends = append(l.sends, transfer{c: c, fd: c.fd, buf: c.s.w.Buf})
			}
		}
		if len(l.sends) > 0 {
			l.io.send(l.sends)
		}
		for i := range l.sends {
			t := &l.sends[i]
			l.netOut += int64(t.n)
			l.writes++
			t.c.sent(t)
			*t = transfer{}
		}
		l.dirty = slices.Delete(l.dirty, 0, n)
	}
	for i, c := range l.leaving {
		c.leave()
		l.leaving[i] = nil
	}
	l.leaving = l.leaving[:0]
}

// sent handles the result of a send.
func (c *loopConn) sent(t *transfer) {
	switch {
	case t.errno != 0 && t.errno != unix.EAGAIN:
		c.cut()
	case t.n < len(t.buf):
		c.sendLater(t.n)
	default:
		c.s.w.Buf = c.s.w.Buf[:0]
		c.rest()
	}
}

// rest gives back what the session needs no more once its replies are sent or
// wait, and goes on to end it if that is due.
func (c *loopConn) rest() {
	if c.fd < 0 {
		return
	}
	if cap(c.s.w.Buf) > 0 && !c.s.tight {
		c.l.pool.put(c.s.w.Buf)
		c.srv.spares.put(c.s.w.Buf) // each takes its own sizes only
		c.s.w.Buf = nil
	}
	if c.away {
		c.s.w.Buf, c.s.tight = nil, false
		c.book(true)
		return
	}
	if c.s.parser.Need() > 0 && c.filled == 0 {
		c.lists, c.s.most = 0, 0 // they are the loop's again
	}
	if len(c.in) > 0 || c.own > 0 || c.lists > 0 || c.s.tight || c.s.most > keepArgs {
		c.relax(c.used)
		c.giveBack()
		c.idleUntil = c.l.now.Add(idleAfter)
	}
	if c.state == finishing && c.waiting == 0 {
		c.linger()
		return
	}
	if c.watched&unix.EPOLLIN == 0 {
		c.interest()
	}
	c.l.watch(c)
}

// count publishes what this turn moved.
func (l *loop) count() {
	if l.netIn != 0 {
		l.srv.counters.netIn.Add(l.netIn)
		l.srv.counters.reads.Add(l.received)
	}
	if l.netOut != 0 {
		l.srv.counters.netOut.Add(l.netOut)
		l.srv.counters.writes.Add(l.writes)
	}
	l.netIn, l.netOut, l.received, l.writes = 0, 0, 0, 0
}
