package peer

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// When dozens of nodes are short of CPU, timeouts feed themselves: each one throws a handshake away, and brings a new
// connection, a probe and a relay. So a node that gets slow answers from many members waits longer for all of them,
// as long as their machines are there (knock.go). A cut or a dead zone is no congestion, because nothing is answered then.

const (
	// The cluster is congested while the last answers of congestedMembers took slowAnswer, and are younger than congestedFor.
	congestedMembers = 4
	slowAnswer       = 500 * time.Millisecond
	congestedFor     = 10 * time.Second
	// startingCrowd is how many members must start together for the same. A cluster that is no larger is never congested.
	startingCrowd = 8
	// congestedAfter is how long a cluster then still counts as congested.
	congestedAfter = 20 * time.Second
	// congestedPatience is the silence, over all calls, after which a member then counts as cut off.
	// It outlasts a handshake, which may take 20 s then.
	congestedPatience = 25 * time.Second
)

// congestion knows whose last answer was slow. The zero value knows of none.
type congestion struct {
	seenAt atomic.Int64 // when Congested last had a cause, in ns

	mu          sync.Mutex
	starvedAt   time.Time // when an answer took minPatience, while another member was slow too
	slowAt      map[topology.NodeID]time.Time
	silentSince map[topology.NodeID]time.Time // the start of the first call that is overdue
}

// note takes the answer to a call or a probe that began at a time.
func (c *congestion) note(from topology.NodeID, began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()

	delete(c.silentSince, from)
	if time.Since(began) < slowAnswer {
		delete(c.slowAt, from)
		return
	}

	if c.slowAt == nil {
		c.slowAt = map[topology.NodeID]time.Time{}
	}
	c.slowAt[from] = time.Now()

	if time.Since(began) >= minPatience && c.slowMembers() > 1 {
		c.starvedAt = time.Now()
	}
}

// slowMembers counts those whose last answer was slow and is recent. mu is held.
func (c *congestion) slowMembers() int {
	maps.DeleteFunc(c.slowAt, func(_ topology.NodeID, at time.Time) bool { return time.Since(at) >= congestedFor })

	return len(c.slowAt)
}

func (c *congestion) starves() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return time.Since(c.starvedAt) < congestedFor
}

func (c *congestion) lasts() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.slowMembers() >= congestedMembers
}

// excuses takes an overdue call that began at a time, and tells whether its member has not been silent for too long.
func (c *congestion) excuses(to topology.NodeID, began time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	// Those of members that have gone are never answered.
	maps.DeleteFunc(c.silentSince, func(_ topology.NodeID, at time.Time) bool { return time.Since(at) > time.Minute })

	if c.silentSince == nil {
		c.silentSince = map[topology.NodeID]time.Time{}
	}
	if _, silent := c.silentSince[to]; !silent {
		c.silentSince[to] = began
	}

	return time.Since(c.silentSince[to]) < congestedPatience
}

// Congested tells whether many members answer slowly, or are about to because a crowd is starting.
func (l *Conns) Congested() bool {
	v := l.o.View()
	if v.Len() <= startingCrowd {
		return false
	}

	starting := 0
	for i := range v.Len() {
		if v.Member(i).State == topology.Joining {
			starting++
		}
	}

	c := &l.answers.congestion
	now := time.Now().UnixNano()
	if starting >= startingCrowd || c.lasts() {
		c.seenAt.Store(now)
		return true
	}

	// The last member to recover is the one that all the others are waiting for.
	since := time.Duration(now - c.seenAt.Load())

	return since >= 0 && since < congestedAfter
}

// MayBeCongested tells whether congestion can explain the silence of the member at an address. It does not block.
func (l *Conns) MayBeCongested(addr string) bool {
	return l.Congested() && l.knocks.accepted(l.ctx, addr)
}

// callsAreSlow tells whether a call may take seconds, also in a small cluster. Calls then wait longer, but probes do not.
func (l *Conns) callsAreSlow() bool { return l.answers.congestion.starves() || l.Congested() }

// onlySlow tells whether slowness explains the timeout of a call that began at a time.
func (l *Conns) onlySlow(to topology.NodeID, addr string, began time.Time) bool {
	excused := l.callsAreSlow() && l.knocks.accepted(l.ctx, addr) && l.answers.congestion.excuses(to, began)

	return excused || l.answers.onlySlow(to, began)
}
