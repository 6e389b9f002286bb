package protect

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	// maxWaiters and maxWaiterBytes bound the reads that wait at one node. argCost is what an argument
	// takes beside its bytes.
	maxWaiters     = 1 << 15
	maxWaiterBytes = 16 << 20
	argCost        = 24
	// resumeWait bounds how long the readers of one key wait together for a slot that is moving.
	resumeWait = time.Second
)

// waiter is a read whose reply is parked. It is executed again, from the start, whenever there may be
// an answer. So it needs no knowledge of values, types or owners.
type waiter struct {
	s       *Service
	reply   server.Reply
	read    Read // without its writer
	session *server.Session
	proto   int
	limit   int // of its reply
	size    int
	tracked bool
	yields  bool   // its rule says so, and it is not one of manyReaders
	came    uint64 // its order among the moments
	told    protection.Wait
	overdue int64 // see makeWay; it belongs to the session, and is 0 once it is used

	ticket  atomic.Pointer[ticket]
	hurried atomic.Bool
	until   atomic.Int64 // it has waited for as long as its rule, or makeWay, allows
}

// ticket is a waiter's place in the queue of one load. Whoever takes it resumes the waiter.
type ticket struct {
	w     *waiter
	taken atomic.Bool
	timer *time.Timer
}

// waiting counts the waiters.
type waiting struct {
	mu             sync.Mutex
	waiters, bytes int
	closed         atomic.Bool // set under mu
	wg             sync.WaitGroup
}

func (t *waiting) admit(size int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed.Load() || t.waiters >= maxWaiters || t.bytes+size > maxWaiterBytes {
		return false
	}
	t.waiters, t.bytes = t.waiters+1, t.bytes+size
	t.wg.Add(1)
	return true
}

func (t *waiting) leave(size int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiters, t.bytes = t.waiters-1, t.bytes-size
	t.wg.Done()
}

func (t *waiting) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.waiters
}

// park defers the reply to a read, and returns its waiter. It returns nil if there are too many.
func (s *Service) park(q *Read, told protection.Wait, until int64) *waiter {
	size := 0
	for _, arg := range q.Args {
		size += len(arg) + argCost
	}
	if !s.waiting.admit(size) {
		return nil
	}
	w := &waiter{s: s, session: q.Session, proto: q.W.Proto, limit: q.W.Limit, size: size, tracked: q.Session.Tracks()}
	w.until.Store(until)
	w.came = s.order.Add(1)
	w.told = told
	w.read = Read{Caller: q.Caller, Cmd: q.Cmd, DB: q.DB, Patience: q.Patience, Admitted: q.Admitted, waiter: w}
	for _, arg := range q.Args {
		w.read.Args = append(w.read.Args, bytes.Clone(arg))
	}
	w.reply.Owner = w
	q.Session.Park(&w.reply, size)
	return w
}

// enqueue lets a waiter wait for a key, until the given time at most.
func (s *Service) enqueue(w *waiter, at place, now, until int64) {
	t := &ticket{w: w}
	t.timer = time.AfterFunc(time.Duration(min(until, w.until.Load())-now)*time.Millisecond, func() {
		if !t.taken.Swap(true) {
			s.resume([]*waiter{w}, protection.Late)
		}
	})
	w.ticket.Store(t)
	st := s.lock(at.slot)
	defer st.mu.Unlock()
	l := st.loads[at.id]
	if l == nil || w.hurried.Load() || s.waiting.closed.Load() {
		w.Hurry()
		return
	}
	if len(l.tickets) == cap(l.tickets) {
		l.tickets = slices.DeleteFunc(l.tickets, func(t *ticket) bool { return t.taken.Load() })
	}
	l.tickets = append(l.tickets, t)
	if st.awaited == nil {
		st.awaited = map[*load]struct{}{}
	}
	st.awaited[l] = struct{}{}
	if l.second == nil {
		s.schedule(l, now)
	}
}

// makeWay is for a loader whose miss stands behind earlier waits of its connection. It cannot begin
// before those end, so if they lasted for as long as they may, its own waiters would all give up and
// load, and so would those of each key behind. So they end when they are overdue.
func makeWay(session *server.Session, miss uint64, now int64) {
	session.EachParked(func(owner server.Hurrier) {
		w, ok := owner.(*waiter)
		if !ok || w.came > miss || w.overdue == 0 {
			return
		}
		if t := w.ticket.Load(); t != nil && t.timer.Stop() {
			w.until.Store(min(w.until.Load(), w.overdue)) // also if letOneGo takes the ticket, and it waits anew
			t.timer.Reset(millis(max(w.overdue-now, 1)))
			w.overdue = 0
		}
	})
}

