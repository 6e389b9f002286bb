package protect

import (
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// In a declared outage a few readers still miss, so that the cache is fresh again when it ends. Their window
// never concludes that the database is well: whatever is stored, all others get the expired value.

const (
	// maxProbes bounds the window, and the shapes that have credit.
	maxProbes = 256
	maxCredit = 3
	// leastLapse is after how many ms, at least, an unanswered probe leaves the window.
	leastLapse = 3000
	// longestRest bounds, in ms, the pause in which a member leaves the probing to others.
	longestRest = 9000
	// A key whose probe has failed is passed over for keepFailed ms. At most maxFailed are remembered.
	keepFailed = 30_000
	maxFailed  = 1 << 12
)

// credit is for how many further probes of a shape no answer means a removed row, which must not hold up
// the only probe for seconds. Timely probes earn it for their own shape, since others may have another source.
type credit struct {
	probes int
	lapse  int64 // ms
}

type probe struct {
	id       keyID
	at       int64 // when it began
	lapse    int64 // after how many ms it has failed
	shape    uint64
	onCredit bool
}

// probes are the reloads that one node admits in one outage. All rules share them, as they share the database.
type probes struct {
	members func() int

	mu         sync.Mutex
	open       []probe
	failed     map[keyID]int64 // when; such a key leaves the next turns to others, because its row may be gone
	credits    map[uint64]credit
	window     float64
	refused    int64 // when the window was last too small
	lowered    int64
	restsUntil int64
	served     map[uint32]controlapi.Grace // by Rule.id
}

func newProbes(members func() int) *probes {
	return &probes{members: members, window: 1, credits: map[uint64]credit{}, failed: map[keyID]int64{}, served: map[uint32]controlapi.Grace{}}
}

// admits reports whether the reader of an expired value is sent to the database.
func (p *probes) admits(r *Rule, id keyID, shape uint64, now int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.age(now)
	if now < p.restsUntil || now-p.failed[id] < keepFailed || p.find(id) >= 0 {
		return false
	}

	if len(p.open) >= int(p.window) {
		p.refused = now
		return false
	}

	next := probe{id: id, at: now, lapse: max(leastLapse, 2*r.collapse, r.slow), shape: shape}
	if c := p.credits[shape]; c.probes > 0 && p.window < 2 {
		next.lapse = c.lapse
		next.onCredit = true
	}

	p.open = append(p.open, next)
	return true
}

func (p *probes) find(id keyID) int {
	return slices.IndexFunc(p.open, func(o probe) bool { return o.id == id })
}

// age gives up the probes that have not been answered.
func (p *probes) age(now int64) {
	p.open = slices.DeleteFunc(p.open, func(o probe) bool {
		if now-o.at <= o.lapse {
			return false
		}

		if len(p.failed) >= maxFailed {
			clear(p.failed)
		}
		p.failed[o.id] = now

		if c := p.credits[o.shape]; c.probes > 0 {
			c.probes--
			p.credits[o.shape] = c
		}
		if !o.onCredit {
			p.lower(o, o.at+o.lapse)
		}

		return true
	})
}

// lower halves the window, once for the probes that were under way together. At the least window the
// members take turns, so that a cluster fails hardly more readers than one node.
func (p *probes) lower(late probe, ended int64) {
	if late.at >= p.lowered {
		p.window = max(p.window/2, 1)
		p.lowered = ended
	}

	if p.window < 2 {
		p.restsUntil = ended + min((ended-late.at)*int64(p.members()-1), longestRest)
	}
}

// stored notes a store. Only that of a probed key says anything about the database.
func (p *probes) stored(r *Rule, id keyID, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	delete(p.failed, id)
	i := p.find(id)
	if i < 0 {
		return
	}

	answered := p.open[i]
	p.open = slices.Delete(p.open, i, i+1)

	took := now - answered.at
	if took > r.collapse {
		p.lower(answered, now)
		return
	}

	// The steps are small, because the value may have come from another source than the database.
	if p.refused >= answered.at {
		p.window = min(p.window+1/p.window, maxProbes)
	}

	if len(p.credits) >= maxProbes {
		clear(p.credits)
	}
	earned := min(p.credits[answered.shape].probes+1, maxCredit)
	p.credits[answered.shape] = credit{probes: earned, lapse: max(4*took, r.collapse/8)}
}

func (p *probes) noteServed(r *Rule, age, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	state := p.served[r.id]
	state.Add(controlapi.Grace{SinceMS: now, Served: 1, OldestMS: age})
	p.served[r.id] = state
}

// state describes what a rule has served in the outage.
func (p *probes) state(r *Rule) controlapi.Grace {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.served[r.id]
}
