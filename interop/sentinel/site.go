package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// patience bounds the preparations, and each wait for ring-cache to settle.
const patience = 20 * time.Minute

// site is one system as it is installed, and the application's client of it. It belongs to one goroutine, except for client.
type site struct {
	*machines.Cluster
	client *redis.Client

	// settle returns when all servers are back, and the replicas are complete.
	settle     func(context.Context) error
	restartAll func(context.Context) error
}

// openSite starts a system. close must follow.
func openSite(ctx context.Context, o *options, system string, valueSize int) (*site, error) {
	layout := machines.Layout{
		Binary:    o.binaries[system],
		Replicas:  o.replicas,
		Memory:    o.mebibytes << 20,
		Networked: true,
		Logs:      filepath.Join(o.dir, fmt.Sprint(system, "-", valueSize)),
	}
	if err := os.MkdirAll(layout.Logs, 0o755); err != nil {
		return nil, err
	}

	open := openRing
	if system == valkey {
		open = openValkey
	}
	s, err := open(ctx, o, layout)
	if err != nil {
		return nil, err
	}

	if err := proc.Poll(ctx, patience, func(ctx context.Context) error { return s.client.DBSize(ctx).Err() }); err != nil {
		s.close()
		return nil, err
	}

	return s, nil
}

func openRing(ctx context.Context, o *options, layout machines.Layout) (*site, error) {
	layout.Machines = 1 + o.replicas
	layout.Unsharded = true
	layout.Files = o.files
	layout.Patience = patience

	cluster, err := machines.StartRing(ctx, layout)
	if err != nil {
		return nil, err
	}
	if err := cluster.StartProxy(ctx, machines.Proxy{Binary: layout.Binary, Files: o.files}); err != nil {
		cluster.Close()
		return nil, err
	}

	settle := func(ctx context.Context) error {
		_, err := cluster.CLI(ctx, "cluster", "wait", "--replicated", "--nodes", fmt.Sprint(layout.Machines), "--timeout", patience.String())
		if err != nil {
			return err
		}
		return cluster.Settle(ctx)
	}

	client := redis.NewClient(&redis.Options{
		Addr:         machines.ProxyAddr,
		Password:     machines.Password,
		DialTimeout:  o.timeout,
		ReadTimeout:  o.timeout,
		WriteTimeout: o.timeout,
	})

	return &site{Cluster: cluster, client: client, settle: settle, restartAll: cluster.RestartInPlace}, nil
}

func openValkey(ctx context.Context, o *options, layout machines.Layout) (*site, error) {
	watched, err := machines.StartSentinel(ctx, layout, o.downAfter)
	if err != nil {
		return nil, err
	}

	// go-redis keeps asking the Sentinel that answered first, even when that has died with the primary's machine.
	// So that luck does not decide, it begins with the last machine, and learns of the others there.
	first := watched.Sentinels()[machines.SentinelMachines-1:]

	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:       machines.SentinelName,
		SentinelAddrs:    first,
		SentinelPassword: machines.Password,
		Password:         machines.Password,
		DialTimeout:      o.timeout,
		ReadTimeout:      o.timeout,
		WriteTimeout:     o.timeout,
	})

	return &site{Cluster: watched.Cluster, client: client, settle: watched.Settle, restartAll: watched.RestartInPlace}, nil
}

// withPrimary gives do a patient client of the present primary, for loads and audits. The site must have settled.
func (s *site) withPrimary(ctx context.Context, do func(*redis.Client) error) error {
	primary, err := s.Primary(ctx)
	if err != nil {
		return err
	}

	direct := redis.NewClient(&redis.Options{Addr: s.Addr(primary), Password: machines.Password, ReadTimeout: patience})
	defer direct.Close()

	return do(direct)
}

func (s *site) close() {
	_ = s.client.Close()
	s.Close()
}
