package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A MOVED shows that a client's slot table is old. A drained node stays for such clients, and one
// that never catches up is reported to the operator.
//
// Supervisors kill a process that is slow to stop, Docker after 10 s. So the node stays only for clients
// that can be expected to learn. Scripts, and clients that ignore MOVED, would come for ever.

const (
	// lingerQuiet is how long a drained node stays after its last MOVED to a client that may learn.
	lingerQuiet = 5 * time.Second
	// lingerExpects is how long after a request the client's next one is waited for. A small node
	// drains between two requests, before anybody has had a MOVED.
	lingerExpects = time.Second
	// lingerLimit outlasts a reload of go-redis that meets two silent addresses, at 25 s each.
	lingerLimit = time.Minute
	// lingerBriefly is the limit while an impatient supervisor's SIGKILL would lose something.
	// It is also all that clients get which are not expected to learn.
	lingerBriefly = 2 * time.Second
	// lingerReserve is what is left of the caller's time for leaving and for closing sessions.
	lingerReserve = 5 * time.Second
	lingerPoll    = 100 * time.Millisecond

	// lastingAge tells a connection of a client's pool from that of a script or a PHP request.
	lastingAge = time.Second
	// dialledFor is how long clients may go on dialling an address that has left the cluster.
	dialledFor = 3 * time.Minute

	// A connection is stuck if it gets MOVED in stuckSeconds different seconds and for at least
	// stuckFor, although the View stays the same.
	stuckSeconds = 20
	stuckFor     = time.Minute
)

// redirects is what a node remembers of the MOVED replies to its clients.
type redirects struct {
	drainBegan moment

	// The latest during the drain.
	toAnybody moment
	toGone    moment // to a connection that has been closed since
	toLasting moment // to a connection of lastingAge
	firstNews moment // the first under a View, to a connection that is older than the drain

	told sync.Map // by session ID, the hash of the View of its last MOVED in the drain

	nextReport atomic.Int64 // no event before this time, in ms
}

// moment is when something last happened, to within lingerPoll.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) note() {
	if !m.within(lingerPoll) {
		m.at.Store(new(time.Now()))
	}
}

func (m *moment) within(span time.Duration) bool {
	at := m.at.Load()
	return at != nil && time.Since(*at) < span
}

// noteInDrain records a MOVED to a connection of some age.
func (r *redirects) noteInDrain(age time.Duration, first bool) {
	r.toAnybody.note()
	if age >= lastingAge {
		r.toLasting.note()
	}
	if first && r.drainBegan.within(age) {
		r.firstNews.note()
	}
}

// noteClosed follows the end of a session.
func (r *redirects) noteClosed(id uint64) {
	if _, redirected := r.told.LoadAndDelete(id); redirected {
		r.toGone.note()
	}
}

// departures are the addresses that have left the View and are not back, with the time of that.
// A value is immutable.
type departures map[string]time.Time

// after returns the departures that clients may still dial after a change of the View.
func (d departures) after(old, next *topology.View, now time.Time) departures {
	gone := departures{}
	for addr, at := range d {
		if now.Sub(at) < dialledFor {
			gone[addr] = at
		}
	}

	for _, m := range old.Members() {
		gone[m.Addr()] = now
	}
	for _, m := range next.Members() {
		delete(gone, m.Addr())
	}

	return gone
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

// noteRedirect records a MOVED under the View with some hash. s is nil for an embedded call.
func (n *Node) noteRedirect(s Session, view uint64) {
	if s == nil || s.TriesAgain() {
		return // the SDK and the proxy also reload their table when a node fails
	}
	if !dispatch.IsClient(s) {
		return
	}

	streak := &notesOf(s).redirects
	if n.draining.Load() {
		n.redirects.noteInDrain(s.Age(), streak.view != view)
		n.redirects.told.Store(s.ID(), view)
	}

	now := n.clock.Millis()
	if !streak.add(view, now) {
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
	brief := lends || n.o.LinkSecret != "" // twins, too, must hear of an orderly end
	if brief {
		limit = lingerBriefly
	}
	limit = min(limit, n.o.DrainLimit()-time.Since(began))
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-lingerReserve)
	}
	drained := time.Now()
	if limit <= 0 || !n.clientsStillCome(drained, brief) {
		return
	}

	n.log.Info("the slots are handed over; redirecting clients while they still come", "limit", limit.Round(lingerPoll).String())
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && n.clientsStillCome(drained, brief) {
		await.Sleep(ctx, lingerPoll)
	}
}

// clientsStillCome reports whether a drained node has somebody to redirect, and somewhere to.
func (n *Node) clientsStillCome(drained time.Time, brief bool) bool {
	if n.steps.Hurried() || n.ctx.Err() != nil || n.superseded.Load() || n.control.Frozen() {
		return false
	}

	if brief && n.allClientsKnow() {
		return false
	}

	return n.awaitsClients(time.Since(drained)) && slices.ContainsFunc(n.View().Members(), func(m topology.Member) bool {
		return m.State == topology.Active || m.State == topology.Warming
	})
}

// awaitsClients reports whether clients are worth more than the time that the node has waited for them.
func (n *Node) awaitsClients(waited time.Duration) bool {
	r := &n.redirects

	// Most clients reload their table at the first MOVED. But a reload can hang at an address that has
	// fallen silent, and an operator who sets drain-timeout has said how long a stop may take.
	patient := len(n.pub.Load().departed) > 0 || n.o.DrainTimeout != 0
	if r.firstNews.within(lingerQuiet) || (patient && r.toLasting.within(lingerQuiet)) {
		return true
	}
	if waited >= lingerBriefly {
		return false
	}

	return r.toAnybody.within(lingerQuiet) || (n.front != nil && n.front.KeysAskedWithin(lingerExpects, nobody))
}

func nobody(uint64) bool { return false }

// allClientsKnow reports whether the rest of lingerBriefly would help nobody: every connection that is in use has had
// a MOVED under this View, and has then stayed away. The spare connections of a busy client's pool look like slow
// clients, so those are waited for.
func (n *Node) allClientsKnow() bool {
	r := &n.redirects
	if n.front == nil || r.toAnybody.within(lingerExpects) || r.toGone.within(lingerBriefly) {
		return false
	}

	view := n.View().Hash()
	knows := func(id uint64) bool {
		told, _ := r.told.Load(id)
		return told == view
	}

	return !n.front.KeysAskedWithin(lingerBriefly, knows)
}
