package respclient

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The states of a call. Exactly one side moves it out of pending.
const (
	pending   uint32 = iota
	finished         // by the connection: v and err are the caller's
	abandoned        // by the caller: the connection drops the reply
)

// maxAlarm bounds how long its timer keeps an unused call from being collected.
const maxAlarm = time.Second

// call is one request that waits for its reply. After a caller abandoned it, it
// belongs to the connection; otherwise the caller releases it.
type call struct {
	calls *callPool
	state atomic.Uint32
	wake  chan struct{} // capacity 1: look at state and the clock again; may be spurious

	// The timer keeps running from one use of the call to the next. A later deadline then
	// needs no timer operation, which would often wake another thread.
	timer *time.Timer
	armed atomic.Bool // the timer has yet to fire
	alarm time.Time   // when it does

	solo    bool        // its caller has the time to read the reply itself
	behind  int         // requests ahead of it when it was sent
	skip    int         // replies to drop before the one that counts (ASKING's)
	sent    time.Time   // when it was given to the connection
	breakAt time.Time   // an unanswered call this old breaks the connection
	space   *resp.Space // for v; nil: that is allocated
	v       resp.Value
	err     error

	weighing weighing
}

// callPool recycles calls. Each pool belongs to one Conn, Peers or Router:
// timers and channels stay with their owner.
type callPool struct{ pool sync.Pool }

func (p *callPool) get() *call {
	c, ok := p.pool.Get().(*call)
	if !ok {
		c = &call{calls: p, wake: make(chan struct{}, 1)}
		c.timer = time.AfterFunc(time.Hour, func() {
			c.armed.Store(false)
			c.signal()
		})
		c.timer.Stop()
	}
	c.state.Store(pending)
	return c
}

func (c *call) release() {
	c.solo, c.skip, c.v, c.err = false, 0, resp.Value{}, nil
	c.space = nil
	c.weighing.end()
	c.calls.pool.Put(c)
}

// finish delivers the outcome; v may be borrowed. The connection calls it
// exactly once and does not touch the call afterwards.
func (c *call) finish(v resp.Value, err error) {
	if err == nil {
		c.weighing.note(&v)
	}
	c.weighing.end()
	if c.state.Load() == abandoned {
		c.release()
		return
	}
	c.v, c.err = c.space.Clone(v), err
	if c.state.CompareAndSwap(pending, finished) {
		c.signal() // harmless if the call is in its next use already
		return
	}
	c.release()
}

// wait waits until the reply is there (true), until ctx ends or until the time
// given, if it is not zero. After false the call is still pending: wait again
// or abandon it.
func (c *call) wait(ctx context.Context, until time.Time) bool {
	canceled := ctx.Done()
	for c.state.Load() != finished {
		if !until.IsZero() && !c.wakeBy(until) {
			return false
		}
		if canceled == nil {
			<-c.wake
			continue
		}
		select {
		case <-c.wake:
		case <-canceled:
			return false
		}
	}
	return true
}

// wakeBy arranges a signal at until or earlier. It returns false if that time has passed.
func (c *call) wakeBy(until time.Time) bool {
	if c.armed.Load() && !c.alarm.After(until) {
		return true
	}
	now := time.Now()
	d := min(until.Sub(now), maxAlarm)
	if d <= 0 {
		return false
	}
	c.alarm = now.Add(d)
	c.armed.Store(true)
	c.timer.Reset(d)
	return true
}

func (c *call) signal() {
	select {
	case c.wake <- struct{}{}:
	default: // signaled already
	}
}

// take gives the outcome of a call for which wait returned true, and releases it.
func (c *call) take() (resp.Value, error) {
	v, err := c.v, c.err
	c.release()
	return v, err
}

// abandon leaves the call. It returns false if the outcome arrived meanwhile:
// then the caller takes it.
func (c *call) abandon() bool { return c.state.CompareAndSwap(pending, abandoned) }

// callQueue is a first-in first-out ring of calls. It grows up to what its
// owner allows.
type callQueue struct {
	ring []*call // length is a power of two
	head int
	n    int
}

func (q *callQueue) push(c *call) {
	if q.n == len(q.ring) {
		ring := make([]*call, max(16, 2*len(q.ring)))
		for i := range q.n {
			ring[i] = q.ring[(q.head+i)&(len(q.ring)-1)]
		}
		q.ring, q.head = ring, 0
	}
	q.ring[(q.head+q.n)&(len(q.ring)-1)] = c
	c.behind = q.n
	q.n++
}

func (q *callQueue) front() *call { return q.ring[q.head] }

func (q *callQueue) pop() *call {
	c := q.ring[q.head]
	q.ring[q.head] = nil
	q.head = (q.head + 1) & (len(q.ring) - 1)
	q.n--
	return c
}
