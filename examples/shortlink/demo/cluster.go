package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ringcache/ringcache/client"
	processes "github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	firstNodes = 3
	maxNodes   = 6
)

// cluster is the cache: one process per node.
type cluster struct {
	group *processes.Fleet
	admin *client.Client // the demo's own connection, which is never cut
}

func startCluster(ctx context.Context, binary string) (*cluster, error) {
	group, err := processes.New(processes.Options{Binary: binary, Name: fmt.Sprint("shortlink-", os.Getpid()), Args: []string{
		"--max-memory", "128mb", "--loops", "1", "--join-steps", "1", "--admin", "127.0.0.1:0",
		"--hotkey-rules", "link:* auto reads=1000", // a third of the default, for slow machines
	}})
	if err != nil {
		return nil, err
	}
	c := &cluster{group: group}
	for range firstNodes {
		if err := c.add(ctx); err != nil {
			c.close()
			return nil, err
		}
	}
	return c, nil
}

func (c *cluster) close() {
	if c.admin != nil {
		c.admin.Close()
	}
	c.group.Close()
}

// add starts a node and waits until it owns slots.
func (c *cluster) add(ctx context.Context) error {
	if len(c.addrs()) >= maxNodes {
		return fmt.Errorf("the demo runs at most %d nodes; kill one first", maxNodes)
	}
	if _, err := c.group.Add(ctx); err != nil {
		return err
	}
	return c.settle(ctx)
}

// restart stops the oldest node with SIGTERM, on which it hands its keys over, and starts it again.
func (c *cluster) restart(ctx context.Context) error {
	nodes := c.group.List()
	if len(nodes) <= 1 {
		return errors.New("this is the last node, so nobody could keep its keys; add one first")
	}
	if err := nodes[0].Term(ctx, time.Minute); err != nil {
		return err
	}
	if _, err := c.group.AddAt(ctx, nodes[0].Addr); err != nil {
		return err
	}
	return c.settle(ctx)
}

// consoleLink logs in at the newest node, which the buttons stop last.
func (c *cluster) consoleLink(ctx context.Context) (string, error) {
	addrs := c.group.Addrs()
	reply, err := c.admin.DoNode(ctx, addrs[len(addrs)-1], "RING", "CONSOLE")
	return reply.Text(), err
}

// kill ends the oldest node with SIGKILL and waits until the others have its slots.
func (c *cluster) kill(ctx context.Context) error {
	nodes := c.group.List()
	if len(nodes) <= 1 {
		return errors.New("this is the last node; add one first, or cut the cache off")
	}
	nodes[0].Kill()
	return c.settle(ctx)
}

// settle waits until the cluster has settled, and the demo's own client knows its nodes.
func (c *cluster) settle(ctx context.Context) error {
	if err := c.group.Settle(ctx); err != nil {
		return err
	}
	return proc.Poll(ctx, time.Minute, func(ctx context.Context) (err error) {
		if c.admin == nil {
			c.admin, err = client.Open(ctx, client.Options{Seeds: c.addrs(), Timeout: time.Minute, RefreshEvery: 200 * time.Millisecond})
			if err != nil {
				return err
			}
		}
		if owners := c.admin.Nodes(); !slices.Equal(owners, c.addrs()) {
			return fmt.Errorf("the slots belong to %v, but the nodes are %v", owners, c.addrs())
		}
		return nil
	})
}

func (c *cluster) addrs() []string { return slices.Sorted(slices.Values(c.group.Addrs())) }

// owner returns the address of the node that serves a key.
func (c *cluster) owner(ctx context.Context, key string) (addr string, err error) {
	for _, addr := range slices.Repeat(c.addrs(), 2) { // after a death, even the owner redirects once
		if _, err = c.admin.DoNode(ctx, addr, "EXISTS", key); err == nil { // the others redirect
			return addr, nil
		}
	}
	return "", err
}

type node struct {
	Addr string
	PID  int
	Keys int64 // -1 if it does not answer
}

// nodes describes the nodes, oldest first.
func (c *cluster) nodes(ctx context.Context) (nodes []node) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, p := range c.group.List() {
		n := node{Addr: p.Addr, PID: p.PID(), Keys: -1}
		if reply, err := c.admin.DoNode(ctx, p.Addr, "DBSIZE"); err == nil {
			n.Keys, _ = reply.Int() // DBSIZE answers with an integer
		}
		nodes = append(nodes, n)
	}
	return nodes
}
