package server

import "sync"

// buffers is the memory that a transport holds for one session, and its share of the budget.
type buffers struct {
	srv *Server
	s   *Session

	// Owned by the goroutine that drives the session.
	in     []byte // in[:filled] is read and not consumed
	filled int
	lists  int    // bytes that the parser's lists of arguments may hold
	quiet  int32  // passes in a row that needed little of large buffers
	region region // of in

	// What the budget counts (account). own is written by the goroutine that
	// drives the session only, under mu, so it may read it without.
	mu        sync.Mutex
	own       int   // bytes of in, s.w.Buf and lists
	queueHeld int   // bytes of what holds the replies that wait
	batchHeld int   // bytes of the array that a flusher writes or keeps
	booked    int64 // what the budget counts for this session
	replyHeld int   // the part of own that is s.w.Buf
	weight    int64 // what the session adds to budget.heavy
	slow      bool  // nobody waits for the large replies that it has now
}

// grow makes room behind the bytes that were read. Beyond readSize the buffer
// grows towards the end of the current command, but never to more than twice
// of what has been received. It reports false if the budget has no room for
// the unfinished command.
func (t *buffers) grow() bool {
	size, lists := len(t.in), t.lists
	switch {
	case t.filled < size:
	case size == 0:
		size = firstRead
	case size < readSize:
		size = min(4*size, readSize)
	case t.region.mapped: // growing is cheap, and what it books is taken from the entries
		size = min(max(t.filled+t.s.parser.Need(), size+size/16), 2*size)
	default:
		size = min(max(t.filled+t.s.parser.Need(), size+size/2), 2*size)
	}
	if t.filled > firstRead && t.s.busy == nil {
		if n := announced(t.in[:t.filled], size); n > keepArgs {
			lists = max(lists, n*argCost)
		}
	}
	if !t.reserve(size, lists) {
		return false
	}
	if size > len(t.in) {
		t.in = t.region.resize(t.srv, t.in, t.filled, size)
	}
	return true
}

// widen lets a long pipeline be read and answered in large pieces, if memory allows. used is what
// the last pass was given.
func (t *buffers) widen(used int) {
	crowded := used >= readSize && used > t.filled
	if crowded && len(t.in) < keepSize && t.s.trusted() && !t.srv.budget.tight() && t.bookAs(keepSize, t.lists, false) {
		t.in = append(make([]byte, 0, keepSize), t.in[:t.filled]...)[:keepSize]
	}
}

// shrinkIfIdle releases large buffers after many passes that used little of them, and at once if
// they are very large or memory is scarce. used is what this pass needed. The replies must have
// been flushed.
func (t *buffers) shrinkIfIdle(used int) {
	t.bookAfterPass()
	large := max(len(t.in), cap(t.s.w.Buf), t.lists)
	switch {
	case t.s.overBudget || large > largeSize || t.own > allowance && t.srv.budget.scarce():
		t.s.overBudget = false
		t.srv.largePool.put(t.s.w.Buf)
		t.s.w.Buf = nil
		t.shrink(readSize)
	case large > keepSize && used < large/4:
		t.quiet++
		if t.quiet < quietPasses {
			return
		}
		t.shrink(readSize)
	}
	t.quiet = 0
}

// shrink gives back buffers beyond size bytes. The replies must be flushed.
func (t *buffers) shrink(size int) {
	if len(t.in) > size && t.filled < size && t.s.suspended == nil { // a suspended command has its arguments there
		t.in = t.region.resize(t.srv, t.in, t.filled, size)
	}
	if cap(t.s.w.Buf) > size && len(t.s.w.Buf) == 0 {
		t.s.w.Buf = nil
	}
	t.trim()
	t.bookAfterPass()
}
