package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// The neighbours of this file keep a node busy.

// slowCommands is a report that is computed in the cache now and then.
type slowCommands struct {
	members int // of each of two sorted sets whose union is stored; 0 runs a script instead
	turns   int // of that script's loop
	calls   int
	pause   time.Duration
}

func drawSlowCommands(d dice, _ place) neighbour {
	n := slowCommands{calls: d.between(1, 4), pause: time.Duration(d.between(100, 1500)) * time.Millisecond}
	if d.oneIn(2) {
		n.members = d.between(5_000, 100_000)
	} else {
		n.turns = d.between(100_000, 10_000_000)
	}

	return n
}

func (n slowCommands) String() string {
	if n.members > 0 {
		return fmt.Sprintf("%d unions of %d members, %v apart", n.calls, 2*n.members, n.pause)
	}

	return fmt.Sprintf("%d scripts of %d turns, %v apart", n.calls, n.turns, n.pause)
}

// reportKey is at the node of hashTag, which is never the slow one.
func reportKey(name string) string { return "report:" + hashTag + name }

func (n slowCommands) prepare(ctx context.Context, s *site) error {
	for _, set := range []string{"a", "b"} {
		var members []redis.Z

		for i := range n.members {
			members = append(members, redis.Z{Score: float64(i), Member: fmt.Sprint(set, i)})
			if len(members) < storeDepth && i < n.members-1 {
				continue
			}

			if err := s.direct.ZAdd(ctx, reportKey(set), members...).Err(); err != nil {
				return err
			}
			members = nil
		}
	}

	return nil
}

func (n slowCommands) work(ctx context.Context, s *site, o *outcome) {
	client := s.client()
	defer client.Close()

	command := []any{"EVAL", "local n = 0 for i = 1, tonumber(ARGV[1]) do n = n + i % 7 end return n", 1, reportKey("c"), n.turns}
	if n.members > 0 {
		command = []any{"ZUNIONSTORE", reportKey("c"), 2, reportKey("a"), reportKey("b")}
	}

	for call := range n.calls {
		reply, err := client.Do(ctx, command...).Result()
		if n.members > 0 && s.losesKeys() { // the sets may be gone
			o.noteCall(err)
		} else {
			o.noteAnswer(fmt.Sprint("report ", call), fmt.Sprint(reply), err)
		}

		_ = proc.Pause(ctx, n.pause)
	}
}

// hotKey is many workers that count and read as fast as they can, in one slot.
type hotKey struct {
	workers int
	calls   int // of each
	keys    int
}

func drawHotKey(d dice, p place) neighbour {
	n := hotKey{workers: d.between(4, 64), keys: oneOf(d, 1, d.between(2, 100))}

	// A worker waits for each reply, so a round trip bounds its calls.
	n.calls = d.between(5_000, 40_000) / n.workers
	if p.roundTrip > 0 {
		n.calls = min(n.calls, 1000)
	}

	return n
}

func (n hotKey) String() string {
	return fmt.Sprintf("%d workers make %d calls each on %d counters in one slot", n.workers, n.calls, n.keys)
}

func (n hotKey) key(number int) string { return fmt.Sprint("count:", hashTag, number%n.keys) }

func (n hotKey) prepare(ctx context.Context, s *site) error {
	for number := range n.keys {
		if err := s.direct.Set(ctx, n.key(number), 0, lifetime).Err(); err != nil {
			return err
		}
	}

	return nil
}

func (n hotKey) work(ctx context.Context, s *site, o *outcome) {
	var confirmed, sent atomic.Int64

	together(n.workers, func(worker int) {
		client := s.client()
		defer client.Close()

		for call := range n.calls {
			key := n.key(worker + call)
			if call%4 > 0 {
				o.noteCall(client.Get(ctx, key).Err())
				continue
			}

			sent.Add(1)
			if o.noteCall(client.Incr(ctx, key).Err()) {
				confirmed.Add(1)
			}
		}
	})

	var keys []string
	for number := range n.keys {
		keys = append(keys, n.key(number))
	}
	checkCounters(ctx, s, o, keys, confirmed.Load(), sent.Load())
}

// checkCounters wants their sum to have each confirmed increment, and none twice.
func checkCounters(ctx context.Context, s *site, o *outcome, keys []string, confirmed, sent int64) {
	var sum int64
	for _, key := range keys {
		count, err := s.direct.Get(ctx, key).Int64()
		if !o.noteCall(err) {
			return
		}
		sum += count
	}

	if sum > sent || (sum < confirmed && !s.losesKeys()) {
		o.noteWrong(fmt.Sprintf("the counters add up to %d, after %d increments of which %d were confirmed", sum, sent, confirmed))
	}
}

// keysAndFlushes is an application that lists and clears a database of its own.
type keysAndFlushes struct {
	keys     int
	listings int
	async    bool
}

// ownDatabase spares the quiet clients the flush.
const ownDatabase = 1

func drawKeysAndFlushes(d dice, _ place) neighbour {
	return keysAndFlushes{keys: d.between(1_000, 100_000), listings: d.between(1, 5), async: d.oneIn(2)}
}

func (n keysAndFlushes) String() string {
	return fmt.Sprintf("%d times KEYS, and a flush of %d keys (async: %v)", n.listings, n.keys, n.async)
}

func (n keysAndFlushes) client(s *site) *redis.Client {
	options := s.clientOptions()
	options.DB = ownDatabase

	return redis.NewClient(options)
}

// prepare goes through the entrance, since a cluster client has only database 0.
func (n keysAndFlushes) prepare(ctx context.Context, s *site) error {
	const size = 40

	client := n.client(s)
	defer client.Close()

	keys := make([]string, n.keys)
	for i := range keys {
		keys[i] = s.key("view", i)
	}

	return store(ctx, client, keys, size)
}

func (n keysAndFlushes) work(ctx context.Context, s *site, o *outcome) {
	client := n.client(s)
	defer client.Close()

	for listing := range n.listings {
		keys, err := client.Keys(ctx, "view:*7").Result()
		if s.losesKeys() {
			o.noteCall(err)
		} else {
			o.noteAnswer(fmt.Sprint("KEYS ", listing), fmt.Sprint(len(keys), " keys"), err)
		}

		_ = proc.Pause(ctx, 200*time.Millisecond)
	}

	flush := client.FlushDB
	if n.async {
		flush = client.FlushDBAsync
	}
	if o.noteCall(flush(ctx).Err()) {
		left, err := client.Keys(ctx, "*").Result()
		o.noteAnswer("KEYS after the flush", fmt.Sprint(len(left), " keys"), err)
	}
}
