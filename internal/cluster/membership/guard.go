package membership

import (
	"fmt"
	"time"
)

// The mass guard: a node to which many peers fall silent at once suspects its own network first.

// trustsSilence reports whether silence counts as evidence. If too many peers are silent
// at once, this node suspects itself instead.
func (p *detector) trustsSilence(now time.Time) bool {
	if p.guard == guardOff {
		if n := p.silentPeers(); n >= p.massLimit() {
			p.guard, p.dirty = guardHolding, true
			p.guardUntil = now.Add(guardMin + time.Duration(p.rng.Float64()*float64(guardMin)))
			p.act(action{kind: actGuardOn, text: fmt.Sprintf("%d of %d peers are silent", n, p.members)})
		}
	}
	return p.guard != guardHolding
}

// updateGuard advances the mass guard. When some peers are silent it dials more of them,
// so that the guard does not depend on the few watched ones.
func (p *detector) updateGuard(now time.Time) {
	n := p.silentPeers()
	switch {
	case p.guard == guardHolding && n < p.massLimit():
		p.guard, p.dirty = guardOff, true
		p.act(action{kind: actGuardOff, text: "peers answer again"})
	case p.guard == guardHolding && !now.Before(p.guardUntil):
		p.guard, p.guardEnd, p.dirty = guardSpent, now, true
		p.act(action{kind: actGuardOff, text: "the hold is over"})
	case p.guard == guardSpent && n == 0:
		p.guard = guardOff
	}
	if n < 2 || now.Sub(p.surveyAt) < 2*time.Second {
		return
	}
	p.surveyAt = now
	unsure := p.where(func(q *peer) bool { return p.isMember(q) && q.fails == 0 && now.Sub(q.lastGood) > 2*time.Second })
	for _, q := range p.sample(unsure, 2*p.massLimit()) {
		p.dialSoon(now, q)
	}
}

// noteAnswer follows whatever shows that the network works. A refusal does too.
func (p *detector) noteAnswer(now time.Time) {
	if p.guard == guardHolding && now.Sub(p.answeredAt) > p.hold {
		p.reconnectedAt = now
	}
	p.answeredAt = now
}

// silentPeers counts the members whose last own dial got no answer. Refusals
// do not count: a refusal is an answer, so our network works.
func (p *detector) silentPeers() int {
	return len(p.where(func(q *peer) bool { return q.silent && p.isMember(q) }))
}

// massLimit is max(2, 30 % of the members, this node included).
func (p *detector) massLimit() int { return max(2, (3*(p.members+1)+9)/10) }
