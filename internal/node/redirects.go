package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A MOVED shows that a client's slot table is old. A drained node stays for such clients, and one
// that never catches up is reported to the operator.

const (
	// lingerQuiet is how long after its last MOVED a drained node goes.
	lingerQuiet = 5 * time.Second
	// lingerExpects is how long after a request the client's next one is waited for. A small node
	// drains between two requests, before anybody has had a MOVED.
	lingerExpects = time.Second
	// lingerLimit outlasts a reload of go-redis that meets two silent addresses, at 25 s each.
	lingerLimit = time.Minute
	// lingerBriefly is the limit while an impatient supervisor's SIGKILL would lose something.
	lingerBriefly = 2 * time.Second
	// lingerReserve is what is left of the caller's time for leaving and for closing sessions.
	lingerReserve = 5 * time.Second
	lingerPoll    = 100 * time.Millisecond

	// A connection is stuck if it gets MOVED in stuckSeconds different seconds and for at least
	// stuckFor, although the View stays the same.
	stuckSeconds = 20
	stuckFor     = time.Minute
)

// redirects is what a node remembers of the MOVED replies to its clients.
type redirects struct {
	latest     atomic.Pointer[time.Time] // during the drain, to within lingerPoll
	nextReport atomic.Int64              // no event before this time, in ms
}

// redirectStreak is the MOVED replies to one connection under one View.
type redirectStreak struct {
	view        uint64
	first, last int64 // in ms
	seconds     int
}

// add counts a MOVED, and reports whether the connection is stuck.
func (r *redirectStreak) add(view uint64, now int64) (stuck bool) {
	switch {
	case r.seconds == 0 || r.view != view || now-r.last > stuckFor.Milliseconds():
		*r = redirectStreak{view: view, first: now, last: now, seconds: 1}
	case now-r.last >= time.Second.Milliseconds():
		r.last = now
		r.seconds++
	}

	return r.seconds >= stuckSeconds && now-r.first >= stuckFor.Milliseconds()
}

// noteRedirect records a MOVED to a session, which is nil for an embedded call.
func (n *Node) noteRedirect(s Session, p *published) {
	if s == nil || s.TriesAgain() {
		return // the SDK and the proxy also reload their table when a node fails
	}
	if _, peer := s.Attachment().(*peerSession); peer {
		return
	}

	if n.draining.Load() {
		if at := n.redirects.latest.Load(); at == nil || time.Since(*at) >= lingerPoll {
			n.redirects.latest.Store(new(time.Now()))
		}
	}

	now := n.clock.Millis()
	if !openState(s).redirects.add(p.view.Hash(), now) {
		return
	}

	due := n.redirects.nextReport.Load()
	if now >= due && n.redirects.nextReport.CompareAndSwap(due, now+event.RedirectedEveryMS) {
		n.Record(event.New(event.Redirected, fmt.Sprint(s.RemoteAddr()), cmp.Or(s.Library(), "?")))
	}
}

// linger keeps a node that has handed everything over answering MOVED while clients still come:
// once its address is silent, nothing tells them to reload their slot table. It remains a member
// meanwhile, so that its redirects and its CLUSTER SLOTS follow further changes.
//
// began is when the drain did. lends says that entries wait for the warm file.
func (n *Node) linger(ctx context.Context, began time.Time, lends bool) {
	limit := lingerLimit
	if lends || n.o.LinkSecret != "" { // twins, too, must hear of an orderly end
		limit = lingerBriefly
	}
	limit = min(limit, n.o.DrainLimit()-time.Since(began))
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-lingerReserve)
	}
	if limit <= 0 || !n.clientsStillCome() {
		return
	}

	n.log.Info("the slots are handed over; redirecting clients while they still come", "limit", limit.Round(lingerPoll).String())
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && n.clientsStillCome() {
		await.Sleep(ctx, lingerPoll)
	}
}

// clientsStillCome reports whether a drained node has somebody to redirect, and somewhere to.
func (n *Node) clientsStillCome() bool {
	if n.steps.Hurried() || n.ctx.Err() != nil || n.superseded.Load() || n.control.Frozen() {
		return false
	}

	at := n.redirects.latest.Load()
	redirected := at != nil && time.Since(*at) < lingerQuiet
	if !redirected && (n.front == nil || !n.front.KeysAskedWithin(lingerExpects)) {
		return false
	}

	return slices.ContainsFunc(n.View().Members(), func(m topology.Member) bool {
		return m.State == topology.Active || m.State == topology.Warming
	})
}
