// Package sleepclock owns a clock for deadlines that goes on while the machine is suspended. Go's monotonic
// clock stands still then, and the wall clock can be set back.
//
// It never starts a goroutine. Any goroutine may call it.
package sleepclock

import (
	"sync"
	"sync/atomic"
	"time"
)

// noise is the change between the wall clock and the monotonic one that is not worth a system call.
const noise = time.Millisecond

// reading is one look at two clocks, each counted from the start of a Clock.
type reading struct{ wall, monotonic time.Duration }

// Clock is the wall clock at its start plus the time that has passed since. It never goes back.
//
// A suspend moves the wall clock against the monotonic one, and so does an operator who sets the time.
// Every reading compares the two, so the first one after a suspend is already right. Only when they have
// moved does it ask the kernel which of the two it was. Where the kernel does not tell, each step forward
// counts as a suspend: an entry had better expire early than late.
type Clock struct {
	base      time.Duration // the wall clock at the start, since 1970
	read      func() reading
	sinceBoot func() time.Duration // 0 if unknown
	boot      time.Duration        // sinceBoot at the start

	mu    sync.Mutex   // orders the writers of these two
	lead  atomic.Int64 // of the wall clock over the monotonic one, when slept was last brought up to date
	slept atomic.Int64 // what the monotonic clock has missed; it only grows
}

// Start returns a Clock that shows the present time.
func Start() *Clock {
	boot := SinceBoot()
	start := time.Now()
	base := start.UnixNano()

	read := func() reading {
		now := time.Now()
		return reading{wall: time.Duration(now.UnixNano() - base), monotonic: now.Sub(start)}
	}

	return &Clock{base: time.Duration(base), read: read, sinceBoot: SinceBoot, boot: boot}
}

// Millis returns the time in milliseconds since 1970.
func (c *Clock) Millis() int64 {
	now := c.read()
	if c.hasMoved(now) {
		c.catchUp()
	}

	return (c.base + now.monotonic + time.Duration(c.slept.Load())).Milliseconds()
}

func (c *Clock) hasMoved(now reading) bool {
	return (now.wall - now.monotonic - time.Duration(c.lead.Load())).Abs() > noise
}

// catchUp looks at the clocks again, because a reading also seems to have moved if its thread was interrupted
// between the two.
func (c *Clock) catchUp() {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := c.read()
	if !c.hasMoved(now) {
		return
	}

	lead := now.wall - now.monotonic
	slept := time.Duration(c.slept.Load())
	missed := slept + lead - time.Duration(c.lead.Load())
	if c.boot != 0 {
		missed = c.sinceBoot() - c.boot - now.monotonic
	}

	// In this order, whoever finds the new lead also finds the time slept.
	c.slept.Store(int64(max(slept, missed)))
	c.lead.Store(int64(lead))
}
