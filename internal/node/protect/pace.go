package protect

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// A reload is the miss of a key that has an expired value, so its row has existed. It is late after
// collapse. A run of late ones means trouble, and then only a window of reloads may be under way.
// Lateness halves the window, and timely stores widen it, as in TCP.

const (
	// A run is so long that removed rows alone would make one with a chance below falseAlarm.
	shortestRun = 3
	longestRun  = 16
	falseAlarm  = 1e-5
	// keepReloads is from about how many reloads the share of removed rows is taken.
	keepReloads = 256

	// A late store adds lateStore to the overload, and a timely one takes one off.
	lateStore  = 3
	overloaded = 3 * lateStore

	// leastLapse is after how many ms, at least, an unanswered reload leaves the window.
	leastLapse = 3000
	// Trouble ends with a timely store when the window has sufficed for calmFor ms. Without any news it
	// ends after keepTrouble.
	calmFor     = 2000
	keepTrouble = 30_000
	// mostCaution bounds the members that widen allows for, so that large clusters recover as quickly.
	mostCaution = 3
	// longestRest bounds, in ms, the pause in which a member leaves the probing to others.
	longestRest = 9000

	maxReloads  = 1 << 12
	maxUnfilled = 1 << 14
)

type reload struct {
	id keyID
	at int64
}

// pace is what one node knows of the database behind one rule. Its lock comes after a stripe's.
type pace struct {
	lateAfter int64 // ms
	oneKey    bool  // the rule has no other key that could confirm a suspicion
	members   func() int
	since     atomic.Int64 // when the trouble began; 0: there is none. Written under mu

	mu          sync.Mutex
	open        map[keyID]int64 // reloads under way, and when they began
	young, late []reload        // the same, the oldest first; some have ended
	unfilled    map[keyID]int64 // late reloads whose key has not been stored since
	timely      int64           // when the latest timely load began
	run         int             // late reloads since
	lastLate    int64
	overload    int // see lateStore

	reloads, removed float64 // in peace: all, and those that were late by themselves

	window           float64
	lowered, refused int64
	restsUntil       int64
	served, oldest   int64 // in this trouble: expired values, and the most ms beyond a TTL
}

func newPace(r *Rule, members func() int) *pace {
	return &pace{lateAfter: r.collapse, oneKey: !r.Prefix, members: members, open: map[keyID]int64{}, unfilled: map[keyID]int64{}}
}

// troubled may be called on nil.
func (p *pace) troubled() bool { return p != nil && p.since.Load() != 0 }

// admits reports whether the reader of an expired value is sent to the database.
func (p *pace) admits(id keyID, now int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.age(now)
	if p.gone(id) {
		return true
	}

	if _, running := p.open[id]; running {
		return !p.troubled()
	}

	if p.troubled() && (len(p.open) >= int(p.window) || now < p.restsUntil) {
		p.refused = now
		return false
	}

	if len(p.young) < maxReloads {
		p.open[id] = now
		p.young = append(p.young, reload{id, now})
	}

	return true
}

// gone reports whether a key's reload went unanswered although the database answers.
func (p *pace) gone(id keyID) bool {
	at, unfilled := p.unfilled[id]
	return unfilled && p.timely > at
}

// lacksRow reports whether admits would let every reader of a key pass.
func (p *pace) lacksRow(id keyID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.gone(id)
}

func (p *pace) running(r reload) bool { return p.open[r.id] == r.at }

// age draws the conclusions from the time that has passed.
func (p *pace) age(now int64) {
	for len(p.young) > 0 && (!p.running(p.young[0]) || now-p.young[0].at > p.lateAfter) {
		if p.running(p.young[0]) {
			p.noteLate(p.young[0], now)
		}
		p.young = p.young[1:]
	}

	lapse := max(leastLapse, 2*p.lateAfter)
	for len(p.late) > 0 && (now-p.late[0].at > lapse || len(p.late) > maxReloads) {
		if p.running(p.late[0]) {
			delete(p.open, p.late[0].id)
			p.rest(lapse*int64(p.members()-1), now)
		}
		p.late = p.late[1:]
	}

	if now-max(p.lastLate, p.refused) > keepTrouble+lapse {
		p.run = 0
		p.since.Store(0)
	}
}

