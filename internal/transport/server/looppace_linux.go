package server

import (
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A Relay's loop would fall asleep twice for each request, and waking it costs more time and CPU
// than the request does. So, while events follow each other quickly, it polls for a lone client,
// and lets the events of many clients gather.
const (
	quickWait = 150 * time.Microsecond
	// A quick wait scores one point, up to twice quickScore; a slow one loses two.
	quickScore = 8
	// pollFor is how long it polls.
	pollFor = 100 * time.Microsecond
	// From manyClients on it gathers, for half as long as its last turn took, within these bounds.
	manyClients               = 16
	relayDelay, maxRelayDelay = 30 * time.Microsecond, 150 * time.Microsecond
	// maxPostponed is for how many turns a crowded loop leaves requests unread.
	maxPostponed = 3
	// corkFor is how long the replies of one node may wait for the rest of their pipeline.
	corkFor = 2 * time.Millisecond
)

// relayPace is a loop's state for this file.
type relayPace struct {
	score     int // see quickScore
	postponed int // turns in a row
	corked    []corkedConn
}

func (l *loop) waitAsRelay() (events []unix.EpollEvent, err error) {
	timeout, least, began := l.timeout(), 1, l.srv.elapsed()
	worked := began - l.now.Sub(l.srv.started)
	switch active := l.batchDelay.active; {
	case timeout == 0 || l.score < quickScore:
	case active >= manyClients:
		delay := min(max(worked/2, relayDelay), maxRelayDelay)
		least, began = min(active/3, maxBatchTarget), began+delay
		l.poller.SetDelay(delay)
	case active <= 1 && !l.srv.o.BesideNode:
		for polls := 0; l.srv.elapsed()-began < pollFor; polls++ {
			if events, err = l.poller.Wait(0, 1); len(events) > 0 || err != nil {
				break
			}
			if polls%4 == 0 {
				syscall.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) // client or node may need this processor
			}
		}
	}
	if len(events) == 0 && err == nil {
		events, err = l.poller.Wait(timeout, least)
	}
	if l.srv.elapsed()-began < quickWait {
		l.score = min(l.score+1, 2*quickScore)
	} else {
		l.score = max(l.score-2, 0)
	}
	return l.postpone(events), err
}

// crowded reports whether many clients keep the loop busy.
func (l *loop) crowded() bool { return l.batchDelay.active >= manyClients && l.score >= quickScore }

// corkedConn is a session whose replies have waited since a time of the server's clock.
type corkedConn struct {
	c     *loopConn
	since time.Duration
}

// cork reports whether the finished replies should wait for the others of their pipeline. A send
// costs as much as ten requests, and each node that answers would cause one.
func (c *loopConn) cork() bool {
	d, l := c.s.deferred, c.l
	if d.count > 1 && l.crowded() && !d.cutShort {
		if now := l.now.Sub(c.srv.started); (d.corked == 0 || now < d.corked+corkFor) && c.s.canCollect() && d.awaitPass() {
			if d.corked == 0 {
				d.corked, l.corked = now, append(l.corked, corkedConn{c, now})
			}
			return true
		}
	}
	d.corked = 0
	return false
}

// uncork wakes the sessions whose replies have waited long enough.
func (l *loop) uncork() {
	l.corked = slices.DeleteFunc(l.corked, func(k corkedConn) bool {
		waits, due := k.c.s.deferred.corked == k.since, l.now.Sub(l.srv.started) >= k.since+corkFor
		if waits && due {
			k.c.wake()
		}
		return !waits || due
	})
}

// postpone drops the events of clients while they are few, and replies are there to be passed on.
// Their requests then share a write to each node with those that these replies bring about.
func (l *loop) postpone(events []unix.EpollEvent) []unix.EpollEvent {
	if l.postponed >= maxPostponed || !l.crowded() || len(events) >= min(l.batchDelay.active*3/4, maxBatchTarget) ||
		!slices.ContainsFunc(events, ofSocket) {
		l.postponed = 0
		return events
	}
	l.postponed++
	return slices.DeleteFunc(events, func(e unix.EpollEvent) bool { return e.Fd >= 0 })
}
