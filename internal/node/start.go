package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Start brings the node into its cluster and returns once it is a member that
// owns slots and serves them (or others have kept it waiting too long). Where the
// owners have content these are its first slots, and it takes over the others in
// the background, see takeShare. The server in front must accept connections already:
// peers call back.
// On an error the node is not usable; close it.
func (n *Node) Start(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	n.log.Info("starting", "version", n.o.Release)
	err := n.begin(ctx)
	n.memory.endThrift()
	n.running.Store(err == nil)
	return err
}

func (n *Node) begin(ctx context.Context) error {
	if n.o.Single && len(n.warm.members) > 0 {
		return n.errWasMember()
	}
	for _, loop := range n.services.Loops(n.front != nil) {
		n.wg.Go(loop) // ends with n.ctx
	}
	if n.o.Standalone || n.o.Port == 0 {
		n.active.Store(true)
		err := n.setState(topology.Active)
		if err == nil && n.o.Single {
			n.awaitShare(ctx)
		}
		return err
	}
	began := time.Now()
	o := n.o.Membership
	o.Self, o.Cluster, o.Keyring = n.self.get(), n.o.ClusterName, n.secrets.Gossip()
	o.Discovery, o.Prober, o.OnChange = n.seeds, n.conns, n.onSnapshot
	o.OthersReach = n.conns.OthersReach
	o.Empty = n.forgoesPlace()
	o.AwaitDropped = n.awaitDropped
	o.Lag = &n.health.check.Lag
	o.Spared = n.barrier.Promised
	o.Congested = n.conns.MayBeCongested
	o.Now, o.Logger = n.clock.Now, n.log
	o.OnTheSecond = n.o.Now == nil // in virtual time every fault would coincide with a dial
	if o.OnTheSecond {
		o.OnRounds = n.clock.TickWith
	}
	start := n.o.StartMembership
	if start == nil {
		start = func(o membership.Options) (Members, error) { return membership.Start(o) }
	}
	var err error
	if o.Advertise, err = n.gossipIP(ctx); err != nil {
		return err
	}
	mem, err := start(o)
	if err != nil {
		return err
	}
	n.self.update(func(m *topology.Member) { m.Gossip = mem.Gossip() })
	n.mem.Store(&mem)
	if n.ctx.Err() != nil { // Close may have found no membership yet
		return errors.Join(n.ctx.Err(), mem.Close())
	}
	if err := n.join(ctx); err != nil {
		return err
	}
	n.rejoin(ctx)
	n.services.Joined(ctx)
	n.active.Store(true)
	if err := n.takeShare(ctx); err != nil {
		return err
	}
	if n.self.get().State == topology.Warming {
		n.wg.Go(n.control.CheckWeight) // ends with one question to all members
	}
	n.awaitShare(ctx)
	v := n.View()
	self, _ := v.Index(n.id)
	n.log.Info("member of the cluster", "cluster", n.o.ClusterName, "members", v.Len(), "state", v.Member(self).State.String(), "slots", v.OwnedBy(self),
		"gossip", mem.Gossip(), "took", time.Since(began).Round(time.Millisecond).String())
	return nil
}

// gossipIP is the IP behind the advertised host, see membership.OwnName.
func (n *Node) gossipIP(ctx context.Context) (string, error) {
	name := membership.OwnName{Host: n.o.Membership.Advertise, Bind: n.o.Membership.Bind, Lookup: net.DefaultResolver.LookupNetIP,
		LeadsHere: n.conns.LeadsHere, Wait: n.o.JoinTimeout, Logger: n.log}
	if n.o.KeepJoining {
		name.Wait = membership.StaleDNS
	}
	return name.Resolve(ctx)
}

// join reaches a member by the seeds, unless this node is to start alone.
func (n *Node) join(ctx context.Context) error {
	defer n.secrets.Decided()
	if n.joinInherited(ctx) {
		return nil
	}
	defer n.contact.waitsFor.Store(nil)
	onWait := func(why string) { n.contact.waitsFor.Store(&why) }
	joined, err := membership.Bootstrap{Self: n.self.get(), Discovery: n.seeds, Join: n.askSeeds, Former: n.former.join,
		Timeout: n.o.JoinTimeout, KeepTrying: n.o.KeepJoining, Logger: n.log, OnWait: onWait}.Run(ctx)
	if (err == nil) && !joined {
		err = n.former.mayStartAlone()
	}
	if err != nil {
		return fmt.Errorf("cannot join cluster %q: %w", n.o.ClusterName, err)
	}
	if joined {
		n.awaitPeers(ctx)
	}
	return nil
}

// awaitPeers waits until the members that were reached are in the View; they are
// on their way.
func (n *Node) awaitPeers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, dispatch.ServeWait)
	defer cancel()
	await.Until(ctx, n.barrier.Changed, func() bool { return n.View().Len() > 1 })
}

// contacts runs the attempts to reach nodes that membership does not know, one
// at a time.
type contacts struct {
	mu      sync.Mutex
	running bool
	last    time.Time

	waitsFor atomic.Pointer[string] // why the start has not found the cluster yet; nil at any other time
}

// meet adds an address to the seeds and joins by them, in the background.
func (n *Node) meet(addr string) {
	n.seeds.Add(addr)
	n.contact.mu.Lock()
	busy := n.contact.running || n.membership() == nil || n.ctx.Err() != nil ||
		!n.contact.last.IsZero() && time.Since(n.contact.last) < contactInterval
	if !busy {
		n.contact.running, n.contact.last = true, time.Now()
		n.wg.Go(n.contactAll) // ends after one round over the seeds, or with n.ctx
	}
	n.contact.mu.Unlock()
}

func (n *Node) contactAll() {
	ctx, cancel := context.WithTimeout(n.ctx, n.o.JoinTimeout)
	defer cancel()
	if _, err := n.membership().Join(ctx); err != nil && n.ctx.Err() == nil {
		n.log.Debug("contacting seeds", "error", err)
	}
	n.contact.mu.Lock()
	n.contact.running = false
	n.contact.mu.Unlock()
}
