package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// turnOver sends the application's requests at top speed, until the values that missed add up to the memory of
// the cluster. What a full cache then holds is the choice of its eviction policy, and no longer that of the warming.
// Those for rows go in pipelines, since a gigabyte takes millions.
func (a *application) turnOver(ctx context.Context, seeds []string) (missed int, err error) {
	const (
		callers = 64
		// A cache with free memory hardly misses, so it would never get there.
		mostRequestsForAMiss = 50
	)

	wanted := int(max(1, a.ValkeyFactor) * float64(a.bytes()) / float64(a.RowSize))

	// The workers have not begun yet, so these requests also keep their values warm.
	alone := *a.setting
	alone.Workers = 0
	requests := newRequests(&alone, 0, 0)
	requests.random = rand.New(rand.NewPCG(^a.Seed, 0)) // not the sequence of the warming

	a.tally.begin()
	queue := make(chan request, batchSize)
	var running sync.WaitGroup
	for range callers {
		running.Go(func() { // ends with the queue
			for r := range queue {
				a.answer(ctx, r, time.Now())
			}
		})
	}
	defer running.Wait()
	defer close(queue)

	client := connect(seeds, batchTimeout)
	defer client.Close()

	for missed < wanted {
		if requests.count > mostRequestsForAMiss*wanted {
			return missed, fmt.Errorf("-turnover needs %d misses, but %d requests had only %d; lower -fits", wanted, requests.count, missed)
		}

		var forRows []request
		for range batchSize {
			if r := requests.next(); r.kind == row || r.kind == overwrite {
				forRows = append(forRows, r)
			} else {
				queue <- r
			}
		}

		misses, err := a.pipeRows(ctx, client, forRows)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return missed, err
		}
		missed += misses
	}

	return missed, nil
}

// age turns the memory over, with the sessions and locks in it. Their losses meanwhile count for no period.
func (r *run) age(ctx context.Context) error {
	if !r.Turnover {
		return nil
	}

	r.period = &period{Name: "turnover"}
	r.progress.Printf("%s: %s", r.result.Product, r.period.Name)
	if err := r.inspect(ctx, r.app.prepare); err != nil {
		return err
	}
	if _, err := r.app.turnOver(ctx, r.cluster.Addrs()); err != nil {
		return err
	}

	if err := r.cluster.Settle(ctx); err != nil {
		return err
	}

	return r.inspect(ctx, r.app.forgetEvicted)
}
