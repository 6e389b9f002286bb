package membership

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// How well a living peer serves. This is only shown; no View depends on it.

// saysDegraded records whether q reports itself degraded. Only its watchers dial it, to
// spare a node that is already in trouble.
func (p *detector) saysDegraded(now time.Time, q *peer, degraded bool) {
	if q.degraded == degraded {
		return
	}
	q.degraded, p.dirty = degraded, true
	switch {
	case !p.isMember(q):
	case degraded:
		p.actOn(q, actDegraded, "it says so itself")
		if q.watched {
			p.dialSoon(now, q)
		}
	case !q.failing:
		p.actOn(q, actRecovered, "")
	}
}

// requestFailed handles a request that got no answer. That never removes a peer, but it
// causes a dial, which reads the peer's data and may fail too.
func (p *detector) requestFailed(now time.Time, q *peer) {
	// The oldest failures stay, to tell lasting trouble from a burst.
	keep := recent(q.troubles, now, timing.Spell)
	q.troubles = append(keep[:min(len(keep), troubleLimit-1)], now)
	if !q.failing && len(q.troubles) == troubleLimit && now.Sub(q.troubles[0]) >= timing.Answer {
		q.failing, p.dirty = true, true
		p.actOn(q, actDegraded, "requests to it get no answer")
	}
	p.dialSoon(now, q)
}

// checkRecovered clears q.failing when no request has failed for timing.Spell.
func (p *detector) checkRecovered(now time.Time, q *peer) {
	if !q.failing || len(q.troubles) > 0 && now.Sub(q.troubles[len(q.troubles)-1]) <= timing.Spell {
		return
	}
	q.failing, q.troubles, p.dirty = false, q.troubles[:0], true
	if !q.degraded {
		p.actOn(q, actRecovered, "")
	}
}

// measured smooths a round trip: each new one counts for a quarter.
func (p *detector) measured(smooth *time.Duration, rtt time.Duration) {
	if *smooth == 0 {
		*smooth = rtt
	} else {
		*smooth += (rtt - *smooth) / 4
	}
	p.rttDirty = true
}
