package main

import (
	"cmp"
	"context"
	"errors"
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
func (a *application) warm(ctx context.Context, seeds []string) error {
	client := connect(seeds, batchTimeout)
	defer client.Close()
	pipeline := client.Pipeline()
	requests := newRequests(a.setting, 0, 0)

	for range a.Warm / batchSize {
		var numbers [batchSize]int
		var answers [batchSize]*redis.StringCmd
		for i := range numbers {
			numbers[i] = requests.row()
			answers[i] = pipeline.Get(ctx, a.rows.key(numbers[i]))
		}
		if err := execute(ctx, pipeline); err != nil {
			return err
		}

		for i, number := range numbers {
			if errors.Is(answers[i].Err(), redis.Nil) {
				_ = a.rows.fill(ctx, pipeline, number) // the pipeline has the error
			}
		}
		if err := execute(ctx, pipeline); err != nil {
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
