package node

import (
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Collections without a TTL are evicted last, whether or not anybody reads them. That costs hits if
// the keys that are evicted in their place are missed and stored again.

const (
	// sparedPeriod is the time over which that is measured, in ms.
	sparedPeriod = 60_000
	// It is reported if unread collections take leastUnread of the memory, while leastReturned keys,
	// and those of leastLost of all reads, come back after their eviction.
	leastUnread   = engine.CostlyShare
	leastReturned = 100
	leastLost     = 0.02
)

// sparedCost records event.SparedUnread. It belongs to the goroutine of Tick.
type sparedCost struct {
	n *Node

	began      int64        // ms: the present period; 0: none
	before     engine.Stats // at that time
	nextReport int64        // ms
}

// Register implements service.Service.
func (c *sparedCost) Register(r *service.Registry) { r.Hook(service.Hooks{Tick: c.tick}) }

func (c *sparedCost) tick() {
	eng := c.n.eng
	if eng.SparedShare() < leastUnread {
		c.began = 0
		return
	}

	now := c.n.clock.Millis()
	if c.began != 0 && now-c.began < sparedPeriod {
		return
	}

	st := eng.Stats()
	if c.began != 0 && now >= c.nextReport {
		c.judge(&st, now)
	}
	c.began = now
	c.before = st
}

// judge ends a period.
func (c *sparedCost) judge(st *engine.Stats, now int64) {
	misses := st.Misses - c.before.Misses
	reads := misses + st.Hits - c.before.Hits
	returned := min(st.Returned-c.before.Returned, misses)
	if returned < leastReturned || reads < returned || float64(returned) < leastLost*float64(reads) {
		return
	}

	eng := c.n.eng
	unread := eng.SparedShare() * eng.UnreadLasting()
	if unread < leastUnread {
		return
	}

	c.nextReport = now + event.SparedUnreadEveryMS
	c.n.Record(event.New(event.SparedUnread, int(100*unread), 100*returned/reads, eng.LastingPercent()))
}

// nearSparedBound is the part of their bound from which collections are reported. It leaves time to act.
const nearSparedBound = 0.8

// sparedBound returns diagnose.Status.SparedBound.
func (n *Node) sparedBound() int64 {
	if n.eng.SparedUse() < nearSparedBound {
		return 0
	}
	return n.eng.LastingPercent()
}
