package main

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/examples/shortlink"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// The steady traffic visits so many links, and so evenly, that losing a node's share would show
	// for about half a minute. Experiments use the numbers below firstPopular.
	firstPopular = 5000
	popularLinks = 5000
	// linkTTL is longer than the service's own, under which most of those links would expire between two visits.
	linkTTL = 15 * time.Minute

	maxVisitors = 2000 // that wait for an answer
)

// warm caches the popular links as if the service had run for long: they expire at random times.
// Links that are loaded together expire together, and the database would get them in waves.
func (d *demo) warm(ctx context.Context) error {
	o := shortlink.DefaultOptions().Links
	o.TTL = linkTTL
	o.Jitter, o.LoadRate, o.LoadTimeout = 0.99, 0, time.Minute
	o.Loader = client.LoaderFunc[string, string](d.db.SQLite.Link)
	links, err := client.NewCache(d.cluster.admin, o)
	if err != nil {
		return err
	}
	const loaders = 10
	codes := linkCodes(firstPopular, popularLinks)
	burst(ctx, loaders, len(codes)/loaders, func(ctx context.Context, loader, round int) error {
		_, err := links.Get(ctx, codes[round*loaders+loader]) // one that fails is loaded by its first visit
		return err
	})
	return ctx.Err()
}

// traffic makes rate visits a second until ctx ends, with a Zipf distribution. Like real
// visitors, they do not wait for each other.
func (d *demo) traffic(ctx context.Context, rate int) {
	const tick = 20 * time.Millisecond
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 50, popularLinks-1)
	var waiting atomic.Int64
	var visitors sync.WaitGroup
	defer visitors.Wait()
	due := 0.0
	proc.Every(ctx, tick, func() {
		for due += float64(rate) * tick.Seconds(); due >= 1; due-- {
			if waiting.Load() >= maxVisitors {
				continue
			}
			waiting.Add(1)
			code := strconv.FormatUint(firstPopular+zipf.Uint64(), 10)
			visitors.Go(func() {
				defer waiting.Add(-1)
				_, _ = d.fleet.service(rand.Int()).Resolve(ctx, code) // the meter sees the outcome
			})
		}
	})
}

// result counts the requests of one burst and the queries that they caused.
type result struct{ Requests, Queries, Refused, Failed int64 }

func (r result) unanswered() int64 { return r.Refused + r.Failed }

// burst starts all visitors at once. Each makes one request per round.
func burst(ctx context.Context, visitors, rounds int, request func(ctx context.Context, visitor, round int) error) result {
	var queries, refusals, failures atomic.Int64
	ctx = context.WithValue(ctx, queriesKey{}, &queries)
	var all sync.WaitGroup
	for visitor := range visitors {
		all.Go(func() {
			for round := range rounds {
				switch err := request(ctx, visitor, round); {
				case refused(err):
					refusals.Add(1)
				case failed(err):
					failures.Add(1)
				}
			}
		})
	}
	all.Wait()
	return result{int64(visitors * rounds), queries.Load(), refusals.Load(), failures.Load()}
}
