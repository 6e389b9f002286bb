package server

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// maxUnread is how many bytes of replies a client of a Relay may leave unread before it is
	// paused, and maxDeferredBytes the same for its unanswered requests.
	maxUnread        = 1 << 20
	maxDeferredBytes = 4 << 20
	// Replies arrive whether the client reads or not, so the commands in flight are limited to
	// those that are expected to bring inFlightBytes. A new pipeline starts from firstEstimate, or
	// from coldEstimate if the last one began more than coldAfter ago.
	inFlightBytes = 2 << 20
	firstEstimate = 16 << 10
	coldEstimate  = 64 << 10
	coldAfter     = 100 * time.Millisecond
	minInFlight   = 4
	// replyCost is what a deferred reply takes beside its request; up to that size it is not
	// booked by itself.
	replyCost = 512
	// deadlockAfter is how long a paused client may read nothing before it is taken for one that
	// writes its whole pipeline first.
	deadlockAfter = time.Second
)

// The states of a Reply.
const (
	replyPending uint32 = iota
	replyAwaited        // the session waits for it
	replyFinished
	replyDropped // the session has ended
)

// Reply is a deferred reply. The Handler provides it, usually inside its own record of a request.
type Reply struct {
	// Buf belongs to the Handler until Finish.
	Buf []byte
	// Owner is told, by any goroutine, when the Reply may be used again.
	Owner interface{ Release() }
	// Shared says that an earlier parked Reply has the same Buf, and is charged for it.
	Shared bool

	s      *Session
	booked int64 // of Buf
	state  atomic.Uint32
	parked atomic.Bool

	// Owned by the goroutine that drives the session. Thousands are in flight, so size matters.
	silent bool // CLIENT REPLY drops it
	last   bool // of its pass
	next   *Reply
	behind *[]byte                        // replies that were ready at once, and follow this one
	size   int                            // of the request
	render func(dst, reply []byte) []byte // see Dialect
}

// deferred is the queue of a session's deferred replies. It belongs to the goroutine that drives the
// session, except for the atomic fields.
type deferred struct {
	loopIndex  int
	head, tail *Reply
	count      int
	bytes      int           // of requests and of Reply.behind
	behind     int           // the latter alone
	booked     int64         // what the budget counts for bytes
	estimate   int           // of the size of the next replies
	in, out    int           // bytes of the requests and replies of this pipeline
	warmUntil  time.Duration // of the server's clock; see coldAfter
	hungUp     bool          // the client sends nothing more, though not all is read
	otherDB    bool          // see WantsOtherDatabase
	cutShort   bool          // the last pass reached the limit of commands in flight
	corked     time.Duration // since when finished replies wait for the rest of their pass; 0: they do not

	dialect Dialect                        // nil for RESP; set before the session starts
	render  func(dst, reply []byte) []byte // of the current request

	// The first so many replies, up to lastSettled, are finished or parked; see settle.
	settled     int
	lastSettled *Reply

	heldUp heldUp

	parked      atomic.Int32 // replies in the queue that are or were parked
	shown       atomic.Int32 // count, negated at the limit of commands in flight
	writesFirst atomic.Bool  // see deadlockAfter
	multiplexes atomic.Bool  // see Multiplexes
}

// Defer makes r the reply to the current command, whose request takes size bytes until then. The
// session goes on with its next commands and sends all replies in order.
func (s *Session) Defer(r *Reply, size int) {
	if size > keepSize {
		size *= 2 // the Handler is about to keep the request, and to copy it to a connection
		s.srv.MakeRoom(size)
	}
	d := s.deferred
	r.s, r.size, r.last, r.silent = s, size, false, s.replyOff || s.skip
	r.render, d.render = d.render, nil
	if d.head == nil {
		if !d.cutShort {
			d.restart(s.timer.since)
		}
		d.head = r
		r.state.Store(replyAwaited)
	} else {
		d.tail.next = r
	}
	d.tail = r
	d.count++
	d.bytes += size + replyCost
}

// restart begins a new pipeline, whose replies may be larger than those so far.
func (d *deferred) restart(now time.Duration) {
	if now >= d.warmUntil {
		d.estimate = max(d.estimate, coldEstimate)
	}
	d.estimate, d.in, d.out, d.warmUntil = max(d.estimate, firstEstimate), 0, 0, now+coldAfter
}

