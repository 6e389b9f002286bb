package transfer

import (
	"cmp"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

const (
	// SlowRequest is the time from which Options.Requests counts a request as slow: it has waited for a
	// lock, for memory or for a processor.
	SlowRequest = 250 * time.Microsecond
	// idleRate is below how many requests a second a node counts as idle.
	idleRate = 20
	// slowPart is the part of the requests that may be slow, on top of twice that of peace.
	slowPart = 0.01
	// peaceSeconds is over about how long peace is averaged.
	peaceSeconds = 16
	// maxCopyRate is how many keys a second a node sends to refill its copies.
	maxCopyRate = 250_000
)

// allowance is what a node grants to each of its transfers.
type allowance struct {
	share  float64 // of the time, in which it may work
	needed float64 // keys per second that a deadline calls for, whatever the share
	idle   bool    // there are no requests to disturb
}

// tally counts requests since the start.
type tally struct {
	all, slow uint64
	pulls     uint64
}

// since returns how many requests followed an earlier tally, and the part of them that was slow.
// Those that waited for a previous owner do not count as slow: only a faster move helps them.
func (c tally) since(earlier tally) (requests, slow float64) {
	if c.all <= earlier.all || c.slow < earlier.slow { // CONFIG RESETSTAT sets them back
		return 0, 0
	}

	requests = float64(c.all - earlier.all)
	slow = float64(c.slow-earlier.slow) - float64(c.pulls-earlier.pulls)

	return requests, max(slow, 0) / requests
}

// gauge follows how this node's requests fare, and its deadline. No other lock is taken under its own.
type gauge struct {
	mu sync.Mutex

	second tally   // at the last Sample
	peace  float64 // the part of the requests that is slow while nothing moves

	read     time.Time
	last     tally // at that time
	hits     int64
	idle     bool
	throttle throttle
	moved    time.Time // when a batch last came or went

	due  time.Time // when all should have moved; zero: no hurry
	goal uint64    // the keys given and taken by then
}

func (t *Transfer) tally() tally {
	c := tally{pulls: t.figures.pulls.Load()}
	if t.o.Requests != nil {
		c.all, c.slow = t.o.Requests()
	}

	return c
}

// notePeace is called once a second.
func (t *Transfer) notePeace() {
	now := t.tally()
	g := &t.gauge
	g.mu.Lock()
	defer g.mu.Unlock()

	if requests, slow := now.since(g.second); requests > 0 && time.Since(g.moved) > time.Second {
		g.peace += (slow - g.peace) / peaceSeconds
	}
	g.second = now
}

// readGauge judges the requests since the last reading, if one is due.
func (t *Transfer) readGauge() {
	g := &t.gauge
	g.mu.Lock()
	passed := time.Since(g.read)
	if passed >= timing.Tick {
		g.read = time.Now()
	}
	g.mu.Unlock()
	if passed < timing.Tick {
		return
	}

	now := t.tally()
	hits := t.eng.Hits() // the calls of an embedding program are not timed, but show here

	g.mu.Lock()
	defer g.mu.Unlock()

	requests, slow := now.since(g.last)
	recent := passed < time.Second
	g.idle = recent && max(requests, float64(hits-g.hits)) < idleRate*passed.Seconds()
	g.throttle.note(recent && slow > 2*g.peace+slowPart)
	g.last = now
	g.hits = hits
}

// allowance is asked for with each batch. Transfers share what the node can spare.
func (t *Transfer) allowance() allowance {
	t.readGauge()

	t.mu.Lock()
	transfers := float64(max(len(t.sources)+len(t.importers), 1))
	t.mu.Unlock()

	g := &t.gauge
	g.mu.Lock()
	defer g.mu.Unlock()

	g.moved = time.Now()
	a := allowance{share: 1, idle: g.idle}
	if !g.idle {
		a.share = g.throttle.share() / transfers
	}

	switch left := time.Until(g.due); {
	case g.due.IsZero():
	case left <= 0:
		a.needed = NoRateLimit
	default:
		keys := g.goal - min(g.goal, t.keysMoved())
		a.needed = min(float64(keys)/left.Seconds()/transfers, NoRateLimit)
	}

	return a
}

func (t *Transfer) keysMoved() uint64 { return t.figures.given.Load() + t.figures.moved.Load() }

// SetDeadline says by when the node's entries must have moved. Transfers aim at half of that time,
// whatever it costs the requests, but stay within the limits of SetRate. The zero time ends the hurry.
func (t *Transfer) SetDeadline(end time.Time) {
	stats := t.eng.Stats()
	g := &t.gauge
	g.mu.Lock()
	defer g.mu.Unlock()

	g.goal = t.keysMoved() + uint64(max(stats.Keys-stats.ReplicaKeys, 0))
	g.due = end
	if !end.IsZero() {
		g.due = end.Add(-time.Until(end) / 2)
	}
}

// CopyRate is how many keys a second this node may send to refill its copies, to all holders together.
func (t *Transfer) CopyRate() int {
	t.readGauge()

	g := &t.gauge
	g.mu.Lock()
	defer g.mu.Unlock()

	return min(int(maxCopyRate*g.throttle.share()), cmp.Or(int(t.rate.Load()), NoRateLimit))
}
