package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/sdk/embedded"
)

// Group loads keys for other nodes; see package group, which uses the methods of this file.
type Group interface {
	Version() string
	Serve(key, ticket string, level int, w *resp.Writer)
	Drop(names []string) (life time.Duration)
	Drain(ctx context.Context)
	Close() error
}

// groups are the groups and clients of this process, which end before the node.
type groups struct {
	mu      sync.Mutex
	byName  map[string]Group
	clients []*embedded.Client // never changed in place
	closed  bool
}

// Register implements service.Service.
func (gs *groups) Register(r *service.Registry) {
	r.MemberCommand(gs.loadForPeer, command.RCLoad)
}

// AddGroup serves a group until CloseGroups.
func (n *Node) AddGroup(name string, g Group) error {
	n.groups.mu.Lock()
	defer n.groups.mu.Unlock()
	switch {
	case n.groups.closed:
		return errs.ErrClosed
	case n.o.Unsharded():
		return errUnshardedGroup
	case n.groups.byName[name] != nil:
		return fmt.Errorf("%w: this node already has a group %q", errs.ErrConfig, name)
	case n.groups.byName == nil:
		n.groups.byName = map[string]Group{}
	}
	n.groups.byName[name] = g
	return nil
}

// attach is embedded.Node.Attach.
func (gs *groups) attach(c *embedded.Client) (detach func(), err error) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.closed {
		return nil, errs.ErrClosed
	}

	gs.clients = append(gs.clients, c)

	return func() {
		gs.mu.Lock()
		defer gs.mu.Unlock()
		gs.clients = slices.DeleteFunc(slices.Clone(gs.clients), func(other *embedded.Client) bool { return other == c })
	}, nil
}

// DrainGroups waits a while for the groups' and clients' failed and delayed deletes, while the node can still send them.
func (n *Node) DrainGroups(ctx context.Context) {
	n.groups.mu.Lock()
	all := slices.Collect(maps.Values(n.groups.byName))
	clients := n.groups.clients
	n.groups.mu.Unlock()
	var wg sync.WaitGroup
	for _, c := range clients {
		wg.Go(func() { c.Drain(ctx) })
	}
	for _, g := range all {
		wg.Go(func() { g.Drain(ctx) }) // together, since each may wait for the same member
	}
	wg.Wait()
}

// CloseGroups closes all groups and clients. Call it before Close, so that they can release their leases.
// It returns the invalidations that they could not finish.
func (n *Node) CloseGroups() error {
	n.DrainGroups(n.ctx)
	n.groups.mu.Lock()
	all := n.groups.byName
	clients := n.groups.clients
	n.groups.byName, n.groups.closed = nil, true
	n.groups.mu.Unlock()
	var lost []error
	for _, g := range all {
		lost = append(lost, g.Close())
	}
	for _, c := range clients { // the groups have used one of them until now
		lost = append(lost, c.Close())
	}
	return errors.Join(lost...)
}

// loadForPeer answers RC.LOAD <group>[@<version>] <key> <ticket> <level>.
func (gs *groups) loadForPeer(_ topology.NodeID, _ *command.Command, args [][]byte, w *resp.Writer) {
	name, version, _ := strings.Cut(string(args[1]), "@")
	gs.mu.Lock()
	g := gs.byName[name]
	gs.mu.Unlock()
	if g == nil || g.Version() != version {
		w.Error("ERR this node has no such group")
		return
	}
	level, err := strconv.Atoi(string(args[4]))
	if err != nil {
		w.Error("ERR the nesting level is not an integer")
		return
	}
	g.Serve(string(args[2]), string(args[3]), level, w)
}

// CallAt executes a command at one member.
func (n *Node) CallAt(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	v, err := n.router.DoNode(ctx, addr, resp.AppendCommandStrings(nil, args...))
	return v, cmp.Or(err, wireError(command.Lookup([]byte(args[0])), v))
}

// OwnerAddr returns the address of a key's owner; "" unless that is another node.
func (n *Node) OwnerAddr(key string) string {
	slot := ring.SlotString(key)
	p := n.pub.Load()
	if !p.routes.OwnedElsewhere(slot) {
		return ""
	}
	return p.routes.Addrs[p.view.Owner(slot)]
}

// MaxValue is the size of the largest value that the node stores.
func (n *Node) MaxValue() int { return n.eng.MaxValue() }

// Logger returns the node's logger.
func (n *Node) Logger() *slog.Logger { return n.log }
