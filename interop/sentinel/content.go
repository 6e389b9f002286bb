package main

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

const (
	sessionSize = 200
	sessionTTL  = 24 * time.Hour

	// A pipeline of the fill has so many MSETs, with about so many bytes of values in each.
	fillCommands = 16
	fillBytes    = 32 << 10

	sampleSize = 20_000
	auditBatch = 1000
)

func rowKey(number int) string { return "row:" + strconv.Itoa(number) }

// sessionKey has a prefix that the stock class protects.
func sessionKey(number int) string { return "session:" + strconv.Itoa(number) }

// content is what has been put into a site.
type content struct {
	value   []byte
	session []byte
	rows    int // those below this number have been written
}

// newContent draws values that no compression shrinks.
func newContent(valueSize int) *content {
	c := &content{value: make([]byte, valueSize), session: make([]byte, sessionSize)}
	_, _ = rand.Read(c.value)
	_, _ = rand.Read(c.session)

	return c
}

// fill writes new rows until the primary evicts.
func (c *content) fill(ctx context.Context, primary *redis.Client) error {
	before, err := evictions(ctx, primary)

	for now := before; (err == nil) && (now == before); now, err = evictions(ctx, primary) {
		pipeline := primary.Pipeline()
		for range fillCommands {
			var pairs []any
			for range 1 + fillBytes/len(c.value) {
				pairs = append(pairs, rowKey(c.rows), c.value)
				c.rows++
			}
			pipeline.MSet(ctx, pairs...)
		}

		if _, err := pipeline.Exec(ctx); err != nil {
			return err
		}
	}

	return err
}

func evictions(ctx context.Context, primary *redis.Client) (string, error) {
	text, err := primary.Info(ctx, "stats").Result()

	count := fleet.Fields(text)["evicted_keys"]
	if (err == nil) && (count == "") {
		return "", errors.New("INFO stats lacks evicted_keys")
	}

	return count, err
}

// logIn writes the sessions below a number, and returns their keys.
func (c *content) logIn(ctx context.Context, primary *redis.Client, users int) (keys []string, err error) {
	pipeline := primary.Pipeline()
	for user := range users {
		keys = append(keys, sessionKey(user))
		pipeline.Set(ctx, sessionKey(user), c.session, sessionTTL)
	}

	_, err = pipeline.Exec(ctx)

	return keys, err
}

// sample draws from all rows that were ever written, hot or cold.
func (c *content) sample() (keys []string) {
	for i := range uint64(sampleSize) {
		keys = append(keys, rowKey(int(workload.Mix(^i)%uint64(c.rows))))
	}
	slices.Sort(keys)

	return slices.Compact(keys)
}

// present returns those of the keys that exist.
func present(ctx context.Context, primary *redis.Client, keys []string) (found []string, err error) {
	for batch := range slices.Chunk(keys, auditBatch) {
		pipeline := primary.Pipeline()
		for _, key := range batch {
			pipeline.Exists(ctx, key)
		}

		replies, err := pipeline.Exec(ctx)
		if err != nil {
			return nil, err
		}

		for i, reply := range replies {
			if reply.(*redis.IntCmd).Val() == 1 {
				found = append(found, batch[i])
			}
		}
	}

	return found, nil
}
