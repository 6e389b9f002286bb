package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

func TestQueryOriginFillsLaterWithoutResurrecting(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.Refuse()
		for _, key := range numbered(1030) {
			w.gets(c, key, "v", client.SourceLoader)
		}
		pass(ms)
		w.equal("dropped", c.Stats().FillsDropped, 6)
		w.rows.Store("1000", "new")
		w.Heal()
		pass(15 * time.Second)
		w.gets(c, "1000", "new", client.SourceCluster)
	})
}

func TestServeStale(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.ok(w.process(options{}).Set(w.Context(), "read", "v"))
		w.ok(c.Set(w.Context(), "set", "v"))
		w.gets(c, "read", "v")
		w.gets(c, "loaded", "v")
		pass(5 * ms)
		w.Refuse()
		c.SetPolicy(client.ServeStale(5*time.Second, nil))
		for _, key := range []string{"read", "set", "loaded"} {
			w.gets(c, key, "v", client.SourceStale)
		}
		c.Invalidate(w.Context(), "read")
		w.fails(c, "read", client.ErrUnavailable)
		w.fails(c, "unknown", client.ErrUnavailable)
		pass(5 * time.Second)
		w.fails(c, "set", client.ErrUnavailable)
		w.loaded(1)
	})
}

type policyFunc func(client.Failure) client.Decision

func (p policyFunc) OnFailure(_ context.Context, f client.Failure) client.Decision { return p(f) }

func TestPoliciesByPrefixAndFile(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		file := filepath.Join(w.TempDir(), "policies")
		save := func(text string) {
			w.ok(os.WriteFile(file, []byte(text), 0o600))
			pass(1001 * ms)
		}
		save("")
		raw := w.connect(client.Options{PolicyFile: file})
		c := w.cacheOn(raw, options{Policy: policyFunc(func(f client.Failure) client.Decision {
			w.equal("failure", []any{f.Cache, f.Key, f.Node}, []any{"c", "c:k", w.Nodes()[0]})
			return client.FailFast
		})})
		w.Refuse()
		raw.SetPolicy("c:vip", client.QueryOrigin)
		raw.SetPolicy("c:vip-not", client.FailFast)
		w.fails(c, "k", client.ErrUnavailable)
		w.gets(c, "vip1", "v")
		w.fails(c, "vip-not", client.ErrUnavailable)
		raw.SetPolicy("c:vip-not", nil)
		w.gets(c, "vip-not", "v")

		save("\ufeff# outage\r\nc:*\tServeStale(1h), rate-limited 0/s # none\r\n")
		w.gets(c, "vip1", "v", client.SourceStale)
		save("\n* fail-slow")
		pass(3 * time.Second)
		w.fails(c, "vip2", client.ErrUnavailable)
		w.equal("logged", []int{w.log.count("policy changed"), w.log.count("line 2: unknown policy")}, "[4 1]")
		_, err := client.Open(w.Context(), client.Options{Seeds: []string{"127.0.0.1:1"}, PolicyFile: file})
		w.equal("invalid at Open", errors.Is(err, client.ErrConfig), true)
	})
}

func TestFailedWritesAreRepeatedAsDeletes(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c, keys := w.process(options{}), numbered(600)
		for _, key := range keys {
			w.ok(c.Set(w.Context(), key, "old"))
		}
		tooLarge := noise(1, 300<<10)
		w.matches(c.Set(w.Context(), "0", tooLarge), client.ErrTooLarge)
		w.gets(c, "0", "v") // before the repetition
		w.matches(c.Set(w.Context(), "1", tooLarge), client.ErrTooLarge)
		w.ok(c.Set(w.Context(), "1", "v")) // settles it
		pass(5 * ms)                       // for the fill
		w.Refuse()
		w.equal("Set", errors.Is(c.Set(w.Context(), "2", "v"), client.ErrUnavailable), true)
		w.equal("Invalidate", errors.Is(c.Invalidate(w.Context(), keys[3:]...), client.ErrUnavailable), true)
		pass(3 * time.Second)
		w.equal("pending", c.Stats().PendingDeletes, 598)
		w.Heal()
		pass(2 * time.Second)
		w.equal("pending", c.Stats().PendingDeletes, 0)
		other := w.process(options{})
		together(600, func(i int) { w.gets(other, keys[i], "v") })
		w.loaded(599)
	})
}

func TestPendingDeletesAreBounded(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.Refuse()
		for i := range 4100 {
			c.Invalidate(w.Context(), fmt.Sprintf("%3998d", i))
		}
		w.equal("kept, dropped, logged", []any{c.Stats().PendingDeletes, c.Stats().DeletesDropped, w.log.count("gave up")}, "[4096 4 1]")
	})
}

// trip opens the breaker of a key's owner, which must be failing.
func (w *world) trip(c *cache, key string) {
	w.Helper()
	for range 3 {
		c.Peek(w.Context(), key)
	}
	w.equal("breaker open", slices.Contains(c.Stats().OpenBreakers, w.Owner("c:"+key)), true)
}

