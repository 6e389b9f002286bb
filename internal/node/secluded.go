package node

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file is the check of a node that has had neither peers nor clients; selfcheck/seclusion.go says when it is due.
//
// After a freeze the barrier alone can ask, since the View still has the members and their connections work. After a cut
// the node may have dropped them all. So it first looks for them, and learns from their answers whether it may give up
// on the barrier after a second, or has to wait until they are back in its View.

const (
	// droppedFor is how long a silent member may return: as long as membership looks for it.
	droppedFor = time.Hour
	// catchUpLimit bounds the time for which a replaced node refuses commands. A partition heals sooner, unless gossip
	// stays cut, and then both sides have to serve.
	catchUpLimit = timing.Patience
)

var _ server.KeyGuard = (*Node)(nil)

// AdmitKeys implements server.KeyGuard.
func (n *Node) AdmitKeys() bool { return n.gate.UseKeys() }

// AwaitKeys implements server.KeyGuard.
func (n *Node) AwaitKeys(patient bool) bool {
	if patient {
		return n.gate.AwaitCheck(n.ctx, dispatch.ServeWait)
	}

	return n.gate.AwaitCheck(n.ctx, 0)
}

// BuiltInProxy returns the guard for a proxy in this process. Its clients are on this node's side of any cut, whichever
// node their keys are on. They wait only when a command reaches this one.
func (n *Node) BuiltInProxy() server.KeyGuard { return builtInProxy{n.gate} }

type builtInProxy struct{ gate *selfcheck.Gate }

func (p builtInProxy) AdmitKeys() bool {
	p.gate.UseKeys()

	return true
}

func (builtInProxy) AwaitKeys(bool) bool { return true }

// droppedMembers are the latest that this node has taken for dead, and that may be running beyond a cut.
type droppedMembers struct {
	mu   sync.Mutex
	list []droppedMember // the latest first, at most maxWitnesses
}

type droppedMember struct {
	topology.Member
	at      time.Time
	refused bool
}

// note follows a change of the View. silent says that no peer has answered lately. It returns the addresses of the
// members that are back.
func (d *droppedMembers) note(old, next *topology.View, members []membership.Peer, now time.Time, silent bool) (returned []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	// A refusal may come from a firewall around this node. That is ruled out while some member stays and is well.
	accompanied := !silent && 1 < countAlive(members)
	d.list = slices.DeleteFunc(d.list, func(m droppedMember) bool {
		_, back := next.Index(m.ID)
		if back {
			returned = append(returned, m.Addr())
		}
		ended := m.refused && now.Sub(m.at) > timing.Spell

		return back || (accompanied && (ended || now.Sub(m.at) > droppedFor))
	})

	for _, p := range members {
		_, was := old.Index(p.ID)
		if _, stays := next.Index(p.ID); was && !stays && p.Health == membership.Dead {
			d.list = slices.Insert(d.list, 0, droppedMember{p.Member, now, p.Refused})
		}
	}
	d.list = d.list[:min(len(d.list), maxWitnesses)]

	return returned
}

func countAlive(members []membership.Peer) (alive int) {
	for _, p := range members {
		if p.Health == membership.Alive {
			alive++
		}
	}

	return alive
}

func (d *droppedMembers) any() bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	return len(d.list) > 0
}

// witnesses returns whom a secluded node asks: some members of its View, and those that it has dropped.
func (n *Node) witnesses() []topology.Member {
	v := n.View()
	self, _ := v.Index(n.id)

	var asked []topology.Member
	for i := range min(v.Len()-1, maxWitnesses) {
		asked = append(asked, *v.Member((self + 1 + i) % v.Len()))
	}

	d := &n.views.dropped
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, m := range d.list {
		asked = append(asked, m.Member)
	}

	return asked
}

// placeCheck is one check. It belongs to the goroutine of checkPlace.
type placeCheck struct {
	n *Node

	open        int               // witnesses that may still answer
	reached     []topology.NodeID // those that have
	outdated    bool              // this node and one of them have done without each other
	mustAsk     bool              // one of them may have served in this node's place
	rechecking  bool              // the barrier has been told to ask
	suspensions int               // the barrier's count at the start
}

type witnessAnswer struct {
	from topology.NodeID
	says testimony

	stoodIn bool // the witness has kept this node, but this node has dropped it and served its slots
}

// checkPlace is selfcheck.Node.Check.
func (n *Node) checkPlace(silent, isolated time.Duration) selfcheck.Outcome {
	var calls sync.WaitGroup
	defer calls.Wait()
	asking, cancel := context.WithTimeout(n.ctx, selfcheck.MaxStarvedWait)
	defer cancel()

	began := time.Now()
	since := n.clock.Now().Add(-silent)
	asked := n.witnesses()
	answers := make(chan witnessAnswer, len(asked))
	for _, m := range asked {
		calls.Go(func() { answers <- n.askUnlessSilent(asking, m, since) }) // ends with asking
	}

	// The barrier can be busy for a second, if this node has just dropped its members. The calls must not wait for it.
	c := placeCheck{n: n, open: len(asked), suspensions: n.barrier.Counts().Suspensions}

	tick := time.NewTicker(timing.Tick)
	defer tick.Stop()

	for n.ctx.Err() == nil {
		changed := n.barrier.Changed()
		if c.mustAsk && !c.rechecking && c.knowsAWitness() {
			c.rechecking = true
			n.beginRecheck(0, isolated)
		}

		overdue := c.open == 0 && (len(c.reached) == 0 || time.Since(began) >= selfcheck.CheckWait)
		switch {
		case c.caughtUp(), overdue && !c.outdated:
			return c.conclude(silent)
		case c.outdated && n.gate.Silent():
			return selfcheck.LostAgain
		case time.Since(began) >= catchUpLimit:
			n.log.Warn("this node was replaced and cannot rejoin, although members answer; it serves on by itself", "advice", "check that the gossip port is open")
			return selfcheck.Apart
		}

		select {
		case a := <-answers:
			c.hear(a)
		case <-tick.C:
			c.hurryMembership()
		case <-changed:
		case <-n.ctx.Done():
		}
	}

	return selfcheck.Alone
}

