package node

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// The server holds writes that may have waited in a socket until it knows whether this node was replaced meanwhile.
// The barrier cannot tell: it objects to a node that has merely missed a View, and says nothing once the slots are
// back. So the members are asked since when they have counted this process as one of them.

const (
	// maxWitnesses bounds the members that are asked.
	maxWitnesses = 8
	// witnessWait is how long they have to answer. What has paused this node may be slowing them too.
	witnessWait = 5 * time.Second
)

// tenures remembers which processes this node has done without.
type tenures struct {
	mu      sync.Mutex
	lastOut map[handoff.Peer]time.Time // when each left the View or, if it is back, returned
	split   time.Time                  // when a member was last dropped that may be running still
}

// note follows a change of the View, and must precede its publication.
func (t *tenures) note(old, next *topology.View, members []membership.Peer, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.lastOut == nil {
		t.lastOut = map[handoff.Peer]time.Time{}
	}

	for _, m := range old.Members() {
		if _, stays := next.Index(m.ID); stays {
			continue
		}

		t.lastOut[handoff.Peer{ID: m.ID, Boot: m.Boot}] = now
		if slices.ContainsFunc(members, func(p membership.Peer) bool { return p.ID == m.ID && !p.Refused }) {
			t.split = now
		}
	}

	for _, m := range next.Members() {
		process := handoff.Peer{ID: m.ID, Boot: m.Boot}
		if _, was := old.Index(m.ID); !was && !t.lastOut[process].IsZero() {
			t.lastOut[process] = now
		}
	}

	earlier := func(a, b handoff.Peer) int { return t.lastOut[a].Compare(t.lastOut[b]) }
	for len(t.lastOut) > topology.MaxMembers {
		delete(t.lastOut, slices.MinFunc(slices.Collect(maps.Keys(t.lastOut)), earlier))
	}
}

// of returns for how many ms a member has been one without a break.
func (t *tenures) of(member handoff.Peer, now time.Time) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()

	if back, wasOut := t.lastOut[member]; wasOut {
		return now.Sub(back).Milliseconds()
	}

	return math.MaxInt64
}

// isOut tells whether a node has left the View, and is not back.
func (t *tenures) isOut(id topology.NodeID, v *topology.View) bool {
	if _, member := v.Index(id); member {
		return false
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	for process := range t.lastOut {
		if process.ID == id {
			return true
		}
	}

	return false
}

func (t *tenures) splitSince(since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.split.After(since)
}

// testimony is what members say of this node's place in some period.
type testimony uint8

const (
	placeUnknown testimony = iota
	placeKept
	placeTaken
)

var _ server.Replaceable = (*Node)(nil)

// ReplacedWithin implements server.Replaceable. If nobody can tell, it says yes: a refused write is better than a
// wrong value. Members that this node has dropped are not asked, since they will have done the same.
func (n *Node) ReplacedWithin(ctx context.Context, d time.Duration) bool {
	since := n.clock.Now().Add(-d)

	return n.views.tenures.splitSince(since) || n.askWitnesses(ctx, since) != placeKept
}

// askWitnesses returns as soon as one member has done without this node, or a majority has not.
func (n *Node) askWitnesses(ctx context.Context, since time.Time) testimony {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, witnessWait)
	defer cancel()

	v := n.View()
	self, _ := v.Index(n.id)
	asked := min(v.Len()-1, maxWitnesses)
	answers := make(chan testimony, asked)
	for i := range asked {
		calls.Go(func() { answers <- n.askWitness(ctx, v.Member((self+1+i)%v.Len()), since) }) // ends with ctx
	}

	kept := 0
	for range asked {
		switch <-answers {
		case placeTaken:
			return placeTaken
		case placeKept:
			kept++
		}
		if 2*kept >= asked { // with this node, more than half
			return placeKept
		}
	}

	return placeUnknown
}

// askWitness uses a new connection. After a cut, the standing ones wait many seconds for their next retransmission.
func (n *Node) askWitness(ctx context.Context, m *topology.Member, since time.Time) testimony {
	conn, err := respclient.Dial(ctx, m.Addr(), respclient.Options{Dialer: n.o.Dialer, Peer: n.auth, Proto: 2, DialTimeout: witnessWait})
	if err != nil {
		return placeUnknown
	}
	defer conn.Close()

	return n.askTenure(ctx, conn, since)
}

func (n *Node) askTenure(ctx context.Context, conn *respclient.Conn, since time.Time) testimony {
	tenure, err := conn.Do(ctx, resp.AppendCommandStrings(nil, "RC.TENURE", strconv.FormatUint(n.boot, 10)))
	switch {
	case err != nil || tenure.Kind == resp.Error:
		return placeUnknown
	case tenure.Int <= n.clock.Now().Sub(since).Milliseconds():
		return placeTaken
	}

	return placeKept
}

// afterIsolation covers the clients whose cut the server could not see. Idle clients on this side look the same, so
// it takes a member's word that this node was the one to be replaced.
func (n *Node) afterIsolation(lasted time.Duration) {
	since := n.clock.Now().Add(-lasted)
	if n.askWitnesses(n.ctx, since) == placeTaken {
		n.front.DoubtSilent(n.clock.Now().Sub(since))
	}
}
