package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	// minNodes is how many the production files name.
	minNodes = 3

	// settleLimit allows for steady-after, which keeps a node without slots for a minute.
	settleLimit = 5 * time.Minute
	stopLimit   = 3 * time.Minute
)

// nodeAddr is the address that the production files give a machine.
func nodeAddr(machine int) string { return machines.Host(machine) + ":7001" }

func nodeAddrs(count int) (addrs []string) {
	for machine := range count {
		addrs = append(addrs, nodeAddr(machine))
	}

	return addrs
}

// site is the README's installation: a node and a proxy on each machine, and a proxy beside the application,
// which is this process. It belongs to one goroutine, except for cli.
type site struct {
	*machines.Cluster
	spare   int // the last machine, which joins and drains
	members int // how many machines, from the first, belong to the cluster

	unsharded bool

	spinners proc.Group
}

// newSite starts the nodes of a seed. close must follow.
func newSite(ctx context.Context, o *options, seed uint64) (*site, error) {
	replicas := 1
	if o.isUnsharded(seed) {
		replicas = minNodes - 1
	}

	cluster, err := machines.StartRing(ctx, machines.Layout{
		Binary:    o.binary,
		Flags:     o.nodeFlags,
		Machines:  o.nodes,
		Replicas:  replicas,
		Unsharded: o.isUnsharded(seed),
		Memory:    o.memory,
		Networked: true,
		Files:     o.files,
		Logs:      o.folder(seed),
		Patience:  settleLimit,
	})
	if err != nil {
		return nil, err
	}

	spare, err := cluster.AddSpare(ctx)
	if err != nil {
		cluster.Close()
		return nil, err
	}

	return &site{Cluster: cluster, spare: spare, members: o.nodes, unsharded: o.isUnsharded(seed)}, nil
}

// running returns the machines whose node runs.
func (s *site) running() (all []int) {
	for machine := range s.members {
		if s.Runs(machine) {
			all = append(all, machine)
		}
	}

	return all
}

// dialOn connects to an address from a machine. It is safe for concurrent use.
func (s *site) dialOn(ctx context.Context, machine int, addr string) (conn net.Conn, err error) {
	err = s.Within(machine, func() error {
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
		return err
	})

	return conn, err
}

func (s *site) close() {
	s.spinners.Close()
	s.Close()
}

// open gives locks and counters a class beside the stock class of sessions, and starts the proxies.
func (s *site) open(ctx context.Context, o *options) error {
	if err := s.awaitReplicated(ctx); err != nil {
		return err
	}

	if _, err := s.cli(ctx, "classes", "set", "locks high "+lockPrefix+"* "+counterPrefix+"*"); err != nil {
		return err
	}

	proxy := machines.Proxy{Binary: o.binary, Files: o.files, Flags: o.proxyFlags}
	for machine := range s.spare + 1 {
		if err := s.StartProxyOn(ctx, machine, proxy); err != nil {
			return err
		}
	}

	return s.StartProxy(ctx, proxy)
}

// keepBusy starts so many processes that compete with the nodes for the processors until close.
func (s *site) keepBusy(ctx context.Context, count int) error {
	for range count {
		spin := proc.Spec{Binary: "sh", Args: []string{"-c", "while :; do :; done"}, NoWait: true}
		if _, err := s.spinners.Start(ctx, spin); err != nil {
			return err
		}
	}

	return nil
}

// cli runs an operator's command.
func (s *site) cli(ctx context.Context, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, settleLimit+time.Minute)
	defer cancel()

	return s.CLI(ctx, args...)
}

func (s *site) awaitReplicated(ctx context.Context) error {
	_, err := s.cli(ctx, "cluster", "wait", "--replicated", "--nodes", fmt.Sprint(s.members), "--timeout", settleLimit.String())

	return errors.Join(err, s.Ended())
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
