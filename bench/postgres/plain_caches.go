//go:build unix

package main

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	plainCollapse = time.Second
	plainGrace    = 10 * time.Minute
	// A full cache has plainMemory MiB for rows of fullValue bytes, and so holds about two thirds of them.
	plainMemory = 24
	fullValue   = 28 << 10
	// warmReads give a full cache its ranks.
	warmReads = 4000
)

// plainCache is a column of the comparison.
type plainCache struct {
	name     string
	nodes    int // 0: Valkey
	rule     string
	poolWait time.Duration
}

func plainCaches() []plainCache {
	const (
		long  = 5 * time.Second
		short = 300 * time.Millisecond
	)
	rule := "product:* early=on collapse=" + plainCollapse.String()
	grace := rule + " grace=" + plainGrace.String() + " when=outage"

	return []plainCache{
		{"Valkey", 0, "", long},
		{"Valkey, pool wait 300 ms", 0, "", short},
		{"collapse, early", 1, rule, long},
		{"grace", 1, grace, long},
		{"grace, pool wait 300 ms", 1, grace, short},
		{"grace, 3 nodes, proxy, MGET", nodes, grace, long},
	}
}

type closers []func()

func (c *closers) add(fn func()) { *c = append(*c, fn) }

func (c *closers) close() {
	for _, fn := range slices.Backward(*c) {
		fn()
	}
}

func (r *plainRun) valueBytes() int {
	if r.full {
		return fullValue
	}

	return 100
}

// open starts the cache, and connects to it and to the database.
func (a *plainApp) open(ctx context.Context, cleanup *closers) error {
	addr, err := a.startCache(ctx, cleanup)
	if err != nil {
		return err
	}

	a.redis = redis.NewClient(&redis.Options{Addr: addr, PoolSize: plainWorkers + 1, ReadTimeout: setupLimit})
	cleanup.add(func() { a.redis.Close() })

	a.workers = make(chan *redis.Conn, plainWorkers)
	for range plainWorkers {
		a.workers <- a.redis.Conn()
	}

	if a.pool, err = sql.Open("pgx", a.db.url()); err != nil {
		return err
	}
	a.pool.SetMaxOpenConns(a.connections)
	a.pool.SetMaxIdleConns(a.connections)
	cleanup.add(func() { a.pool.Close() })

	return proc.Poll(ctx, setupLimit, func(ctx context.Context) error { return a.redis.Set(ctx, "settings", "none", 0).Err() })
}

func (a *plainApp) startCache(ctx context.Context, cleanup *closers) (addr string, err error) {
	keep := func(server *servers.Cache, err error) (string, error) {
		if err != nil {
			return "", err
		}

		cleanup.add(server.Close)
		return server.Addr, nil
	}

	if a.nodes == 0 {
		valkey := servers.Product{Binary: a.valkey, Kind: servers.Redis}
		return keep(valkey.Start(servers.Options{MemoryMiB: plainMemory, Flags: []string{"--maxmemory-policy", "allkeys-lfu"}}))
	}

	memory := fmt.Sprint(plainMemory/a.nodes, "mb")
	f, err := fleet.New(fleet.Options{Binary: a.binary, Args: []string{"--max-memory", memory}})
	if err != nil {
		return "", err
	}
	cleanup.add(func() { f.Close() })

	if err := servers.Grow(ctx, f, a.nodes); err != nil {
		return "", err
	}
	first := f.Addrs()[0]

	admin := redis.NewClient(&redis.Options{Addr: first})
	defer admin.Close()

	if err := admin.Do(ctx, "RING", "PROTECT", "SET", a.rule).Err(); err != nil || a.nodes == 1 {
		return first, err
	}

	return keep(servers.StartProxy(servers.Options{}, func(addr string) ([]string, error) {
		return []string{a.binary, "proxy", "--addr", addr, "--upstream", first}, nil
	}))
}

// firstDeadline returns that of a row in a cache which has long been running, or zero if even grace
// would not have it any more. A full cache decides by itself which rows it has.
func (r *plainRun) firstDeadline(row int) time.Time {
	rnd := rand.New(rand.NewPCG(2, uint64(row)))
	start := r.from.Add(-plainLead)
	rate := plainRate * math.Pow(float64(row+1), -zipfTheta) / r.popularity[plainRows-1]
	perLife := rate * r.ttl.Seconds()

	switch {
	case r.event == "expiry":
		return r.from.Add(time.Duration(rnd.Float64() * float64(2*time.Second)))
	case r.full || rnd.Float64() < perLife/(1+perLife):
		return start.Add(time.Duration(rnd.Float64() * float64(r.ttl)))
	case rnd.ExpFloat64()/rate < (plainGrace - r.fault).Seconds():
		return start
	}

	return time.Time{}
}

// warmUp fills the cache as its readers would have, without their queries.
func (a *plainApp) warmUp(ctx context.Context) error {
	rnd := rand.New(rand.NewPCG(3, 3))
	order := rnd.Perm(plainRows)
	for i := 0; a.full && i < warmReads; i++ {
		order = append(order, a.drawRow(rnd))
	}

	for _, row := range order {
		deadline := a.firstDeadline(row)
		if deadline.IsZero() {
			continue
		}

		had, err := a.read(ctx, a.redis, row)
		if err == nil && had.IsZero() {
			err = a.store(ctx, a.redis, row, deadline)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
	}

	return nil
}
