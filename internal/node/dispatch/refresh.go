package dispatch

import (
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

// refreshHints make clients reload their slot table after an owner has died. go-redis reloads it
// only on MOVED or once a minute, and a dead node sends no MOVED. So a session that is older than
// the death gets one MOVED to this same node, and the client repeats the command here.
//
// A client repeats only the refused command. If a later one has run meanwhile, the two have changed
// places: INCR and EXPIRE would leave a counter without a TTL. So a hint goes only to a read that
// has arrived alone, from a client that sends nothing behind it before the answer.
//
// Hints to one host are spaced out, because the repetition may arrive on another session and
// clients follow only a few redirects.
type refreshHints struct {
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
func (d *Dispatcher) OwnerDied(lastSession uint64) {
	if d.settings.RefreshHints != setting.HintsOff {
		d.refreshHints.begin(lastSession)
	}
}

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

// owes reports whether a command should carry the hint of the latest round. Rounds never end, since a session may
// be idle for hours. So whatever makes way for a hint must ask this, or one death would slow the node for good.
func (g *refreshHints) owes(s Session, cmd *command.Command) bool {
	return (g.round.Load() != 0) && g.owesSession(s, cmd)
}

func (g *refreshHints) owesSession(s Session, cmd *command.Command) bool {
	if (s == nil) || (s.ID() > g.last.Load()) || !s.ArrivedAlone() {
		return false
	}
	if !cmd.Flags.Has(command.ReadOnly) || cmd.ID.Is(command.Script) {
		return false
	}
	if st := stateOf(s); st != nil && (st.hinted >= g.round.Load() || st.watch.Keys() > 0) {
		return false // a client that changes its connection would lose its watches
	}

	return IsClient(s) && takesHints(s)
}

// takesHints tells whether a hint helps a client, and cannot reorder its commands. go-redis lends a connection to one
// caller at a time. A proxy has asked that the commands behind a refused one be refused too.
//
// Most other clients share a connection among callers, so a later command may be on the wire already. They reload
// their table when a connection breaks. Some are even harmed: redis-py before 7.2 takes the sender for a replica.
func takesHints(s Session) bool {
	return strings.HasPrefix(s.Library(), "go-redis") || IsProxy(s)
}

// hintRefresh answers a request for one of this node's slots with MOVED, for a session that is owed a hint.
func (d *Dispatcher) hintRefresh(r *request) bool {
	s, slot, round := r.session, r.slot, d.refreshHints.round.Load()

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
