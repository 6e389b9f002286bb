package link

import (
	"cmp"
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/resp"
)

// DoAll is Do for several requests, which are sent together and in order.
func (c *Conn) DoAll(ctx context.Context, reqs ...[]byte) ([]resp.Value, error) {
	until, _ := ctx.Deadline()
	calls, size := make([]*call, len(reqs)), 0
	for i, req := range reqs {
		calls[i] = c.calls.get()
		size += len(req)
	}
	if err := c.sendAll(calls, reqs, size, until, time.Now()); err != nil {
		return nil, err
	}
	replies, faults := make([]resp.Value, len(reqs)), make([]error, len(reqs))
	for i, cl := range calls {
		replies[i], faults[i] = c.await(ctx, cl, until)
	}
	return replies, cmp.Or(faults...)
}

// Done is closed when the connection has broken.
func (c *Conn) Done() <-chan struct{} { return c.dead }

// Pending returns how many requests wait for a node's replies.
func (r *Router) Pending(addr string) int {
	e, err := r.pool.endpoint(addr)
	if err != nil {
		return 0
	}
	c := e.conn.Load()
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pend.n
}

// GaveUp is the result for a caller that stopped waiting for a shared request, because ctx
// ended or its time was up.
func GaveUp(ctx context.Context, addr string) Result {
	return Result{Addr: addr, Err: endError(ctx, addr, true)}
}
