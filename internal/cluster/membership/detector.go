package membership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Timings of the detector. DESIGN.md says why.
const (
	pauseGap       = timing.Answer          // a longer gap between ticks: we were paused
	watchedPeers   = 3                      // each node watches the next ones by ID
	dialGap        = 300 * time.Millisecond // between starts of dials of one peer
	silentGap      = 500 * time.Millisecond // after a silent dial
	refusalWindow  = 2 * time.Second
	refusalProof   = 3
	silenceLimit   = 10 * time.Second // silence that proves a death, if others agree; at least the hold-down
	silenceDials   = 5
	guardMin       = 15 * time.Second // how long we suspect ourselves, and at random up to as long again
	rejoinEvery    = 5 * time.Second  // +-20 %
	seedsEvery     = 6                // rejoin turns between looks at the seeds when all is well
	deadRedial     = 2 * time.Second  // a dead peer that memberlist calls alive
	rememberFor    = time.Hour        // how long the rejoin loop tries a lost peer
	maxRemembered  = 256
	maxDials       = 32            // own dials in flight
	hintEvery      = timing.Nested // so each silent dial sends one
	maxHintTargets = 8
	rttRefresh     = 5 * time.Second
	troubleLimit   = 3 // so many, spread over timing.Answer within a timing.Spell, make a peer failing
)

// detector decides which peers are alive. It is a pure state machine: step takes an event
// and its time and returns actions. The same seed and events always give the same actions.
// It is not safe for concurrent use.
//
// This file has the way from a failed dial to declareDead, by one of three rules:
// checkRefusals, checkHoldDown and checkSilence. A fourth is in majority.go.
type detector struct {
	spared func(topology.NodeID) bool // see Options.Spared

	self     topology.Member
	hold     time.Duration
	takeover time.Duration // see Options.TakeoverAfter
	seeds    bool          // there is a Discovery
	leaving  bool
	degraded bool // this node, as it says itself
	rng      *rand.Rand

	peers   map[string]*peer          // by memberlist name, every incarnation
	order   []*peer                   // by name, and so by ID: the order of every loop
	watches []*peer                   // those that are watched
	current map[topology.NodeID]*peer // the incarnation that counts, per ID
	members int                       // current peers that are not dead
	dials   int                       // in flight

	lastTick, pausedAt   time.Time
	answeredAt           time.Time // when any peer last did
	reconnectedAt        time.Time // when one did under the mass guard, after none had for the hold-down
	nextRejoin           time.Time
	rejoinTurn           int
	guard                guardState
	guardUntil, guardEnd time.Time
	surveyAt             time.Time
	superseded           *peer
	version              uint64
	dirty, rttDirty      bool
	publishedAt          time.Time
	out                  []action

	onTheSecond bool // see Options
}

// guardState is the state of the mass guard.
type guardState uint8

const (
	guardOff     guardState = iota
	guardHolding            // we suspect ourselves
	guardSpent              // the hold is over: a true death passes
)

// peer is one incarnation of another node.
type peer struct {
	name    string
	member  topology.Member
	counted bool // in policy.members

	gone         bool      // memberlist reports it dead
	goneAt       time.Time // start of the hold-down
	left         bool      // it announced its leave
	dead         bool      // our verdict
	deadAt       time.Time // zero once snapshots no longer list it
	diedRefusing bool      // its port refused the last dial before its death

	fails     int // own dials failed in a row
	silent    bool
	failSince time.Time
	failStart time.Time   // of the last of those dials
	refusals  []time.Time // at most refusalProof, within refusalWindow
	outAt     time.Time   // when another member last said that it has dropped this peer
	reports   map[topology.NodeID]time.Time

	lastSeen, lastGood, lastStart time.Time
	nextDial                      time.Time // zero: none planned
	forced, dialing, watched      bool
	hintAt, rejoinAt              time.Time
	rtt, dialRTT                  time.Duration // smoothed; of gossip probes and own dials

	lastGossip time.Time     // when it last answered a gossip probe
	lastPrompt time.Time     // start of the last dial that was answered or refused in time
	slowness   time.Duration // of its last answer, if that was late
	starved    time.Duration // the part of its present silence in which this node did not run

	patient atomic.Int32 // its dials that wait for a late answer; they count themselves, and the detector never looks

	degraded bool        // by its own report
	empty    bool        // likewise
	failing  bool        // requests to it fail, whatever its heartbeats say
	troubles []time.Time // such failures, at most troubleLimit, within timing.Spell
}

