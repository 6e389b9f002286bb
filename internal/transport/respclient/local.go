package respclient

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Local is a node in this process. A Router treats it as any other, but needs no connection to it.
type Local struct {
	Addr string // as the table names it
	// Execute answers a request. After false, that goes over a connection after all.
	Execute func(context.Context, LocalRequest) (v resp.Value, done bool, err error)
	// OnKeys, if set, is called for each request with a slot, whichever node gets it. It must not block.
	OnKeys func()
}

// LocalRequest is what a connection would have carried.
type LocalRequest struct {
	Bytes []byte // one encoded command
	DB    int
	Until time.Time // ends a wait for a slot that is changing its owner

	ReplicaAge time.Duration // how far behind a replica may be that answers; 0 if none may
}

// IsLocal tells whether an address is that of RouterOptions.Local.
func (r *Router) IsLocal(addr string) bool { return r.o.Local != nil && r.o.Local.Addr == addr }

// tellLocal lets the node in this process know that it has a client.
func (r *Router) tellLocal(slot int) {
	if local := r.o.Local; local != nil && local.OnKeys != nil && slot >= 0 {
		local.OnKeys()
	}
}

// attemptLocally is attempt at the node in this process.
func (r *Router) attemptLocally(ctx context.Context, o *op, req []byte) (res Result, done bool) {
	res.Addr = r.o.Local.Addr
	if r.ctx.Err() != nil {
		res.Err = errs.ErrClosed
		return res, true
	}

	until, _ := o.lag.extend(o.until)
	q := LocalRequest{Bytes: req, DB: r.o.Conn.DB, Until: until}
	if o.copy {
		q.ReplicaAge = o.replicaAge
	}
	res.Value, done, res.Err = r.o.Local.Execute(ctx, q)
	if !done {
		return res, false
	}

	if res.Err == context.DeadlineExceeded || res.Err == context.Canceled {
		res.Err = endError(ctx, res.Addr, true)
	}
	o.at = nil
	o.ask = false

	return res, true
}

// followLeader adopts the table of RouterOptions.Leader, if that has changed.
func (r *Router) followLeader() {
	if leader := r.o.Leader; leader != nil && r.followed.Load() != leader.table.Load() {
		r.Follow(leader)
	}
}
