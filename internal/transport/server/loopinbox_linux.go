package server

import (
	"sync/atomic"
	"time"
)

// message is what other goroutines tell a loop.
type message struct {
	c    *loopConn
	what messageKind
}

type messageKind uint8

const (
	arrived       messageKind = iota // a new connection
	secured                          // its TLS handshake is over
	returned                         // its goroutine has executed what might have waited
	stopRequested                    // look at its stop flag
	pushPending                      // look at its outbox
)

// post leaves a message. The inbox is bounded by the number of connections: each
// has at most one message of a kind in it.
func (l *loop) post(c *loopConn, what messageKind) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inbox = append(l.inbox, message{c, what})
	l.signal()
}

func (l *loop) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.signal()
}

// signal wakes the loop unless that is under way. l.mu is held.
func (l *loop) signal() {
	if l.awake || l.closed {
		return
	}
	l.awake = true
	l.poller.Wake()
}

// readInbox reads the inbox.
func (l *loop) readInbox() {
	l.mu.Lock()
	messages := l.inbox
	l.inbox = l.taken[:0]
	l.awake = false
	l.mu.Unlock()
	for i, m := range messages {
		switch m.what {
		case arrived:
			l.registered++
			m.c.begin()
		case secured:
			m.c.beginSecure()
		case returned:
			m.c.returnFromWorker()
		case stopRequested:
			m.c.stopRequested.Store(false)
			m.c.checkStop()
		case pushPending:
			m.c.pushPending.Store(false)
			m.c.deliver()
		}
		messages[i] = message{}
		if len(l.dirty) >= maxBatch || l.scheduled >= flushAt {
			l.flush() // the next subscribers take the same buffers
		}
	}
	l.taken = messages
}

// finished reports whether the server has stopped and nobody is left.
func (l *loop) finished() bool {
	select {
	case <-l.srv.quit:
	default:
		return false
	}
	// The server admits nobody after quit was closed: who is not in the inbox
	// now will never be.
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.registered == 0 && len(l.inbox) == 0 && l.streams.armed == 0
}

// release closes what the loop has of the kernel, and ends its workers.
func (l *loop) release() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	close(l.workers.next)
	l.spare.release(l.srv)
	l.streams.close()
	l.poller.Close()
	l.io.Close()
}

const (
	// maxIdleWorkers bounds the goroutines that a loop keeps.
	maxIdleWorkers = 64
	// shortPass is the longest pass after which a worker is kept: a longer one may
	// have grown its stack by megabytes.
	shortPass = time.Millisecond
)

// workers drive the sessions whose command may block. They are reused because
// growing the stack of a new goroutine costs more than a short script.
type workers struct {
	next chan *loopConn // unbuffered; closed when the loop ends
	idle atomic.Int32
}

// run starts a pass of c and never waits for a worker.
func (w *workers) run(c *loopConn) {
	select {
	case w.next <- c:
	default:
		c.srv.work.Go(func() { w.serve(c) }) // ends with the loop at the latest
	}
}

func (w *workers) serve(c *loopConn) {
	for c != nil {
		c.used, c.verdict = c.s.process(c.in[c.taken:c.filled])
		short := c.srv.now().Sub(c.s.now) <= shortPass
		c.l.post(c, returned)
		c = nil
		if w.idle.Add(1) <= maxIdleWorkers && short {
			c = <-w.next
		}
		w.idle.Add(-1)
	}
}