func newDetector(self topology.Member, hold time.Duration, seeds bool, seed uint64, now time.Time) *detector {
	p := &detector{
		self: self, hold: hold, seeds: seeds,
		rng:     rand.New(rand.NewPCG(seed, self.Boot)),
		peers:   map[string]*peer{},
		current: map[topology.NodeID]*peer{},
	}
	p.lastTick, p.pausedAt = now, now
	p.nextRejoin = now.Add(p.rejoinGap())
	return p
}

// step takes one event at time now and returns what to do, valid until the
// next call. Time must not run backwards.
func (p *detector) step(now time.Time, ev event) []action {
	p.out = p.out[:0]
	switch ev.kind {
	case evTick:
		p.tick(now)
	case evJoin, evUpdate:
		p.alive(now, ev)
	case evLeave:
		p.gone(now, ev)
	case evDial:
		p.dialled(now, ev)
	case evLate:
		p.answeredLate(now, ev)
	case evHeard:
		if q := p.current[ev.id]; q != nil && !p.hasRival(q) {
			p.heard(now, q)
		}
	case evCheck:
		if q := p.current[ev.id]; q != nil {
			p.dialSoon(now, q)
		}
	case evOut:
		p.droppedBy(now, ev)
	case evProbeFailed:
		if q := p.peers[ev.name]; q != nil && p.isMember(q) {
			p.dialSoon(now, q)
		}
	case evHint:
		p.hinted(now, ev)
	case evSelf:
		p.self, p.leaving, p.dirty = ev.member, ev.member.State == topology.Left, true
	case evDegraded:
		p.degraded, p.dirty = ev.degraded, true
	case evTrouble:
		if q := p.current[ev.id]; q != nil && p.isMember(q) {
			p.requestFailed(now, q)
		}
	case evAck:
		if q := p.peers[ev.name]; q != nil {
			q.lastGossip = now
			p.measured(&q.rtt, ev.rtt)
		}
	}
	p.flush(now)
	return p.out
}

// tick runs everything that depends on time alone.
func (p *detector) tick(now time.Time) {
	if gap := now.Sub(p.lastTick); gap > pauseGap {
		p.paused(now)
	} else {
		p.discountStarvation(gap)
	}
	p.lastTick = now
	p.updateGuard(now)
	for _, q := range p.where(func(q *peer) bool { return q.onlyRemembered() && now.Sub(q.lastSeen) > rememberFor }) {
		p.drop(q)
	}
	unlisted := false
	for _, q := range p.order {
		switch {
		case q.dead && !q.deadAt.IsZero() && now.Sub(q.deadAt) >= DeadListed:
			unlisted, q.deadAt = true, time.Time{}
		case p.isMember(q):
			p.checkSilence(now, q)
			p.checkMajority(now, q)
			p.checkRecovered(now, q)
		}
		p.dialIfDue(now, q)
	}
	if unlisted {
		p.forgetOldest()
		p.dirty = true
	}
	if !now.Before(p.nextRejoin) && !p.leaving {
		p.nextRejoin = now.Add(p.rejoinGap())
		p.heal(now)
	}
}

// rested says that ticks were left out on purpose: the gap is no pause, and the seeds are due.
func (p *detector) rested(now time.Time) { p.lastTick, p.nextRejoin = now, now }

// gone handles memberlist's verdict that ev.name is dead or has left.
func (p *detector) gone(now time.Time, ev event) {
	q := p.peers[ev.name]
	if q == nil {
		return
	}
	q.member = ev.member
	switch {
	case ev.member.State == topology.Left:
		if !q.left {
			p.actOn(q, actLeft, "")
		}
		p.drop(q)
	case p.sharesID(q), !q.dead && !p.isMember(q):
		p.drop(q) // an old incarnation, or another of this node: nobody counts on it
	case !q.gone:
		p.change(q, func() { q.gone, q.goneAt = true, now })
		if !q.dead {
			p.dialSoon(now, q)
		}
	}
}

// hinted counts another member's failed dial and makes us dial too.
func (p *detector) hinted(now time.Time, ev event) {
	q, from := p.peers[ev.name], p.current[ev.id]
	if q == nil || from == nil || !p.isMember(q) || !p.isMember(from) {
		return
	}
	if q.reports == nil {
		q.reports = map[topology.NodeID]time.Time{}
	}
	q.reports[ev.id] = now // bounded: reporters are members
	p.dialSoon(now, q)
}

// droppedBy handles the news that another member has dropped a peer. Our own dial still
// decides: a recent refusal, or the next dial.
func (p *detector) droppedBy(now time.Time, ev event) {
	q, by := p.current[ev.id], p.current[ev.by]
	if q == nil || by == nil || q == by || !p.isMember(q) || !p.isMember(by) {
		return
	}
	q.outAt = now
	if n := len(q.refusals); n > 0 && now.Sub(q.refusals[n-1]) <= refusalWindow && p.checkRefusals(now, q) {
		return
	}
	p.dialSoon(now, q)
}

