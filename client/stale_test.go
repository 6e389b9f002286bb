package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

func TestEveryReadReachesTheDatabaseWhileTheOwnerIsFrozen(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxStale: time.Second})
		w.gets(c, "k", "v")
		pass(10 * ms)
		w.Freeze()
		w.rows.Store("k", "new")
		for changed := time.Now(); time.Since(changed) < 3*time.Second; pass(5 * ms) {
			if v, err := c.Get(w.Context(), "k"); err != nil || v != "new" && time.Since(changed) > time.Second {
				w.Fatalf("%q, %v after %v", v, err, time.Since(changed))
			}
		}
		w.equal("one load for each half of MaxStale", w.loads.Load() <= 7, true)
	})
}

func TestMaxStaleServesNothingOldInPeace(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c, writer := w.process(options{MaxStale: time.Minute}), w.process(options{})
		for i, latency := range []time.Duration{0, ms, 700 * ms} {
			w.rows.Store("k", fmt.Sprint(i))
			w.ok(writer.Invalidate(w.Context(), "k"))
			w.takes(latency)
			w.gets(c, "k", fmt.Sprint(i), client.SourceLoader)
			pass(10 * ms)
		}
		w.takes(0)
		_, err := c.GetMany(w.within(time.Second), numbered(300)...) // nor does it ration
		w.ok(err)
	})
}

func TestMaxStaleYieldsToPolicyFreshAndOwnWrites(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxStale: time.Minute})
		for _, key := range numbered(3) {
			w.ok(c.Set(w.Context(), key, "old"))
		}
		w.Refuse()
		w.gets(c, "0", "old", client.SourceStale)
		w.equal("Fresh", fmt.Sprint(c.Get(client.Fresh(w.Context()), "0")), "v<nil>")
		w.matches(c.Invalidate(w.Context(), "1"), client.ErrDeletePending)
		w.gets(c, "1", "v", client.SourceLoader)
		c.SetPolicy(client.FailFast)
		w.fails(c, "2", client.ErrUnavailable)
		w.Heal()
	})
}

func TestMaxStaleRationsLoadsAndCallersWait(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxStale: time.Minute})
		w.Refuse()
		together(100, func(i int) { w.gets(c, fmt.Sprint(i), "v") })
		w.equal("loads in the busiest second", w.busiestSecond(), 25)

		// Callers who are running out of time get a second ration, and then an error that says why.
		pass(time.Second)
		var failed atomic.Int64
		together(100, func(i int) {
			if _, err := c.Get(w.within(900*ms), fmt.Sprint("hurried", i)); err != nil {
				w.matches(err, client.ErrOverloaded)
				w.matches(err, context.DeadlineExceeded)
				failed.Add(1)
			}
		})
		w.equal("failed", failed.Load(), 50)
	})
}

func TestRefillAfterAnEmptyReturnIsPaced(t *testing.T) {
	needsOwnNodes(t)
	underLoad(t, 1, func(w *world) {
		c, keys := w.process(options{MaxStale: time.Minute}), numbered(300)
		random := rand.New(rand.NewPCG(1, 2))
		read := func(d time.Duration) {
			for began := time.Now(); time.Since(began) < d; pass(5 * ms) {
				w.gets(c, keys[random.IntN(len(keys))], "v")
			}
		}
		_, err := c.GetMany(w.Context(), keys...)
		w.ok(err)
		read(12 * time.Second)
		w.starts = nil
		w.Kill()
		read(2 * time.Second)
		w.Add()
		read(10 * time.Second)
		w.equal("at most half a ration", w.busiestSecond() <= 16, true)
		read(15 * time.Second)
		before := c.Stats().Answers[client.SourceStale]
		read(time.Second)
		w.equal("old answers once it is filled", c.Stats().Answers[client.SourceStale]-before, 0)
	})
}

