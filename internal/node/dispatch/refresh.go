package dispatch

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// refreshHints make clients reload their slot table after an owner has died. Some, such as
// go-redis, reload it only on MOVED or once a minute, and a dead node sends no MOVED. So every
// session that is older than the death gets one MOVED to this same node, and the client repeats the
// command here. Hints to one host are spaced out, because the repetition may arrive on another
// session and clients follow only a few redirects.
type refreshHints struct {
	unsharded bool // never changes

	round atomic.Uint64 // deaths so far
	last  atomic.Uint64 // ID of the newest session at the last death

	mu    sync.Mutex
	hosts map[netip.Addr]int64 // each host's last hint in this round, in ms
}

// hintInterval is the minimum time between two hints to one host, in ms.
const hintInterval = 50

// begin starts a round for the sessions up to an ID.
func (g *refreshHints) begin(last uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hosts = map[netip.Addr]int64{}
	g.last.Store(last)
	g.round.Add(1)
}

// OwnerDied makes the sessions up to an ID reload their slot tables.
func (d *Dispatcher) OwnerDied(lastSession uint64) { d.refreshHints.begin(lastSession) }

// due reports whether the host may get a hint now, and records it if so.
func (g *refreshHints) due(from net.Addr, now int64) bool {
	var host netip.Addr
	if a, ok := from.(*net.TCPAddr); ok {
		host = a.AddrPort().Addr()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if at, ok := g.hosts[host]; ok && now-at < hintInterval {
		return false
	}
	g.hosts[host] = now
	return true
}

// owes reports whether a session has yet to get the hint of the latest round. Rounds never end, since a session may
// be idle for hours. So whatever makes way for a hint must ask this, or one death would slow the node for good.
func (g *refreshHints) owes(s Session) bool { return g.round.Load() != 0 && g.owesSession(s) }

func (g *refreshHints) owesSession(s Session) bool {
	if s == nil || (s.ID() > g.last.Load() && !g.asksFormerReplica(s)) {
		return false
	}
	if st := stateOf(s); st != nil && (st.hinted >= g.round.Load() || st.watch.Keys() > 0) {
		return false // a client that changes its connection would lose its watches
	}
	if !IsClient(s) {
		return false // a peer hears of Views by gossip
	}

	// StackExchange.Redis would reconnect, and fail its commands in flight.
	return !strings.HasPrefix(s.Library(), "SE.Redis")
}

// asksFormerReplica tells whether an SDK has come here for a copy, and so may not know that this node is the primary now. Those
// up to release 0.2.0 ask only owners and seeds for a table, which in an unsharded cluster can all be the one dead node.
func (g *refreshHints) asksFormerReplica(s Session) bool {
	return g.unsharded && s.TriesAgain() && s.ReadOnly()
}

// withholdsHint applies the setting refresh-hints to the sender of a request.
//
// Before version 7.2, redis-py takes the node that sends a MOVED for a replica from then on, and leaves it out of SCAN
// and FLUSHALL; so does its fork valkey-py. Up to version 4 it has no name and no greeting, and neither has go-redis
// up to 8. But go-redis writes its commands in small letters, and redis-py in capitals.
func (d *Dispatcher) withholdsHint(r *request) bool {
	library := r.session.Library()

	switch {
	case d.settings.RefreshHints == setting.HintsOff:
		return true
	case r.session.TriesAgain(): // the SDK or the proxy
		return false
	case library == "":
		return unicode.IsUpper(rune(r.args[0][0]))
	case strings.Contains(library, "valkey-py"):
		return true
	}

	return strings.Contains(library, "redis-py") && !redisPyTakesHints(r.session.LibraryVersion())
}

// redisPyTakesHints tells whether a lib-ver of redis-py is 7.2 or later.
func redisPyTakesHints(version string) bool {
	// What any version reports that cannot find its package's metadata, as in a bundled program.
	const unknown = "99.99.99"

	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil || version == unknown {
		return false
	}

	return major > 7 || (major == 7 && minor >= 2)
}

// hintRefresh answers a request for one of this node's slots with MOVED, for a session that is owed a hint.
func (d *Dispatcher) hintRefresh(r *request) bool {
	s, slot, round := r.session, r.slot, d.refreshHints.round.Load()
	if d.withholdsHint(r) {
		openState(s).hinted = round
		return false
	}

	p := d.cluster.Routes()
	owner := p.View.Owner(slot)
	if owner < 0 || !p.IsSelf(owner) || !d.eng.Serving(slot) {
		return false // it gets its MOVED from elsewhere, or waits
	}
	if !d.refreshHints.due(s.RemoteAddr(), d.clock.Millis()) {
		return false
	}
	openState(s).hinted = round
	r.w.Error(p.movedError(d.clientSlot(s, slot, r.cmd, r.args)))
	return true
}