// Finish hands Buf over. Any goroutine may call it, once; it does not block.
func (r *Reply) Finish() {
	s := r.s
	if len(r.Buf) > replyCost && !r.Shared {
		r.book()
	}
	switch r.state.Swap(replyFinished) {
	case replyAwaited:
		s.transport.wake()
	case replyDropped:
		r.release()
	}
}

// book charges a reply to the budget, or replaces it by an error.
func (r *Reply) book() {
	srv, size := r.s.srv, len(r.Buf)
	var w resp.Writer
	switch {
	case size > srv.o.OutputLimit:
		w.Error(fmt.Sprintf(replycode.TooLarge+" the reply is %d bytes, output-limit is %d; ask for less", size, srv.o.OutputLimit))
	case size <= allowance:
		srv.budget.held.Add(int64(size))
	case !srv.budget.take(int64(size)):
		w.Error(srv.budget.refuse(fmt.Sprintf("a reply of %d bytes was dropped: retry later or ask for less", size)))
	}
	r.booked = int64(size)
	if w.Buf != nil {
		r.Buf, r.booked = w.Buf, 0
	}
}

func (r *Reply) release() {
	if r.booked > 0 {
		r.s.srv.budget.held.Add(-r.booked)
	}
	r.s, r.next, r.behind, r.booked = nil, nil, nil, 0
	r.state, r.parked = atomic.Uint32{}, atomic.Bool{} // replyPending; nobody else has r now, and a Store costs more
	r.Owner.Release()
}

// hasDeferred reports whether deferred replies are outstanding.
func (s *Session) hasDeferred() bool { return s.deferred != nil && s.deferred.head != nil }

// canCollect reports whether the next deferred reply is finished.
func (s *Session) canCollect() bool {
	return s.hasDeferred() && s.deferred.head.state.Load() == replyFinished
}

// awaitPass reports whether a reply of the oldest pass is unfinished. It will wake the session.
func (d *deferred) awaitPass() bool {
	for r := d.head; r != nil; r = r.next {
		if r.await() {
			return true
		}
		if r.last {
			break
		}
	}
	return false
}

// await makes Finish wake the session. It returns false if it is too late for that.
func (r *Reply) await() bool {
	state := r.state.Load()
	return state != replyFinished && r.state.CompareAndSwap(state, replyAwaited)
}

// inFlightFull reports whether the session must wait for replies before its next command.
func (s *Session) inFlightFull() bool { return s.deferred != nil && s.deferred.full(s.srv) }

func (d *deferred) full(srv *Server) bool {
	return d.tooMany(srv, d.count) && (d.parked.Load() == 0 || d.tooMany(srv, d.count-d.settle())) || d.tooLarge(srv)
}

func (d *deferred) tooMany(srv *Server, inFlight int) bool {
	return inFlight >= srv.o.InFlight || inFlight >= minInFlight && int64(inFlight)*int64(d.estimate) >= inFlightBytes
}

func (d *deferred) tooLarge(srv *Server) bool {
	return d.bytes >= maxDeferredBytes || d.bytes > allowance && srv.budget.scarce()
}

// paced reports whether the session stops producing output while its client does not read. Its
// queue is then bounded without the budget, and it need never be closed for lack of memory.
func (s *Session) paced() bool { return s.relayed && s.subs == nil && !s.monitors.Load() }

// maxUnread bounds the session's queue of replies, which could otherwise take limit bytes.
func (d *deferred) maxUnread(b *budget, limit int) int {
	switch {
	case b.scarce():
		return min(limit, allowance)
	case d.writesFirst.Load() && d.out <= amplification*d.in && b.held.Load() < b.limit/4:
		return limit
	}
	return min(limit, maxUnread)
}

// queueBehind moves the current reply behind the deferred ones.
func (s *Session) queueBehind() {
	if len(s.w.Buf) > s.mark && s.Translated() {
		s.translate()
	}
	if !s.hasDeferred() || len(s.w.Buf) == s.mark {
		return
	}
	s.deferred.multiplexes.Store(true)
	s.noteHeldUp()
	d, reply := s.deferred, s.w.Buf[s.mark:]
	if d.tail.behind == nil {
		d.tail.behind = new([]byte)
	}
	*d.tail.behind = append(*d.tail.behind, reply...)
	d.bytes, d.behind = d.bytes+len(reply), d.behind+len(reply)
	s.w.Buf = s.w.Buf[:s.mark]
	if d.behind > s.srv.o.OutputLimit+maxDeferredBytes { // only pushed messages get so far
		s.interrupt(stopCut)
	}
}

