package server

import (
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// ioredis keeps a command whose caller has timed out, and sends it again after TRYAGAIN or when its connection
// closes. On the new connection nothing tells it from a new write. So each write that has waited gets an error that
// ioredis passes on, and the session stays open until the last has arrived: its backlog can be far more than one read.

// RefusedForGood answers a late write that nobody may repeat without asking its caller.
const RefusedForGood = replycode.Late + " the command may have waited through a failover of this node, so it was not executed; " +
	"send it again if it is still wanted"

const (
	// maxBacklogRounds ends a backlog that never pauses. New writes look the same, and fail for so long.
	// It counts the rounds of watchReach in which the session has read all that had arrived.
	maxBacklogRounds = 4
	// maxRoundsBehind bounds the other rounds, for a client that writes faster than the node can refuse.
	maxRoundsBehind = 40
	// maxRetransmitWait is the longest pause that TCP makes between two attempts.
	maxRetransmitWait = 2 * time.Minute
)

// repeatsAbandoned tells whether the client is ioredis or its fork. ioredis names itself from version 5.8 on, perhaps with a suffix.
func (s *Session) repeatsAbandoned() bool {
	return strings.HasPrefix(s.Library(), "ioredis") || strings.HasPrefix(s.Library(), "iovalkey")
}

// backlogs are the sessions of ioredis that stay open after their node was replaced. Only watchReach uses the maps.
type backlogs struct {
	// over takes the place of a session's doubt when its backlog has been answered. It is immutable.
	over *doubt
	// Each round moves the sessions that still wait from earlier to current, so closed ones are forgotten.
	earlier, current map[*Session]backlog
}

// backlog is what the rounds have seen of a session.
type backlog struct {
	reachable  time.Time // since when its writes could arrive and be refused
	behind     int       // rounds in which bytes waited in its socket
	rounds     int       // the other rounds since then
	lastActive time.Time // at the last of those
}

func (b *backlogs) open() {
	b.over = &doubt{decided: make(chan struct{}), replaced: true}
	b.over.asking.Do(func() { close(b.over.decided) })
}

func (b *backlogs) beginRound() {
	b.earlier = b.current
	b.current = map[*Session]backlog{}
}

// awaits tells whether a session that d has barred from writing must stay open for more of its backlog.
func (b *backlogs) awaits(c *Session, d *doubt, now time.Time) bool {
	switch {
	case d == b.over || !c.repeatsAbandoned():
		return false
	case d.cut && c.transport.outOfReach(): // the kernel ends it if that lasts
		return true
	}

	log := b.earlier[c]
	if log.reachable.IsZero() {
		log.reachable = now
	}

	if log.endsAt(now, d, c.lastActive(), c.transport.inputWaits()) {
		c.doubt.Store(b.over)
		return false
	}

	b.current[c] = log

	return true
}

// endsAt notes a round, and tells whether the backlog is over.
func (l *backlog) endsAt(now time.Time, d *doubt, lastActive time.Time, hasUnread bool) bool {
	// A process that lacks processor time can go through rounds without reading. That is no pause of the client.
	if hasUnread {
		l.behind++
		return l.behind > maxRoundsBehind
	}

	if d.cut && !lastActive.After(d.to) {
		// TCP doubles its pause each time, so the next attempt can be as far off as the first. The cut was noticed late.
		cut := l.reachable.Sub(d.from)
		return now.Sub(l.reachable) > min(2*cut, maxRetransmitWait)
	}

	paused := lastActive.Equal(l.lastActive)
	l.lastActive = lastActive
	l.rounds++

	return paused || l.rounds > maxBacklogRounds
}
