package server

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// allowance is what every session may hold without asking: small commands
	// go on when the budget is used up.
	allowance = readSize
	// argCost is what the parser's lists hold for one argument, their growth
	// included.
	argCost = 50
	// argWork is about what executing a command takes for each argument beyond that.
	argWork = 24
	// keepArgs is up to how many arguments the lists cost too little to count.
	keepArgs = 64
	// skipAt makes a parser skip a command that is longer than firstRead.
	skipAt = firstRead / 2
	// amplification is how many times longer than its commands the replies of a
	// pipeline must be for it to be paused beyond the headroom. The rest of such a
	// pipeline fits into socket buffers, so a client that sends all of it before it
	// reads is not blocked.
	amplification = 16
)

// errBufferLimit ends a session whose replies cannot wait.
var errBufferLimit = errors.New("buffer limit of all sessions reached")

// budget limits the memory of all sessions together, beyond the allowance of each: read buffers,
// argument lists and replies. It is consulted only when a buffer's capacity changes. Peers are
// counted but never refused, because moving slots depends on them.
type budget struct {
	limit    int64 // never written after New
	held     gauge
	refusals atomic.Int64
	headroom atomic.Int64 // see SetHeadroom
	heavy    atomic.Int64 // sessions whose large replies others wait for
}

// gauge is a number of bytes that signals when it passes a whole MiB.
type gauge struct {
	atomic.Int64
	watcher atomic.Pointer[await.Signal]
}

// Add changes the number by n.
func (g *gauge) Add(n int64) { g.moved(g.Int64.Add(n)-n, n) }

func (g *gauge) moved(was, by int64) {
	if w := g.watcher.Load(); w != nil && was>>20 != (was+by)>>20 {
		w.Notify()
	}
}

// WatchBuffers has changed notified whenever the size of all sessions' buffers passes a whole MiB.
func (s *Server) WatchBuffers(changed await.Signal) { s.budget.held.watcher.Store(&changed) }

// SetHeadroom says how many bytes the buffers of all sessions can hold before
// they displace something else. Beyond it large replies are made one at a time,
// and pipelines wait until their clients have read.
func (s *Server) SetHeadroom(n int64) { s.budget.headroom.Store(n) }

// admits reports whether a large reply of n bytes may be made now: within the
// headroom, or as the only one. own is what its session adds to heavy.
func (b *budget) admits(n, own int64) bool {
	total := b.held.Load() + n
	return total <= b.limit && (total <= b.headroom.Load() || b.heavy.Load() <= own)
}

// weigh brings budget.heavy up to date. Only replies count: two sessions with large
// requests would wait for each other. t.mu is held.
func (t *buffers) weigh() {
	var weight int64
	if t.replyHeld+t.queueHeld+t.batchHeld <= largeSize {
		t.slow = false
	} else if !t.slow {
		weight = 1
	}
	if weight != t.weight {
		t.srv.budget.heavy.Add(weight - t.weight)
		t.weight = weight
	}
}

func (t *buffers) heavy() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.weight
}

func (t *buffers) sending() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queueHeld+t.batchHeld > largeSize
}

func (t *buffers) markSlow() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.slow = true
	t.weigh()
}

// take books n bytes more unless that exceeds the limit.
func (b *budget) take(n int64) bool {
	for {
		was := b.held.Load()
		if was+n > b.limit {
			return false
		}
		if b.held.CompareAndSwap(was, was+n) {
			b.held.moved(was, n)
			return true
		}
	}
}

// fits reports whether n more bytes are within the limit now.
func (b *budget) fits(n int) bool { return b.held.Load()+int64(n) <= b.limit }

// scarce reports that sessions should release unused buffers at once, and stop executing until
// their clients have read.
func (b *budget) scarce() bool { return b.held.Load() > b.limit/4*3 }

// tight reports that buffers are about to displace entries, so that sessions should keep no empty ones.
func (b *budget) tight() bool { return b.held.Load() > min(b.headroom.Load(), b.limit)/2 }

// refuse counts a refusal and returns its error reply.
func (b *budget) refuse(what string) string {
	b.refusals.Add(1)
	return fmt.Sprintf(replycode.Busy+" session buffers hold %d bytes, limit %d; %s", b.held.Load(), b.limit, what)
}

// account books what the session holds now: own buffers, queue and batch of the
// flusher. With force, and for a peer, it always does; otherwise it reports false
// and changes nothing if the budget is used up. t.mu is held.
func (t *buffers) account(own, queue, batch int, force bool) bool {
	want := int64(max(0, own+queue+batch-allowance))
	switch more := want - t.booked; {
	case more > 0 && !force && !t.s.isPeer.Load():
		if !t.srv.budget.take(more) {
			return false
		}
	case more != 0:
		t.srv.budget.held.Add(more)
	}
	if own != t.own { // never for the flusher: the session reads it without mu
		t.own, t.replyHeld = own, cap(t.s.w.Buf)
		t.s.held.Store(int64(own))
	}
	t.queueHeld, t.batchHeld, t.booked = queue, batch, want
	t.weigh()
	return true
}

// bookAs books a read buffer of the given size and lists beside the reply
// buffer as it is.
func (t *buffers) bookAs(size, lists int, force bool) bool {
	if own := size + cap(t.s.w.Buf) + lists; own != t.own {
		t.mu.Lock()
		ok := t.account(own, t.queueHeld, t.batchHeld, force)
		t.mu.Unlock()
		if !ok {
			return false
		}
	}
	t.lists, t.s.bookedCap = lists, cap(t.s.w.Buf)
	return true
}