func TestHalfOpenBreakerAdmitsOneCall(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{Policy: client.FailFast})
		w.Freeze()
		w.trip(c, "k")
		began, before := time.Now(), raw.Stats().Calls
		w.fails(c, "k", client.ErrUnavailable)
		w.equal("time to fail", time.Since(began), "0s")
		pass(100 * ms)
		together(100, func(int) { w.fails(c, "k", client.ErrUnavailable) })
		w.equal("probes", raw.Stats().Calls-before, 1)
		w.Heal()
		pass(100 * ms)
		w.gets(c, "k", "v")
		w.equal("logged", []int{w.log.count("breaker opened"), w.log.count("breaker closed")}, "[1 1]")
	})
}

func TestBreakerCountsOnlyWhatTheNodeDid(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxValue: 1 << 20})
		for range 5 {
			w.equal("error reply", errors.Is(c.Set(w.Context(), "big", noise(1, 300<<10)), client.ErrTooLarge), os.Getenv(foreignEnv) == "")
		}
		impatient := func() {
			for range 10 {
				c.Peek(w.within(5*ms), "k")
				pass(60 * ms)
			}
		}
		w.Delay(10 * ms)
		impatient()
		w.Freeze()
		together(100, func(int) { c.Peek(w.Context(), "k") }) // one pause
		w.equal("opened", w.log.count("breaker opened"), 0)
		impatient()
		w.equal("opened by a node that stays hung", w.log.count("breaker opened"), 1)
	})
}

func TestOpenBreakersCauseNoMovedStorm(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{})
		w.Refuse()
		for _, key := range numbered(30) {
			w.trip(c, key)
		}
		w.Heal(w.Nodes()[0])
		for _, key := range numbered(200) {
			w.gets(c, key, "v")
			pass(10 * ms)
		}
		w.equal("redirects", raw.Stats().Moved, 0)
		w.equal("open", c.Stats().OpenBreakers, w.Nodes()[1:])
	})
}

func TestNotStuckOnADeadNode(t *testing.T) {
	needsOwnNodes(t)
	inWorld(t, 2, func(w *world) {
		c, owner := w.process(options{Policy: client.FailFast}), w.Owner("c:k")
		w.Refuse(owner)
		w.trip(c, "k")
		w.Kill(owner)
		pass(200 * ms)
		w.gets(c, "k", "v")
		pass(time.Second)
		w.equal("open", c.Stats().OpenBreakers, "[]")
	})
}

func TestReplicasAnswerBehindAnOpenBreaker(t *testing.T) {
	needsOwnNodes(t)
	inWorldOf(t, clienttest.Options{Nodes: 2, Replicas: 1}, func(w *world) {
		w.gets(w.process(options{}), "k", "v")
		pass(10 * time.Second)
		c := w.process(options{MaxStale: time.Minute, Policy: client.FailFast})
		w.Freeze(w.Owner("c:k"))
		w.trip(c, "k")
		pass(200 * ms)
		for range 50 {
			w.gets(c, "k", "v", client.SourceCopy)
			pass(10 * ms)
		}
	})
}

// An open breaker admits one call at a time, and only a read finds out that replicas must answer.
func TestFailingDeletesKeptReadsFromTheReplicas(t *testing.T) {
	needsOwnNodes(t)
	inWorldOf(t, clienttest.Options{Nodes: 2, Replicas: 1}, func(w *world) {
		w.gets(w.process(options{}), "{t}k", "v")
		pass(10 * time.Second)
		c := w.process(options{MaxStale: time.Minute, Policy: client.FailFast})
		w.gets(c, "{t}k", "v")

		w.Freeze(w.Owner("c:{t}k"))
		for round := range 30 {
			if c.Invalidate(w.Context(), "{t}other") == nil {
				w.Fatal("a frozen node has confirmed a delete")
			}
			if round >= 10 {
				w.gets(c, "{t}k", "v", client.SourceCopy)
			}
			pass(23 * ms)
		}
		w.Heal()
	})
}

func TestContextIsHeededWhileDialling(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.Reset()
		pass(ms)
		w.Freeze()
		for _, deadline := range []time.Duration{7 * ms, time.Hour} { // nor do dials and retries add up
			began := time.Now()
			c.Peek(w.within(deadline), "k")
			w.equal("time", time.Since(began), min(deadline, client.DefaultTimeout))
		}
	})
}

func TestDeadSeedDoesNotBlockTheFirstCall(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.Drop(w.Nodes()[0])
		began := time.Now()
		w.gets(w.process(options{}), "k", "v")
		w.equal("quick", time.Since(began) < 160*ms, true)
	})
}

func TestQuietClientCanRetry(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.ok(w.process(options{}).Set(w.Context(), "k", "v"))
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{})
		w.Delay(20 * ms)
		wait := start(1, func(int) { w.gets(c, "k", "v", client.SourceCluster) }) // its very first call
		pass(5 * ms)
		w.Delay(0)
		w.Reset()
		wait()
		w.equal("retries", raw.Stats().Retries, 1)
	})
}
