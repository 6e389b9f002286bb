package membership

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/testkit/memnet"
)

const gossipPort = 17001

// network adds data ports, for Probe and Contact, to a network whose nodes are named by their IPs.
type network struct {
	*memnet.Network
	mu    sync.Mutex
	hosts map[string]*host // by IP
}

// host is one process on the network. It is a memberlist.Transport and a Prober.
type host struct {
	*memnet.GossipPort
	n      *network
	ip     string
	member topology.Member

	// guarded by n.mu
	killed   bool
	dataPort dataPort
	delay    time.Duration // of its answers
}

type dataPort uint8

const (
	dataUp dataPort = iota
	dataRefuses
	dataSilent
)

func newNetwork() *network { return &network{Network: memnet.New(), hosts: map[string]*host{}} }

// add starts a process at ip; a killed one there is replaced.
func (n *network) add(ip string, m topology.Member) *host {
	h := &host{GossipPort: n.ListenGossip(ip, netip.AddrPortFrom(netip.MustParseAddr(ip), gossipPort)), n: n, ip: ip, member: m}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[ip] = h
	return h
}

func (n *network) kill(ip string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[ip].killed = true
	n.hosts[ip].Mute()
	n.Kill(ip)
}

// isolate cuts or mends one address from all others.
func (n *network) isolate(ip string, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for other := range n.hosts {
		if other != ip {
			n.Block(ip, other, cut)
		}
	}
}

func ipOf(addr string) string {
	ip, _, _ := net.SplitHostPort(addr)
	return ip
}

// reach waits for a data port as a TCP connection does: it is refused at once where nothing listens,
// and hears nothing across a cut or while one side is paused.
func (h *host) reach(ctx context.Context, ip string) (*host, error) {
	if err := h.n.Reach(ctx, h.ip, ip); err != nil {
		return nil, err
	}
	var delay time.Duration
	h.n.mu.Lock()
	to, port := h.n.hosts[ip], dataRefuses
	switch {
	case h.killed: // the dead send nothing
		port = dataSilent
	case to != nil && !to.killed:
		port = to.dataPort
		delay = to.delay
	}
	h.n.mu.Unlock()
	switch port {
	case dataSilent:
		<-ctx.Done()
		return nil, ctx.Err()
	case dataRefuses:
		return nil, syscall.ECONNREFUSED
	}
	if delay > 0 && !await.Sleep(ctx, delay) {
		return nil, ctx.Err()
	}
	return to, nil
}

// Probe implements Prober.
func (h *host) Probe(ctx context.Context, m topology.Member) error {
	to, err := h.reach(ctx, m.Host)
	if err != nil {
		return fmt.Errorf("dial %s: %w", m.Addr(), err)
	}
	if to.member.ID != m.ID || to.member.Boot != m.Boot {
		return fmt.Errorf("at %s: %w", m.Addr(), errs.ErrOtherNode)
	}
	return nil
}

// Contact implements Prober.
func (h *host) Contact(ctx context.Context, seed string) (string, topology.NodeID, error) {
	to, err := h.reach(ctx, ipOf(seed))
	if err != nil {
		return "", topology.NodeID{}, err
	}
	return to.ip + ":17001", to.member.ID, nil
}
