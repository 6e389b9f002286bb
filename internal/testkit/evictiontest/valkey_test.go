package evictiontest

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/published"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const serverNames = "ringcache, production, earlier, lru, lfu"

var (
	ringcache = flag.String("ringcache", "", "the absolute path of the binary to compare with Valkey")
	valkey    = flag.String("valkey", "valkey-server", "Valkey's binary")
	earlier   = flag.String("earlier", "", "the absolute path of another binary of ring-cache, which also runs")
	only      = flag.String("only", "", "run only these servers, a list of "+serverNames)
	together  = flag.Int("together", 6, "how many loads run at once, each on all servers")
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

	var clients []*client
	for group := range slices.Chunk(seeds(b, len(subjects)), *together) {
		// Each group is a benchmark of its own, so that its servers end with it.
		b.Run(fmt.Sprint("from seed ", group[0]), func(b *testing.B) {
			clients = append(clients, playTogether(b, group)...)
		})
	}
	if b.Failed() {
		return
	}

	fmt.Println(serverTable(clients))

	var all []outcome
	for _, c := range clients {
		if c.lost[miss] == 0 {
			b.Errorf("seed %d, %s: no miss was counted, although every load deletes rows", c.seed, c.server)
		}
		if c.lostPromised > 0 {
			fmt.Printf("missed limit: logins within the quota of seed %d\n", c.seed)
		}

		o, complete := c.besideValkey(clients)
		if complete && c.server == "production" && o.ratio() > worstRatio {
			fmt.Printf("missed limit: misses of seed %d with a key class\n", c.seed)
		}
		if complete && c.server == "ringcache" {
			all = append(all, o)
		}
	}

	if all != nil {
		publish(b, all)
	}
}

// publish prints and saves the table of the manual, which is of a node without a key class.
func publish(b *testing.B, all []outcome) {
	fmt.Print(table(all))
	if err := published.SaveRun(table(all)); err != nil {
		b.Error(err)
	}
	if meanRatio(all) > meanGoal {
		fmt.Println("missed limit: the geometric mean of", meanGoal)
	}
	for _, o := range all {
		for _, fault := range o.faults() {
			fmt.Printf("missed limit: %s of seed %d\n", fault, o.seed)
		}
	}
}

// playTogether returns a client for each seed and server, when all have finished.
func playTogether(b *testing.B, group []int) (clients []*client) {
	servers := strings.Split(*only, ",")
	if *only == "" {
		servers = []string{"ringcache", "production", "lru", "lfu"}
		if *earlier != "" {
			servers = append(servers, "earlier")
		}
	}

	var plays []func()
	for _, seed := range group {
		l := draw(seed, *scale, siteOf(seed))
		depths := l.depths()
		profile := l.profileFlags(slices.Max(depths))
		fmt.Printf("%v\nproduction has %q\n\n", l, profile)

		for _, server := range servers {
			conn, err := respclient.DialExclusive(b.Context(), startServer(b, server, l, profile), respclient.Options{Proto: 2, DialTimeout: time.Minute})
			if err != nil {
				b.Fatal(err)
			}

			b.Cleanup(func() { conn.Close() })

			c := &client{seed: seed, server: server, depths: depths, conn: conn}
			clients = append(clients, c)
			plays = append(plays, func() {
				if err := c.play(l); err != nil {
					b.Errorf("seed %d, %s: %v", seed, server, err)
				}
			})
		}
	}

	// The loads begin only now, since they can leave a starting server too little CPU to answer in time.
	var players sync.WaitGroup
	for _, play := range plays {
		players.Go(play)
	}
	players.Wait()

	return clients
}

// startServer returns the address of a new server.
func startServer(b *testing.B, server string, l *load, profile []string) string {
	limit := fmt.Sprint(l.memory>>20, "mb")
	serve := []string{"serve", "--single", "--addr", "127.0.0.1:{port}", "--max-memory", limit, "--policy", *policy, "--data-dir", b.TempDir()}

	switch server {
	case "ringcache":
		return redistest.Start(b, *ringcache, append(serve, "--key-classes", "sessions off")...).Addr
	case "production":
		return redistest.Start(b, *ringcache, append(serve, profile...)...).Addr
	case "earlier":
		return redistest.Start(b, *earlier, serve...).Addr
	case "lru", "lfu":
		return redistest.StartRedisLike(b, *valkey, "--maxmemory", limit, "--maxmemory-policy", "allkeys-"+server).Addr
	}

	b.Fatalf("-only has %q; choose from %s", server, serverNames)
	return ""
}

// besideValkey returns a client's losses with Valkey's under the same load, if both policies have run.
func (c *client) besideValkey(all []*client) (o outcome, complete bool) {
	lost := map[string]tally{}
	for _, other := range all {
		if other.seed == c.seed {
			lost[other.server] = other.lost
		}
	}

	o = outcome{seed: c.seed, ours: c.lost, lru: lost["lru"], lfu: lost["lfu"]}
	return o, o.lru[miss] > 0 && o.lfu[miss] > 0
}

func serverTable(all []*client) *published.Table {
	t := &published.Table{Title: "What each server loses; the ratio is of misses, to the better of LRU and LFU", Head: []string{"seed, server"}}

	for _, c := range all {
		row := fmt.Sprintf("%d, %s", c.seed, c.server)
		t.Set(row, "misses", "%d", c.lost[miss])
		if o, complete := c.besideValkey(all); complete {
			t.Set(row, "ratio", "%.3f", o.ratio())
		}
		t.Set(row, "locks", "%d", c.lost[lock])
		t.Set(row, "sessions", "%d", c.lost[login])

		if c.quota > 0 {
			t.Set(row, "sessions within the quota", "%d", c.lostPromised)
			t.Set(row, "deepest login, % of the quota", "%d", 100*slices.Max(c.depths)/c.quota)
		}
	}

	return t
}

// client plays a load on a real server.
type client struct {
	seed   int
	server string
	lost   tally

	depths       []int64 // of the load
	quota        int64   // of the sessions; 0 without a key class
	lostPromised int     // logins within it, also during the warm-up

	conn   *respclient.Exclusive
	out    []byte
	queued int // commands in out
}

func (c *client) askQuota() error {
	_ = c.conn.SetDeadline(time.Now().Add(time.Minute)) // fails only if Write does
	if _, err := c.conn.Write(resp.AppendCommandStrings(nil, "INFO", "memory")); err != nil {
		return err
	}
	reply, err := c.conn.Next()
	if err != nil {
		return err
	}

	class := fleet.Fields(string(reply))["ringcache_key_class0"]
	if _, err := fmt.Sscanf(class, "name=sessions,quota=%d", &c.quota); err != nil {
		return fmt.Errorf("INFO shows the class %q, want sessions with a quota: %w", class, err)
	}

	return nil
}

func (c *client) play(l *load) error {
	if c.server == "production" {
		if err := c.askQuota(); err != nil {
			return err
		}
	}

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

			if depth := c.depths[first+i]; !found && depth > 0 && depth <= c.quota {
				c.lostPromised++
			}

			c.queue(r, l.answered(first+i, found, &c.lost))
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
