package loader

import "time"

const (
	// A load is overdue after twice its usual longest time, but not before leastPatience.
	leastPatience   = 100 * time.Millisecond
	unknownPatience = time.Second

	// The slowest load is remembered for one to two of these periods.
	slowestPeriod = 5 * time.Second
)

// latency is how long successful loads take. The caller locks.
type latency struct {
	mean, deviation time.Duration // as TCP estimates a round trip
	last            time.Time     // when the latest ended

	// The mean forgets a rare slow query within a few loads, and the next would look like a hang.
	slowest, slowestBefore time.Duration // in this period, and in the last
	periodBegan            time.Time
}

func (l *latency) add(began, now time.Time) {
	took := max(now.Sub(began), time.Microsecond)
	l.last = now
	if !l.known() {
		l.mean = took
		l.deviation = took / 2
	}
	l.deviation += ((took - l.mean).Abs() - l.deviation) / 4
	l.mean += (took - l.mean) / 8

	if now.Sub(l.periodBegan) > slowestPeriod {
		l.slowestBefore = l.slowest
		l.slowest = 0
		l.periodBegan = now
	}
	l.slowest = max(l.slowest, took)
}

func (l *latency) known() bool { return l.mean > 0 }

// usual returns a time within which most loads end, with their lease, and longest one for nearly all.
func (l *latency) usual() time.Duration   { return l.mean + 2*l.deviation + reachOrigin }
func (l *latency) longest() time.Duration { return max(l.slowest, l.slowestBefore) + reachOrigin }

// patience returns the time after which a load is overdue.
func (l *latency) patience() time.Duration {
	if !l.known() {
		return unknownPatience
	}
	return max(2*(l.mean+4*l.deviation), l.longest(), leastPatience)
}
