package peer

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// A member that does not answer is cut off or slow. A cut calls for a new connection or a relay, but those
// make a slow cluster slower. This file tells the two apart by how other answers arrive.
//
// When dozens of nodes are short of CPU, timeouts feed themselves: each one throws a handshake away, and brings a new
// connection, a probe and a relay. So a node that gets slow answers from many members waits longer for all of them,
// as long as their machines are there (knock.go).

const (
	// congestedMembers is how many slow members make a cluster congested.
	congestedMembers = 4
	// startingCrowd is how many must start together for the same. A cluster that is no larger is never congested.
	startingCrowd = 8
)

// patient returns the options of a connection that outlasts a slow answer.
func (l *Conns) patient() respclient.Options {
	o := l.o.Conn
	o.DialTimeout = timing.Call
	o.StallAfter = timing.Call
	o.Congested = l.callsAreSlow

	return o
}

// Congested tells whether many members answer slowly, or are about to because a crowd is starting.
func (l *Conns) Congested() bool {
	v := l.o.View()
	if v.Len() <= startingCrowd {
		return false
	}

	starting := 0
	for i := range v.Len() {
		if v.Member(i).State == topology.Joining {
			starting++
		}
	}
	if slow, _ := l.o.Speeds.Slowness(); slow >= congestedMembers || starting >= startingCrowd {
		l.congestedAt.Store(new(time.Now()))
	}

	// It outlasts its cause: the last member to recover is the one that all the others are waiting for.
	at := l.congestedAt.Load()

	return at != nil && time.Since(*at) < timing.Patience
}

// MayBeCongested tells whether congestion can explain the silence of the member at an address. It does not block.
func (l *Conns) MayBeCongested(addr string) bool {
	return l.Congested() && l.knocks.accepted(l.ctx, addr)
}

// callsAreSlow tells whether a call may take seconds, also in a small cluster. Calls then wait longer, but probes do not.
func (l *Conns) callsAreSlow() bool {
	_, starved := l.o.Speeds.Slowness()

	return starved || l.Congested()
}

// onlySlow tells whether slowness explains the timeout of a call that began at a time.
func (l *Conns) onlySlow(to topology.NodeID, addr string, began time.Time) bool {
	// The limit allows for a patient handshake and one call.
	if l.callsAreSlow() && l.knocks.accepted(l.ctx, addr) && l.o.Speeds.Overdue(to, began) < timing.Patience+timing.Call {
		return true
	}

	// Other answers excuse only so much, since a firewall may pass old connections and drop new ones.
	waited := time.Since(began)
	timeout := l.o.Speeds.Timeout()

	return waited < timing.Call && (l.o.Speeds.HeardSince(to, began) || (timeout > timing.Answer && waited < timeout))
}

// Insist is CallAt for a command that may arrive twice, and has a distant deadline. If the member is silent
// altogether, the command is also sent through another. The first answer counts, however late it is.
func (l *Conns) Insist(ctx context.Context, lane Lane, to topology.NodeID, addr string, command []byte) (resp.Value, error) {
	if middle := l.middleFor(to); middle != "" {
		return l.callThrough(ctx, lane, middle, to, addr, command)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	began := time.Now()
	relayed := make(chan resp.Value, 1)
	overdue := time.AfterFunc(l.o.Speeds.Timeout(), func() { // ends with ctx
		defer close(relayed)
		if v, ok := l.goAround(ctx, lane, to, addr, command, began); ok {
			relayed <- v
			cancel()
		}
	})

	v, err := l.callDirectly(ctx, lane, to, addr, command, nil)
	if overdue.Stop() {
		return v, err
	}

	cancel()
	if other, ok := <-relayed; ok && err != nil {
		return other, nil
	}

	return v, err
}

// goAround relays an overdue command whenever its member is silent, until that succeeds or ctx ends.
func (l *Conns) goAround(ctx context.Context, lane Lane, to topology.NodeID, addr string, command []byte, since time.Time) (resp.Value, bool) {
	for ctx.Err() == nil {
		now := time.Now()
		if l.o.Speeds.HeardSince(to, since) {
			since = now
		} else if !l.onlySlow(to, addr, since) && l.middleFor(to) == "" {
			l.Report(ctx, to, errs.ErrTimeout)
			l.divert(to, addr)
		}

		if middle := l.middleFor(to); middle != "" {
			if v, err := l.callThrough(ctx, lane, middle, to, addr, command); err == nil {
				return v, true
			}
		}
		await.Sleep(ctx, timing.Answer-time.Since(now))
	}

	return resp.Value{}, false
}
