package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"github.com/ringcache/ringcache/internal/control"
	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/membership"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/topology"
)

// prober reaches data ports for membership.
type prober struct{ n *Node }

var _ membership.Prober = prober{}

func (p prober) dial(ctx context.Context, addr string) (*link.Conn, error) {
	return link.Dial(ctx, addr, link.Options{Dialer: p.n.o.Dialer, Peer: p.n.auth, Proto: 2})
}

// pingData asks whether a peer gets at its data.
var pingData = resp.AppendCommandStrings(nil, "RC.PING", "DATA")

// Probe implements membership.Prober.
func (p prober) Probe(ctx context.Context, m topology.Member) error {
	c, err := p.dial(ctx, m.Addr())
	if err != nil {
		return err
	}
	defer c.Close()
	if c.PeerID() != m.ID {
		return fmt.Errorf("%w: %s is node %s, not %s", errs.ErrOtherNode, m.Addr(), c.PeerID(), m.ID)
	}
	if v, ok := c.PeerInfo().Find("boot"); ok && v.Text() != strconv.FormatUint(m.Boot, 10) {
		return fmt.Errorf("%w: %s has restarted", errs.ErrOtherNode, m.Addr())
	}
	// A process may shake hands and still not serve: it must get at its data too.
	v, err := c.Do(ctx, pingData)
	switch {
	case err != nil:
		return fmt.Errorf("its data: %w", err)
	case v.Kind == resp.Error:
		return fmt.Errorf("%w: %s: %s", errs.ErrUnavailable, m.Addr(), v.Text())
	}
	p.n.gate.contact()
	return nil
}

// Contact implements membership.Prober.
func (p prober) Contact(ctx context.Context, seed string) (gossip string, id topology.NodeID, err error) {
	c, err := p.dial(ctx, seed)
	if err != nil {
		return "", id, err
	}
	defer c.Close()
	if err := p.n.checkParams(c.PeerInfo(), seed); err != nil {
		return "", id, err
	}
	v, _ := c.PeerInfo().Find("gossip")
	switch twin := c.PeerID() == p.n.id && !p.isSelf(c); {
	case v.Text() == "" && !p.isSelf(c):
		return "", id, membership.ErrNoGossip
	case twin && v.Text() == p.n.selfMember().Gossip:
		return "", id, fmt.Errorf("%w: it advertises %s, as this node does; set advertise on each to an address that the other reaches", errs.ErrMismatch, p.n.o.Host)
	case twin:
		p.n.log.Warn("a seed has the ID of this node, and the older process will stop; if the data directory is a copy, remove its "+idFile, "seed", seed)
	}
	return v.Text(), c.PeerID(), nil
}

// isSelf tells whether a link leads to this very process.
func (p prober) isSelf(c *link.Conn) bool {
	boot, _ := c.PeerInfo().Find("boot")
	return c.PeerID() == p.n.id && boot.Text() == strconv.FormatUint(p.n.boot, 10)
}

// leadsHere tells whether this process answers at ip, on its advertised port.
func (p prober) leadsHere(ctx context.Context, ip netip.Addr) bool {
	c, err := p.dial(ctx, netip.AddrPortFrom(ip, p.n.o.Port).String())
	if err != nil {
		return false
	}
	defer c.Close()
	return p.isSelf(c)
}

// maxReached is how many members unreached tries: those that follow this one in the
// View, so that the members of a cluster of up to 33 try every pair between them.
const maxReached = 16

// unreached lists members that do not answer this node right now. Gossip does not
// show them, since it asks third members too.
func (p prober) unreached() []string {
	ctx, cancel := context.WithTimeout(p.n.ctx, control.GatherWait*3/4)
	defer cancel()
	v := p.n.View()
	self, _ := v.Index(p.n.id)
	addrs := make([]string, min(v.Len()-1, maxReached))
	var wg sync.WaitGroup
	for i := range addrs {
		wg.Go(func() { // ends with ctx
			addr := v.Member((self + 1 + i) % v.Len()).Addr()
			if _, err := p.n.peers.Do(ctx, addr, resp.AppendCommandStrings(nil, "RC.PING")); err != nil {
				addrs[i] = addr
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(addrs, func(addr string) bool { return addr == "" })
}
