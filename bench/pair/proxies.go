package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// Each proxy has the servers' processor to itself. The nodes behind it inherit that of the load.

const (
	nodesBehind   = 3
	nodeMemoryMiB = 128

	twemproxy       = "nutcracker"
	twemproxyConfig = "pool:\n  listen: %s\n  redis: true\n  hash: fnv1a_64\n  distribution: ketama\n  servers:\n"
)

// rig starts servers until one fails, and keeps that error.
type rig struct {
	started []*servers.Cache
	err     error
}

func (r *rig) start(start func() (*servers.Cache, error)) (cache *servers.Cache) {
	if r.err == nil {
		cache, r.err = start()
	}
	if r.err == nil {
		r.started = append(r.started, cache)
	}

	return cache
}

func (r *rig) server(p servers.Product, o servers.Options) *servers.Cache {
	return r.start(func() (*servers.Cache, error) { return p.Start(o) })
}

func (r *rig) cluster(p servers.Product, flags ...string) *servers.Cache {
	layout := machines.Layout{Machines: nodesBehind, Memory: nodeMemoryMiB << 20, Flags: flags}
	return r.start(func() (*servers.Cache, error) { return p.StartCluster(context.Background(), layout) })
}

func (r *rig) proxy(core string, command func(addr string) ([]string, error)) *servers.Cache {
	return r.start(func() (*servers.Cache, error) { return servers.StartProxy(servers.Options{Core: core}, command) })
}

func (r *rig) close() {
	for _, cache := range r.started {
		cache.Close()
	}
}

// setups begin with the peer itself, without a proxy.
func (o *options) setups(r *rig, dir string, stderr io.Writer) []setup {
	peer := o.peers[0]
	ours := func(name string, behind *servers.Cache) setup {
		front := r.proxy(o.core, func(addr string) ([]string, error) {
			return []string{o.own.Binary, "proxy", "--addr", addr, "--upstream", behind.Addr}, nil
		})
		return setup{name, front, []*servers.Cache{behind}}
	}

	all := []setup{
		{name: peer.Name + ", direct", front: r.server(peer, servers.Options{Core: o.core})},
		ours("ours, one node", r.server(o.own, servers.Options{Single: true, MemoryMiB: nodeMemoryMiB})),
		ours("ours, three nodes", r.cluster(o.own, "--join-steps", "1")),
		ours("ours, the peer's cluster", r.cluster(peer, "--maxmemory-policy", "noeviction")), // like the direct one
	}
	if _, err := exec.LookPath(twemproxy); err != nil {
		fmt.Fprintf(stderr, "twemproxy is left out: %v\n", err)
		return all
	}

	var shards []*servers.Cache
	for range nodesBehind {
		shards = append(shards, r.server(peer, servers.Options{}))
	}
	front := r.proxy(o.core, func(addr string) ([]string, error) { return twemproxyCommand(dir, addr, shards) })

	return append(all, setup{"twemproxy", front, shards})
}

func twemproxyCommand(dir, addr string, shards []*servers.Cache) ([]string, error) {
	statsPort, err := proc.FreePorts("127.0.0.1", 1)
	if err != nil {
		return nil, err
	}

	config := fmt.Sprintf(twemproxyConfig, addr)
	for _, shard := range shards {
		config += "   - " + shard.Addr + ":1\n"
	}
	file := filepath.Join(dir, "twemproxy.yaml")

	return []string{twemproxy, "-c", file, "-a", "127.0.0.1", "-s", strconv.Itoa(statsPort)}, os.WriteFile(file, []byte(config), 0o600)
}

func (o *options) compareProxies(stderr io.Writer) error {
	dir, err := os.MkdirTemp("", "ringcache-proxies")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	var r rig
	defer r.close()
	setups := o.setups(&r, dir, stderr)
	if r.err != nil {
		return r.err
	}

	title := fmt.Sprintf("%d keys of %d B, %d rounds of %s", o.load.keys, o.load.size, o.pairs, o.block)
	table := report.Table{Name: "proxy", Title: title, Head: []string{""}}
	results := map[string]samples{}
	for _, l := range []load{
		{verb: "GET", conns: o.load.conns, pipeline: 1},
		{verb: "GET", conns: o.load.conns, pipeline: 32},
		{verb: "GET", conns: 1, pipeline: 1},
		{verb: "MGET", conns: 1, pipeline: 3000},
	} {
		l.size = o.load.size
		l.keys = o.load.keys
		all, err := o.takeTurns(setups, l, nil)
		if err != nil {
			return err
		}

		for i, s := range setups {
			results[fmt.Sprintf("%s, %d x %d", s.name, l.conns, l.pipeline)] = all[i]
			addProxyCells(&table, l, s.name, all[i], all[0])
		}
	}

	return o.out.Write(report.ThisMachine(), results, &table)
}

func addProxyCells(t *report.Table, l load, column string, s, direct samples) {
	switch {
	case l.verb == "MGET":
		t.Set("MGET of 3,000 keys: time, of direct", column, "%.2f", report.Median(report.Ratios(s.Elapsed, direct.Elapsed)))
	case l.conns == 1:
		t.Set("time of a lone GET, µs", column, "%.0f", report.Median(s.Elapsed))
	default:
		row := fmt.Sprint("pipeline ", l.pipeline, ": ")
		t.Set(row+"CPU per GET, µs", column, "%.2f", report.Median(s.Front))
		t.Set(row+"with nodes, of direct", column, "%.2f", report.Median(report.Ratios(s.All, direct.All)))
	}
}