func TestCachedRowsAreAnsweredAtOnceWhileTheDatabaseIsGone(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"hung": func(w *world) { w.takes(time.Hour) },
		"stopped": func(w *world) {
			for _, key := range numbered(50) {
				w.rows.Store(key, errOrigin)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				c, keys := w.process(options{TTL: time.Second, MaxStale: time.Minute}), numbered(50)
				w.takes(ms)
				for _, key := range keys {
					w.gets(c, key, "v")
				}
				pass(2 * time.Second)
				w.starts = nil
				fault(w)
				together(600, func(i int) {
					pass(time.Duration(i) * 25 * ms)
					began := time.Now()
					w.gets(c, keys[i%50], "v", client.SourceStale)
					if took := time.Since(began); took > 110*ms || i > 20 && took > 5*ms {
						w.Errorf("read %d took %v", i, took)
					}
				})
				w.equal("attempts are few", w.busiestSecond() <= 10 && w.loads.Load() < 50+35, true)
				w.takes(0)
				w.rows.Clear()
				for i := range 300 {
					w.gets(c, keys[i%50], "v")
					pass(10 * ms)
				}
				w.rows.Store("0", "new")
				pass(time.Second)
				w.gets(c, "0", "new", client.SourceLoader)
			})
		})
	}
}

func TestServiceCannotStartWhileTheCacheIsDown(t *testing.T) {
	needsOwnNodes(t)
	inWorld(t, 1, func(w *world) {
		w.Kill()
		for _, standby := range [][]string{nil, {"127.0.0.1:1"}} { // the network is in memory
			raw := w.connect(client.Options{StartWhileDown: true, Standby: standby})
			c := w.cacheOn(raw, options{MaxStale: time.Minute})
			w.gets(c, "k", "v", client.SourceLoader)
			w.gets(c, "k", "v", client.SourceStale)
			w.matches(c.Invalidate(w.Context(), "other"), client.ErrDeletePending)
			w.Add()
			w.ok(raw.Flush(w.within(5 * time.Second)))
			w.gets(c, "k", "v", client.SourceLoader)
			pass(4 * time.Second)
			w.gets(c, "k", "v", client.SourceCluster)
			w.Kill()
		}
	})
}

func TestOldValueComesBackAfterAnOutage(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.ok(c.Set(w.Context(), "changed", "old"))
		w.ok(c.Set(w.Context(), "same", "v"))
		w.Refuse()
		w.gets(c, "changed", "v") // its writer's delete never arrives
		w.gets(c, "same", "v")
		w.Heal()
		for range 300 {
			w.gets(c, "changed", "v")
			pass(10 * ms)
		}
		w.gets(w.process(options{}), "changed", "v", client.SourceCluster)
		w.loads.Store(0)
		w.gets(c, "same", "v", client.SourceCluster)
	})
}

func TestReturningNodeServesNothingOlderThanMaxStale(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{MaxStale: 2 * time.Second})
		w.ok(c.Set(w.Context(), "unread", "old"))
		w.Refuse()
		for range 30 {
			w.gets(c, "k", "v")
			pass(100 * ms)
		}
		w.Heal()
		for len(c.Stats().OpenBreakers) > 0 {
			w.gets(c, "k", "v")
			pass(10 * ms)
		}
		w.gets(c, "unread", "v", client.SourceLoader) // its writer has yet to reconnect
	})
}

func TestMaxStaleAnsweredOnlyAtTheDeadlineOfASlowDatabase(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{TTL: 10 * time.Second, MaxStale: time.Minute, StaleAfter: 200 * ms})
		w.takes(time.Second)
		for _, key := range numbered(3) {
			w.gets(c, key, "v")
			w.rows.Store(key, "new")
		}
		pass(11 * time.Second)

		for key, deadline := range map[string]time.Duration{"0": 300 * ms, "1": time.Minute} {
			began := time.Now()
			w.equal("the answer", fmt.Sprint(c.Get(w.within(deadline), key)), "v<nil>")
			w.equal("the wait", time.Since(began).Round(50*ms), min(deadline/2, 200*ms))
		}

		w.ok(w.process(options{}).Invalidate(w.Context(), "2"))
		w.gets(c, "2", "new", client.SourceLoader)
		w.gets(c, "0", "new")
		w.equal("one load for each life", w.loads.Load() == 6, true)
	})
}
