package server

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"
)

const (
	// outboxFree is how many bytes the messages of one session may take without
	// asking the budget.
	outboxFree = 1 << 10
	// An outbox doubles from outboxFirst bytes. Buffers of the first outboxSizes sizes are reused.
	outboxFirst = 64
	outboxSizes = 9
	// queuedBytes is the size of a queuedMessage.
	queuedBytes = 16
	// keptMessages is the longest list of messages that an idle session keeps.
	keptMessages = 32
	// outboxCheck is how many bytes of messages wait before those in the queue of
	// the transport, which has a lock, are counted as well.
	outboxCheck = flushSlice
)

// outbox holds pushed messages until the session can put them between two replies. It is allocated
// for the first message.
type outbox struct {
	// waiting tells that messages is not empty, for a look without mu.
	waiting atomic.Bool
	taken   int64 // messages put between replies so far; belongs to the session

	mu         sync.Mutex
	messages   []queuedMessage // each a RESP3 push
	buf        []byte          // those that are not shared, one after the other
	size       int             // bytes of all messages
	booked     int64           // what the budget counts for messages and buf
	processing bool            // the session is in a pass, at whose end it looks
	closed     bool            // the session has ended, or is being cut off
	why        error           // why it is cut off: errOutputLimit or errBufferLimit
}

// queuedMessage is a shared message, or else the next size bytes of outbox.buf.
type queuedMessage struct {
	shared *sharedMessage
	size   int
}

// noOutbox is the outbox of a session that ended without ever having had one.
var noOutbox = &outbox{closed: true}

// Push hands the session an out-of-band message: msg, one RESP3 push (">2...")
// that a session which speaks RESP2 gets as an array. It is copied. Messages
// arrive in order, between two replies and never inside one; one that is pushed
// while a command of the session is executed follows its reply, and one that was
// pushed before precedes it. CLIENT REPLY does not hold them back. An idle session
// sends them at once.
//
// Push never blocks and any goroutine may call it, also under a lock. It reports
// false if the session has ended, or is cut off because what it has not sent
// exceeds the output limit or the buffer limit.
func (s *Session) Push(msg []byte) bool { return s.push(msg, nil) }

// push is Push. If shared is not nil, it has msg, and is held in place of a copy.
func (s *Session) push(msg []byte, shared *sharedMessage) bool {
	if s.outbox.Load() == nil {
		s.outbox.CompareAndSwap(nil, new(outbox))
	}
	o := s.outbox.Load()
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return false
	}
	o.why = s.addPush(o, msg, shared)
	if o.why != nil {
		o.closed = true
		o.drop(s.srv)
		o.mu.Unlock()
		s.interrupt(stopCut)
		return false
	}
	wake := !o.processing && !o.waiting.Load()
	o.waiting.Store(true)
	o.mu.Unlock()
	if wake {
		s.transport.wake()
	}
	return true
}

// addPush puts a message into the outbox, or tells why there is no room. o.mu is held.
func (s *Session) addPush(o *outbox, msg []byte, shared *sharedMessage) error {
	size := o.size + len(msg)
	if size > outboxCheck && size+s.transport.queued() > s.srv.o.OutputLimit {
		return errOutputLimit
	}

	room := cap(o.buf)
	if need := len(o.buf) + len(msg); shared == nil && need > room {
		room = outboxRoom(max(need, 2*room))
	}
	o.messages = append(o.messages, queuedMessage{shared, len(msg)})
	if shared != nil {
		shared.holders.Add(1)
	}

	if want := int64(max(room-outboxFree, 0) + max(cap(o.messages)*queuedBytes-outboxFree, 0)); want > o.booked {
		if !s.srv.budget.take(want - o.booked) {
			return errBufferLimit
		}
		o.booked = want
	}

	if was := o.buf; room > cap(was) {
		o.buf = append(s.srv.outboxes.get(room), was...)
		s.srv.outboxes.put(was)
	}
	if shared == nil {
		o.buf = append(o.buf, msg...)
	}
	o.size = size
	return nil
}

// drop forgets the messages and returns their memory. o.mu is held.
func (o *outbox) drop(srv *Server) {
	for _, m := range o.messages {
		m.shared.release(srv)
	}
	clear(o.messages)
	o.messages = o.messages[:0]
	if cap(o.messages) > keptMessages {
		o.messages = nil
	}

	o.buf = o.buf[:0]
	if cap(o.buf) > outboxFree/4 {
		srv.outboxes.put(o.buf)
		o.buf = nil
	}

	if o.booked > 0 {
		srv.budget.held.Add(-o.booked)
		o.booked = 0
	}
	o.size = 0
	o.waiting.Store(false)
}

