package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/machines"
	"github.com/ringcache/ringcache/internal/testkit/procstat"
)

const (
	plainRows = 20_000
	// roomyMiB is the memory of each machine. No load fills it.
	roomyMiB = 512
	// warmup begins each turn. Its connections are new, while those of an application's pool are not.
	warmup = 600 * time.Millisecond
)

// cost is that of a request in one turn, for all servers of a cache together.
type cost struct {
	CPU      float64 `json:"cpu_microseconds"`
	Switches float64 `json:"switches"`
	P50      float64 `json:"p50_microseconds"`
	P99      float64 `json:"p99_microseconds"`
	HitRatio float64 `json:"hit_ratio"`
}

func cpuOf(c cost) float64 { return c.CPU }

// subject is one product under its application.
type subject struct {
	*servers.Cache
	app  *application
	done tally
}

// measure returns the turns of each product.
func (o options) measure(ctx context.Context, l load) ([][]cost, error) {
	var subjects []*subject
	for _, p := range o.products {
		s, err := l.start(ctx, p)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		}
		defer s.Close()
		subjects = append(subjects, s)
	}

	costs := make([][]cost, len(subjects))
	for round, i := range report.Turns(o.turns, len(subjects)) {
		turns, _, err := subjects[i].underLoad(ctx, pace{rate: l.rate, seed: uint64(round), warm: warmup, turn: o.turn, turns: 1})
		if err == nil && turns[0].HitRatio < 1 {
			err = errors.New("stored rows were missing")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.products[i].Name, err)
		}
		costs[i] = append(costs[i], turns...)
	}

	return costs, nil
}

// start returns when all rows are stored.
func (l load) start(ctx context.Context, p servers.Product) (s *subject, err error) {
	s = new(subject)
	layout := machines.Layout{Machines: l.nodes, Replicas: l.replicas, Memory: roomyMiB << 20}

	if l.nodes > 1 {
		s.Cache, err = p.StartCluster(ctx, layout)
	} else {
		s.Cache, err = p.Start(servers.Options{Single: true, MemoryMiB: roomyMiB})
	}
	if err != nil {
		return nil, err
	}

	owners, err := s.owners(ctx)
	s.app = newApplication(owners, plainRows, l.size)
	s.app.request = func(w *worker, r *rand.Rand) (read, missed bool) { return w.getOrSet(r, l.writes) }
	if err == nil {
		err = s.app.preload(plainRows)
	}
	if err != nil {
		s.Close()
		return nil, err
	}

	return s, nil
}

func (s *subject) owners(ctx context.Context) (fleet.SlotTable, error) {
	if s.Machines == nil {
		return slices.Repeat([]string{s.Addr}, ring.Slots), nil
	}

	return s.Machines.Owners(ctx)
}

// pace is one stretch of load without a pause.
type pace struct {
	rate       int // requests a second
	seed       uint64
	warm, turn time.Duration
	turns      int
}

// underLoad returns the cost in each turn, and the resident bytes at the end of the last.
func (s *subject) underLoad(ctx context.Context, p pace) (turns []cost, resident int64, err error) {
	loading, stop := context.WithCancel(ctx)
	failed := make(chan error)
	go func() { failed <- s.app.run(loading, p.rate, p.seed, &s.done) }() // ends with loading

	await.Sleep(ctx, p.warm)
	s.done.take()
	before := s.read()

	for range p.turns {
		await.Sleep(ctx, p.turn)
		requests, c := s.done.take()
		now := s.read()

		c.CPU = float64((now.CPU - before.CPU).Microseconds()) / float64(max(requests, 1))
		c.Switches = float64(now.switches-before.switches) / float64(max(requests, 1))
		turns = append(turns, c)
		err = errors.Join(err, before.err, now.err)
		before = now
	}
	stop()

	return turns, before.Resident, errors.Join(err, <-failed)
}

// reading is what the servers have used since their start.
type reading struct {
	procstat.Usage
	at       time.Time
	switches int64
	err      error
}

func (s *subject) read() reading {
	usage, err := s.Usage()
	return reading{Usage: usage, at: time.Now(), switches: procstat.Switches(s.PIDs()...), err: err}
}
