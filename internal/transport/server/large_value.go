package server

import (
	"slices"
	"time"
)

// A reply that is one large value gets its room beforehand like any large reply, but it is never refused
// for the lack of it, and no client is disconnected for its sake: see resp.Writer.Prefer. It waits only
// while the process would exceed its bound, and others are reading replies whose memory it will get.

// readerStall is how long a client may read nothing of a large value while others wait for its memory.
const readerStall = time.Second

// valueReader is a session that was given a large value.
type valueReader struct {
	session *Session
	at      progress
	since   time.Time // when it was last seen to read
	stalled bool
}

// awaitValueBuffer makes room for size bytes in the reply buffer, unless waiting for that is of no use.
// Then the reply is made all the same, and only the limit of all buffers can refuse it.
func (s *Session) awaitValueBuffer(size int) {
	s.srv.largePool.wait(1)
	defer s.srv.largePool.wait(-1)

	began := time.Now()
	for s.waitsForValueBuffer(size) {
		waited := time.Since(began)
		if waited > s.srv.o.WriteTimeout || s.stop.Load() == stopCut {
			return
		}

		<-time.After(min(roomPoll+waited/50, 50*roomPoll))
	}
}

// waitsForValueBuffer is one attempt of awaitValueBuffer. It reports whether another should follow.
func (s *Session) waitsForValueBuffer(size int) bool {
	srv := s.srv
	srv.largeReplyLock <- struct{}{}
	defer func() { <-srv.largeReplyLock }()

	// A session that asks for its next value stays a reader while its last one is being sent.
	srv.valueReaders = slices.DeleteFunc(srv.valueReaders, func(r valueReader) bool {
		return r.session.transport.heavy() == 0 || (r.session == s && !s.transport.sending())
	})

	// With nobody to wait for, it takes its buffer even without room, so that the next reader waits for it.
	alone := !slices.ContainsFunc(srv.valueReaders, func(r valueReader) bool { return r.session != s })

	size += len(s.w.Buf)
	if srv.budget.fits(size) && s.takeValueBuffer(size, alone) {
		srv.valueReaders = slices.DeleteFunc(srv.valueReaders, func(r valueReader) bool { return r.session == s })
		srv.valueReaders = append(srv.valueReaders, valueReader{session: s, since: time.Now()})
		return false
	}

	return int64(size) <= srv.budget.limit && s.anotherReadsAValue()
}

// takeValueBuffer moves the replies into a booked buffer of size bytes, if the entries can give the room,
// the process has it to spare, or anyway is set.
func (s *Session) takeValueBuffer(size int, anyway bool) bool {
	// Even a buffer that is used again needs its room: it was garbage until now. It is taken first, since
	// asking for room may collect the garbage.
	buf := s.srv.largePool.reuse(size)
	if !s.askRoom(size) && !anyway && !s.srv.ledger.Spares(int64(max(0, size-cap(buf)))) {
		s.srv.largePool.put(buf)
		return false
	}
	if buf == nil {
		buf = newLarge(size)
	}

	was := s.w.Buf
	s.w.Buf = append(buf, was...)
	if !s.transport.book(false) {
		s.w.Buf = was
		return false
	}

	return true
}

// anotherReadsAValue reports whether another session will soon free the memory of a large value.
// largeReplyLock is held.
func (s *Session) anotherReadsAValue() bool {
	for i := range s.srv.valueReaders {
		r := &s.srv.valueReaders[i]
		if r.session == s {
			continue
		}

		if !r.stalled && time.Since(r.since) > readerStall {
			now := progress{r.session.transport.queued(), r.session.transport.acked()}
			r.stalled = !now.after(r.at)
			r.at = now
			r.since = time.Now()
		}

		if !r.stalled {
			return true
		}
	}

	return false
}
