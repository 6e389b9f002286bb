package server

// A session of a Relay uses the upstream connections of its loop, so it can follow the loop pool only while none of its replies
// is outstanding. One that pipelines without a pause would never get there. So a misplaced session is not read until then.

// home returns the loop on which the connection should be.
func (c *loopConn) home() *loop {
	if c.s.relayed && c.s.deferred.pinned {
		return c.l.loopPool.loops[c.s.deferred.loopIndex]
	}

	return c.l.loopPool.loopFor(c.assigned)
}

// isMisplaced tells whether the connection, or the index that its Relay goes by, is not that of its loop.
func (c *loopConn) isMisplaced() bool {
	return c.home() != c.l || (c.s.relayed && c.s.deferred.loopIndex != c.l.loopIndex)
}

// followPool takes a misplaced session of a Relay to its loop, or prepares that.
func (c *loopConn) followPool() {
	if c.fd < 0 || c.onWorker {
		c.settling = false
		return
	}

	d := c.s.deferred
	relay := c.srv.o.Relay
	to := c.home()
	wasSettling := c.settling
	c.settling = false

	switch {
	case !c.isMisplaced():
	case d.loopIndex != to.loopIndex && d.head != nil:
		// A parked reply may wait for a later command of this very session.
		c.settling = d.parked.Load() == 0 && relay.IsSettling(c.s)
	case !c.movable():
	case d.loopIndex == to.loopIndex || relay.Move(c.s, to.loopIndex):
		d.loopIndex = to.loopIndex
		if to != c.l && c.moveTo(to) {
			return
		}
	}

	if wasSettling && !c.settling {
		c.updateEvents()
	}
}

// noteMisplaced has a session of a Relay looked at after something was sent to it. A subscriber may never be read again.
func (c *loopConn) noteMisplaced() {
	if c.settling || c.isMisplaced() {
		c.markMisplaced()
	}
}