func (t *buffers) book(force bool) bool { return t.bookAs(len(t.in), t.lists, force) }

// bookAfterPass books and publishes the size of the buffers at the end of a pass.
func (t *buffers) bookAfterPass() {
	lists := t.lists
	if t.s.peakArgs > keepArgs {
		lists = max(lists, int(t.s.peakArgs)*argCost)
	}
	t.s.peakArgs = 0
	if t.bookAs(len(t.in), lists, false) {
		return
	}
	t.lists = lists
	t.trim()
	t.book(true)
}

// trim gives back the parser's lists, unless they are in use.
func (t *buffers) trim() {
	if t.filled == 0 && t.s.parser.Need() > 0 {
		t.s.parser.Trim()
		t.lists = 0
	}
}

// reserve books a read buffer of the given size before it is made, and lists
// for the command in it. If the budget is used up, the empty reply buffer goes
// first.
func (t *buffers) reserve(size, lists int) bool {
	more := size + lists - len(t.in) - t.lists
	if more > 0 && size+lists > keepSize && t.srv.budget.fits(more) && !t.s.askRoom(more) {
		return false
	}
	if t.bookAs(size, lists, false) {
		return true
	}
	if cap(t.s.w.Buf) == 0 || len(t.s.w.Buf) > 0 {
		return false
	}
	t.s.w.Buf = nil
	return t.bookAs(size, lists, false)
}

// announced returns the number of arguments in the header of the command in b, but no more than fit
// into size bytes.
func announced(b []byte, size int) int {
	const header, shortest = 24, 6 // "*<20 digits>\r\n", "$0\r\n\r\n"
	if b[0] != '*' {
		return 0
	}
	end := bytes.IndexByte(b[:min(len(b), header)], '\r')
	if end < 0 {
		return 0
	}
	n, _ := resp.ParseInt(b[1:end])
	return int(min(n, int64(size/shortest)))
}

// drop discards the unfinished command, for which the budget has no room. The rest of it is skipped
// as it arrives, and then answered with an error. If it cannot be skipped, drop appends the error
// and returns false: the session must end.
func (t *buffers) drop() bool {
	n, ok := t.s.skipCommand(t.in[:t.filled])
	if !ok {
		return false
	}
	t.lists = 0
	t.filled = copy(t.in, t.in[n:t.filled])
	t.shrink(readSize)
	return true
}

// skipCommand makes the parser skip the unfinished command of which in is the
// beginning, and returns how many bytes it took.
func (s *Session) skipCommand(in []byte) (n int, ok bool) {
	text := s.srv.budget.refuse(fmt.Sprintf("a command of more than %d bytes was dropped: send it later or in parts", len(in)))
	s.srv.log.Debug("command dropped: session buffers are full", "session", s.id, "remote", addrText(s.remote), "bytes", len(in))
	if s.trusted() && s.busy == nil && !s.Translated() {
		// A new parser finds the command above this limit, and keeps nothing.
		limits := *s.limits.Load()
		limits.MaxQuery = skipAt
		s.parser = resp.Parser{}
		if _, n, err := s.parser.Next(in, &limits); err == nil && n > 0 {
			s.busy = &text
			return n, true
		}
	}
	s.mark = len(s.w.Buf)
	s.w.Error(text)
	s.queueBehind()
	return 0, false
}

// replyGrew books the growth of the reply buffer by the current command. If the
// budget is used up, a reply above the allowance becomes an error, although its
// command was executed, and the pass ends, so that the buffer is sent and given
// back.
func (s *Session) replyGrew() {
	if b := s.w.Buf; cap(b) > largeSize && len(b) < cap(b)/4 {
		// A long reply was given up. Each session of a loop's pass would hold such a buffer until the flush.
		s.w.Buf = bytes.Clone(b)
	}
	if s.transport.book(false) {
		if cap(s.w.Buf) > largeSize {
			s.srv.MakeRoom(0) // the reply is there already, but the next one must not come on top
		}
		return
	}
	if b, n := &s.srv.budget, len(s.w.Buf); n > largeSize && b.held.Load()+int64(n-s.bookedCap) <= b.limit {
		// Only the unused end of the buffer is too much.
		s.w.Buf = bytes.Clone(s.w.Buf)
		if s.transport.book(false) {
			return
		}
	}
	if size := len(s.w.Buf) - s.mark; size > allowance {
		text := s.srv.budget.refuse(fmt.Sprintf("a reply of %d bytes was dropped: retry later or ask for less", size))
		was := s.w.Buf[:s.mark]
		s.w.Buf = append(make([]byte, 0, len(was)+len(text)+len("-\r\n")), was...)
		s.w.Error(text)
	}
	s.overBudget = true
	s.transport.book(true)
}

// maxWaiting is how many bytes of replies may be queued before the session stops executing.
func (t *buffers) maxWaiting() int {
	limit := t.srv.o.OutputLimit / 2
	if t.s.relayed {
		return t.s.deferred.maxUnread(&t.srv.budget, limit)
	}
	if b := &t.srv.budget; !t.s.peer && (b.scarce() || t.s.amplifies && b.held.Load() > b.headroom.Load()) {
		return min(limit, allowance)
	}
	return limit
}

// discard releases the buffers of a session that has ended.
func (t *buffers) discard() {
	t.s.endTracking()
	t.s.endPushes()
	t.s.dropDeferred()
	t.region.release(t.srv, t.in)
	t.in, t.filled, t.lists = nil, 0, 0
	t.srv.largePool.put(t.s.w.Buf)
	t.s.w.Buf, t.s.parser = nil, resp.Parser{}
	t.book(true)
}
