package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

const (
	keys = 20_000
	// warmup begins each turn. Its connections are new, while those of an application's pool are not.
	warmup = 600 * time.Millisecond
	// tail keeps the load running until the second reading, which comes with a report of progress.
	tail = 200 * time.Millisecond
)

// cost is that of a request in one turn, for all servers of a cache together.
type cost struct {
	CPU      float64 `json:"cpu_microseconds"`
	Switches float64 `json:"switches"`
	P50      float64 `json:"p50_microseconds"`
	P99      float64 `json:"p99_microseconds"`
}

// measure returns the turns of each product.
func (o options) measure(ctx context.Context, l load) ([][]cost, error) {
	var caches []*cache
	for _, p := range o.products {
		c, err := p.start(ctx, l)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		defer c.close()

		fill := c.traffic(l, o.turn)
		fill.Preload = true
		if _, err := workload.Load(ctx, fill); err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		caches = append(caches, c)
	}

	costs := make([][]cost, len(caches))
	for turn := range o.turns {
		for i := range caches {
			if turn%2 == 1 { // so that none is always first
				i = len(caches) - 1 - i
			}

			spent, err := caches[i].turn(ctx, l, o.turn)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", o.products[i].name, err)
			}
			costs[i] = append(costs[i], spent)
		}
	}

	return costs, nil
}

func (c *cache) traffic(l load, span time.Duration) workload.LoadOptions {
	return workload.LoadOptions{Seeds: c.addrs, Rate: l.rate, Reads: 1 - l.writes, Keys: keys, Theta: 0.9, MinValue: l.size,
		Warmup: warmup, Duration: span}
}

// turn reads the servers' counters twice while the load runs.
func (c *cache) turn(ctx context.Context, l load, span time.Duration) (cost, error) {
	var readings []reading
	traffic := c.traffic(l, span+tail)
	traffic.Progress = func(_ string, millis, _ int) {
		due := warmup + time.Duration(len(readings))*span
		if int64(millis) >= due.Milliseconds() {
			readings = append(readings, c.read())
		}
	}

	r, err := workload.Load(ctx, traffic)
	switch {
	case err != nil:
		return cost{}, err
	case r.Errors+r.Misses+r.Unanswered > 0:
		return cost{}, fmt.Errorf("%d misses, %d requests without an answer, %d errors %s", r.Misses, r.Unanswered, r.Errors, r.FirstError)
	case len(readings) < 2:
		return cost{}, errors.New("the load ended before it was measured; it needs a quiet machine")
	}

	first := readings[0]
	last := readings[1]
	requests := r.All.Rate * last.at.Sub(first.at).Seconds()

	return cost{
		CPU:      float64((last.cpu - first.cpu).Microseconds()) / requests,
		Switches: float64(last.switches-first.switches) / requests,
		P50:      r.All.P50,
		P99:      r.All.P99,
	}, errors.Join(first.err, last.err)
}

// reading is what the servers have used since their start.
type reading struct {
	at       time.Time
	cpu      time.Duration
	switches int64
	err      error
}

func (c *cache) read() reading {
	r := reading{at: time.Now()}
	for _, pid := range c.pids {
		cpu, switches, err := servers.Scheduled(pid)
		r.cpu += cpu
		r.switches += switches
		r.err = errors.Join(r.err, err)
	}

	return r
}