// dialled handles the result of a dial.
func (p *detector) dialled(now time.Time, ev event) {
	p.dials--
	q := p.peers[ev.name]
	if q == nil || !q.dialing {
		return
	}
	q.dialing = false
	if ev.result == dialOK || ev.result == dialRefused {
		q.lastPrompt = ev.started
		q.slowness = 0
	}
	if ev.result == dialOK {
		p.measured(&q.dialRTT, ev.rtt)
		if ev.started.After(q.outAt) {
			q.outAt = time.Time{} // our evidence is newer
		}
	}
	switch {
	case p.sharesID(q):
		p.incarnationDialled(now, q, ev.result)
	case ev.result == dialOK:
		p.dialSucceeded(now, q)
	case ev.result == dialNone, ev.started.Before(p.pausedAt):
		q.nextDial, q.forced = now.Add(silentGap), true
	case q.dead:
		q.nextDial = now.Add(deadRedial)
	default:
		p.dialFailed(now, q, ev)
	}
}

// dialFailed handles a failed dial of a peer that is not dead.
func (p *detector) dialFailed(now time.Time, q *peer, ev event) {
	p.change(q, func() {
		q.fails++
		if q.fails == 1 {
			q.failSince = ev.started
		}
		q.failStart = ev.started
		q.silent = ev.result == dialSilent
	})
	p.sendHints(now, q)
	if !p.isMember(q) {
		if ev.result == dialRefused {
			p.drop(q) // an old incarnation that nobody counts on
		}
		return
	}
	if ev.result == dialSilent {
		if ev.congested {
			q.slowness = silenceLimit
		}
		if p.votes() {
			p.actOn(q, actPing, "")
		}
		q.nextDial = now.Add(silentGap)
		p.checkHoldDown(now, q)
		return
	}
	p.noteAnswer(now)
	q.nextDial = q.lastStart.Add(dialGap)
	q.refusals = append(recent(q.refusals, now, refusalWindow), now)
	if !p.checkRefusals(now, q) {
		p.checkHoldDown(now, q)
	}
}

// checkRefusals declares q dead if its port has refused refusalProof dials. One is enough
// if another member has already dropped q, because nobody serves q's slots until all
// agree.
func (p *detector) checkRefusals(now time.Time, q *peer) bool {
	n := len(q.refusals)
	if n == 0 || n < refusalProof && now.Sub(q.outAt) > refusalWindow {
		return false
	}
	p.declareDead(now, q, "its data port refuses connections")
	return true
}

// checkHoldDown declares q dead if memberlist has done so, the hold-down is over, and the
// dial that has just failed began after it.
func (p *detector) checkHoldDown(now time.Time, q *peer) {
	end := p.holdEnd(q)
	if !q.gone || now.Before(end) || q.lastStart.Before(end) || (q.silent && !p.mayConvictSilent(now, q)) {
		return
	}
	why := "gossip reports it dead and its data port refuses connections"
	if q.silent {
		why = "gossip reports it dead and its data port does not answer"
	}
	p.declareDead(now, q, why)
}

// holdEnd is when the hold of a gone peer is over: a dial begun later decides.
// The mass guard extends it.
func (p *detector) holdEnd(q *peer) time.Time {
	end := q.goneAt.Add(p.hold + q.leeway())
	if p.guard == guardHolding && end.Before(p.guardUntil) {
		return p.guardUntil
	}
	if end.Before(p.guardEnd) && q.goneAt.Before(p.guardEnd) {
		return p.guardEnd
	}
	return end
}

// checkSilence declares q dead if its data port has long been silent for us and for half
// of the other members. Gossip may not notice such a fault.
func (p *detector) checkSilence(now time.Time, q *peer) {
	limit := max(silenceLimit, p.hold) + q.leeway()
	if q.fails < silenceDials || now.Sub(q.failSince) < limit || q.lastStart.Before(p.guardEnd) {
		return
	}
	agree, others := 0, 0
	for _, o := range p.order {
		if o == q || !p.isMember(o) || o.gone {
			continue // hints travel by gossip
		}
		others++
		if at, ok := q.reports[o.member.ID]; ok && now.Sub(at) < silenceLimit {
			agree++
		}
	}
	if 2*agree >= others && p.mayConvictSilent(now, q) {
		p.declareDead(now, q, fmt.Sprintf("its data port is silent for %s, as %d of %d others say",
			now.Sub(q.failSince).Round(time.Second), agree, others))
	}
}

