package keylog

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// Stamp is the time of a change.
type Stamp = changes.Stamp

// StampsPerMilli converts between stamps and the engine's milliseconds.
const StampsPerMilli = 1000

// Clock stamps the changes of one process. It never goes back.
//
// Writers only read it, since a counter that all of them add to would cost more than the rest of a record.
// So many changes share a stamp. Whoever wants to tell earlier changes from later ones calls Tick.
type Clock struct{ stamp atomic.Int64 }

// Now returns the stamp of a change that is made at a time, in ms. It is above 0.
func (c *Clock) Now(millis int64) Stamp {
	return c.reach(max(Stamp(millis)*StampsPerMilli, 1))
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