// pushed reports whether messages wait.
func (s *Session) pushed() bool {
	o := s.outbox.Load()
	return o != nil && o.waiting.Load()
}

// pushBytes is how many bytes of messages wait. Any goroutine may call it.
func (s *Session) pushBytes() int {
	o := s.outbox.Load()
	if o == nil || !o.waiting.Load() {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.size
}

// takePushes puts the messages that wait behind the replies, and reports whether
// there were any. It is called between two replies, by the session's goroutine.
func (s *Session) takePushes() bool {
	o := s.outbox.Load()
	if o == nil || !o.waiting.Load() {
		return false
	}
	o.mu.Lock()
	took := s.takeFrom(o)
	o.mu.Unlock()
	s.pushesGrew()
	return took
}

// takeFrom is takePushes with o.mu held and without accounting for the reply
// buffer.
func (s *Session) takeFrom(o *outbox) bool {
	if o.size == 0 {
		return false
	}
	o.taken += int64(len(o.messages))
	start := len(s.w.Buf)
	s.w.Buf = slices.Grow(s.w.Buf, o.size)
	copied := o.buf
	for _, m := range o.messages {
		at := len(s.w.Buf)
		if m.shared != nil {
			s.w.Buf = append(s.w.Buf, m.shared.bytes...)
		} else {
			s.w.Buf = append(s.w.Buf, copied[:m.size]...)
			copied = copied[m.size:]
		}
		if s.w.Proto != 3 && s.w.Buf[at] == '>' { // a line of MONITOR is no push
			s.w.Buf[at] = '*'
		}
	}
	// A message must not overtake the reply to SUBSCRIBE, nor an invalidation the value that it is about.
	if s.deferred != nil && (s.deferred.behind > 0 || s.tracks.Load() != nil) {
		s.mark = start
		s.queueBehind()
	}
	s.mark = len(s.w.Buf)
	o.drop(s.srv)
	return true
}

// pushesGrew books the growth of the reply buffer by messages. Beyond the budget
// the pass ends, so that the buffer is sent and given back.
func (s *Session) pushesGrew() {
	if cap(s.w.Buf) > s.bookedCap && !s.transport.book(false) {
		s.overBudget = true
		s.transport.book(true)
	}
}

// deferWakeups and resumeWakeups enclose a pass. A push needs no wake-up meanwhile: the session
// checks its outbox before each command and at the end.
func (s *Session) deferWakeups() {
	if o := s.outbox.Load(); o != nil {
		o.mu.Lock()
		o.processing = true
		o.mu.Unlock()
	}
}

func (s *Session) resumeWakeups() {
	o := s.outbox.Load()
	if o == nil {
		return
	}
	o.mu.Lock()
	s.takeFrom(o)
	o.processing = false
	o.mu.Unlock()
	s.pushesGrew()
}

// endPushes ends the outbox with the session.
func (s *Session) endPushes() {
	if s.outbox.CompareAndSwap(nil, noOutbox) {
		return
	}
	o := s.outbox.Load()
	o.mu.Lock()
	o.closed = true
	waiting := o.size
	why := o.why
	o.why = nil
	o.drop(s.srv)
	o.mu.Unlock()
	if why != nil {
		s.logSendFailure(why, waiting+s.transport.queued())
	}
}

// outboxPool keeps buffers by size. It holds the address of each one's first byte, since putting a
// slice into a sync.Pool allocates.
type outboxPool [outboxSizes]sync.Pool

// outboxClass returns how often outboxFirst must be doubled to hold size bytes.
func outboxClass(size int) int { return bits.Len(uint(size-1) / outboxFirst) }

// outboxRoom returns the capacity of a buffer for size bytes.
func outboxRoom(size int) int {
	if class := outboxClass(size); class < outboxSizes {
		return outboxFirst << class
	}
	return size
}

// get returns an empty buffer whose capacity is room, a result of outboxRoom.
func (p *outboxPool) get(room int) []byte {
	if class := outboxClass(room); class < outboxSizes {
		if first, ok := p[class].Get().(*byte); ok {
			return unsafe.Slice(first, room)[:0]
		}
	}
	return make([]byte, 0, room)
}

func (p *outboxPool) put(b []byte) {
	if class := outboxClass(cap(b)); class < outboxSizes && cap(b) == outboxFirst<<class {
		p[class].Put(unsafe.SliceData(b))
	}
}
