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
	"sync"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// Group loads keys for other nodes; see package group, which uses the methods of this file.
type Group interface {
	Serve(key, ticket string, level int, w *resp.Writer)
	Drain(ctx context.Context)
	Close() error
}

type groups struct {
	mu     sync.Mutex
	byName map[string]Group
	closed bool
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
	case n.groups.byName[name] != nil:
		return fmt.Errorf("%w: this node already has a group %q", errs.ErrConfig, name)
	case n.groups.byName == nil:
		n.groups.byName = map[string]Group{}
	}
	n.groups.byName[name] = g
	return nil
}

// DrainGroups waits a while for the groups' failed and delayed deletes, while the node can still send them.
func (n *Node) DrainGroups(ctx context.Context) {
	n.groups.mu.Lock()
	all := slices.Collect(maps.Values(n.groups.byName))
	n.groups.mu.Unlock()
	var wg sync.WaitGroup
	for _, g := range all {
		wg.Go(func() { g.Drain(ctx) }) // together, since each may wait for the same member
	}
	wg.Wait()
}

// CloseGroups closes all groups. Call it before Close, so that they can release their leases.
// It returns the invalidations that they could not finish.
func (n *Node) CloseGroups() error {
	n.DrainGroups(n.ctx)
	n.groups.mu.Lock()
	all := n.groups.byName
	n.groups.byName, n.groups.closed = nil, true
	n.groups.mu.Unlock()
	var lost []error
	for _, g := range all {
		lost = append(lost, g.Close())
	}
	return errors.Join(lost...)
}

// loadForPeer answers RC.LOAD <group> <key> <ticket> <level>.
func (gs *groups) loadForPeer(_ topology.NodeID, _ *command.Command, args [][]byte, w *resp.Writer) {
	gs.mu.Lock()
	g := gs.byName[string(args[1])]
	gs.mu.Unlock()
	if g == nil {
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

// Call executes a command at the owner of its key.
func (n *Node) Call(ctx context.Context, args ...[]byte) (resp.Value, error) {
	return n.call(ctx, string(args[0]), args[1:]...)
}

// CallAt executes a command at one member. "" is this node, which answers INFO and commands
// on its data.
func (n *Node) CallAt(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	if addr != "" {
		v, err := n.router.DoNode(ctx, addr, resp.AppendCommandStrings(nil, args...))
		return v, cmp.Or(err, wireError(command.Lookup([]byte(args[0])), v))
	}
	raw := make([][]byte, len(args))
	for i, arg := range args {
		raw[i] = []byte(arg)
	}
	switch id := command.Lookup(raw[0]).ID; {
	case id == command.Info:
		return resp.Value{Kind: resp.Bulk, Str: []byte(n.Info())}, nil
	case id == command.DelPrefix:
		var w resp.Writer
		n.purges.Delete(ctx, "", 0, raw, &w)
		v, err := parseReply(w.Buf)
		return v, cmp.Or(err, wireError(command.ByID(id), v))
	case !exec.Has(id):
		return resp.Value{}, fmt.Errorf("%s needs a connection: %w", args[0], errors.ErrUnsupported)
	}
	return n.Call(ctx, raw...)
}

// OwnerAddr returns the address of a key's owner; "" unless that is another node.
func (n *Node) OwnerAddr(key string) string { return n.SlotOwner(ring.SlotString(key)) }

// SlotOwner is OwnerAddr for a slot.
func (n *Node) SlotOwner(slot uint16) string {
	p := n.pub.Load()
	if !ownedElsewhere(p, slot) {
		return ""
	}
	return p.addrs[p.view.Owner(slot)]
}

// MemberAddrs returns the addresses of all members, with "" for this node.
func (n *Node) MemberAddrs() []string {
	p, addrs := n.pub.Load(), []string{""}
	for i, addr := range p.addrs {
		if !p.isSelf(i) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// HasReplicas tells whether the cluster keeps copies of entries.
func (n *Node) HasReplicas() bool { return n.o.Replicas > 0 }

// Alone tells whether the node can have no other members.
func (n *Node) Alone() bool { return n.router == nil }

// MaxValue is the size of the largest value that the node stores.
func (n *Node) MaxValue() int { return n.eng.MaxValue() }

// Logger returns the node's logger.
func (n *Node) Logger() *slog.Logger { return n.log }
