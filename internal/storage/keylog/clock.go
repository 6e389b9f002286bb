package keylog

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// Stamp is the time of a change.
type Stamp = changes.Stamp

// StampsPerMilli converts between stamps and the engine's milliseconds.
const StampsPerMilli = 1000

// SmallJump is below how many ms a jump of the Clock is no sign that two nodes have disagreed.
const SmallJump = 1000

// Clock stamps the changes of one process. It never goes back.
//
// Writers only read it, since a counter that all of them add to would cost more than the rest of a record.
// So many changes share a stamp. Whoever wants to tell earlier changes from later ones calls Tick.
//
// It runs as fast as the engine's clock, but may be ahead of that: it jumps to any later stamp that it hears of.
// So the members of a cluster agree, whatever their wall clocks say.
type Clock struct {
	stamp atomic.Int64
	lead  atomic.Int64 // in ms
}

// Now returns the stamp of a change that is made at a time, in ms. It is above 0.
func (c *Clock) Now(millis int64) Stamp {
	return c.reach(c.StampOf(millis))
}

// StampOf converts a time of the engine.
func (c *Clock) StampOf(millis int64) Stamp {
	return max(Stamp(millis+c.lead.Load())*StampsPerMilli, 1)
}

// EarliestOf is StampOf for a time in the past. The clock may have jumped a little since, which moves no stamps.
func (c *Clock) EarliestOf(millis int64) Stamp { return c.StampOf(millis - SmallJump) }

// MillisOf converts a stamp to a time of the engine.
func (c *Clock) MillisOf(stamp Stamp) int64 { return int64(stamp/StampsPerMilli) - c.lead.Load() }

// Lead is by how many ms the clock is ahead of the engine's.
func (c *Clock) Lead() int64 { return c.lead.Load() }

// Hear moves the clock beyond a stamp of another process, and returns by how many ms it has jumped. One goroutine
// at a time may call it.
func (c *Clock) Hear(stamp Stamp, millis int64) (jump int64) {
	jump = max(int64((stamp-c.StampOf(millis))/StampsPerMilli), 0)
	c.lead.Add(jump)
	c.reach(stamp + 1)
	return jump
}

// TickToMilli is Tick that returns a whole ms, which no earlier change is at. The change log dates values by ms.
func (c *Clock) TickToMilli(millis int64) Stamp {
	next := (c.Now(millis)/StampsPerMilli + 1) * StampsPerMilli
	c.reach(next + 1)
	return next
}

// Tick returns a stamp that no earlier change is above, and that every later change is above.
func (c *Clock) Tick(millis int64) Stamp {
	c.Now(millis)

	return Stamp(c.stamp.Add(1) - 1)
}

// reach moves the clock forward to a stamp, and returns where it is then.
func (c *Clock) reach(stamp Stamp) Stamp { return raise(&c.stamp, stamp) }

// raise stores a stamp unless a later one is there, and returns the later of the two. Mostly it only reads.
func raise(word *atomic.Int64, stamp Stamp) Stamp {
	for {
		present := word.Load()
		if Stamp(present) >= stamp {
			return Stamp(present)
		}
		if word.CompareAndSwap(present, int64(stamp)) {
			return stamp
		}
	}
}
