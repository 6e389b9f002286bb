package node

import (
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/group"
)

// dropTopic tells a member that keys of a group have changed: RC.RING GROUPDROP <group> [<stored key> ...].
// The answer is the hash of its View and its HotTTL for the group, in nanoseconds.
const dropTopic = "GROUPDROP"

func (n wiring) openGroups() service.Service {
	n.asker.HandleRaw(func(args [][]byte, w *resp.Writer, mayWait bool) bool {
		return n.groups.dropForPeer(args[2:], n.View().Hash(), w, mayWait)
	}, dropTopic)

	return &n.groups
}

// dropForPeer answers dropTopic. It applies to any version of the group, since all have the same keys.
func (gs *groups) dropForPeer(args [][]byte, view uint64, w *resp.Writer, mayWait bool) (done bool) {
	if len(args) == 0 {
		w.Error("ERR syntax error")
		return true
	}
	if (len(args) == 1) && !mayWait { // dropping all keys walks through the whole hot cache
		return false
	}

	gs.mu.Lock()
	g := gs.byName[string(args[0])]
	gs.mu.Unlock()

	var life time.Duration
	if g != nil {
		names := make([]string, len(args)-1)
		for i, name := range args[1:] {
			names[i] = string(name)
		}
		life = g.Drop(names)
	}

	w.Array(2)
	w.Int(int64(view))
	w.Int(int64(life))

	return true
}

// groupMembers implements group.Members.
type groupMembers struct{ wiring }

func (m groupMembers) Roster() group.Roster {
	p := m.pub.Load()
	roster := group.Roster{View: p.view.Hash()}

	for i, addr := range peerAddrs(p.view) {
		if p.view.Member(i).ID != m.id {
			roster.Addrs = append(roster.Addrs, addr)
		}
	}
	for _, at := range p.departed {
		if at.After(roster.Departed) {
			roster.Departed = at
		}
	}

	return roster
}

func (m groupMembers) DropAt(ctx context.Context, addr, name string, keys []string) (group.Dropped, error) {
	v, err := m.conns.AskRaw(ctx, addr, dropTopic, append([]string{name}, keys...)...)
	if err != nil {
		return group.Dropped{}, err
	}
	if (v.Kind != resp.Array) || (len(v.Elems) < 2) {
		return group.Dropped{}, fmt.Errorf("%w: %s answered %s with a %v", errs.ErrProtocol, addr, dropTopic, v.Kind)
	}

	return group.Dropped{View: uint64(v.Elems[0].Int), Life: time.Duration(v.Elems[1].Int)}, nil
}

// Leaving tells whether the other members have dropped this node from their Views, or soon will.
func (m groupMembers) Leaving() bool { return m.draining.Load() || m.superseded.Load() }

// GroupMembers returns the way of groups to the other members.
func GroupMembers(n *Node) group.Members { return groupMembers{wiring{Node: n}} }
