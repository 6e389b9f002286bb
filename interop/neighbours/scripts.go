package main

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// The neighbours of this file call scripts that no node has. As libraries do, they send the source only after NOSCRIPT.

// newScript is a deploy: all workers call a changed script at the same moment.
type newScript struct {
	workers int
	oneKey  bool
}

func drawNewScript(d dice, _ place) neighbour {
	return newScript{workers: d.between(10, 200), oneKey: d.oneIn(2)}
}

func (n newScript) String() string {
	if n.oneKey {
		return fmt.Sprintf("%d workers call a new script on one key", n.workers)
	}

	return fmt.Sprintf("%d workers call a new script on their own keys", n.workers)
}

func (n newScript) key(p place, worker int) string {
	if n.oneKey {
		return "limit:" + hashTag
	}

	return p.key("limit", worker)
}

func (newScript) prepare(context.Context, *site) error { return nil }

func (n newScript) work(ctx context.Context, s *site, o *outcome) {
	const deploys = 3

	clients := make([]*redis.Client, n.workers)
	keys := make([]string, n.workers)
	for worker := range clients {
		keys[worker] = n.key(s.place, worker)
		clients[worker] = s.client()
		defer clients[worker].Close()

		o.noteCall(clients[worker].Ping(ctx).Err())
	}

	var confirmed atomic.Int64
	for deploy := range deploys {
		script := redis.NewScript(fmt.Sprint("return redis.call('INCR', KEYS[1]) -- version ", deploy))

		together(n.workers, func(worker int) {
			if o.noteCall(script.Run(ctx, clients[worker], keys[worker:worker+1]).Err()) {
				confirmed.Add(1)
			}
		})
		_ = proc.Pause(ctx, 300*time.Millisecond)
	}

	if s.stall == 0 || n.oneKey { // to read each key from a slow node would take a minute
		checkCounters(ctx, s, o, slices.Compact(keys), confirmed.Load(), int64(deploys*n.workers))
	}
}

// generatedScripts is a library that writes its arguments into the source, so that each call has a new script.
type generatedScripts struct {
	workers int
	calls   int // of each
	pause   time.Duration
}

func drawGeneratedScripts(d dice, _ place) neighbour {
	return generatedScripts{workers: d.between(1, 8), calls: d.between(5, 20), pause: time.Duration(d.between(1, 100)) * time.Millisecond}
}

func (n generatedScripts) String() string {
	return fmt.Sprintf("%d workers call %d generated scripts each, %v apart", n.workers, n.calls, n.pause)
}

func (generatedScripts) prepare(context.Context, *site) error { return nil }

func (n generatedScripts) work(ctx context.Context, s *site, o *outcome) {
	together(n.workers, func(worker int) {
		client := s.client()
		defer client.Close()

		for call := range n.calls {
			source := fmt.Sprintf("return redis.call('EXISTS', KEYS[1]) + %d", worker*n.calls+call)
			reply, err := redis.NewScript(source).Run(ctx, client, []string{s.healthyKey("job", worker)}).Result()
			o.noteAnswer(source, fmt.Sprint(reply), err)

			_ = proc.Pause(ctx, n.pause)
		}
	})
}
