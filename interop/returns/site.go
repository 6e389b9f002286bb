package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	nodeCount = 3
	proxyAddr = "127.0.0.1:6379" // as in the proxy's production file
	password  = "the password of this drill"
	secret    = "the cluster secret of this drill"

	// settleLimit allows for steady-after, which keeps a node without slots for a minute.
	settleLimit = 5 * time.Minute
	stopLimit   = 3 * time.Minute
)

// nodeAddr is the address that the production files give a machine.
func nodeAddr(machine int) string { return machines.Host(machine) + ":7001" }

func nodeAddrs() (addrs []string) {
	for machine := range nodeCount {
		addrs = append(addrs, nodeAddr(machine))
	}

	return addrs
}

// site is the README's installation: a node on each of three machines, and a proxy beside the application,
// which is this process. It belongs to one goroutine.
type site struct {
	o       *options
	folder  string // of the logs
	dataDir string
	network *machines.Network

	processes proc.Group
	nodes     [nodeCount]*proc.Process
	proxy     *proc.Process
	logs      map[string]*os.File
	thaw      func() // ends the latest freeze
}

// newSite connects the machines. close must follow.
func newSite(ctx context.Context, o *options, folder string) (*site, error) {
	network, err := machines.NewNetwork(ctx, nodeCount)
	if err != nil {
		return nil, err
	}

	dataDir, err := os.MkdirTemp("", "ringcache-returns")
	if err != nil {
		network.Close()
		return nil, err
	}

	return &site{o: o, folder: folder, dataDir: dataDir, network: network, logs: map[string]*os.File{}}, nil
}

func (s *site) close() {
	s.processes.Close()
	s.network.Close()

	for _, log := range s.logs {
		_ = log.Close()
	}
	_ = os.RemoveAll(s.dataDir)
}

// start brings everything up, and gives locks a class beside the profile's class of sessions.
func (s *site) start(ctx context.Context) error {
	for machine := range nodeCount {
		if err := s.startNode(ctx, machine); err != nil {
			return err
		}
	}
	if err := s.awaitReplicated(ctx); err != nil {
		return err
	}

	if _, err := s.cli(ctx, "classes", "set", "locks high "+lockPrefix+"*"); err != nil {
		return err
	}

	var err error
	s.proxy, err = s.launch(ctx, "proxy.log", proc.Spec{
		Binary: s.o.binary,
		Args:   []string{"proxy", "--config", filepath.Join(s.o.files, "proxy.yaml")},
		Env:    []string{"RINGCACHE_PASSWORD=" + password, "RINGCACHE_UPSTREAM_PASSWORD=" + password},
		Addr:   proxyAddr,
	})

	return err
}

// startNode overrides only what the machines of a drill cannot take from the file, since they share a disk and memory.
func (s *site) startNode(ctx context.Context, machine int) (err error) {
	name := fmt.Sprint("node-", machine+1)
	spec := proc.Spec{
		Binary: s.o.binary,
		Args: []string{
			"serve", "--config", filepath.Join(s.o.files, "ringcache.yaml"),
			"--addr", nodeAddr(machine),
			"--data-dir", filepath.Join(s.dataDir, name),
			"--max-memory", s.o.memory,
		},
		Env:  []string{"RINGCACHE_PASSWORD=" + password, "RINGCACHE_CLUSTER_SECRET=" + secret},
		Addr: nodeAddr(machine),
	}

	s.nodes[machine], err = s.launch(ctx, name+".log", s.network.On(machine, spec))
	return err
}

// launch starts a process, whose output follows that of its predecessors in a log.
func (s *site) launch(ctx context.Context, log string, spec proc.Spec) (*proc.Process, error) {
	if s.logs[log] == nil {
		file, err := os.Create(filepath.Join(s.folder, log))
		if err != nil {
			return nil, err
		}
		s.logs[log] = file
	}
	spec.Output = s.logs[log]

	return s.processes.Start(ctx, spec)
}

// keepBusy starts processes that compete with the nodes for the processors until close.
func (s *site) keepBusy(ctx context.Context) error {
	for range s.o.busy {
		spin := proc.Spec{Binary: "sh", Args: []string{"-c", "while :; do :; done"}, NoWait: true}
		if _, err := s.processes.Start(ctx, spin); err != nil {
			return err
		}
	}

	return nil
}

// cli runs an operator's command.
func (s *site) cli(ctx context.Context, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, settleLimit+time.Minute)
	defer cancel()

	connecting := []string{"--addr", strings.Join(nodeAddrs(), ","), "--password", password}
	out, err := proc.Output(ctx, s.o.binary, slices.Concat(args, connecting)...)
	if err != nil {
		return out, fmt.Errorf("ringcache %s: %w: %s", strings.Join(args, " "), err, out)
	}

	return out, nil
}

func (s *site) awaitReplicated(ctx context.Context) error {
	_, err := s.cli(ctx, "cluster", "wait", "--replicated", "--nodes", fmt.Sprint(nodeCount), "--timeout", settleLimit.String())

	for _, p := range append(s.nodes[:], s.proxy) {
		if p != nil && p.Ended() != nil {
			err = errors.Join(err, fmt.Errorf("the process at %s has ended by itself (%v)", p.Addr, p.Ended()))
		}
	}

	return err
}

// dumpGoroutines ends the nodes with SIGQUIT, so that their logs show what they were waiting for.
func (s *site) dumpGoroutines(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	// All get the signal first, or the later ones would show how they take over from the earlier.
	for _, p := range s.nodes {
		p.Signal(syscall.SIGQUIT)
	}
	for _, p := range s.nodes {
		_ = p.Wait(ctx) // its exit code is that of a crash
	}
}

// checkQuotas makes sure that sessions and locks are promised to stay, also while a machine is away.
// Beyond its quota, a key may rightly be evicted.
func (s *site) checkQuotas(ctx context.Context) error {
	out, err := s.cli(ctx, "classes", "-o", "json")
	if err != nil {
		return err
	}

	var report controlapi.Classes
	if err := json.Unmarshal(out, &report); err != nil {
		return fmt.Errorf("reading the classes: %w: %s", err, out)
	}

	for _, name := range []string{"sessions", "locks"} {
		fits := func(c controlapi.Class) bool {
			return c.Use.Name == name && !c.Unused() && !c.AtQuota && !c.WithoutOne.Loses()
		}
		if !slices.ContainsFunc(report.Classes, fits) {
			return fmt.Errorf("the class %s is empty or does not fit its quota; give more -memory or fewer -sessions: %s", name, out)
		}
	}

	return nil
}
