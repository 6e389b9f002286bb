//go:build integration

package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// keeper is the part of the move's application that keeps state in the cache. Nothing refills that,
// so every miss is a loss.
type keeper struct {
	t     *testing.T
	links *respclient.Peers
	doors []string
	old   string

	logins   int
	counters [2]struct {
		sent   atomic.Int64
		answer sync.Map // each number that a client has got
	}
	holders atomic.Int64 // of the lock

	// Owned by the goroutine that runs touchUnmovable.
	hasStream         bool
	appended, entries int64

	visits, lostLogins, counts, badCounts, locks, badLocks, changes, refusals, cut atomic.Int64
}

const (
	firstCount = 5000
	largeSize  = 300_000 // above the nodes' max-value
	unlock     = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
)

// newKeeper stores the state in the old cache. The proxy passes commands on streams only to a real server.
func newKeeper(t *testing.T, logins int, old string, hasStream bool, doors []string) *keeper {
	k := &keeper{t: t, doors: doors, old: old, logins: logins, hasStream: hasStream}
	k.links, _ = respclient.NewPeers(respclient.Options{Proto: 2, DialTimeout: time.Minute})
	t.Cleanup(func() { k.links.Close() })
	for i := range logins {
		k.sendTo(old, "SET", fmt.Sprint("login:", i), "user", "EX", "1800")
	}
	for i := range k.counters {
		k.sendTo(old, "SET", fmt.Sprint("counter:", i), fmt.Sprint(firstCount))
	}
	k.sendTo(old, "SET", "large", strings.Repeat("v", largeSize))
	k.touchUnmovable()
	return k
}

func (k *keeper) sendTo(addr string, args ...string) resp.Value {
	ctx, cancel := context.WithTimeout(k.t.Context(), time.Minute)
	defer cancel()
	v, err := k.links.Do(ctx, addr, resp.AppendCommandStrings(nil, args...))
	if err != nil {
		k.t.Errorf("%s: %v", args[0], err)
	}
	return v
}

func (k *keeper) send(args ...string) resp.Value {
	return k.sendTo(k.doors[rand.N(len(k.doors))], args...)
}

// wrong counts a fault, and reports the first of its kind.
func (k *keeper) wrong(count *atomic.Int64, format string, args ...any) {
	if count.Add(1) == 1 {
		k.t.Errorf(format, args...)
	}
}

// visit reads a login, and renews or rewrites it.
func (k *keeper) visit(user int) {
	key := fmt.Sprint("login:", user)
	renewal := []string{"EXPIRE", key, "1800"}
	if rand.N(4) == 0 {
		renewal = []string{"SET", key, "user", "EX", "1800"}
	}
	k.visits.Add(1)
	found, renewed := k.send("GET", key).Text(), k.send(renewal...).Text()
	if found != "user" || renewed != "1" && renewed != "OK" {
		k.wrong(&k.lostLogins, "%s is %q, and %s answers %q", key, found, renewal[0], renewed)
	}
}

// count takes a number, which must be new, and no higher than the requests so far allow.
func (k *keeper) count(i int) {
	c := &k.counters[i]
	c.sent.Add(1)
	v := k.send("INCR", fmt.Sprint("counter:", i))
	k.counts.Add(1)
	if _, twice := c.answer.LoadOrStore(v.Int, true); twice || v.Int <= firstCount || v.Int > firstCount+c.sent.Load() {
		k.wrong(&k.badCounts, "counter %d answers %q after %d requests", i, v.Text(), c.sent.Load())
	}
}

// lock tries to take the lock, and holds it for one more request.
func (k *keeper) lock() {
	token := strconv.FormatUint(rand.Uint64(), 36)
	v := k.send("SET", "lock", token, "NX", "EX", "600")
	if v.IsNull() {
		return
	}
	k.locks.Add(1)
	holders, held := k.holders.Add(1), k.send("GET", "lock").Text()
	k.holders.Add(-1)
	released := k.send("EVAL", unlock, "1", "lock", token).Text()
	if v.Text() != "OK" || holders != 1 || held != token || released != "1" {
		k.wrong(&k.badLocks, "the lock answers %q, has %d holders, holds %q for %q, and its release answers %q", v.Text(), holders, held, token, released)
	}
}

// touchUnmovable changes what cannot leave the old cache. That may be refused, but never cut it.
func (k *keeper) touchUnmovable() {
	change := func(done *int64, args ...string) {
		k.changes.Add(1)
		if k.send(args...).Err() == nil {
			*done++
		} else {
			k.refusals.Add(1)
		}
		k.send("EXPIRE", args[1], "1800")
	}
	change(&k.appended, "APPEND", "large", "v")
	if size := k.sendTo(k.old, "STRLEN", "large").Int; size != largeSize+k.appended {
		k.wrong(&k.cut, "the large value has %d bytes after %d appends", size, k.appended)
	}
	if !k.hasStream {
		return
	}
	change(&k.entries, "XADD", "cart", "*", "items", "1")
	if sum := k.sendTo(k.old, "XLEN", "cart").Text(); sum != fmt.Sprint(k.entries) {
		k.wrong(&k.cut, "the stream has %q entries after %d were added", sum, k.entries)
	}
}

// run starts the clients of logins, counters and the lock.
func (k *keeper) run(ctx context.Context, workers *sync.WaitGroup, think time.Duration) {
	for range 4 {
		workers.Go(func() { // ends with ctx
			for await.Sleep(ctx, think) {
				k.visit(rand.N([]int{2, k.logins}[rand.N(2)])) // half of the visits meet at two users
				k.count(rand.N(len(k.counters)))
				k.lock()
			}
		})
	}
}

// runUnmovable starts the client of the large value and the stream. stop waits for it.
func (k *keeper) runUnmovable(ctx context.Context, think time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var worker sync.WaitGroup
	worker.Go(func() { // ends with ctx
		for await.Sleep(ctx, think) {
			k.touchUnmovable()
		}
	})
	return func() {
		cancel()
		worker.Wait()
	}
}

// judge looks at all state once more, after the clients have stopped.
func (k *keeper) judge() {
	for user := range k.logins {
		k.visit(user)
	}
	for i := range k.counters {
		got, want := k.send("GET", fmt.Sprint("counter:", i)).Text(), fmt.Sprint(firstCount+k.counters[i].sent.Load())
		if got != want {
			k.wrong(&k.badCounts, "counter %d ends at %q, want %s", i, got, want)
		}
	}
	k.t.Logf("%d visits, %d logins lost; %d increments, %d wrong; %d locks, %d broken; %d changes of what cannot move, %d refused, %d cut",
		k.visits.Load(), k.lostLogins.Load(), k.counts.Load(), k.badCounts.Load(), k.locks.Load(), k.badLocks.Load(),
		k.changes.Load(), k.refusals.Load(), k.cut.Load())
	if k.counts.Load() == 0 || k.locks.Load() == 0 || k.refusals.Load() == 0 {
		k.t.Error("a part of the traffic has not run")
	}
}
