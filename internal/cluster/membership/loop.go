package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// The way of an event: a callback of memberlist or a dial puts it into the inbox, run
// feeds it to the detector, do carries out the resulting actions, and publish tells the node.

type eventKind uint8

const (
	evTick        eventKind = iota
	evJoin                  // memberlist: name is alive
	evUpdate                // memberlist: new metadata
	evLeave                 // memberlist: name is dead or has left
	evProbeFailed           // a gossip probe of name got no direct answer
	evAck                   // a gossip probe of name was answered after rtt
	evDial                  // our dial of name, begun at started, ended with result
	evHeard                 // a data reply came from id
	evCheck                 // somebody wants id dialled at once
	evHint                  // id says that its dial of name failed
	evTrouble               // a request to id got no answer
	evDegraded              // this node is degraded, or no longer
	evSelf                  // this node's entry has changed
	evOut                   // the member by has dropped id
	evLate                  // a dial of name that counted as silent was answered after rtt
)

type dialResult uint8

const (
	dialNone dialResult = iota // says nothing about the peer
	dialOK
	dialRefused // proof that it is not there
	dialSilent
)

type event struct {
	kind      eventKind
	name      string
	id, by    topology.NodeID
	member    topology.Member
	result    dialResult
	started   time.Time
	rtt       time.Duration
	congested bool // of evDial: see Options.Congested

	degraded bool // of joins and updates
	empty    bool // the same
}

type actionKind uint8

const (
	actDial    actionKind = iota // dial member, answer with evDial
	actHint                      // tell targets that our dial of name failed
	actRejoin                    // push/pull with member's gossip address
	actSeeds                     // look at the seeds and join those unknown
	actPublish                   // a new snapshot, with a change
	actRefresh                   // a new snapshot, round trips only
	actJoined                    // verdicts, for the log:
	actDead                      // member is out, text says why
	actLeft
	actGuardOn
	actGuardOff
	actSuperseded
	actPaused
	actRefused // too many peers
	actDegraded
	actRecovered
	actPing // probe member by gossip, answer with evAck
)

type action struct {
	kind    actionKind
	name    string
	member  topology.Member
	targets []topology.Member
	text    string
	dead    bool          // of actDial: the peer is, so others may vouch for it
	patient *atomic.Int32 // of actDial: see peer
	reached bool          // of actRejoin: a dial has just found this very process
}

// delegate receives memberlist's callbacks. Most of them run under its locks,
// so each one only decodes and fills the inbox. Callbacks may still come after
// Close (a suspicion timer of memberlist outlives its Shutdown): they fill an
// inbox that nobody drains.
type delegate struct {
	self string // own name
	in   *inbox
	meta atomic.Pointer[[]byte] // own metadata, replaced as a whole

	// Until a first join, in either direction, all gossip that arrives is meant for an earlier process at this address.
	// Taking part in it would make this node a member that nobody has contacted, and so nobody has checked.
	met    atomic.Bool
	hangUp func() // closes the streams that are open
}

// errNotMet refuses gossip before the first join.
var errNotMet = errors.New("this node has not joined anybody yet")

// NodeMeta implements memberlist.Delegate.
func (d *delegate) NodeMeta(int) []byte { return *d.meta.Load() }

// NotifyMsg implements memberlist.Delegate: the only messages are hints.
func (d *delegate) NotifyMsg(b []byte) {
	if from, about, ok := decodeHint(b); ok && about != d.self {
		d.in.put(event{kind: evHint, id: from, name: about})
	}
}

// LocalState implements memberlist.Delegate. It precedes the sending of this node's entry in each exchange, and is the
// only callback that tells a join from a periodic exchange in time. It cannot refuse one but by hanging up.
func (d *delegate) LocalState(join bool) []byte {
	if join {
		d.met.Store(true)
	}
	if !d.met.Load() {
		d.hangUp()
	}

	return nil
}

