package peer

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// A member that does not answer is cut off or slow. A cut calls for a new connection or a relay, but those
// make a slow cluster slower. This file tells the two apart by how other answers arrive.

const (
	// laneWait is how long a lane waits for a handshake or a reply, even if the caller has left. With much more,
	// TCP's growing pauses would delay the first call after a cut.
	laneWait = 5 * time.Second
	// minPatience and maxPatience bound the silence after which a member counts as cut off.
	minPatience = time.Second
	maxPatience = 4 * time.Second
	// patienceFactor is that silence over the slowest answer of the last slowFor.
	patienceFactor = 4
	slowFor        = 5 * time.Second
)

// patient returns the options of a connection that outlasts a slow answer.
func (l *Conns) patient() respclient.Options {
	o := l.o.Conn
	o.DialTimeout = laneWait
	o.StallAfter = laneWait
	o.Congested = l.callsAreSlow

	return o
}

// answers remembers how direct calls were answered.
type answers struct {
	congestion congestion

	mu        sync.Mutex
	last      map[topology.NodeID]time.Time
	slowest   time.Duration
	slowestAt time.Time
}

// note takes the answer to a call that began at a time.
func (a *answers) note(from topology.NodeID, began time.Time) {
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.last == nil {
		a.last = map[topology.NodeID]time.Time{}
	}
	a.last[from] = now

	if took := now.Sub(began); took > a.slowest || now.Sub(a.slowestAt) > slowFor {
		a.slowest = took
		a.slowestAt = now
	}
}

// prune forgets the answers that are older than any call.
func (a *answers) prune() {
	a.mu.Lock()
	defer a.mu.Unlock()

	maps.DeleteFunc(a.last, func(_ topology.NodeID, at time.Time) bool { return time.Since(at) > time.Minute })
}

func (a *answers) heardSince(from topology.NodeID, since time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	return a.last[from].After(since)
}

func (a *answers) patience() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()

	if time.Since(a.slowestAt) > 2*slowFor { // no answer has taken its place
		return minPatience
	}

	return min(max(patienceFactor*a.slowest, minPatience), maxPatience)
}

// onlySlow is Conns.onlySlow unless calls are slow.
func (a *answers) onlySlow(to topology.NodeID, began time.Time) bool {
	if time.Since(began) >= laneWait { // a firewall may pass old connections, and drop new ones
		return false
	}
	patience := a.patience()

	return a.heardSince(to, began) || (patience > minPatience && time.Since(began) < patience)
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
	overdue := time.AfterFunc(l.answers.patience(), func() { // ends with ctx
		defer close(relayed)
		if v, ok := l.goAround(ctx, lane, to, addr, command, began); ok {
			relayed <- v
			cancel()
		}
	})

	v, err := l.callDirectly(ctx, lane, to, addr, command)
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
		if l.answers.heardSince(to, since) {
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
		await.Sleep(ctx, minPatience-time.Since(now))
	}

	return resp.Value{}, false
}
