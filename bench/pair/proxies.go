package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// This file is the mode -proxies. Each proxy has the server's processor to itself; its three nodes
// share the generator's.

const (
	redisLine = "redis-server --bind 127.0.0.1 --port {port} --save ''"

	nutcrackerConfig = "pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  hash: fnv1a_64\n  distribution: ketama\n  servers:\n   - %s:1\n   - %s:1\n   - %s:1\n"
	predixyConfig    = "Bind 127.0.0.1:{port}\nWorkerThreads 1\nLogInfoSample 0\nClusterServerPool {\nMasterReadPriority 100\nServers {\n+ %s\n+ %s\n+ %s\n}\n}\n"
)

// setup is what a client talks to, and the nodes behind that.
type setup struct {
	name  string
	front *proc.Process
	nodes []int // process IDs
}

// rig starts processes, and keeps the first error.
type rig struct {
	proc.Group
	clusters []*drill.Machines
	dir      string
	err      error
}

// start runs a command line, in which {config} names a file with that text.
func (r *rig) start(cpu int, line, config string) (p *proc.Process) {
	addr, err := proc.FreeAddr("127.0.0.1")
	_, port, _ := net.SplitHostPort(addr)
	file := filepath.Join(r.dir, port+".conf")
	fill := strings.NewReplacer("{port}", port, "{config}", file).Replace
	r.err = cmp.Or(r.err, err, os.WriteFile(file, []byte(fill(config)), 0o600))
	if r.err == nil {
		p, r.err = r.Start(context.Background(), proc.Spec{Binary: "taskset", Addr: addr, Args: servers.Split(fill(fmt.Sprintf("-c %d %s", cpu, line)))})
	}
	return cmp.Or(p, new(proc.Process))
}

// backend is the servers behind a proxy.
type backend struct {
	addrs []any
	pids  []int
}

// standalone starts servers that know nothing of each other.
func (r *rig) standalone(count, cpu int, line string) (b backend) {
	for range count {
		p := r.start(cpu, line, "")
		b.addrs = append(b.addrs, p.Addr)
		if r.err == nil {
			b.pids = append(b.pids, p.PID())
		}
	}
	return b
}

// cluster starts three nodes, which inherit the generator's processor.
func (r *rig) cluster(start func(context.Context, drill.Layout) (*drill.Machines, error), binary string, flags ...string) (b backend) {
	// Each node runs in a directory of its own.
	binary, lookErr := exec.LookPath(binary)
	binary, absErr := filepath.Abs(binary)
	r.err = cmp.Or(r.err, lookErr, absErr)
	if r.err != nil {
		return b
	}

	machines, err := start(context.Background(), drill.Layout{Binary: binary, Flags: flags, Machines: 3, Memory: 128 << 20})
	if err != nil {
		r.err = err
		return b
	}
	r.clusters = append(r.clusters, machines)

	nodes, err := machines.Servers(context.Background())
	r.err = err
	for _, n := range nodes {
		pid, err := strconv.Atoi(n.Info["process_id"])
		r.err = cmp.Or(r.err, err)
		b.addrs = append(b.addrs, n.Addr)
		b.pids = append(b.pids, pid)
	}
	return b
}

func (r *rig) stop() {
	r.Close()
	for _, machines := range r.clusters {
		machines.Close()
	}
}

func (o *options) setups(r *rig, progress io.Writer) []setup {
	ring := r.cluster(drill.StartRing, o.proxies, "--join-steps", "1")
	redis := r.cluster(drill.StartValkey, "redis-server", "--maxmemory-policy", "noeviction") // like the direct one
	if r.err != nil {
		return nil
	}
	ours := o.proxies + " proxy --addr 127.0.0.1:{port} --upstream "
	self, _ := os.Executable() // starting it tells if that has failed
	single := r.standalone(1, o.clientCPU, o.proxies+" serve --single --addr 127.0.0.1:{port} --max-memory 128mb")
	all := []setup{
		{"one Redis, direct", r.start(o.serverCPU, redisLine, ""), nil},
		{"bare relay, one node", r.start(o.serverCPU, fmt.Sprintf("%s -size %d -relay 127.0.0.1:{port},%s", self, o.load.size, single.addrs[0]), ""), single.pids},
		{"ours, one node", r.start(o.serverCPU, fmt.Sprint(ours, single.addrs[0]), ""), single.pids},
		{"ours, ring-cache", r.start(o.serverCPU, fmt.Sprint(ours, ring.addrs[0]), ""), ring.pids},
		{"ours, Redis", r.start(o.serverCPU, fmt.Sprint(ours, redis.addrs[0]), ""), redis.pids},
	}
	has := func(binary string) bool {
		_, err := exec.LookPath(binary)
		if err != nil {
			fmt.Fprintf(progress, "%s is not on the PATH and is left out\n", binary)
		}
		return err == nil
	}
	if has("predixy") {
		all = append(all, setup{"predixy", r.start(o.serverCPU, "predixy {config}", fmt.Sprintf(predixyConfig, redis.addrs...)), redis.pids})
	}
	if stats, err := proc.FreePorts("127.0.0.1", 1); has("nutcracker") && err == nil {
		shards := r.standalone(3, o.clientCPU, redisLine)
		all = append(all, setup{"twemproxy", r.start(o.serverCPU, fmt.Sprint("nutcracker -c {config} -o {config}.log -a 127.0.0.1 -s ", stats), fmt.Sprintf(nutcrackerConfig, shards.addrs...)), shards.pids})
	}
	return all
}

