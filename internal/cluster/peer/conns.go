// Package peer owns how a node reaches the other members: its connections to them, the secrets that
// they prove to each other, the reports of answers and failures that membership gets from those
// connections, membership's probes, and the questions that services ask all members (Topic).
//
// It never decides who is alive. Conns is safe for concurrent use.
package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/acl"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Lane names one of the connections to each member. They are separate so that an urgent message
// never waits behind a large one.
type Lane int

// The lanes.
const (
	Control      Lane = iota // the barrier
	Messages                 // pub/sub, and operators' questions
	Copies                   // replication
	Keys                     // imported keys that requests wait for
	Batches                  // the background import
	Probes                   // the question whom a member cannot reach, which takes long if there is somebody
	passedCopies             // those of other members that this node relays: see respclient.Peers.Post
	Forwards                 // clients' requests for a slot that is about to change hands
	Lanes                    // their number
)

// strayConns is how many connections of a lane may lead to nodes that have left or are about to join.
const strayConns = 16

// Observer is the part of membership that hears how calls went.
type Observer interface {
	Heard(id topology.NodeID)
	Failed(id topology.NodeID)
	Check(id topology.NodeID)
}

// Options configure Links.
type Options struct {
	Conn      respclient.Options
	Params    topology.Params // which all members must share
	Self      func() topology.Member
	View      func() *topology.View
	Observer  func() Observer // returns nil until membership runs
	OnContact func()          // any member has answered a call
	OnProbe   func()          // or a probe
	Stranded  func() bool     // this node has just started, and reached none of its cluster
	Lag       *timing.Peak    // of this node
	Speeds    *timing.Peers   // of the others; every answer and timeout is noted there
	Logger    *slog.Logger

	PlainDialer respclient.Dialer // Conn.Dialer without TLS; nil: that has none

	Guard   func() acl.Guard // of this node; nil: seeds are not asked about theirs
	Resumes bool             // it is a member that has restarted in place

	Seeds func(context.Context) ([]string, error) // of this node; nil: each seed is judged alone

	Secrets  *Secrets                 // those of Link.Peer
	Members  func() []membership.Peer // all that membership lists
	Exchange func(gossip string)      // swaps the state of gossip with a member
}

// Conns are a node's connections to the other members. Each is dialled at its first use.
type Conns struct {
	o     Options
	ctx   context.Context
	lanes [Lanes]*respclient.Peers
	// relays carry calls to one member through another. Such a call may wait, and must not hold
	// up those to the member in the middle.
	relays  [Lanes]*respclient.Peers
	detours detours
	knocks  knocks

	standing standingConns // of probes
	openings openings      // likewise

	congestedAt atomic.Pointer[time.Time] // when Congested last had a cause
	adopted     atomic.Pointer[time.Time] // when this node last took a seed's secret over
	timedOut    atomic.Pointer[unreached] // the last result of Unreached that had to wait
}

// Open makes the connections of a node that ends with ctx.
func Open(ctx context.Context, o Options) (l *Conns, err error) {
	l = &Conns{o: o, ctx: ctx, detours: detours{turn: map[topology.NodeID]int{}}}
	l.knocks = knocks{lag: o.Lag, dial: o.PlainDialer, latest: map[string]knock{}}
	if o.PlainDialer == nil {
		l.knocks.dial = o.Conn.Dialer
	}

	for i := 0; i < len(l.lanes) && err == nil; i++ {
		l.lanes[i], err = respclient.NewPeers(l.patient())
		if err == nil {
			l.relays[i], err = respclient.NewPeers(l.patient())
		}
	}
	return l, err
}

// Close closes every connection.
func (l *Conns) Close() (err error) {
	for _, lane := range slices.Concat(l.lanes[:], l.relays[:]) {
		if lane != nil {
			err = errors.Join(err, lane.Close())
		}
	}
	l.detours.close()
	l.knocks.close()
	l.standing.close()
	return err
}

// Lane returns the connections of a lane, for calls that membership need not hear of.
func (l *Conns) Lane(lane Lane) *respclient.Peers { return l.lanes[lane] }