// schedule sets the time at which letOneGo looks at a load with waiters. The stripe is locked.
func (s *Service) schedule(l *load, now int64) {
	if l.second != nil {
		l.second.Stop()
		l.second = nil
	}

	if len(l.tickets) == 0 || (l.settles == 0 && l.nextMiss() >= l.end()) {
		return
	}
	due := cmp.Or(l.settles, l.nextMiss())
	l.second = time.AfterFunc(millis(max(due-now, 1)), func() { s.letOneGo(l) })
}

func (t *ticket) take() bool {
	t.timer.Stop()
	return !t.taken.Swap(true)
}

// letOneGo resumes the oldest waiter of a load that is overdue. On a shared connection, the replies to
// the others could not be sent yet. It resumes all if the rest of a fill has not come.
func (s *Service) letOneGo(l *load) {
	st := s.lock(l.slot)
	defer st.mu.Unlock()
	l.second = nil

	now := s.o.Now()
	switch {
	case l.settles != 0 && now >= l.settles:
		l.settles = 0
		s.wake(st, l)
		return
	case l.settles != 0, l.holds(now):
		s.schedule(l, now)
		return
	}

	for _, t := range l.tickets {
		if t.take() {
			go s.resume([]*waiter{t.w}, protection.Again) // ends within resumeWait; Close waits for its waiter
			return
		}
	}
}

// wake resumes all waiters of a load. The stripe is locked, and so may the slot be.
func (s *Service) wake(st *stripe, l *load) {
	if l.second != nil {
		l.second.Stop()
		l.second = nil
	}
	var woken []*waiter
	for _, t := range l.tickets {
		if t.take() {
			woken = append(woken, t.w)
		}
	}
	l.tickets = nil
	delete(st.awaited, l)
	if woken != nil {
		go s.resume(woken, protection.Again) // ends within resumeWait; Close waits for its waiters
	}
}

// Hurry implements server.Hurrier.
func (w *waiter) Hurry() {
	w.hurried.Store(true)
	if t := w.ticket.Load(); t != nil && t.take() {
		go w.s.resume([]*waiter{w}, protection.Late) // ends within resumeWait; Close waits for its waiter
	}
}

// Yield implements server.Yielder.
func (w *waiter) Yield() {
	if w.yields {
		w.Hurry()
	}
}

// Release is called when the session has sent the reply.
func (*waiter) Release() {}

// resume executes reads again, in order. Those that find another load under way go on waiting.
func (s *Service) resume(waiters []*waiter, as protection.Reading) {
	ctx, cancel := context.WithTimeout(s.ctx, resumeWait)
	defer cancel()
	var last, scratch []byte
	for _, w := range waiters {
		q := w.read
		q.W, q.Reading = &resp.Writer{Buf: scratch[:0], Proto: w.proto, Limit: w.limit}, as
		s.o.Resume(ctx, &q)
		scratch = q.W.Buf
		if len(scratch) == 0 {
			continue
		}
		// A thousand readers of a large value hold it once.
		w.reply.Shared = bytes.Equal(scratch, last)
		if !w.reply.Shared {
			last, scratch = scratch, nil
		}
		w.reply.Buf = last
		w.disown()
		w.reply.Finish()
		s.waiting.leave(w.size)
	}
}

// disown tells a client that tracks not to keep the reply: nobody has noted this read for it.
func (w *waiter) disown() {
	if !w.tracked {
		return
	}
	for _, k := range w.read.Cmd.AppendKeys(nil, w.read.Args) {
		w.session.InvalidateKeys([]string{string(w.read.Args[k])}, false)
	}
}

// Lost releases the waiters of a slot that is not served any more.
func (s *Service) Lost(slot uint16) {
	st := s.lock(slot)
	defer st.mu.Unlock()
	for l := range st.awaited {
		if l.slot == slot {
			l.began, l.misses = 0, 0
			s.wake(st, l)
		}
	}
}

// Close releases all waiters, and returns when they are answered.
func (s *Service) Close() {
	s.waiting.mu.Lock()
	s.waiting.closed.Store(true)
	s.waiting.mu.Unlock()
	for i := range uint16(stripes) {
		st := s.lock(i)
		for l := range st.awaited {
			s.wake(st, l)
		}
		st.mu.Unlock()
	}
	s.waiting.wg.Wait()
	s.tendGrace(true)
}
