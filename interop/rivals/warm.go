package main

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	batchSize    = 500 // commands in one pipeline, which go-redis splits among the servers
	batchTimeout = time.Minute
	fillCallers  = 8
)

// fill stores the rows at top speed, the hottest last. It leaves out cold ones that neither product could keep.
func (a *application) fill(ctx context.Context, seeds []string) error {
	if a.Turnover { // a policy that resists new keys would keep this perfect choice, which no application makes
		return nil
	}

	count := a.Rows
	if a.Records == "" {
		count = min(count, int(1.5*max(1, a.ValkeyFactor)*float64(a.bytes()))/(a.RowSize+rowOverhead))
	}

	client := connect(seeds, batchTimeout)
	defer client.Close()

	var taken atomic.Int64
	var running sync.WaitGroup
	failures := make([]error, fillCallers)
	for caller := range fillCallers {
		running.Go(func() { // ends with the rows, or with ctx
			for failures[caller] == nil && ctx.Err() == nil {
				first := int(taken.Add(batchSize)) - batchSize
				if first >= count {
					return
				}

				pipeline := client.Pipeline()
				for number := first; number < min(count, first+batchSize); number++ {
					_ = a.rows.fill(ctx, pipeline, count-1-number) // the pipeline has the error
				}
				a.tally.add(batchWrites, pipeline.Len())
				failures[caller] = execute(ctx, pipeline)
			}
		})
	}
	running.Wait()

	return cmp.Or(ctx.Err(), cmp.Or(failures...))
}

// warm reads rows at top speed and stores what misses, because what a full cache holds is up to the
// requests that it has seen. Then it shows every page once.
func (a *application) warm(ctx context.Context, seeds []string, requests *requests) error {
	client := connect(seeds, batchTimeout)
	defer client.Close()

	reads := make([]request, batchSize)
	for range a.Warm / batchSize {
		for i := range reads {
			reads[i] = request{kind: row, number: requests.row()}
		}
		if _, err := a.pipeRows(ctx, client, reads); err != nil {
			return err
		}
	}

	var showing sync.WaitGroup
	for tag := range tagCount {
		showing.Go(func() { // ends with its pages
			for i := range pagesPerTag {
				a.answer(ctx, request{kind: page, number: tag*pagesPerTag + i}, time.Now())
			}
		})
	}
	showing.Wait()

	return ctx.Err()
}

// pipeRows sends requests for rows in one pipeline, and the values that missed in a second. The checker takes each
// write for done as it is queued, so calls must not overlap with any other request for rows.
func (a *application) pipeRows(ctx context.Context, client *redis.ClusterClient, batch []request) (misses int, err error) {
	pipeline := client.Pipeline()

	// The pipeline has the errors of what is queued.
	answers := make([]*redis.StringCmd, len(batch))
	for i, r := range batch {
		switch {
		case r.kind == overwrite:
			_ = a.rows.fill(ctx, pipeline, r.number)
		case r.deletes:
			_ = a.rows.remove(ctx, pipeline, r.number)
		default:
			answers[i] = pipeline.Get(ctx, a.rows.key(r.number))
		}
	}
	if err := execute(ctx, pipeline); err != nil {
		return 0, err
	}

	for i, answer := range answers {
		if answer != nil && errors.Is(answer.Err(), redis.Nil) {
			_ = a.rows.fill(ctx, pipeline, batch[i].number)
			misses++
		}
	}

	return misses, execute(ctx, pipeline)
}

// rewarm counts the keys at the start of a period. With -rewarm, it first refills a cluster that has
// lost keys, because the next event would be easier in the memory that they left.
func (r *run) rewarm(ctx context.Context) error {
	const (
		fullShare = 0.95 // of the keys that a machine had at the end of the first period
		maxRounds = 3
	)

	// The period's own sequence would load the very rows that it is about to read.
	done := r.result.Periods
	requests := newRequests(r.setting, len(done), 0)
	requests.random = rand.New(rand.NewPCG(r.Seed, ^uint64(len(done))))

	for round := 0; ; round++ {
		servers, err := r.cluster.Servers(ctx)
		r.period.KeysBefore = servedKeys(servers)
		if err != nil || !r.Rewarm || len(done) < 2 {
			return err
		}

		full := done[1].Keys * len(r.cluster.Members()) / done[1].Machines
		if float64(r.period.KeysBefore) >= fullShare*float64(full) || r.period.Name == peaceAfter {
			return nil
		}
		if round == maxRounds {
			r.remark("began with %.0f %% of the keys of a full cluster", share(r.period.KeysBefore, full))
			return nil
		}

		if err := r.app.warm(ctx, r.cluster.Addrs(), requests); err != nil {
			return err
		}
		if err := r.inspect(ctx, r.agePools); err != nil { // the warming has stored what they had deleted
			return err
		}
		r.app.visitAll(ctx)
		if err := r.inspect(ctx, r.app.forgetEvicted); err != nil {
			return err
		}
	}
}

// visitAll uses every login, lock and counter, as the traffic would have done beside so many reads.
// They would otherwise be the oldest keys, and the next event would be blamed for their eviction.
func (a *application) visitAll(ctx context.Context) {
	const callers = 16

	var visiting sync.WaitGroup
	for caller := range callers {
		visiting.Go(func() { // ends with its share of the keys
			for kind, count := range map[kind]int{login: a.Logins, lock: a.Locks, increment: counterCount} {
				for number := caller; number < count; number += callers {
					a.answer(ctx, request{kind: kind, number: number}, time.Now())
				}
			}
		})
	}
	visiting.Wait()
}

// forgetEvicted keeps what the warming has evicted from counting as a loss of the next event.
func (a *application) forgetEvicted(ctx context.Context, client *redis.ClusterClient, _ *period) error {
	clear(a.counters[:])
	return a.audit(ctx, client, &period{})
}
