package main

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/redis/go-redis/v9"
)

const (
	warmBatch   = 256 // requests in one pipeline
	warmCallers = 32  // for requests that cannot share one
)

// warm brings a cluster close to the state that hours of the load would leave.
func (a *application) warm(ctx context.Context, seeds []string, fill string) error {
	client := connect(seeds)
	defer client.Close()

	if fill == room {
		if err := a.storeRows(ctx, client); err != nil {
			return err
		}
		return a.storeOthers(ctx, client)
	}

	// What a full cache holds is up to its eviction, so it has to see the requests. Only the last
	// round has logins, locks and pages, which cost round trips of their own.
	if err := a.replay(ctx, client, (a.options.warm-1)*a.options.rows, false); err != nil {
		return err
	}
	if err := a.storeOthers(ctx, client); err != nil {
		return err
	}
	return a.replay(ctx, client, a.options.rows, true)
}

// storeRows stores what a cache with room has in the long run: each row, unless the last request for
// it was an update. That is equally likely for all rows.
func (a *application) storeRows(ctx context.Context, client *redis.ClusterClient) error {
	pipeline := client.Pipeline()
	for number := range a.options.rows {
		if a.random.Float64() >= updateShare {
			_ = a.rows.fill(ctx, pipeline, number) // Exec has the error
		}

		if pipeline.Len() == warmBatch || number == a.options.rows-1 {
			if _, err := pipeline.Exec(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// storeOthers stores every login, lock and page.
func (a *application) storeOthers(ctx context.Context, client *redis.ClusterClient) error {
	var requests []request
	for number := range a.logins {
		requests = append(requests, request{kind: login, number: number})
	}
	for number := range a.locks {
		requests = append(requests, request{kind: lock, number: number})
	}
	for number := range len(a.tags) * pagesPerTag {
		requests = append(requests, request{kind: page, number: number})
	}
	return a.serveAll(ctx, client, requests)
}

// replay serves the next count requests at top speed: those for rows, and the others if asked.
func (a *application) replay(ctx context.Context, client *redis.ClusterClient, count int, withOthers bool) error {
	for ; count > 0; count -= warmBatch {
		var rows, others []request
		for range min(count, warmBatch) {
			r := a.next()
			if r.kind == row {
				rows = append(rows, r)
			} else if withOthers {
				others = append(others, r)
			}
		}

		if err := errors.Join(a.serveRows(ctx, client, rows), a.serveAll(ctx, client, others)); err != nil {
			return err
		}
	}
	return nil
}

// serveRows sends the reads in one pipeline, and the fills and deletes in a second one.
func (a *application) serveRows(ctx context.Context, client *redis.ClusterClient, requests []request) error {
	pipeline := client.Pipeline()
	reads := make([]*redis.StringCmd, len(requests))
	for i, r := range requests {
		if !r.deletes {
			reads[i] = pipeline.Get(ctx, a.rows.key(r.number))
		}
	}
	_, _ = pipeline.Exec(ctx) // each read has its own error

	for i, r := range requests {
		switch {
		case r.deletes:
			_ = a.rows.remove(ctx, pipeline, r.number) // Exec has the error
		case errors.Is(reads[i].Err(), redis.Nil):
			_ = a.rows.fill(ctx, pipeline, r.number)
		case reads[i].Err() != nil:
			return reads[i].Err()
		}
	}
	_, err := pipeline.Exec(ctx)
	return err
}

// serveAll serves requests side by side. Those for one token or tag set have one caller, so none is left out.
func (a *application) serveAll(ctx context.Context, client *redis.ClusterClient, requests []request) error {
	failures := make([]error, warmCallers)
	var callers sync.WaitGroup
	for caller := range warmCallers {
		callers.Go(func() { // ends with its requests
			for _, r := range requests {
				if (r.number/pagesPerTag)%warmCallers == caller && failures[caller] == nil {
					failures[caller] = a.serve(ctx, client, r)
				}
			}
		})
	}

	callers.Wait()
	return cmp.Or(failures...)
}