// Call sends a command to a member of the current View.
func (l *Conns) Call(ctx context.Context, lane Lane, to topology.NodeID, command []byte) (resp.Value, error) {
	return l.CallInto(ctx, lane, to, command, nil)
}

// CallInto is Call with a space for the reply, as in respclient.Peers.DoInto.
func (l *Conns) CallInto(ctx context.Context, lane Lane, to topology.NodeID, command []byte, space *resp.Space) (resp.Value, error) {
	view := l.o.View()
	i, ok := view.Index(to)
	if !ok {
		return resp.Value{}, fmt.Errorf("%w: %s is not a member", errs.ErrUnavailable, to)
	}
	return l.callAt(ctx, lane, to, view.Member(i).Addr(), command, space)
}

// CallAt sends a command to a member at an address, and tells membership how that went. While
// the member does not answer directly, the command goes through another; see relay.go.
func (l *Conns) CallAt(ctx context.Context, lane Lane, to topology.NodeID, addr string, command []byte) (v resp.Value, err error) {
	return l.callAt(ctx, lane, to, addr, command, nil)
}

func (l *Conns) callAt(ctx context.Context, lane Lane, to topology.NodeID, addr string, command []byte, space *resp.Space) (resp.Value, error) {
	if middle := l.middleFor(to); middle != "" {
		return l.callThrough(ctx, lane, middle, to, addr, command)
	}

	return l.callDirectly(ctx, lane, to, addr, command, space)
}

func (l *Conns) callDirectly(ctx context.Context, lane Lane, to topology.NodeID, addr string, command []byte, space *resp.Space) (resp.Value, error) {
	began := time.Now()
	v, err := l.lanes[lane].DoInto(ctx, addr, command, space)
	if err == nil {
		shows := timing.Reach
		if lane != Probes { // its answers take long during a cut
			shows |= timing.Load
		}
		l.o.Speeds.Note(to, time.Since(began), shows)
		l.knocks.forget(addr)
	} else if errors.Is(err, errs.ErrTimeout) && l.onlySlow(to, addr, began) {
		return v, err
	}

	// A refusal of copies may come from another process at the member's address. Streams ask again and again, so
	// it would keep a crashed member alive for good.
	refused := (err == nil) && (lane == Copies) && (v.Kind == resp.Error)
	if !refused && (err == nil || lane != Keys) { // a key is waited for only briefly: that proves nothing
		l.Report(ctx, to, err)
	}
	if silent(ctx, err) {
		l.divert(to, addr)
	}

	return v, err
}

// Post is respclient.Peers.Post. It does nothing while calls to the member go through another.
func (l *Conns) Post(lane Lane, to topology.NodeID, addr string, command []byte) bool {
	return l.middleFor(to) == "" && l.lanes[lane].Post(addr, command)
}

// Report tells membership the result of a call. The member is not to blame for one that was
// cancelled or never sent.
func (l *Conns) Report(ctx context.Context, id topology.NodeID, err error) {
	switch m := l.o.Observer(); {
	case m == nil:
	case err == nil:
		m.Heard(id)
		l.o.OnContact()
	case errors.Is(ctx.Err(), context.Canceled), errors.Is(err, context.Canceled), l.ctx.Err() != nil:
	case errors.Is(err, errs.ErrShed), errors.Is(err, errs.ErrClosed):
	default:
		if respclient.Refused(err) || errors.Is(err, errs.ErrAuth) {
			l.standing.drop(id) // its answers would hide that the port takes no new connections
		}
		m.Failed(id)
		if respclient.Broke(err) || respclient.Refused(err) {
			m.Check(id) // its process may have ended
		}
	}
}

// Prune closes the connections to former members once they are many: nodes come and go at ever new
// addresses, and a lane has limited room.
func (l *Conns) Prune() {
	l.o.Speeds.Prune()
	v := l.o.View()
	l.standing.prune(v)
	for _, lane := range slices.Concat(l.lanes[:], l.relays[:]) {
		if lane.Len() <= v.Len()+strayConns {
			continue
		}
		members := make(map[string]bool, v.Len())
		for i := range v.Len() {
			members[v.Member(i).Addr()] = true
		}
		for _, addr := range lane.Addrs() {
			if !members[addr] {
				lane.Forget(addr)
			}
		}
	}
}
