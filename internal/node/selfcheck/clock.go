package selfcheck

import (
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/sleepclock"
)

// Clock is wall time at start plus the time elapsed since, counted by a clock
// that nobody can set: a step of the wall clock neither expires nor revives
// anything. Reads cost one reading of the monotonic clock. That clock stands
// still while the machine is suspended; refresh, called once a second, adds
// what was missed.
type Clock struct {
	start     time.Time
	boot      int64        // boot-time clock at start, ns; 0 where there is none
	suspended atomic.Int64 // ns that the monotonic clock missed since start
	phase     atomic.Int64 // ns that ticks are behind the aligned ones
	now       func() time.Time
}

// suspendNoise is the difference between two readings that is no suspension.
const suspendNoise = 50 * time.Millisecond

// NewClock starts a clock. now replaces the real time in tests.
func NewClock(now func() time.Time) *Clock {
	return &Clock{start: time.Now(), boot: int64(sleepclock.SinceBoot()), now: now}
}

// TickWith moves the ticks of Check and of the gate to those of a timer that fires at t and at every
// checkTick from there. They then cost no wake-up of their own.
func (c *Clock) TickWith(t time.Time) { c.phase.Store(t.UnixNano() % int64(checkTick)) }

// ToTick returns the time until a tick that wakes the process anyway: about d, which divides a second.
func (c *Clock) ToTick(d time.Duration) time.Duration {
	wait := c.ToNextTick(d)
	if wait < d/2 {
		wait += d
	}

	return wait
}

// ToNextTick is await.ToAlignedTick for the ticks of this Clock.
func (c *Clock) ToNextTick(d time.Duration) time.Duration {
	return d - time.Duration(time.Now().UnixNano()-c.phase.Load())%d
}

// Millis returns the time in ms since 1970.
func (c *Clock) Millis() int64 {
	if c.now != nil {
		return c.now().UnixMilli()
	}
	return (c.start.UnixNano() + int64(time.Since(c.start)) + c.suspended.Load()) / int64(time.Millisecond)
}

// Elapsed returns a time that only ever grows, for measuring.
func (c *Clock) Elapsed() time.Duration {
	if c.now != nil {
		return c.now().Sub(c.start)
	}
	return time.Since(c.start)
}

// At returns the instant at which Elapsed has a value.
func (c *Clock) At(elapsed time.Duration) time.Time { return c.start.Add(elapsed) }

// Now returns the time as a time.Time.
func (c *Clock) Now() time.Time {
	if c.now != nil {
		return c.now()
	}
	return c.start.Add(time.Since(c.start) + time.Duration(c.suspended.Load()))
}

// Refresh adds the time that the machine was suspended. It never goes back.
func (c *Clock) Refresh() {
	if c.now != nil || c.boot == 0 {
		return
	}
	missed := int64(sleepclock.SinceBoot()) - c.boot - int64(time.Since(c.start))
	if missed-c.suspended.Load() > int64(suspendNoise) {
		c.suspended.Store(missed)
	}
}
