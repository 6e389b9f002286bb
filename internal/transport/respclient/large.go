package respclient

import (
	"context"
	"errors"
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Replies come back in order, so a small one waits for the large ones before it. If those fill the link, every call of the
// connection times out, and their callers ask again while the old replies still travel. So reads that are known to be large take
// a second connection, on which only so many bytes may be outstanding, whether somebody still waits for them or not.

const (
	// LargeReply is the size above which a reply is large.
	LargeReply = 256 << 10
	// maxOwed is from how many outstanding bytes a connection takes no further large read. It keeps a link of 10 Gbit/s busy.
	maxOwed = 4 << 20
	// largeCells is how many reads are remembered at most.
	largeCells = 1 << 12
)

var errLargeBacklog = errors.New("large replies are asked for faster than they arrive, so this read was not sent")

// LargeReplies remembers the reads whose last reply was large, by a hash. One may displace another, which then counts as a first
// read again. Any goroutine may use it.
type LargeReplies struct {
	cells atomic.Pointer[[largeCells]atomic.Uint64] // the upper half of the hash, and the size; nil until a reply was large
}

// Any tells whether a reply has ever been large.
func (t *LargeReplies) Any() bool { return t.cells.Load() != nil }

// Expected returns the size of a read's last reply if that was large, or else 0.
func (t *LargeReplies) Expected(read uint64) int {
	cells := t.cells.Load()
	if cells == nil {
		return 0
	}

	cell := cells[read%largeCells].Load()
	if cell>>32 != read>>32 {
		return 0
	}

	return int(uint32(cell))
}

// Note takes the size of a reply.
func (t *LargeReplies) Note(read uint64, size int) {
	switch {
	case size > LargeReply:
		if !t.Any() {
			t.cells.CompareAndSwap(nil, new([largeCells]atomic.Uint64))
		}
		t.cells.Load()[read%largeCells].Store(read>>32<<32 | uint64(min(size, resp.MaxProtoBulk)))
	case t.Expected(read) > 0:
		t.cells.Load()[read%largeCells].Store(0)
	}
}

// ForLarge returns the Pipeline that takes the large reads of this one. There is no order between the two.
func (p *Pipeline) ForLarge() *Pipeline {
	if p.large == nil {
		p.large = p.m.NewPipeline(p.o)
		p.large.large = p.large
		if p.closed {
			p.large.Close()
		}
	}

	return p.large
}

// IsForLarge tells whether ForLarge has returned this Pipeline.
func (p *Pipeline) IsForLarge() bool { return p.large == p }

// backlog is what a wire knows of its large replies.
type backlog struct {
	owed int              // bytes
	took [2]time.Duration // the last two calls, from their writing to their reply
}

func (b *backlog) isFull() bool { return b.owed >= maxOwed }

// isHopeless tells whether a call that has to wait would not get its reply in time. If it were sent all the same, so would be
// the next, and the link would carry nothing but replies that are dropped.
func (b *backlog) isHopeless(c *Call, now time.Duration) bool {
	return now+min(b.took[0], b.took[1]) > c.Deadline
}

// arrived follows the reply to a large read; c is nil if nobody waits for it.
func (w *wire) arrived(c *Call, expected int) {
	b := &w.backlog
	w.p.m.recheck = w.p.m.recheck || b.isFull()
	b.owed -= expected

	if c != nil {
		b.took = [2]time.Duration{b.took[1], w.p.m.now - c.Written}
	}
}

// requestSeed is that of the hashes by which a Router knows its reads.
var requestSeed = maphash.MakeSeed()

// expect looks up the request of a call.
func (r *Router) expect(o *op) {
	if o.read {
		o.hash = maphash.Bytes(requestSeed, o.request)
		o.expected = r.large.Expected(o.hash)
	}
}

// laneFor returns the endpoint of a Router's call: e, or for a large read its second one. Its first dial is not waited for, since
// the call would have been in time without it.
func (e *endpoint) laneFor(expected int, hasReplica bool) *endpoint {
	if expected == 0 {
		return e
	}

	e.mu.Lock()
	if e.large == nil {
		e.large = &endpoint{pool: e.pool, addr: e.addr, retired: e.retired, isLane: true}
	}
	lane := e.large
	e.mu.Unlock()

	// Once it has worked, a lane that breaks under its backlog is dialled again by the reads, or they would flood the first connection.
	if lane.connected() {
		lane.hasWorked.Store(true)
	} else if !lane.hasWorked.Load() || lane.wasDown(time.Now()) {
		_, _ = lane.dial() // a later read tries again
		return e
	}
	if hasReplica && lane.isSilent(time.Now()) { // it would wait for room there, and never get to the replica
		return e
	}

	return lane
}

// owe waits until a lane takes large reads again, and adds their bytes. It returns false if their time is over first.
func (e *endpoint) owe(ctx context.Context, bytes int, until time.Time) bool {
	for e.isLane {
		paid := e.paid.Changed()
		if e.tryToOwe(bytes) {
			break
		}

		wait, cancel := context.WithDeadline(ctx, until)
		select {
		case <-paid:
		case <-wait.Done():
		}
		over := wait.Err() != nil
		cancel()
		if over {
			return false
		}
	}

	return true
}

func (e *endpoint) tryToOwe(bytes int) bool {
	e.mu.Lock()
	defer e.mu.Unlock()

	fits := e.owed < maxOwed
	if fits {
		e.owed += bytes
	}

	return fits
}

// weighing is what a Router's read does with the size of its reply, also after its caller has left.
type weighing struct {
	table *LargeReplies // nil: nothing
	read  uint64
	lane  *endpoint // to which it owes bytes, or nil
	bytes int
}

// weigh prepares a call that goes to an endpoint, after owe.
func (r *Router) weigh(cl *call, o *op, via *endpoint) {
	if !o.read {
		return
	}

	cl.weighing = weighing{table: &r.large, read: o.hash}
	if via.isLane {
		cl.weighing.lane = via
		cl.weighing.bytes = o.expected
	}
}

// note takes the reply. A refusal or a redirect says nothing about the value.
func (w *weighing) note(v *resp.Value) {
	if w.table != nil && v.Kind != resp.Error {
		w.table.Note(w.read, payloadOf(v))
	}
}

// end follows the reply, a failure, or the decision not to send the call.
func (w *weighing) end() {
	if lane := w.lane; lane != nil {
		lane.mu.Lock()
		lane.owed -= w.bytes
		lane.mu.Unlock()
		lane.paid.Notify()
	}

	*w = weighing{}
}

func payloadOf(v *resp.Value) int {
	size := len(v.Str)
	for i := range v.Elems {
		size += payloadOf(&v.Elems[i])
	}

	return size
}
