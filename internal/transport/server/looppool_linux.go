package server

import (
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A light load costs much less on one loop than spread over many, each of which would wake up for
// single requests with cold caches. So only as many loops work as the load needs, and a connection
// moves to the right one after a request.
const (
	// All loops start to work when one has used spreadAt per cent of a processor for spreadAfter.
	spreadAt    = 60
	spreadAfter = 20 * time.Millisecond
	// Half of them stop if the others would have stayed below gatherAt per cent for gatherAfter.
	gatherAt    = 40
	gatherAfter = 2 * time.Second
)

// loopPool is the loops of a listener.
type loopPool struct {
	loops   []*loop
	working atomic.Uint32 // the first so many; 0: all, for good

	mu    sync.Mutex
	since time.Time
	used  time.Duration // by all loops
}

// loopFor returns the loop that serves the connections of an assigned loop at present.
func (t *loopPool) loopFor(assigned *loop) *loop {
	if n := t.working.Load(); n > 0 && uint32(assigned.loopIndex) >= n {
		return t.loops[uint32(assigned.loopIndex)%n]
	}
	return assigned
}

// report takes the processor time that one loop has used within span.
func (t *loopPool) report(now time.Time, used, span time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n, calm := t.working.Load(), now.Sub(t.since)
	t.used += used
	switch {
	case used >= span/100*spreadAt:
		n = uint32(len(t.loops))
	case calm < gatherAfter:
		return
	default:
		for n > 1 && t.used/time.Duration((n+1)/2) < calm/100*gatherAt {
			n = (n + 1) / 2
		}
	}
	t.working.Store(n)
	t.since, t.used = now, 0
}

// balance reports the loop's processor time now and then, and sends the misplaced connections away.
func (l *loop) balance() {
	if span := l.now.Sub(l.reported); span >= spreadAfter && l.poller.MayHold() { // it has its own thread
		var t unix.Timespec
		syscall.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_THREAD_CPUTIME_ID, uintptr(unsafe.Pointer(&t)), 0)
		used := time.Duration(t.Nano())
		l.loopPool.report(l.now, used-l.used, span)
		l.reported, l.used = l.now, used
	}
	if len(l.misplaced) == 0 {
		return
	}
	l.streams.hasUnread()
	for i, c := range l.misplaced {
		l.misplaced[i] = nil
		if c.stream.state == streaming {
			c.stopStream() // it moves after its next request
		} else if c.movable() {
			c.moveTo(l.loopPool.loopFor(c.assigned))
		}
	}
	l.misplaced = l.misplaced[:0]
}

// movable reports whether the connection is between requests, and on none of the loop's lists.
func (c *loopConn) movable() bool {
	return c.fd >= 0 && c.state == serving && !c.onWorker && !c.hasRest && !c.inBacklog && !c.inDirty &&
		c.waiting == 0 && c.stream.state == polled && c.stream.first == 0
}

// moveTo hands the connection to another loop, unless a message about it is on its way. It sends
// both kinds of message itself, which keeps other goroutines from reading c.l meanwhile.
func (c *loopConn) moveTo(to *loop) {
	l := c.l
	if c.stopRequested.Swap(true) {
		return
	}
	if c.pushPending.Swap(true) {
		l.post(c, stopRequested)
		return
	}
	if !c.control(unix.EPOLL_CTL_DEL, 0) {
		return
	}
	l.unwatch(c)
	c.vacate()
	l.registered--
	to.mu.Lock()
	select {
	case <-l.srv.quit: // the other loop may have ended
		to.mu.Unlock()
		to = l
		to.mu.Lock()
	default:
	}
	defer to.mu.Unlock()
	c.l = to
	to.inbox = append(to.inbox, message{c, arrived}, message{c, stopRequested}, message{c, pushPending})
	to.signal()
}
