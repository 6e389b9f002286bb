package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/drill"
)

// memory is that of each machine. No load fills it.
const memory = 512 << 20

type product struct {
	name, binary string
	valkey       bool
}

// cache is the running servers of a product.
type cache struct {
	addrs []string
	pids  []int
	close func()

	machines *drill.Machines // nil for a single server
}

func (p product) start(ctx context.Context, l load) (*cache, error) {
	if l.nodes > 1 {
		return p.startCluster(ctx, l)
	}

	command := []string{p.binary, "serve", "--single", "--addr", "127.0.0.1:{port}", "--max-memory", strconv.Itoa(memory)}
	if p.valkey {
		command = []string{p.binary, "--bind", "127.0.0.1", "--port", "{port}", "--save", ""}
	}

	server, err := servers.Start(command...)
	if err != nil {
		return nil, err
	}

	return &cache{addrs: []string{server.Addr}, pids: []int{server.PID()}, close: server.Kill}, nil
}

func (p product) startCluster(ctx context.Context, l load) (*cache, error) {
	layout := drill.Layout{Binary: p.binary, Machines: l.nodes, Replicas: l.replicas, Memory: memory}
	if !p.valkey {
		layout.Flags = []string{"--after-crash", "keep"}
	}

	return p.startLayout(ctx, layout)
}

func (p product) startLayout(ctx context.Context, layout drill.Layout) (*cache, error) {
	start := drill.StartRing
	if p.valkey {
		start = drill.StartValkey
	}

	machines, err := start(ctx, layout)
	if err != nil {
		return nil, err
	}
	running, err := machines.Servers(ctx)
	if err != nil {
		machines.Close()
		return nil, err
	}

	c := &cache{addrs: machines.Addrs(), close: machines.Close, machines: machines}
	for _, server := range running {
		pid, err := strconv.Atoi(server.Info["process_id"])
		if err != nil {
			machines.Close()
			return nil, fmt.Errorf("process_id of %s: %w", server.Addr, err)
		}
		c.pids = append(c.pids, pid)
	}

	return c, nil
}
