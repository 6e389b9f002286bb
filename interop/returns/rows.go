package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	rowSize   = 4000
	rowBatch  = 250 // in one pipeline while the nodes are filled
	rowPace   = 20 * time.Millisecond
	hotRows   = 2000 // the latest ones, which are read
	fillLimit = 10 * time.Minute
)

// rows is the rest of the application: cached rows of a database, which keep the nodes full. They may be evicted,
// so nothing judges them. It is safe for concurrent use.
type rows struct {
	client *redis.ClusterClient
	value  []byte
	count  atomic.Int64
}

func newRows() *rows {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: nodeAddrs(minNodes), Password: machines.Password, DialTimeout: nodeTimeout, ReadTimeout: nodeTimeout})
	return &rows{client: client, value: make([]byte, rowSize)}
}

func rowKey(number int64) string { return "row:" + strconv.FormatInt(number, 10) }

// fill stores new rows until each of some nodes has evicted some more.
func (r *rows) fill(ctx context.Context, w *watch, owners []int) error {
	for _, machine := range owners {
		before := ""
		err := proc.PollEach(ctx, time.Millisecond, fillLimit, func(ctx context.Context) error {
			evicted, err := w.infoField(ctx, machine, "stats", "evicted_keys")
			switch {
			case err != nil:
				return err
			case before == "":
				before = evicted
			case evicted != before:
				return nil
			}

			pipeline := r.client.Pipeline()
			for range rowBatch {
				pipeline.Set(ctx, rowKey(r.count.Add(1)), r.value, 0)
			}
			if _, err := pipeline.Exec(ctx); err != nil {
				r.client.ReloadState(ctx)
				return err
			}

			return fmt.Errorf("%s has not evicted", nodeAddr(machine))
		})
		if err != nil {
			return fmt.Errorf("filling the nodes: %w", err)
		}
	}

	return nil
}

// live stores new rows and reads recent ones until ctx ends, so that the nodes evict during the faults too.
func (r *rows) live(ctx context.Context) {
	proc.Every(ctx, rowPace, func() {
		newest := r.count.Add(1)

		pipeline := r.client.Pipeline()
		pipeline.Set(ctx, rowKey(newest), r.value, 0)
		pipeline.Get(ctx, rowKey(newest-rand.Int64N(hotRows)))

		if _, err := pipeline.Exec(ctx); err != nil && err != redis.Nil {
			r.client.ReloadState(ctx)
		}
	})
}
