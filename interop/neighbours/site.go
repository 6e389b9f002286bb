package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	nodeCount  = 3
	nodeMemory = 128 << 20
	// patience is the timeout of the neighbour's calls and of preparations. Only the product should end them.
	patience = time.Minute
)

// site is one build, running at a place. Its clients may be made from any goroutine.
type site struct {
	place
	oneServer bool
	cluster   *machines.Cluster
	addr      string                // of the entrance
	direct    redis.UniversalClient // past any proxy
	owners    fleet.SlotTable       // nil for one server
	slow      int                   // the machine that stalls, if one does
}

// openSite starts a build, whose logs go into a folder. close must follow.
func openSite(ctx context.Context, b build, p place, logs string) (s *site, err error) {
	if b.isValkey() {
		p.entrance = singleNode
	}

	s = &site{place: p, oneServer: p.entrance == singleNode}
	if s.oneServer {
		s.stall = 0
	}

	layout := s.layout(b)
	layout.Logs = logs

	start := machines.StartRing
	if b.isValkey() {
		start = machines.StartValkey
	}
	if s.cluster, err = start(ctx, layout); err != nil {
		return nil, err
	}

	s.direct = redis.NewUniversalClient(&redis.UniversalOptions{Addrs: s.cluster.Addrs(), Password: machines.Password, ReadTimeout: patience})
	if err := s.openEntrance(ctx, b); err != nil {
		s.close()
		return nil, err
	}

	return s, nil
}

func (s *site) close() {
	_ = s.direct.Close()
	s.cluster.Close()
}

func (s *site) layout(b build) machines.Layout {
	l := machines.Layout{Binary: b.binary, Machines: 1, Single: true, Memory: nodeMemory, Networked: true, RoundTrip: s.roundTrip}
	if b.isValkey() {
		l.Flags = []string{"--maxmemory-policy", "noeviction"}
		if s.evicts {
			l.Flags[1] = "allkeys-lru" // LFU would evict the keys of the case first
		}
		return l
	}

	l.Env = s.threads()
	l.Flags = []string{"--loops", strconv.Itoa(s.loops)}
	if !s.evicts {
		l.Flags = append(l.Flags, "--policy", "noeviction")
	}
	if s.entrance == builtInProxy {
		l.Flags = append(l.Flags, "--proxy-addr", ":6379", "--timeout", s.timeout.String())
	}

	// The production file is for a cluster. This is what a single node takes from it.
	if s.oneServer {
		l.Flags = append(l.Flags, "--profile", "production", "--max-value", "4mb")
		return l
	}

	l.Single = false
	l.Machines = nodeCount
	l.Replicas = 1
	l.Files = b.files
	if s.unsharded {
		l.Unsharded = true
		l.Replicas = nodeCount - 1
	}

	return l
}

// threads has a process behave as on a machine with a core for each loop.
func (s *site) threads() []string { return []string{fmt.Sprint("GOMAXPROCS=", s.loops)} }

func (s *site) openEntrance(ctx context.Context, b build) (err error) {
	if s.entrance == singleNode {
		s.addr = s.cluster.Addr(0)
		return nil
	}

	// Each start places the slots anew, so the machines get their roles from the table.
	healthy := 0
	if !s.oneServer {
		if s.owners, err = s.cluster.Owners(ctx); err != nil {
			return err
		}

		healthy = slices.IndexFunc(s.cluster.Members(), func(machine int) bool { return s.cluster.Addr(machine) == s.ownerOf(hashTag) })
		s.slow = s.cluster.Next(healthy)
	}

	if s.entrance == builtInProxy {
		s.addr = machines.Host(healthy) + ":6379"
		return s.awaitEntrance(ctx)
	}

	s.addr = machines.ProxyAddr
	flags := []string{"--loops", strconv.Itoa(s.loops), "--timeout", s.timeout.String()}
	if err := s.cluster.StartProxy(ctx, machines.Proxy{Binary: b.binary, Files: b.files, Flags: flags, Env: s.threads()}); err != nil {
		return err
	}

	return s.awaitEntrance(ctx)
}

func (s *site) awaitEntrance(ctx context.Context) error {
	client := s.client()
	defer client.Close()

	return proc.Poll(ctx, patience, func(ctx context.Context) error { return client.DBSize(ctx).Err() })
}

func (s *site) ownerOf(key string) string { return s.owners[ring.SlotString(key)] }

// healthyKey returns the first key from a number on that is not at the slow node.
func (s *site) healthyKey(prefix string, number int) string {
	for turn := 0; ; turn++ {
		key := s.key(prefix, fmt.Sprint(number, ".", turn))
		if s.stall == 0 || s.ownerOf(key) != s.cluster.Addr(s.slow) {
			return key
		}
	}
}

// clientOptions are those of one connection to the entrance, which repeats nothing.
func (s *site) clientOptions() *redis.Options {
	return &redis.Options{
		Addr:                  s.addr,
		Password:              machines.Password,
		Protocol:              s.protocol,
		PoolSize:              1,
		MaxRetries:            -1,
		DialerRetries:         1,
		ReadTimeout:           patience,
		ContextTimeoutEnabled: true,
	}
}

func (s *site) client() *redis.Client { return redis.NewClient(s.clientOptions()) }

// disturb narrows the links and makes the slow node stall, until stop is called. The cluster is not used meanwhile.
func (s *site) disturb(ctx context.Context) (stop func(), err error) {
	if s.megabits > 0 {
		if err := s.cluster.Narrow(ctx, s.megabits); err != nil {
			return nil, err
		}
	}
	if s.stall == 0 {
		return func() {}, nil
	}

	return proc.Watch(ctx, s.stall+s.stall/4, func() {
		_, _ = s.cluster.Strike(ctx, machines.Freeze, s.slow) // a node that has ended is noticed afterwards
		_ = proc.Pause(ctx, s.stall)
		_ = s.cluster.Heal(ctx, machines.Freeze, s.slow)
	}), nil
}