// samples are the blocks of one setup, in µs per key.
type samples struct{ Front, All, Elapsed []float64 }

// takeTurns gives each setup a block in turn, forwards and backwards, after one round to warm up.
func (o *options) takeTurns(setups []setup, l load, stored bool) ([]samples, error) {
	sides, all := make([]side, len(setups)), make([]samples, len(setups))
	for i, s := range setups {
		gen, err := openGenerator(l)
		if err != nil {
			return nil, err
		}
		defer gen.close()
		sides[i] = side{s.front, gen}
		if stored {
			gen.load.keys = 0
		}
		if err := gen.prepare(s.front.Addr); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		gen.load.keys = l.keys
	}
	for turn := range (o.pairs + 1) * len(setups) {
		round, i := turn/len(setups), turn%len(setups)
		if round%2 == 1 {
			i = len(setups) - 1 - i
		}
		before, began := setups[i].nodeTime(), time.Now()
		cpu, rate, err := sides[i].block(o.block)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", setups[i].name, err)
		}
		keys := rate * time.Since(began).Seconds()
		s, nodes := &all[i], (setups[i].nodeTime()-before).Seconds()*1e6/keys
		if round > 0 {
			s.Front, s.All, s.Elapsed = append(s.Front, cpu), append(s.All, cpu+nodes), append(s.Elapsed, 1e6/rate)
		}
	}
	return all, nil
}

func (s setup) nodeTime() (sum time.Duration) {
	for _, pid := range s.nodes {
		d, _ := servers.CPUTime(pid) // a node that has ended fails the load
		sum += d
	}
	return sum
}

// ratio is the median of the ratios within rounds.
func ratio(a, b []float64) float64 {
	each := make([]float64, len(a))
	for i := range a {
		each[i] = a[i] / b[i]
	}
	return report.Median(each)
}

func (o *options) compareProxies(progress io.Writer) error {
	var r rig
	r.dir, r.err = os.MkdirTemp("", "ringcache-proxies")
	if r.err != nil {
		return r.err
	}
	defer os.RemoveAll(r.dir)
	defer r.stop()
	r.err = pin(o.clientCPU)
	setups := o.setups(&r, progress)
	if r.err != nil {
		return r.err
	}
	t := report.Table{Name: "proxy", Title: fmt.Sprintf("%d keys of %d B, %d rounds of %s", o.load.keys, o.load.size, o.pairs, o.block), Head: []string{""}}
	predixy, results := slices.IndexFunc(setups, func(s setup) bool { return s.name == "predixy" }), map[string]samples{}
	for _, l := range []load{{conns: o.load.conns, pipeline: 1}, {conns: o.load.conns, pipeline: 32}, {conns: 1, pipeline: 1}, {conns: 1, pipeline: 3000, mget: true}} {
		l.size, l.keys, l.reads = o.load.size, o.load.keys, 100
		all, err := o.takeTurns(setups, l, len(results) > 0)
		if err != nil {
			return err
		}
		for i, s := range all {
			name, direct, elapsed := setups[i].name, all[0], report.Median(s.Elapsed)
			results[fmt.Sprintf("%s, %d x %d", name, l.conns, l.pipeline)] = s
			row := fmt.Sprint("pipeline ", l.pipeline, ": ")
			switch {
			case l.mget:
				t.Set("MGET of 3,000 keys: time, of direct", name, "%.2f", ratio(s.Elapsed, direct.Elapsed))
			case l.conns == 1:
				t.Set("time of a lone GET, µs", name, "%.0f", elapsed)
			default:
				t.Set(row+"CPU per GET, µs", name, "%.2f", report.Median(s.Front))
				if predixy >= 0 {
					t.Set(row+"of predixy", name, "%.2f", ratio(s.Front, all[predixy].Front))
				}
				t.Set(row+"with nodes, of direct", name, "%.2f", ratio(s.All, direct.All))
			}
		}
	}
	return o.out.Write(report.ThisMachine(), results, &t)
}
