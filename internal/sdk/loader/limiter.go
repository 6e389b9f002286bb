package loader

import (
	"context"
	"sync"
	"time"
)

// reachOrigin is how long a load may take from its start to its arrival at the origin.
const reachOrigin = 20 * time.Millisecond

// Limiter allows a number of events in any one second. A token bucket would allow its
// burst on top of that.
type Limiter struct {
	perSecond int

	mu       sync.Mutex
	past     []time.Time // of the last second, oldest first
	reserved int         // allowed events that have yet to happen
}

// NewLimiter returns a Limiter; one for 0 events allows none.
func NewLimiter(perSecond int) *Limiter { return &Limiter{perSecond: perSecond} }

// Allow counts an event if there is room for it. With the context of Config.Decide, the event
// is the load that follows, however long that has to wait for its turn.
func (l *Limiter) Allow(ctx context.Context) bool {
	t, _ := ctx.Value(ticketsKey{}).(*tickets)
	return l.reserve(t)
}

// reserve counts an event that happens when t is redeemed, or now if t is nil.
func (l *Limiter) reserve(t *tickets) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.fullLocked():
		return false
	case t != nil && t.add(l):
		l.reserved++
	default:
		l.past = append(l.past, time.Now())
	}
	return true
}

func (l *Limiter) fullLocked() bool { return l.usedLocked() >= l.perSecond }

func (l *Limiter) used() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usedLocked()
}

func (l *Limiter) usedLocked() int {
	for now := time.Now(); len(l.past) > 0 && now.Sub(l.past[0]) >= time.Second; {
		l.past = l.past[1:]
	}
	return len(l.past) + l.reserved
}

// waitFor returns how long it takes at least until there is room under a limit that the caller
// chooses; 0 if there is.
func (l *Limiter) waitFor(limit int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch over := l.usedLocked() - limit; {
	case over < 0:
		return 0
	case over < len(l.past):
		return max(time.Second-time.Since(l.past[over]), 1)
	}
	return time.Second
}

// take reserves up to n events under such a limit, and returns how many. They must be settled.
func (l *Limiter) take(n, limit int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n = min(n, max(limit-l.usedLocked(), 0))
	l.reserved += n
	return n
}

// settle ends reservations: those of events that happen now, and of some that never will.
func (l *Limiter) settle(happened, cancelled int) {
	if happened+cancelled == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reserved -= happened + cancelled
	for range happened {
		l.past = append(l.past, time.Now())
	}
}

type ticketsKey struct{}

// tickets are the reservations of one flight.
type tickets struct {
	mu       sync.Mutex
	of       []*Limiter
	redeemed bool
}

func (t *tickets) add(l *Limiter) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.redeemed {
		t.of = append(t.of, l)
	}
	return !t.redeemed
}

// redeem starts the second for which the reservations of flights count.
func redeem[K comparable, V any](flights ...*flight[K, V]) {
	for _, f := range flights {
		t := &f.tickets
		t.mu.Lock()
		limiters := t.of
		t.of, t.redeemed = nil, true
		t.mu.Unlock()
		for _, l := range limiters {
			l.settle(1, 0)
		}
	}
}