func (c *placeCheck) hear(a witnessAnswer) {
	c.open--
	if a.says == placeUnknown {
		return
	}

	c.reached = append(c.reached, a.from)
	c.n.gate.Contact()

	// A stand-in only has slots to give back. If it asked for its own, a member whose View lags would object, and
	// make it stop serving them all.
	c.mustAsk = c.mustAsk || !a.stoodIn
	if a.says == placeTaken || a.stoodIn {
		c.outdated = true
		c.n.gate.Outdate()
	}
	c.hurryMembership()
}

// hurryMembership has the witnesses dialled. Membership would by itself look for a lost member only every five seconds.
func (c *placeCheck) hurryMembership() {
	for _, id := range c.reached {
		c.n.membership().Check(id)
	}
}

// knowsAWitness tells whether the barrier has somebody to ask who will answer.
func (c *placeCheck) knowsAWitness() bool {
	v := c.n.View()

	return slices.ContainsFunc(c.reached, func(id topology.NodeID) bool {
		_, member := v.Index(id)
		return member
	})
}

// caughtUp tells whether the serving bits alone keep commands from old entries. Either the barrier has cleared them all,
// or every member has agreed to this node's slots and taken those that the node had served in its absence.
func (c *placeCheck) caughtUp() bool {
	if c.mustAsk != c.rechecking || !c.knowsAWitness() {
		return false
	}
	if !c.mustAsk && c.open > 0 { // a witness that is still to answer may have replaced this node
		return false
	}

	counts := c.n.barrier.Counts()

	return counts.Suspensions > c.suspensions || (!counts.Unconfirmed && (!c.outdated || counts.Lost == 0))
}

func (c *placeCheck) conclude(silent time.Duration) selfcheck.Outcome {
	if c.outdated && c.mustAsk {
		c.n.logReplaced("cut_off", silent)
	}
	if c.rechecking {
		return selfcheck.Rejoined
	}

	return selfcheck.Alone
}

// askUnlessSilent gives a witness CheckWait to answer. One that answers the probes of membership is only slow, or this
// node is, so it has until ctx ends: giving up on it would release commands to entries that may be old.
func (n *Node) askUnlessSilent(ctx context.Context, m topology.Member, since time.Time) witnessAnswer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	limit := time.AfterFunc(selfcheck.CheckWait, func() {
		if n.gate.Silent() || !n.seesAlive(m.ID) {
			cancel()
		}
	})
	defer limit.Stop()

	return n.askAfterCut(ctx, m, since)
}

// seesAlive asks membership itself, since the View may lag behind it.
func (n *Node) seesAlive(id topology.NodeID) bool {
	return slices.ContainsFunc(n.membership().Snapshot().Members, func(p membership.Peer) bool {
		return p.ID == id && p.Health == membership.Alive
	})
}

// askAfterCut is askWitness for a node that may have dropped the witness. One that is silent or gone knows nothing.
func (n *Node) askAfterCut(ctx context.Context, m topology.Member, since time.Time) witnessAnswer {
	answer := witnessAnswer{from: m.ID}
	conn, err := n.conns.DialAnew(ctx, m)
	if err != nil {
		return answer
	}
	defer conn.Close()

	says := n.askTenure(ctx, conn, since)
	boot, _ := conn.PeerInfo().Find("boot")
	switch {
	case says == placeUnknown:
	case says == placeKept && n.hasKept(m, since):
		answer.says = placeKept
	case says == placeKept && boot.Text() == strconv.FormatUint(m.Boot, 10): // a later process knows nothing of the cut
		answer.says = placeKept
		answer.stoodIn = true
	case !isJoining(ctx, conn): // a process that has just started has served nothing
		answer.says = placeTaken
	}

	return answer
}

// hasKept tells whether a member has been in this node's View since a time. If not, this node has served in its place.
func (n *Node) hasKept(m topology.Member, since time.Time) bool {
	_, member := n.View().Index(m.ID)
	now := n.clock.Now()

	return member && n.views.tenures.of(handoff.Peer{ID: m.ID, Boot: m.Boot}, now) > now.Sub(since).Milliseconds()
}

// isJoining tells whether the process at the other end says so of itself.
func isJoining(ctx context.Context, conn *respclient.Conn) bool {
	reply, err := conn.Do(ctx, resp.AppendCommandStrings(nil, "RC.VIEW"))
	if err != nil {
		return false
	}

	_, members, _, err := topology.DecodeView(reply.Str)

	return err == nil && slices.ContainsFunc(members, func(m topology.Member) bool {
		return m.ID == conn.PeerID() && m.State == topology.Joining
	})
}
