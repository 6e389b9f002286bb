package proxy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The proxy has two time limits. Options.Timeout is for a client's command, which has nowhere else to go and so waits
// through a failover. Proxy.nodeWait is for whatever can do without the node that it asks: a dial that will be repeated,
// one node's part of INFO, a question that any other node can answer. A stated timeout is both.

const (
	// failoverTimeout outlasts the replacement of a silent node. Django and Rails take an error of their session store
	// for a logout, so a late answer is better than none.
	failoverTimeout = 15 * time.Second
	// fastTimeout is for users who have asked for an early error instead.
	fastTimeout = time.Second
	// usualNodeWait outlasts a node's pause of two seconds.
	usualNodeWait = 2500 * time.Millisecond
)

// CommandTimeout returns Timeout, or its default.
func (o *Options) CommandTimeout() time.Duration {
	switch {
	case o.Timeout != 0:
		return o.Timeout
	case o.FailFast == FailAfterTimeouts:
		return fastTimeout
	case o.Old != nil: // the next step of a move counts on the end of all requests by then
		return controlapi.Settle
	}

	return failoverTimeout
}

func (o *Options) nodeWait() time.Duration {
	if o.Timeout != 0 {
		return o.Timeout
	}

	return min(o.CommandTimeout(), usualNodeWait)
}

// extraWait is the part of the timeout that a command loses when its client leaves. That client has usually given
// up, and may have changed the key again on another connection. Its write must not follow at the next owner.
func (p *Proxy) extraWait() time.Duration { return p.o.Timeout - p.nodeWait }

// stallAfter is the silence after which a connection is given up. No command that it carries is within its timeout then.
func (p *Proxy) stallAfter() time.Duration { return max(p.o.Timeout, 2*p.nodeWait, minStall) }

// untilReplaced returns a context for a wait on one node, which after a while also ends if the cluster has replaced that node.
// A machine that loses power closes no connection, so the wait would otherwise use up the time in which the new owner could answer.
// The shared connections have the same rule in respclient/silence.go.
func (u *upstream) untilReplaced(ctx context.Context, addr string, after time.Duration) (_ context.Context, stop func()) {
	before := u.router.Table()
	ctx, cancel := context.WithCancelCause(ctx)

	watch := time.AfterFunc(after, func() { // ends with ctx
		if slices.Contains(before.Members(), addr) && u.awaitRemoval(ctx, addr) {
			cancel(respclient.ErrReplaced)
		}
	})

	return ctx, func() {
		watch.Stop()
		cancel(nil)
	}
}

// awaitRemoval reports whether an address has left the slot table before ctx has ended.
func (u *upstream) awaitRemoval(ctx context.Context, addr string) bool {
	for slices.Contains(u.members(), addr) {
		if !await.Sleep(ctx, suspectEvery) {
			return false
		}

		_ = u.refresh(ctx, freshTable) // the old table stays
	}

	return true
}

// askOne is Peers.Do until the node is replaced.
func (u *upstream) askOne(ctx context.Context, peers *respclient.Peers, addr string, req []byte) resp.Value {
	ctx, stop := u.untilReplaced(ctx, addr, respclient.ReplacedAfter)
	defer stop()

	reply, err := peers.Do(ctx, addr, req)
	if err == nil {
		return reply
	}

	if errors.Is(context.Cause(ctx), respclient.ErrReplaced) {
		peers.Forget(addr)
		err = &respclient.Error{Addr: addr, Sent: true, Err: respclient.ErrReplaced}
	}

	return errorValue(unavailable(err))
}
