package membership

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// Slow is not dead. Silence has to last longer if the peer was slow before it, or if this node is
// starved meanwhile. Neither delays a verdict by refusals.

// answeredLate handles the answer to a dial that has already counted as silent.
func (p *detector) answeredLate(now time.Time, ev event) {
	q := p.peers[ev.name]
	if q == nil || p.sharesID(q) {
		return
	}

	// A newer dial that was answered or refused in time knows better.
	if ev.started.Before(q.lastPrompt) {
		return
	}

	q.slowness = min(ev.rtt, silenceLimit)
	p.measured(&q.dialRTT, ev.rtt)
	p.dialSucceeded(now, q)
}

// discountStarvation takes a part of a long gap between ticks off the silence of all suspects: their
// answers may be waiting here, unread. The rest counts, so that a starved node still reaches verdicts.
func (p *detector) discountStarvation(gap time.Duration) {
	for _, q := range p.order {
		if q.fails == 0 && !q.gone {
			q.starved = 0
		} else if gap > timing.Stall {
			q.starved += gap - timing.Stall
		}
	}
}

// leeway is how much longer than others q may be silent.
func (q *peer) leeway() time.Duration { return q.slowness + q.starved }

// needsDials reports whether q is dialled although data replies come from it. The first dial opens
// the standing connection while that is still easy, and only a dial shows that a slowness is over.
func (q *peer) needsDials() bool { return q.failing || q.slowness > 0 || q.lastPrompt.IsZero() }

// followed reports whether q is dialled regularly.
func (q *peer) followed() bool { return q.watched || q.failing || q.slowness > 0 }