// GetBroadcasts and MergeRemoteState implement
// memberlist.Delegate: everything to know is in the metadata.
func (d *delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (d *delegate) MergeRemoteState([]byte, bool)   {}
func (d *delegate) AckPayload() []byte              { return nil }
func (d *delegate) NotifyJoin(n *memberlist.Node)   { d.news(evJoin, n) }
func (d *delegate) NotifyUpdate(n *memberlist.Node) { d.news(evUpdate, n) }
func (d *delegate) NotifyLeave(n *memberlist.Node)  { d.news(evLeave, n) }
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	if (n.Name != d.self) && !d.met.Load() {
		return errNotMet
	}

	// Refusing here keeps a node whose entry nobody can read out of gossip.
	_, err := decodeMeta(n.Name, n.Address(), n.Meta)
	return err
}

// NotifyPingComplete implements memberlist.PingDelegate.
func (d *delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	d.in.put(event{kind: evAck, name: n.Name, rtt: rtt})
}

// probeFailed is memberlist's DisableTcpPingsForNode: it is asked exactly when
// a direct probe over UDP has failed, the earliest sign of trouble that
// memberlist shows (it has no callback for suspicion, and the State of the
// nodes that it hands out is not maintained). TCP pings stay enabled.
func (d *delegate) probeFailed(name string) bool {
	d.in.put(event{kind: evProbeFailed, name: name})
	return false
}

func (d *delegate) news(kind eventKind, n *memberlist.Node) {
	if n.Name == d.self {
		return
	}
	m, err := decodeMeta(n.Name, n.Address(), n.Meta)
	if err != nil {
		return // NotifyAlive has refused it, so it was never a member
	}
	d.in.put(event{kind: kind, name: n.Name, member: m.Member, degraded: metaDegraded(n.Meta), empty: m.empty})
}

// run owns the detector: it feeds events with their time and carries out the actions. While it knows
// of no peer it ticks only once a second. It ends at Close.
func (m *Membership) run() {
	m.detector.onTheSecond = m.o.OnTheSecond
	tick := time.NewTicker(timing.Tick)
	defer tick.Stop()
	for alone := false; ; m.publish() {
		ticked := false
		select {
		case <-m.ctx.Done():
			return
		case <-m.in.wake:
		case <-tick.C:
			ticked = true
			for id, flag := range *m.flags.Load() {
				m.takeHeard(id, flag)
			}
		}
		if alone {
			m.detector.rested(m.o.Now())
		}
		m.turn()
		if ticked {
			m.o.Lag.Note(m.o.Now().Sub(m.detector.lastTick) - timing.Tick)
			m.step(event{kind: evTick})
		}
		if m.o.OnTheSecond && (ticked || alone) {
			wait := timing.Beat - time.Duration(m.o.Now().UnixNano())%timing.Beat
			alone = len(m.detector.peers) == 0
			if !alone {
				wait = min(wait, timing.Tick, m.list.toRound())
			}
			tick.Reset(wait)
		}
	}
}

// step feeds one event to the detector.
func (m *Membership) step(ev event) {
	now := m.o.Now()
	actions := m.detector.step(now, ev)
	if m.o.record != nil {
		m.o.record(now, ev, actions)
	}
	m.do(actions)
}

// turn feeds what the inbox holds.
func (m *Membership) turn() {
	evs, dropped := m.in.drain()
	for _, ev := range evs {
		if q := m.detector.peers[ev.name]; q != nil && ev.kind == evDial {
			// Left to the next tick, an earlier reply would undo what the dial has found.
			m.takeHeard(q.member.ID, (*m.flags.Load())[q.member.ID])
		}
		m.step(ev)
	}
	if dropped > 0 {
		m.log.Warn("membership events dropped, the inbox was full", "dropped", dropped, "limit", maxNews)
	}
}

// takeHeard turns a flag that Heard has set into an event.
func (m *Membership) takeHeard(id topology.NodeID, flag *atomic.Bool) {
	if flag != nil && flag.Swap(false) {
		m.step(event{kind: evHeard, id: id})
	}
}

