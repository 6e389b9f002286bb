package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/client"
)

// speed compares the clients' plain Get and Set.
func speed(ctx context.Context, o options, seeds []string) (*report.Table, error) {
	t := &report.Table{
		Name:  "speed",
		Title: "The SDK, and its ratio to each other client",
		Head: []string{"goroutines, call", "thousand calls/s", "÷ go-redis", "÷ rueidis", "CPU per call, µs", "CPU ÷ go-redis", "CPU ÷ rueidis",
			"allocations", "go-redis's", "rueidis's"},
	}
	clients := []contender{{"SDK", rawSDK, 0}, {"go-redis", rawGoRedis, 0}, {"rueidis", rawRueidis, 0}}
	for _, goroutines := range o.goroutines {
		for _, size := range o.sizes {
			if err := speedRows(ctx, o, seeds, t, clients, goroutines, size); err != nil {
				return nil, err
			}
		}
	}
	return t, nil
}

// speedRows uses new clients, because rueidis changes its mode once it has seen concurrency.
func speedRows(ctx context.Context, o options, seeds []string, t *report.Table, clients []contender, goroutines, size int) error {
	value := make([]byte, size)
	keys, err := clients[0].fill(ctx, seeds, o.keys, value)
	if err != nil {
		return err
	}
	var ops []operation
	var writes int // of ten calls
	for _, who := range clients {
		s, err := who.connect(ctx, setup{seeds: seeds})
		if err != nil {
			return err
		}
		defer s.close()
		ops = append(ops, func(ctx context.Context, key int) error {
			if rand.N(10) < writes {
				return s.set(ctx, keys[key], value)
			}
			v, err := s.get(ctx, keys[key])
			return checkSize(len(v), size, err)
		})
	}
	for _, mix := range []struct {
		name   string
		writes int
	}{{"Get", 0}, {"Set", 10}, {"mixed", 2}} {
		writes = mix.writes
		all, err := alternate(ctx, o, goroutines, ops...)
		if err != nil {
			return err
		}
		sdk, goRedis, rueidis := all[0], all[1], all[2]
		t.Add(fmt.Sprintf("%d, %s %s", goroutines, mix.name, report.Bytes(int64(size))),
			fmt.Sprintf("%.0f", report.Median(sdk.rate)/1000), ratio(sdk.rate, goRedis.rate), ratio(sdk.rate, rueidis.rate),
			fmt.Sprintf("%.1f", report.Median(sdk.cpu)), ratio(sdk.cpu, goRedis.cpu), ratio(sdk.cpu, rueidis.cpu),
			sdk.allocations(), goRedis.allocations(), rueidis.allocations())
	}
	return nil
}

func checkSize(got, want int, err error) error {
	if err == nil && got != want {
		return fmt.Errorf("read %d bytes, want %d", got, want)
	}
	return err
}

// operation makes one call with a key below options.keys.
type operation func(ctx context.Context, key int) error

// series has one value per block: calls a second, and microseconds and allocations per call.
type series struct{ rate, cpu, allocs []float64 }

func (s series) allocations() string { return fmt.Sprintf("%.1f", report.Median(s.allocs)) }

// alternate runs the operations in short blocks, in a new order each round, so that
// whatever else the machine does affects them alike. A first round only warms up.
func alternate(ctx context.Context, o options, goroutines int, ops ...operation) ([]series, error) {
	all := make([]series, len(ops))
	for round := range o.rounds + 1 {
		for _, i := range rand.Perm(len(ops)) {
			if err := all[i].block(o.block, goroutines, o.keys, ops[i]); err != nil {
				return nil, err
			}
		}
		if round == 0 {
			clear(all)
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// block calls op from many goroutines, with a context that cannot end: the fastest for all.
func (s *series) block(length time.Duration, goroutines, keys int, op operation) error {
	var callers errgroup.Group
	var total atomic.Int64
	var over atomic.Bool
	allocs, cpu, begin := allocations(), cpuTime(), time.Now()
	time.AfterFunc(length, func() { over.Store(true) })
	for range goroutines {
		callers.Go(func() error {
			for n := int64(1); ; n++ {
				err := op(context.Background(), rand.N(keys))
				if errors.Is(err, client.ErrUnavailable) && time.Since(begin) < setupLimit {
					n-- // a busy machine can exceed the SDK's timeout; that call costs but does not count
				} else if err != nil || over.Load() {
					total.Add(n)
					return err
				}
			}
		})
	}
	err := callers.Wait()
	n := float64(total.Load())
	s.rate = append(s.rate, n/time.Since(begin).Seconds())
	s.cpu = append(s.cpu, float64((cpuTime()-cpu).Microseconds())/n)
	s.allocs = append(s.allocs, float64(allocations()-allocs)/n)
	return err
}

// ratio returns the median of a/b over the rounds, as a table cell.
func ratio(a, b []float64) string {
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	return fmt.Sprintf("%.2f", report.Median(ratios))
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails for bad arguments only
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func allocations() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}