// mayConvictSilent demands a failed dial from after this node's own last cut. The first answer after a cut ends the
// mass guard, while the dials of the other peers are still lost.
func (p *detector) mayConvictSilent(now time.Time, q *peer) bool {
	return p.trustsSilence(now) && !p.spares(q) && !q.failStart.Before(p.reconnectedAt)
}

func (p *detector) spares(q *peer) bool { return p.spared != nil && p.spared(q.member.ID) }

func (p *detector) declareDead(now time.Time, q *peer, why string) {
	// Hint once more. When many nodes die together, earlier hints may have gone to dead
	// ones, and a member that got none has to wait seconds for gossip.
	q.hintAt = time.Time{}
	p.sendHints(now, q)
	q.diedRefusing = !q.silent
	q.dead, q.deadAt, q.lastSeen, q.nextDial = true, now, now, time.Time{}
	q.forgetFailures()
	q.outAt = time.Time{}
	clear(q.reports)
	if !q.gone {
		q.nextDial = now.Add(deadRedial)
	}
	p.actOn(q, actDead, why)
	p.reindex(q.member.ID)
}

// dialSucceeded clears a peer of suspicion, and revives a dead one if gossip agrees.
func (p *detector) dialSucceeded(now time.Time, q *peer) {
	if q.dead && p.spares(q) { // it could still use an agreement from before its death
		q.nextDial = now.Add(deadRedial)
		return
	}

	if !q.forced { // else somebody asked meanwhile: this dial may be older than the trouble
		q.nextDial = time.Time{}
	}
	if q.dead && !q.gone {
		q.dead = false
		p.actOn(q, actJoined, "")
		p.reindex(q.member.ID)
	}
	p.acquit(now, q)
	if q.followed() && !q.forced {
		q.nextDial = p.nextWatch(now, q)
	}
	if q.gone {
		p.rejoin(now, q, true) // memberlist must learn that it lives
	}
}

// heard handles a data reply. It keeps a peer and cancels a hold; a dead one
// comes back only by our own dial, since the reply may be older.
func (p *detector) heard(now time.Time, q *peer) {
	if q.dead {
		p.dialSoon(now, q)
		return
	}
	p.acquit(now, q)
}

// acquit drops the evidence against q. If memberlist still reports it dead, the hold-down
// restarts and ends with another dial.
func (p *detector) acquit(now time.Time, q *peer) {
	p.noteAnswer(now)

	p.change(q, func() {
		q.forgetFailures()
		q.lastGood, q.lastSeen = now, now
		if q.gone && !q.dead {
			q.goneAt = now
		}
	})
}

// paused handles the end of a pause of this process. Peers may look silent only because we
// slept, so all evidence is dropped and all hold-downs restart.
func (p *detector) paused(now time.Time) {
	gap := now.Sub(p.lastTick)
	p.pausedAt = now
	if p.guard == guardHolding {
		p.guardUntil = p.guardUntil.Add(gap)
	}
	for _, q := range p.order {
		p.change(q, func() {
			q.forgetFailures()
			q.outAt = time.Time{}
			clear(q.reports)
			q.troubles = q.troubles[:0]
			if q.gone && !q.dead {
				q.goneAt = now
			}
		})
		if p.isMember(q) {
			p.dialSoon(now, q)
		}
	}
	p.act(action{kind: actPaused, text: gap.Round(time.Millisecond).String()})
}

func (q *peer) health() Health {
	switch {
	case q.dead:
		return Dead
	case q.fails > 0, q.gone && q.lastGood.Before(q.goneAt):
		return Suspect
	}
	return Alive
}

func (q *peer) forgetFailures() {
	q.fails, q.silent, q.refusals, q.failSince = 0, false, q.refusals[:0], time.Time{}
	q.starved = 0
}

// change runs f and asks for a new snapshot if that changed q's health.
func (p *detector) change(q *peer, f func()) {
	before := q.health()
	f()
	if q.health() != before {
		p.dirty = true
	}
}

// flush ends a step with at most one snapshot.
func (p *detector) flush(now time.Time) {
	switch {
	case p.dirty:
		p.act(action{kind: actPublish})
	case p.rttDirty && now.Sub(p.publishedAt) >= rttRefresh:
		p.act(action{kind: actRefresh})
	default:
		return
	}
	p.dirty, p.rttDirty, p.publishedAt = false, false, now
	p.version++
}

func (p *detector) act(a action) { p.out = append(p.out, a) }

func (p *detector) actOn(q *peer, kind actionKind, why string) {
	p.act(action{kind: kind, name: q.name, member: q.member, text: why})
}

// recent drops the times that are more than window ago.
func recent(times []time.Time, now time.Time, window time.Duration) []time.Time {
	return slices.DeleteFunc(times, func(t time.Time) bool { return now.Sub(t) > window })
}