// do carries out actions; nothing here blocks.
func (m *Membership) do(actions []action) {
	for _, a := range actions {
		if a.kind == actSeeds && knownEmpty(m.o.Discovery) {
			continue
		}
		peer := slog.Group("peer", "id", a.member.ID.String()[:8], "addr", a.member.Addr())
		switch a.kind {
		case actDial:
			m.wg.Go(func() { m.dial(a) })
		case actHint:
			m.background(m.hints, func() { m.hint(a.name, a.targets) })
		case actPing:
			m.wg.Go(func() { m.ping(a.name, a.member.Gossip) }) // ends before the next dial does
		case actRejoin:
			m.background(m.rejoins, func() { m.rejoinPeer(a) })
		case actSeeds:
			m.background(m.rejoins, m.rejoinSeeds)
		case actPublish:
			m.snapshotDue, m.notifyDue = true, true
		case actRefresh:
			m.snapshotDue = true
		case actJoined:
			m.log.Debug("peer is alive", peer) // the View that follows says so too
		case actDead:
			m.log.Warn("peer is dead", peer, "why", a.text)
		case actLeft:
			m.log.Info("peer has left", peer)
		case actGuardOn:
			m.log.Warn("many peers are silent, so the fault may be here; waiting before declaring them dead", "why", a.text)
		case actGuardOff:
			m.log.Warn("silent peers can be declared dead again", "why", a.text)
		case actSuperseded:
			m.log.Error("a newer process with this node's ID is running elsewhere", peer)
		case actPaused:
			m.log.Warn("this node was paused; checking all peers again", "pause", a.text)
		case actDegraded:
			m.log.Warn("peer is degraded; it stays a member while its data port answers", peer, "why", a.text)
		case actRecovered:
			m.log.Info("peer has recovered", peer)
		case actRefused:
			m.log.Error("peer refused: too many members", peer, "limit", MaxPeers)
		}
	}
}

// publish makes a snapshot if one is due: once for a batch of events.
func (m *Membership) publish() {
	if !m.snapshotDue {
		return
	}
	notify := m.notifyDue
	m.snapshotDue, m.notifyDue = false, false
	s := m.detector.snapshot(m.o.Now())
	m.snapshot.Store(&s)
	old := *m.flags.Load()
	flags := make(map[topology.NodeID]*atomic.Bool, len(m.detector.current))
	for id := range m.detector.current {
		flags[id] = old[id]
		if flags[id] == nil {
			flags[id] = new(atomic.Bool)
		}
	}
	m.flags.Store(&flags)
	if notify {
		m.changed.Notify()
	}
}

// notify runs on a goroutine of its own, after publish has signalled a change.
func (m *Membership) notify() {
	if m.o.OnChange != nil {
		m.o.OnChange(m.Snapshot())
	}
}

// background runs f if the semaphore has room; else nothing happens, since the
// detector repeats what it wants.
func (m *Membership) background(semaphore chan struct{}, f func()) {
	select {
	case semaphore <- struct{}{}:
		m.start(func() {
			defer func() { <-semaphore }()
			f()
		})
	default:
	}
}

// hint sends one packet per target, best effort.
func (m *Membership) hint(about string, targets []topology.Member) {
	msg := appendHint(nil, m.o.Self.ID, about)
	for _, t := range targets {
		to := memberlist.Address{Addr: t.Gossip, Name: nodeName(t.ID, t.Boot)}
		if err := m.list.running().SendToAddress(to, msg); err != nil {
			m.log.Debug("hint not sent", "to", t.Gossip, "error", err)
		}
	}
}

// classify says what an error of Probe proves.
func classify(err error) dialResult {
	switch {
	case err == nil:
		return dialOK
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, errs.ErrOtherNode), errors.Is(err, errs.ErrMismatch):
		return dialRefused
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOBUFS),
		errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, errs.ErrClosed), errors.Is(err, context.Canceled):
		return dialNone // our own trouble
	default:
		return dialSilent
	}
}
