package server

import (
	"fmt"
	"os"
	"sync"
	"time"
	"weak"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// A command that finds its reply to be large gives up (resp.Writer.Reserve) and is
// executed again off the loop, once a buffer of the right size is booked and in
// memory. So a shard is held for one copy only, and a burst of such commands queues
// up instead of taking memory from the entries.
const (
	// roomPoll is the shortest pause between two looks for room; it grows with the
	// time waited.
	roomPoll = time.Millisecond
	// stalledAfter is how long a client may read nothing of a large reply while
	// others wait for its memory.
	stalledAfter = 5 * time.Second
	// maxPooledLarge is how many large buffers are remembered for reuse.
	maxPooledLarge = 32
)

// retryLarge executes a command again whose reply needs s.w.Wanted bytes, or answers
// RCBUSY. The session may wait.
func (s *Session) retryLarge(cmd *command.Command, args [][]byte) {
	size := int(s.w.Wanted)
	if s.w.Optional {
		s.awaitValueBuffer(size)
		s.stale = s.srv.isHeld()
		s.handle(cmd, args)
		return
	}
	if !s.awaitBuffer(size) {
		s.w.Wanted = 0
		s.w.Error(s.srv.budget.refuse(fmt.Sprintf("no room for a reply of %d bytes, nothing was executed: retry later or ask for less", size)))
		if cmd.ID == command.Exec {
			s.discardMulti()
		}
		return
	}
	defer func() { <-s.srv.largeReplyLock }()
	s.stale = s.srv.isHeld()
	s.handle(cmd, args)
}

// awaitBuffer makes room for size bytes in the reply buffer and returns holding
// largeReplyLock. It gives up after the write timeout, or when the session is told to end.
func (s *Session) awaitBuffer(size int) bool {
	if int64(size) > s.srv.budget.limit {
		return false
	}
	s.srv.largePool.wait(1)
	defer s.srv.largePool.wait(-1)
	var unread map[*Session]progress
	began, check := time.Now(), stalledAfter/5
	for s.stop.Load() != stopCut {
		s.srv.largeReplyLock <- struct{}{}
		taken, never := s.takeBuffer(size)
		if taken {
			return true
		}
		<-s.srv.largeReplyLock
		waited := time.Since(began)
		if never || waited > s.srv.o.WriteTimeout {
			break
		}
		if waited > check {
			unread, check = s.srv.closeStalled(s, unread), waited+stalledAfter
		}
		<-time.After(min(roomPoll+waited/50, 50*roomPoll))
	}
	return false
}

// takeBuffer is one attempt of awaitBuffer. never says that waiting is of no use.
func (s *Session) takeBuffer(size int) (taken, never bool) {
	was := s.w.Buf
	size += len(was)
	if !s.srv.budget.admits(int64(size), s.transport.heavy()) {
		return false, false
	}
	// Asked first, because a reply may be gone by the time that it has caused a refusal.
	soonFree := s.transport.sending() || s.srv.budget.heavy.Load() > s.transport.heavy()
	buf := s.srv.largePool.reuse(size)
	if buf == nil {
		if !s.askRoom(size) {
			return false, !soonFree
		}
		buf = newLarge(size)
	}
	s.w.Buf = append(buf, was...)
	if s.transport.book(false) {
		s.srv.MakeRoom(0) // one that is used again was garbage until now
		return true, false
	}
	s.w.Buf = was
	return false, false
}

// progress changes when a client reads. The queue alone does not tell: the kernel
// asks for more only after megabytes of its own buffer have gone.
type progress struct {
	queued int
	acked  uint64
}

// after reports whether more has gone since was than may trickle into the socket
// buffer of a client that reads nothing.
func (p progress) after(was progress) bool {
	return p.queued != was.queued || p.acked > was.acked+allowance
}

// closeStalled ends the wait for sessions that had large replies unread before: it
// closes those that have read nothing since, and overtakes those that are slow. It
// returns where the others stand. The waiter, which may be nil, holds up only itself.
func (s *Server) closeStalled(waiter *Session, before map[*Session]progress) map[*Session]progress {
	unread := map[*Session]progress{}
	for _, c := range s.snapshot() {
		n := c.transport.queued()
		if c == waiter || n == 0 || c.transport.heavy() == 0 && !c.relayed || c.stop.Load() == stopCut {
			continue
		}
		now := progress{n, c.transport.acked()}
		switch was, seen := before[c]; {
		case !seen:
			unread[c] = now
		case now.after(was) || c.IsPeer() || c.profile.Load().noEvict:
			c.transport.markSlow()
		default:
			c.logSendFailure(fmt.Errorf("others wait for its memory: %w", os.ErrDeadlineExceeded), n)
			c.Close()
		}
	}
	return unread
}

// largePool remembers large buffers that were sent. They are garbage, and can be used
// again until the collector takes them.
type largePool struct {
	mu   sync.Mutex
	bufs [maxPooledLarge]weak.Pointer[[]byte]
	next int

	waiters int
	kept    *[]byte // the latest, which the collector must leave to the waiters
}

// wait counts the sessions that are about to call reuse.
func (p *largePool) wait(more int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters += more
	if p.waiters == 0 {
		p.kept = nil
	}
}

// put takes a buffer that nobody uses any more.
func (p *largePool) put(b []byte) {
	if cap(b) > largeSize {
		p.add(b)
	}
}

// add is put for a buffer of any size.
func (p *largePool) add(b []byte) {
	empty := b[:0]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bufs[p.next] = weak.Make(&empty)
	if p.waiters > 0 {
		p.kept = &empty
	}
	p.next = (p.next + 1) % maxPooledLarge
}

// reuse returns an empty buffer of at least size bytes, or nil.
func (p *largePool) reuse(size int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, w := range p.bufs {
		if b := w.Value(); b != nil && size <= cap(*b) && cap(*b) <= size+size/4 {
			p.bufs[i] = weak.Pointer[[]byte]{}
			return *b
		}
	}
	p.kept = nil
	return nil
}

// newLarge returns an empty buffer of at least size bytes whose pages are in memory.
func newLarge(size int) []byte {
	b := make([]byte, size+readSize) // messages and small replies may follow
	populate(b)
	return b[:0]
}