func (p *pace) noteLate(r reload, now int64) {
	_, again := p.unfilled[r.id]
	if len(p.unfilled) >= maxUnfilled {
		clear(p.unfilled)
	}
	p.unfilled[r.id] = r.at

	if p.timely > r.at { // a later load has overtaken it, so its row is the cause
		delete(p.open, r.id)
		p.count(1, 1)
		return
	}

	p.late = append(p.late, r)
	p.lastLate = now
	if !again || p.oneKey {
		p.run++
	}

	if p.run >= p.telling() {
		p.lower(now)
	}
}

// noteLateStore is for a pool that serves its waiters in any order. There most late reloads are overtaken,
// and only their stores show that the rows exist.
func (p *pace) noteLateStore(now int64) {
	p.removed = max(p.removed-1, 0)
	p.overload = min(p.overload+lateStore, overloaded)
	p.lastLate = now

	if p.overload == overloaded && len(p.open) >= shortestRun {
		p.lower(now)
	}
}

// lower halves the window, once for the reloads that were under way together.
func (p *pace) lower(now int64) {
	if now-p.lowered <= p.lateAfter {
		return
	}

	if !p.troubled() {
		p.since.Store(now)
		p.window = maxReloads
		p.served = 0
		p.oldest = 0
	}

	p.window = max(min(p.window, float64(len(p.open)))/2, 1)
	p.lowered = now
}

// telling returns how many late reloads in a row are no accident.
func (p *pace) telling() int {
	share := p.removed / (p.reloads + 1)
	return int(min(max(math.Ceil(math.Log(falseAlarm)/math.Log(share)), shortestRun), longestRun))
}

func (p *pace) count(reloads, removed int) {
	if p.troubled() {
		return
	}

	p.reloads += float64(reloads)
	p.removed += float64(removed)
	if p.reloads > keepReloads {
		p.reloads /= 2
		p.removed /= 2
	}
}

// rest follows a late probe. Each member has a window of one at least, which together would keep a
// small pool busy.
func (p *pace) rest(pause, now int64) {
	if p.troubled() && p.window < 2 {
		p.restsUntil = now + min(pause, longestRest)
	}
}

// stored notes a store. missed is the earliest miss that it may answer, or 0.
func (p *pace) stored(id keyID, missed, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.age(now)
	if at, late := p.unfilled[id]; late && missed != 0 && missed <= at && p.open[id] <= at {
		p.noteLateStore(now)
	}

	began, reloaded := p.open[id]
	delete(p.open, id)
	delete(p.unfilled, id)

	if reloaded && now-began > p.lateAfter {
		p.rest((now-began)*int64(2*p.members()-1), now) // all probes together take half a connection
	}
	if missed == 0 || now-missed > p.lateAfter {
		return
	}

	p.count(p.run, p.run)
	if reloaded {
		p.count(1, 0)
	}

	p.run = 0
	p.restsUntil = 0
	p.overload = max(p.overload-1, 0)
	p.timely = max(p.timely, missed)

	if p.troubled() {
		p.widen(now-missed, now)
	}
}

// widen follows a timely store in trouble. A member sees only its part of the reloads while all others widen
// too, so in a cluster it takes longer to trust a calm, and makes smaller steps.
func (p *pace) widen(took, now int64) {
	caution := int64(min(max(p.members(), 1), mostCaution))

	switch {
	case now-max(p.refused, p.lowered) > caution*calmFor:
		p.since.Store(0)
	case 4*took <= p.lateAfter: // far from late
		p.window++
	default:
		p.window += 1 / (float64(caution) * p.window)
	}
}

func (p *pace) noteServed(age int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.served++
	p.oldest = max(p.oldest, age)
}

// state describes the present trouble, if a reader has felt it. It may be called on nil.
func (p *pace) state(now int64) controlapi.Grace {
	if p == nil {
		return controlapi.Grace{}
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	p.age(now)
	if !p.troubled() || p.served == 0 {
		return controlapi.Grace{}
	}

	return controlapi.Grace{SinceMS: p.since.Load(), Served: p.served, OldestMS: p.oldest}
}
