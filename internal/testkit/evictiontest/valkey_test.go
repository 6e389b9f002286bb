package evictiontest

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/published"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

var (
	ringcache = flag.String("ringcache", "", "the absolute path of the binary to compare with Valkey")
	valkey    = flag.String("valkey", "valkey-server", "Valkey's binary")
	together  = flag.Int("together", 6, "how many loads run at once, each on three servers")
	scale     = flag.Int("scale", 2, "multiplies memory, keys and requests, so that the servers' fixed costs weigh less")
	length    = flag.Duration("length", 4*time.Minute, "of a load; Valkey's LRU counts seconds, so a turnover of the memory must take many")
)

// pipeline is how many requests are under way at once. Their buffers count against the servers' limits.
const pipeline = 32

// minPause saves processor time: waking client and server costs more than a pipeline does.
const minPause = 50 * time.Millisecond

func BenchmarkBesideValkey(b *testing.B) {
	if *ringcache == "" {
		b.Skip("needs -ringcache; run make bench-eviction")
	}

	var all []outcome
	for group := range slices.Chunk(seeds(b, len(subjects)), *together) {
		// Each group is a benchmark of its own, so that its servers end with it.
		b.Run(fmt.Sprint("from seed ", group[0]), func(b *testing.B) {
			all = append(all, playTogether(b, group)...)
		})
	}
	if b.Failed() {
		return
	}

	fmt.Print(table(all))
	if err := published.SaveRun(table(all)); err != nil {
		b.Error(err)
	}
	if meanRatio(all) > meanGoal {
		fmt.Println("missed limit: the geometric mean of", meanGoal)
	}
	for _, o := range all {
		if o.ours[miss] == 0 {
			b.Errorf("seed %d: no miss was counted, although every load deletes rows", o.seed)
		}
		for _, fault := range o.faults() {
			fmt.Printf("missed limit: %s of seed %d\n", fault, o.seed)
		}
	}
}

func playTogether(b *testing.B, group []int) []outcome {
	outcomes := make([]outcome, len(group))
	var players sync.WaitGroup
	defer players.Wait()

	for i, seed := range group {
		l := draw(seed, *scale)
		fmt.Printf("%v\n\n", l)

		limit := fmt.Sprint(l.memory>>20, "mb")
		ours := redistest.Start(b, *ringcache, "serve", "--single", "--addr", "127.0.0.1:{port}", "--max-memory", limit, "--policy", *policy)
		lru := redistest.StartRedisLike(b, *valkey, "--maxmemory", limit, "--maxmemory-policy", "allkeys-lru")
		lfu := redistest.StartRedisLike(b, *valkey, "--maxmemory", limit, "--maxmemory-policy", "allkeys-lfu")

		o := &outcomes[i]
		o.seed = seed
		for addr, lost := range map[string]*tally{ours.Addr: &o.ours, lru.Addr: &o.lru, lfu.Addr: &o.lfu} {
			conn, err := respclient.DialExclusive(b.Context(), addr, respclient.Options{Proto: 2})
			if err != nil {
				b.Fatal(err)
			}

			players.Go(func() {
				defer conn.Close()

				c := client{conn: conn}
				if err := c.play(l, lost); err != nil {
					b.Errorf("seed %d: %v", seed, err)
				}
			})
		}
	}
	return outcomes
}

// client plays a load on a real server.
type client struct {
	conn   *respclient.Exclusive
	out    []byte
	queued int // commands in out
}

func (c *client) play(l *load, lost *tally) error {
	start := time.Now()
	pace := *length / time.Duration(len(l.requests))
	stored := map[string]bool{}

	for first := 0; first < len(l.requests); first += pipeline {
		// A client that has fallen behind must not catch up in a burst, which would blur Valkey's clock.
		const maxLag = 250 * time.Millisecond
		lag := time.Since(start) - time.Duration(first)*pace
		if lag < -minPause {
			<-time.After(-lag)
		} else if lag > maxLag {
			start = start.Add(lag - maxLag)
		}

		batch := l.requests[first:min(first+pipeline, len(l.requests))]
		earlier := c.queued // what followed the last batch travels with this one
		for _, r := range batch {
			c.queue(r, r.ask)
		}
		replies, err := c.flush()
		if err != nil {
			return err
		}
		replies = replies[earlier:]

		clear(stored)
		for i, r := range batch {
			found := false
			if r.ask != nil {
				// Without the pipeline, an earlier request would have stored the key by now.
				found = replies[0] || stored[r.key]
				replies = replies[1:]
			}

			c.queue(r, l.answered(first+i, found, lost))
			if !found && r.ifMissing != nil {
				stored[r.key] = true
			}
		}
	}
	return nil
}

func (c *client) queue(r request, commands [][]string) {
	var room [16]string
	for _, words := range commands {
		c.out = resp.AppendCommandStrings(c.out, r.spell(room[:0], words, time.Now().UnixMilli())...)
		c.queued++
	}
}

// flush sends what is queued, and returns for each command whether it found its key.
func (c *client) flush() ([]bool, error) {
	_ = c.conn.SetDeadline(time.Now().Add(time.Minute)) // fails only if Write does
	if _, err := c.conn.Write(c.out); err != nil {
		return nil, err
	}

	found := make([]bool, c.queued)
	for i := range found {
		reply, err := c.conn.Next()
		if err != nil {
			return nil, err
		}
		if reply[0] == '-' {
			return nil, fmt.Errorf("%s answers %s", c.conn.Addr, reply)
		}
		found[i] = saysFound(reply)
	}

	c.out = c.out[:0]
	c.queued = 0
	return found, nil
}
