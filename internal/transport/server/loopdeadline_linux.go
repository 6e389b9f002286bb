package server

import "time"

// timeout is how many milliseconds the loop may wait, -1 for any time.
func (l *loop) timeout() int {
	switch {
	case l.streams.hasUnread(), len(l.backlog) > 0:
		return 0
	case len(l.corked) > 0, l.errand.putOff:
		return 1
	case len(l.handshakes.waiting) > 0: // the gate tells nobody when it opens
		return 5
	case l.nextScan.IsZero():
		return -1
	}
	return int(max(l.nextScan.Sub(l.srv.now()), 0)/time.Millisecond) + 1
}

// watch schedules the connection's deadline, if it has one.
func (l *loop) watch(c *loopConn) {
	due := c.due()
	if due.IsZero() {
		return
	}
	if c.timedAt == 0 {
		l.timed = append(l.timed, c)
		c.timedAt = int32(len(l.timed))
	}
	if l.nextScan.IsZero() || due.Before(l.nextScan) {
		l.nextScan = due
	}
}

// unwatch forgets the connection's deadline.
func (l *loop) unwatch(c *loopConn) {
	last := len(l.timed) - 1
	if c.timedAt > 0 {
		l.timed[last].timedAt = c.timedAt
		l.timed[c.timedAt-1] = l.timed[last]
		l.timed[last], l.timed, c.timedAt = nil, l.timed[:last], 0
	}
}

// expire acts on the deadlines that have passed. It looks at no connection more
// often than every scanEvery.
func (l *loop) expire() {
	if l.nextScan.IsZero() || l.now.Before(l.nextScan) {
		return
	}
	l.nextScan = time.Time{}
	kept := l.timed[:0]
	for _, c := range l.timed {
		due := c.due()
		if !due.IsZero() && !l.now.Before(due) {
			c.expired()
			due = c.due()
		}
		if due.IsZero() {
			c.timedAt = 0
			continue
		}
		kept = append(kept, c)
		c.timedAt = int32(len(kept))
		due = l.now.Add(max(due.Sub(l.now), scanEvery))
		if l.nextScan.IsZero() || due.Before(l.nextScan) {
			l.nextScan = due
		}
	}
	clear(l.timed[len(kept):])
	l.timed = kept
	l.expireSpare()
	l.flush()
}

// due returns the connection's next deadline, or zero.
func (c *loopConn) due() time.Time {
	reading := (c.state == serving || c.state == awaitingHello) && !c.onWorker
	switch {
	case c.fd < 0:
	case reading && !c.s.trusted() && (c.waiting == 0 || c.s.authDeadline().Before(c.until)):
		return c.s.authDeadline()
	case c.waiting > 0 && !c.deadlockAt().IsZero():
		return c.deadlockAt()
	case c.state == lingering || c.waiting > 0:
		return c.until
	case reading && (len(c.in) > firstRead || c.lists > 0):
		return c.idleUntil
	}
	return time.Time{}
}

// expired acts on a deadline that has passed.
func (c *loopConn) expired() {
	now := c.l.now
	switch {
	case c.state == awaitingHello:
		c.s.authTimedOut() // counts one that was accepted beyond the limit
		c.cut()
	case c.state == lingering:
		c.cut()
	case c.waiting > 0 && !now.Before(c.until):
		c.failed(errNotRead)
	case !c.deadlockAt().IsZero():
		c.s.deferred.writesFirst.Store(true)
		c.wake()
	case c.state != serving || c.onWorker:
	case !c.s.trusted() && !now.Before(c.s.authDeadline()):
		if !c.s.authTimedOut() {
			c.cut()
			return
		}
		c.finish()
		c.scheduleFlush()
	default:
		c.idleUntil = now.Add(idleAfter)
		c.shrink(firstRead)
		c.giveBack()
	}
}
