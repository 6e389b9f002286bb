package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// RealNode is a node on loopback sockets with real gossip.
type RealNode struct {
	Addr   string
	Node   *node.Node
	Server *server.Server
}

// OpenReal starts a node on free ports; change may alter its options. It
// returns once the node is a member of the cluster of its seeds.
func OpenReal(change func(*node.Options), seeds ...string) (*RealNode, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	_, port, err := net.SplitHostPort(ln.Addr().String())
	if err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	o := node.Options{Host: "127.0.0.1", Port: uint16(number),
		// The long JoinTimeout is for machines that are busy with other tests.
		Values:     setting.Values{ClusterName: "test", MaxMemory: 64 << 20, JoinTimeout: time.Minute, DrainTimeout: time.Minute, Discovery: fixed(seeds)},
		Membership: membership.Options{Bind: "127.0.0.1:0"}}
	if change != nil {
		change(&o)
	}
	r := &RealNode{Addr: ln.Addr().String()}
	if r.Node, err = node.Open(o); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	if r.Server, err = server.New(server.Options{Listener: ln, Handler: r.Node, Logger: o.Logger}); err != nil {
		return nil, errors.Join(err, ln.Close(), r.Node.Close())
	}
	r.Node.Attach(r.Server)
	if err = r.Server.Start(); err == nil {
		err = r.Node.Start(context.Background())
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Close ends the node at once.
func (r *RealNode) Close() error { return errors.Join(r.Server.Close(), r.Node.Close()) }

// Await polls a condition in real time; it gives up with the context.
func Await(ctx context.Context, what string, ok func() bool) error {
	t := time.NewTicker(2 * time.Millisecond)
	defer t.Stop()
	for !ok() {
		select {
		case <-t.C:
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, ctx.Err())
		}
	}
	return nil
}

// Eventually is Await for a test, which fails if the condition does not hold within two minutes.
func Eventually(tb testing.TB, what string, ok func() bool) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), 2*time.Minute)
	defer cancel()
	if err := Await(ctx, what, ok); err != nil {
		tb.Fatal(err)
	}
}

// Agreed tells whether the nodes are in one View of their number and every slot
// is served by its owner and nobody else.
func Agreed(nodes ...*RealNode) bool {
	view := nodes[0].Node.View()
	if view.Len() != len(nodes) {
		return false
	}
	for _, n := range nodes {
		v := n.Node.View()
		if v.Hash() != view.Hash() {
			return false
		}
		self, _ := v.Index(n.Node.ID())
		for s := range uint16(ring.Slots) {
			if n.Node.Serving(s) != (v.Owner(s) == self) {
				return false
			}
		}
	}
	return true
}
