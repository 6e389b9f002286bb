// Package clienttest runs a cluster inside a test, with faults on demand. The nodes are
// real ones, without Lua; the network between them and their clients is in memory.
//
// For a clock, use it inside [testing/synctest.Test]. Nodes, clients and caches then run
// in virtual time: a sleep of five minutes expires entries at once, and deadlines hold
// however busy the machine is.
package clienttest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// clients is the name of all clients on the network.
const clients = "client"

// Options configure a Cluster.
type Options struct {
	Nodes    int // 3 by default
	Replicas int // as in a real cluster: 1 by default, and -1 for none
}

// Cluster is a set of nodes, known by their addresses. Methods that take several mean all
// nodes if none is given. Call them from the test's goroutine.
type Cluster struct {
	tb    testing.TB
	sim   *clustertest.Sim
	names map[string]string // of running nodes, by address
	first string            // the address that Add uses when no node runs

	refused sync.Map // addresses
}

// New starts a cluster that ends with the test.
func New(tb testing.TB, o Options) *Cluster {
	tb.Helper()
	if o.Nodes < 0 {
		tb.Fatalf("clienttest: Nodes is %d; it must not be negative", o.Nodes)
	}
	c := &Cluster{tb: tb, sim: clustertest.NewSim(tb), names: map[string]string{}}
	c.sim.Change = func(n *node.Options) { n.Replicas = o.Replicas }
	tb.Cleanup(c.sim.Close)
	for range cmp.Or(o.Nodes, 3) {
		c.Add()
	}
	return c
}

// Client opens a client that ends with the test. It sets Seeds and Dialer, and logs to the
// test unless there is a Logger. Each client stands for one process.
func (c *Cluster) Client(o client.Options) *client.Client {
	c.tb.Helper()
	dial := c.sim.Net.Dialer(clients)
	o.Seeds = c.Nodes()
	if len(o.Seeds) == 0 {
		o.Seeds = []string{c.first}
	}
	o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
		if _, refused := c.refused.Load(addr); refused {
			return nil, &net.OpError{Op: "dial", Net: "mem", Err: syscall.ECONNREFUSED}
		}
		return dial(ctx, addr)
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.NewTextHandler(c.tb.Output(), nil)))
	opened, err := client.Open(context.Background(), o)
	if err != nil {
		c.tb.Fatal(err)
	}
	c.tb.Cleanup(func() { opened.Close() })
	return opened
}

// Nodes returns the running nodes, sorted.
func (c *Cluster) Nodes() []string { return slices.Sorted(maps.Keys(c.names)) }

// Owner returns the node that serves a stored key, such as "user:42"; "" if none does.
func (c *Cluster) Owner(key string) string {
	if names := c.sim.Servers(ring.SlotString(key)); len(names) > 0 {
		return c.sim.Get(names[0]).Addr
	}
	return ""
}

// Add starts an empty node, at the address of a killed one if there is any, and returns it
// once it serves. Entries may still be on their way to it.
func (c *Cluster) Add() string {
	c.tb.Helper()
	running := slices.Sorted(maps.Values(c.names))
	name := "node1"
	for i := 2; slices.Contains(running, name); i++ {
		name = fmt.Sprint("node", i)
	}
	addr := c.sim.Add(name, running...).Addr
	c.names[addr], c.first = name, cmp.Or(c.first, addr)
	c.settle()
	return addr
}

// Kill crashes nodes, and returns when the others have taken their slots.
func (c *Cluster) Kill(nodes ...string) {
	c.tb.Helper()
	c.each(nodes, func(addr, name string) {
		c.sim.Kill(name)
		c.sim.Rumours.Forget(c.sim.ID(name))
		delete(c.names, addr)
	})
	if len(c.names) > 0 {
		c.settle()
	}
}

func (c *Cluster) settle() {
	slots := make([]uint16, ring.Slots)
	for i := range slots {
		slots[i] = uint16(i)
	}
	c.sim.Settled(slots...)
}

// Delay holds back each write of the nodes to their clients for d.
func (c *Cluster) Delay(d time.Duration, nodes ...string) {
	c.each(nodes, func(_, name string) { c.sim.Net.Delay(name, clients, d) })
}

// Freeze makes nodes look stopped to clients: dials hang, and what is sent arrives after Heal.
func (c *Cluster) Freeze(nodes ...string) {
	c.each(nodes, func(_, name string) { c.sim.Net.Block(clients, name, true) })
}

// Drop is Freeze, but the open connections silently lose all they carry, even after Heal.
func (c *Cluster) Drop(nodes ...string) {
	c.Freeze(nodes...)
	c.each(nodes, func(_, name string) { c.sim.Net.Drop(clients, name) })
}

// Reset breaks the clients' connections to nodes once.
func (c *Cluster) Reset(nodes ...string) {
	c.each(nodes, func(_, name string) { c.sim.Net.Cut(clients, name) })
}

// Refuse resets the clients' connections to nodes and refuses new ones.
func (c *Cluster) Refuse(nodes ...string) {
	c.each(nodes, func(addr, name string) {
		c.refused.Store(addr, true)
		c.sim.Net.Cut(clients, name)
	})
}

// Heal ends Delay, Freeze, Drop and Refuse. The nodes still have their entries.
func (c *Cluster) Heal(nodes ...string) {
	c.each(nodes, func(addr, name string) {
		c.refused.Delete(addr)
		c.sim.Net.Delay(name, clients, 0)
		c.sim.Net.Block(clients, name, false)
	})
}

func (c *Cluster) each(nodes []string, do func(addr, name string)) {
	if len(nodes) == 0 {
		nodes = c.Nodes()
	}
	for _, addr := range nodes {
		name, ok := c.names[addr]
		if !ok {
			c.tb.Fatalf("clienttest: no node runs at %q; there are %v", addr, c.Nodes())
		}
		do(addr, name)
	}
}