// collect moves finished replies to the reply buffer.
func (s *Session) collect() {
	d := s.deferred
	for r := d.head; r != nil; r = d.head {
		if r.await() {
			break
		}
		if len(s.w.Buf) >= flushAt {
			s.transport.wake()
			break
		}
		d.estimate = max(len(r.Buf), d.estimate-d.estimate/16)
		d.in, d.out = d.in+r.size, d.out+len(r.Buf)
		switch {
		case r.silent:
		case r.render != nil:
			s.w.Buf = r.render(s.w.Buf, r.Buf)
		case len(s.w.Buf) == 0 && len(r.Buf) > keepSize && s.relayed:
			s.w.Buf, r.Buf = r.Buf, s.w.Buf
		default:
			s.w.Buf = append(s.w.Buf, r.Buf...)
		}
		if r.behind != nil {
			s.w.Buf = append(s.w.Buf, *r.behind...)
			d.bytes, d.behind = d.bytes-len(*r.behind), d.behind-len(*r.behind)
		}
		d.head, d.count, d.bytes = r.next, d.count-1, d.bytes-r.size-replyCost
		d.unsettle(r)
		r.release()
	}
	s.mark = len(s.w.Buf)
	s.pushesGrew()
	s.bookDeferred()
}

// bookDeferred books and publishes the state of the queue.
func (s *Session) bookDeferred() {
	d := s.deferred
	if want := int64(d.bytes / allowance * allowance); want != d.booked {
		s.srv.budget.held.Add(want - d.booked)
		d.booked = want
	}
	if d.full(s.srv) {
		d.shown.Store(int32(-d.count))
		if d.head != nil && d.tooLarge(s.srv) {
			d.head.hurry()
		}
	} else {
		d.shown.Store(int32(d.count))
	}
}

// endDeferredPass ends a pass of a session with a queue. A loop flushes once for all its sessions.
func (s *Session) endDeferredPass() {
	s.deferred.cutShort = s.inFlightFull()
	if s.hasDeferred() {
		s.deferred.tail.last = true
		if s.id <= s.srv.parting.Load() {
			s.part()
		}
	}
	s.bookDeferred()
	if s.mayWait && s.relayed {
		s.srv.o.Relay.Flush(s.deferred.loopIndex)
	}
}

// dropDeferred gives up the deferred replies of a session that has ended.
func (s *Session) dropDeferred() {
	if !s.hasDeferred() {
		return
	}
	d := s.deferred
	for r := d.head; r != nil; r = d.head {
		d.head = r.next
		r.hurry()
		if r.state.Swap(replyDropped) == replyFinished {
			r.release()
		}
	}
	d.count, d.bytes, d.behind, d.settled, d.lastSettled = 0, 0, 0, 0, nil
	s.bookDeferred()
}

// Deferred counts the deferred replies, and the sessions that are paused, of a server with a Relay.
func (s *Server) Deferred() (replies, paused int) {
	for _, c := range s.snapshot() {
		n := int(c.deferred.shown.Load())
		replies += max(n, -n)
		if n < 0 || c.transport.queued() > maxUnread {
			paused++
		}
	}
	return replies, paused
}

// ReplyBuffer returns an empty buffer for a deferred reply of size bytes: own, or a larger one.
func (s *Server) ReplyBuffer(own []byte, size int) []byte {
	if size > keepSize && size > cap(own) {
		if b, ok := s.replyBuffers.Get().(*[]byte); ok && size <= cap(*b) && cap(*b) <= 2*size {
			return *b
		}
		s.MakeRoom(size)
	}
	return slices.Grow(own[:0], size)
}

// recycle keeps a buffer that has been sent for ReplyBuffer.
func (s *Server) recycle(b []byte) {
	if cap(b) > keepSize && cap(b) <= largeSize {
		empty := b[:0]
		s.replyBuffers.Put(&empty)
	}
}
