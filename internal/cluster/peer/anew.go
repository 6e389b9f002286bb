package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// TCP doubles its pause after each lost packet. So when a cut ends, connections and dials from before it stay silent
// for seconds, and only new ones show that the network is back.

// redialGap is the time between the dials of DialAnew. The kernel would repeat a lost one only after a second.
const redialGap = timing.Tick

// errGone says that a member's address has answered, and that the member is not there.
var errGone = errors.New("the member is gone")

// DialAnew opens a connection to any process of a node, which need not be in the View. It dials again and again until
// the node's machine answers or ctx ends: a link comes up a moment before its routes do. The caller closes the connection.
func (l *Conns) DialAnew(ctx context.Context, m topology.Member) (*respclient.Conn, error) {
	return l.DialEvery(ctx, m, redialGap)
}

// DialEvery is DialAnew with another time between its dials.
func (l *Conns) DialEvery(ctx context.Context, m topology.Member, gap time.Duration) (*respclient.Conn, error) {
	type result struct {
		conn *respclient.Conn
		err  error
	}

	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var accepted atomic.Bool
	results := make(chan result)
	dial := func() {
		conn, err := l.dialMember(membership.OnAccepted(ctx, func() { accepted.Store(true) }), m)

		select {
		case results <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}

	again := time.NewTicker(gap)
	defer again.Stop()

	dials.Go(dial) // each ends with ctx
	for {
		select {
		case r := <-results:
			if r.err == nil || errors.Is(r.err, errGone) {
				return r.conn, r.err
			}
			accepted.Store(false)
		case <-again.C:
			if !accepted.Load() { // else the member is slow, and more handshakes would make it slower
				dials.Go(dial)
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (l *Conns) dialMember(ctx context.Context, m topology.Member) (*respclient.Conn, error) {
	conn, err := l.dial(ctx, m.Addr())
	switch {
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, errs.ErrMismatch), errors.Is(err, errs.ErrAuth):
		return nil, fmt.Errorf("%w: %w", errGone, err)
	case err != nil:
		return nil, err
	case conn.PeerID() != m.ID:
		conn.Close()
		return nil, fmt.Errorf("%w: %s is node %s", errGone, m.Addr(), conn.PeerID())
	}

	return conn, nil
}

// handoverLanes are those on which clients wait when a node takes its slots back.
var handoverLanes = []Lane{Control, Keys, Batches, Forwards}

// ReconnectTo is Reconnect on the other side of the cut, for a member that has returned.
func (l *Conns) ReconnectTo(addr string) {
	for _, lane := range handoverLanes {
		l.lanes[lane].Forget(addr)
	}
}

// Reconnect follows a cut of this node: the next calls by which it takes slots back go directly, on new connections.
// Calls that are under way still get their replies.
func (l *Conns) Reconnect() {
	// A starved node hears nobody without any cut, and handshakes would starve it more. Slow answers do not show that:
	// those that have waited through a cut are slow too.
	if l.o.Lag.Within(timing.Spell) >= timing.Stall {
		return
	}

	for _, lane := range handoverLanes {
		for _, addr := range l.lanes[lane].Addrs() {
			l.lanes[lane].Forget(addr)
		}
	}

	l.detours.mu.Lock()
	defer l.detours.mu.Unlock()

	clear(l.detours.turn)
}
