package membership

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// When the detector dials, hints and rejoins.

// dialSoon plans a dial of q as early as dialGap allows.
func (p *detector) dialSoon(now time.Time, q *peer) {
	at := q.lastStart.Add(dialGap)
	if at.Before(now) {
		at = now
	}
	if q.nextDial.IsZero() || at.Before(q.nextDial) {
		q.nextDial = at
	}
	q.forced = true
	p.dialIfDue(now, q)
}

// dialIfDue starts the dial of q if one is due. A watched peer that has just been
// heard from is not dialled: data replies prove more.
func (p *detector) dialIfDue(now time.Time, q *peer) {
	if q.dialing || q.left || p.leaving || q.dead && q.gone && !q.forced {
		return
	}
	if p.isMember(q) {
		if q.followed() && q.nextDial.IsZero() {
			q.nextDial = now.Add(time.Duration(p.rng.Float64() * float64(p.watchGap())))
		}
		if end := p.holdEnd(q); q.gone && !now.Before(end) && q.lastStart.Before(end) {
			q.nextDial, q.forced = now, true
		}
	}
	if q.nextDial.IsZero() || now.Before(q.nextDial) || p.dials >= maxDials {
		return
	}
	if !q.forced && q.fails == 0 && p.isMember(q) {
		if !q.followed() {
			q.nextDial = time.Time{}
			return
		}
		if !q.needsDials() && now.Sub(q.lastGood) < p.watchGap()*3/4 {
			q.nextDial = p.nextWatch(now, q)
			return
		}
	}
	q.dialing, q.forced, q.lastStart, q.nextDial = true, false, now, time.Time{}
	p.dials++
	p.act(action{kind: actDial, name: q.name, member: q.member, patient: &q.patient, dead: q.dead && !q.gone && p.current[q.member.ID] == q})
}

// watchGap is how long a silence may go unnoticed. That adds to TakeoverAfter, and protects nobody.
func (p *detector) watchGap() time.Duration {
	if p.votes() {
		return timing.Beat * 2 / 5
	}

	return timing.Beat
}

// nextWatch is when a healthy peer is dialled again: after timing.Beat, give or take a quarter. With
// Options.OnTheSecond one watcher of each peer steers for the full second. The others stay at
// random times, so that a death is noticed no later.
func (p *detector) nextWatch(now time.Time, q *peer) time.Time {
	if p.votes() {
		return q.lastGood.Add(p.watchGap())
	}

	wait := p.jitter(timing.Beat, 0.25)
	if p.onTheSecond && len(p.watches) > 0 && p.watches[0] == q {
		wait = max(now.Add(timing.Beat*5/4).Truncate(time.Second).Sub(now), timing.Beat*3/4)
	}
	return now.Add(wait)
}

// dialIncarnation plans the dial of a later incarnation of this node.
func (p *detector) dialIncarnation(at time.Time, q *peer) {
	if q.member.Boot > p.self.Boot {
		q.forced, q.nextDial = true, at
	}
}

// incarnationDialled decides whether a later incarnation of this node is real: it
// answers at an address of its own. One that shares our data address is our
// predecessor, whatever its boot time says, and fails this dial.
func (p *detector) incarnationDialled(now time.Time, q *peer, r dialResult) {
	later := q.member.Boot > p.self.Boot && r == dialOK
	if later && p.superseded != q {
		p.superseded, p.dirty = q, true
		p.actOn(q, actSuperseded, "")
	}
	p.dialIncarnation(now.Add(rejoinEvery), q)
}

// sendHints tells other members that our dial of q failed.
func (p *detector) sendHints(now time.Time, q *peer) {
	if p.leaving || now.Sub(q.hintAt) < hintEvery {
		return
	}

	most := maxHintTargets
	if p.seemsGone(q) {
		most = maxVoters
	}

	var targets []topology.Member
	healthy := p.where(func(o *peer) bool { return o != q && p.isMember(o) && o.fails == 0 })
	for _, o := range p.sample(healthy, most) {
		targets = append(targets, o.member)
	}
	if len(targets) > 0 {
		q.hintAt = now
		p.act(action{kind: actHint, name: q.name, member: q.member, targets: targets})
	}
}

// heal tries to rejoin the seeds, or one peer that memberlist reports dead.
func (p *detector) heal(now time.Time) {
	p.rejoinTurn++
	lost := p.where(func(q *peer) bool { return q.gone && p.current[q.member.ID] == q })
	calm := len(lost) == 0 && p.members > 0
	switch {
	case p.seeds && (len(lost) == 0 || p.rejoinTurn%3 == 0) && (!calm || p.rejoinTurn%seedsEvery == 0):
		p.act(action{kind: actSeeds})
	case len(lost) > 0:
		p.rejoin(now, lost[p.rng.IntN(len(lost))], false)
	}
}

func (p *detector) rejoin(now time.Time, q *peer, reached bool) {
	// All members do this for the same peer, which may be slow already.
	if p.leaving || now.Sub(q.rejoinAt) < max(2*time.Second, min(time.Duration(p.members)*timing.PerMember, silenceLimit)) {
		return
	}
	q.rejoinAt = now
	p.act(action{kind: actRejoin, name: q.name, member: q.member, reached: reached})
}

// rejoinGap is the time until the next call of heal. It is short while this node is alone,
// so that nodes which started at the same moment soon meet.
func (p *detector) rejoinGap() time.Duration {
	if p.seeds && len(p.peers) == 0 {
		return p.jitter(timing.Beat, 0.2)
	}
	return p.jitter(rejoinEvery, 0.2)
}

// jitter returns d, changed at random by up to the given share.
func (p *detector) jitter(d time.Duration, share float64) time.Duration {
	return time.Duration(float64(d) * (1 + share*(2*p.rng.Float64()-1)))
}
