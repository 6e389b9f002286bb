package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

// coldReads reads the keys 0 to n-1 at a fixed rate, each within a second, and counts the failures.
func (w *world) coldReads(c *cache, n, perSecond int) int {
	var failed atomic.Int64
	together(n, func(i int) {
		pass(time.Duration(i+1) * time.Second / time.Duration(perSecond))
		if _, err := c.Get(w.within(time.Second), fmt.Sprint(i)); err != nil {
			failed.Add(1)
		}
	})
	return int(failed.Load())
}

// byNumber makes a loader for the keys of coldReads.
func byNumber(query func(n int) error) loadOne {
	return func(_ context.Context, key string) (string, error) {
		n, _ := strconv.Atoi(key)
		return "v", query(n)
	}
}

func TestBadRowsFailReadsOfGoodOnes(t *testing.T) {
	for _, percent := range []int{2, 50, 80} {
		for _, errorTime := range []time.Duration{ms, 100 * ms} {
			underLoad(t, 1, func(w *world) {
				rank := rand.New(rand.NewPCG(1, uint64(percent))).Perm(1000)
				c := w.process(options{Loader: byNumber(func(n int) error {
					if rank[n] < 10*percent {
						pass(errorTime)
						return errOrigin
					}
					pass(100 * ms)
					return nil
				})})
				w.equal("failed reads", w.coldReads(c, 1000, 300), 10*percent)
			})
		}
	}
}

func TestSlowerQueriesFailReads(t *testing.T) {
	for perSecond, slow := range map[int]time.Duration{400: 100 * ms, 100: 500 * ms, 30: 900 * ms} {
		underLoad(t, 1, func(w *world) {
			w.takes(5 * ms)
			time.AfterFunc(time.Second, func() { w.takes(slow) })
			w.equal(fmt.Sprint("failed reads at ", slow), w.coldReads(w.process(options{}), 1200, perSecond), 0)
		})
	}
}

func TestRetryAfterTransientErrorsIsRefused(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.rows.Store("k", errOrigin)
		for range 7 {
			w.fails(c, "k", errOrigin)
		}

		w.rows.Clear()
		_, err := c.Get(w.within(20*ms), "k")
		w.ok(err)
	})
}

func TestKeyErrorAndNoBackoffNeverRest(t *testing.T) {
	for noBackoff, failure := range map[bool]error{true: errOrigin, false: fmt.Errorf("scan: %w", client.KeyError(errOrigin))} {
		inWorld(t, 1, func(w *world) {
			c := w.process(options{NoBackoff: noBackoff})
			for i := range 200 {
				w.rows.Store(fmt.Sprint(i%20), failure)
				w.fails(c, fmt.Sprint(i%20), errOrigin)
			}

			w.gets(c, "good", "v")
			w.loaded(201)
			w.ok(client.KeyError(nil))
		})
	}
}

func TestDeadOrHungDatabaseGetsFewOfManyMisses(t *testing.T) {
	for _, hung := range []bool{false, true} {
		underLoad(t, 1, func(w *world) {
			c := w.process(options{})
			w.gets(c, "first", "v")
			for _, key := range numbered(2000) {
				w.rows.Store(key, errOrigin)
			}
			if hung {
				w.takes(time.Hour)
			}

			w.coldReads(c, 2000, 100)
			w.equal(fmt.Sprint(w.loads.Load(), " loads are few"), w.loads.Load() <= 55, true)

			w.takes(0)
			pass(2 * time.Second)
			w.gets(c, "last", "v")
		})
	}
}

func TestProbeIsRefusedItsOwnNestedLoad(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var c *cache
		c = w.process(options{Loader: loadOne(func(ctx context.Context, key string) (string, error) {
			if strings.HasPrefix(key, "part") {
				return w.Load(ctx, "table")
			}
			return c.Get(ctx, "part"+key)
		})})
		w.rows.Store("table", errOrigin)
		w.coldReads(c, 100, 20)

		w.rows.Clear()
		pass(2 * time.Second)
		w.gets(c, "page", "v")
	})
}

// Twice as many misses arrive as can be loaded, so about half of them should succeed.
func TestQueuedLoadsAllBeginTooLate(t *testing.T) {
	for _, rate := range []int{0, 50} {
		underLoad(t, 1, func(w *world) {
			var running atomic.Int64
			c := w.process(options{LoadRate: rate, Loader: byNumber(func(int) error {
				defer running.Add(-1)
				if running.Add(1) > 10 && rate == 0 {
					return errOrigin
				}
				pass(200 * ms)
				return nil
			})})

			failed := w.coldReads(c, 1500, 100)
			w.equal(fmt.Sprintf("%d failed with LoadRate %d", failed, rate), failed <= 780, true)
		})
	}
}

func TestNoRateWaitRefusesAtOnce(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{LoadRate: 10, NoRateWait: true})
		began := time.Now()
		together(100, func(i int) { c.Get(w.within(5*time.Second), fmt.Sprint(i)) })

		w.loaded(10)
		w.equal("at once", time.Since(began) < 20*ms, true)
	})
}
