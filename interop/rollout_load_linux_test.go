package interop

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// rolloutLoad is what each library does. Requests are sent on time, whether or not earlier ones were answered.
type rolloutLoad struct {
	Port       int // of the service
	Keys       int
	Value      string
	Clients    int
	EveryMS    int     // between two requests of a client
	DeadlineMS int     // a later answer counts as a failure
	Writes     float64 // the share of SET; the rest is GET
}

type rolloutResult struct {
	Library                string
	Sent, Answered, Missed int64
}

// startRolloutLoads returns when all clients are connected. Each function ends one library's load.
func startRolloutLoads(t *testing.T, service string) []func() rolloutResult {
	number, err := strconv.Atoi(port(service))
	mustSucceed(t, err)
	load := rolloutLoad{
		Port: number, Keys: *rolloutKeys, Value: strings.Repeat("w", rolloutValue),
		Clients: 4, EveryMS: 50, DeadlineMS: 2000, Writes: 0.2,
	}

	return []func() rolloutResult{
		load.byScript(t, "node", "testdata/rollout.js", ioredis(t)),
		load.byScript(t, "/usr/bin/python3", "testdata/rollout.py"),
		load.byGoRedis(t, service),
	}
}

// byScript runs a program that prints a result once it is connected, and another when its input ends.
func (l rolloutLoad) byScript(t *testing.T, program string, args ...string) func() rolloutResult {
	spec, err := json.Marshal(l)
	mustSucceed(t, err)
	cmd := exec.CommandContext(t.Context(), program, append(args, string(spec))...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	mustSucceed(t, err)
	out, err := cmd.StdoutPipe()
	mustSucceed(t, err)
	mustSucceed(t, cmd.Start())

	var result rolloutResult
	results := json.NewDecoder(out)
	mustSucceed(t, results.Decode(&result))

	return func() rolloutResult {
		mustSucceed(t, errors.Join(in.Close(), results.Decode(&result), cmd.Wait()))

		return result
	}
}

func (l rolloutLoad) byGoRedis(t *testing.T, service string) func() rolloutResult {
	var sent, answered, missed atomic.Int64
	request := func(c *redis.ClusterClient) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(l.DeadlineMS)*time.Millisecond)
		defer cancel()
		sent.Add(1)

		var err error
		key := strconv.Itoa(rand.N(l.Keys))
		if rand.Float64() < l.Writes {
			err = c.Set(ctx, key, l.Value, 0).Err()
		} else {
			err = c.Get(ctx, key).Err()
		}

		if errors.Is(err, redis.Nil) {
			missed.Add(1)
			err = nil
		}
		if err == nil && ctx.Err() == nil {
			answered.Add(1)
		}
	}

	sending, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for range l.Clients {
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{service}})
		t.Cleanup(func() { c.Close() })
		mustSucceed(t, c.Get(t.Context(), "0").Err())

		wg.Go(func() { // ends with sending
			for tick := time.Tick(time.Duration(l.EveryMS) * time.Millisecond); sending.Err() == nil; <-tick {
				wg.Go(func() { request(c) })
			}
		})
	}

	return func() rolloutResult {
		stop()
		wg.Wait()

		return rolloutResult{"go-redis " + redis.Version(), sent.Load(), answered.Load(), missed.Load()}
	}
}
