package exec

import (
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A caller that must not wait, such as an event loop, can give a script a trial (Call.Trial). Most
// scripts end within it. One that does not gives up: it is undone, has no reply, and the caller
// runs it again where it may take its time. So a trial must do nothing that cannot be undone.

// Trier is implemented by Scripts that can run a trial.
type Trier interface {
	// Try is Run, except that it never waits, and calls r.GiveUp as soon as the script turns out
	// not to be short. It ends the script once r.GaveUp reports true.
	Try(r *Script)
}

const errGaveUp = "ERR the script was ended: it must be run again"

// GiveUp ends a trial without effect.
func (r *Script) GiveUp() { r.gaveUp = true }

// GaveUp reports whether GiveUp was called.
func (r *Script) GaveUp() bool { return r.gaveUp }

// try runs the trial of c, whose reply starts at mark.
func (r *Script) try(c *Call, mark int) {
	hits, misses := c.Tx.Counted()
	c.Scripts.(Trier).Try(r)
	if r.gaveUp {
		r.takeBack(c, mark, hits, misses, errGaveUp)
	}
}

// suitsTrial reports whether a trial may go on with a script's command. A refusal by the guard
// would be logged, and then again.
func (c *Call) suitsTrial(hasKeys bool) bool {
	id := c.Cmd.ID
	switch {
	case c.Guard != nil && c.Guard(nil, c.Args) != "":
		return false
	case hasKeys:
		return c.owns()
	default:
		return publishes(id) || id == command.Time || id == command.Ping || id == command.Echo
	}
}

// spansKeys reports whether the span of a trial has the shards of all keys.
func (c *Call) spansKeys() bool {
	var room [32]int
	for _, k := range c.Cmd.AppendKeys(room[:0], c.Args) {
		if !c.Tx.Reaches(ring.Slot(c.Args[k])) {
			return false
		}
	}
	return true
}
