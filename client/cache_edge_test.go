package client_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

type (
	loadOne   = client.LoaderFunc[string, string]
	loadBatch = client.BatchLoaderFunc[string, string]
	tenantKey struct{}
)

func (w *world) matches(err, want error) {
	w.Helper()
	if !errors.Is(err, want) {
		w.Errorf("got %v, want %v", err, want)
	}
}

func TestBatchErrorIsNotCachedAsAbsence(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{Loader: loadBatch(func(context.Context, []string) (map[string]string, error) {
			return nil, errors.Join(errOrigin, client.ErrNotFound)
		})})
		_, err := c.GetMany(w.Context(), "a", "b")
		w.matches(err, errOrigin)
		w.equal("matches ErrNotFound", errors.Is(err, client.ErrNotFound), false)
		w.gets(w.process(options{}), "a", "v")
	})
}

func TestRefillKeepsContextValuesAndSurvivesPanics(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var armed atomic.Bool
		c := w.process(options{
			Loader: loadOne(func(ctx context.Context, _ string) (string, error) { return fmt.Sprint(ctx.Value(tenantKey{})), nil }),
			Key: func(key string) string {
				if key == "bad" && armed.Load() {
					panic("boom")
				}
				return key
			},
		})
		w.Refuse()
		_, err := c.GetMany(context.WithValue(w.Context(), tenantKey{}, "acme"), "bad", "a")
		w.ok(err)
		armed.Store(true)
		w.Heal()
		pass(5 * time.Second)
		w.gets(c, "a", "acme", client.SourceCluster)
		w.equal("fills dropped", c.Stats().FillsDropped, 1)
	})
}

func TestLargeBatchesDoNotShareOneTimeout(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		keys, row := numbered(size(1000, 8000)), noise(1, 2000)
		c := w.process(options{Loader: loadBatch(func(_ context.Context, keys []string) (map[string]string, error) {
			rows := map[string]string{}
			for _, key := range keys {
				rows[key] = row
			}
			return rows, nil
		})})
		for range 2 {
			_, err := c.GetMany(w.Context(), keys...)
			w.ok(err)
			pass(time.Second)
			w.Delay(3 * ms)
		}
		w.equal("hits", c.Stats().Answers[client.SourceCluster], len(keys))
		w.ok(c.Invalidate(w.Context(), numbered(size(1000, 100_000))...))

		w.Freeze()
		began := time.Now()
		w.matches(c.Invalidate(w.Context(), keys...), client.ErrTimeout)
		w.equal("cost of a dead node", time.Since(began), 50*ms)
		w.equal("pending deletes", c.Stats().PendingDeletes, len(keys))
	})
}

func TestCancelledWriteLeavesNoOldValue(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c, other := w.process(options{}), w.process(options{})
		for _, key := range numbered(3) {
			w.ok(c.Set(w.Context(), key, "old"))
		}
		ctx, cancel := context.WithCancel(w.Context())
		cancel()
		w.ok(c.Invalidate(ctx, "0"))
		_, err := c.Refresh(ctx, "1")
		w.matches(err, context.Canceled)
		w.matches(c.Set(ctx, "2", "v"), context.Canceled)
		for _, key := range numbered(3) {
			w.gets(other, key, "v")
		}
	})
}

func TestBatchLoaderDoesNotWaitForItself(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		parents := map[string]string{"child": "top", "x": "y", "y": "x"}
		var c *cache
		c = w.process(options{MaxLoads: 1, Loader: loadBatch(func(ctx context.Context, keys []string) (rows map[string]string, err error) {
			rows = map[string]string{}
			for _, key := range keys {
				if parent, ok := parents[key]; ok && err == nil {
					rows[key], err = c.Get(ctx, parent)
				}
				rows[key] += "/" + key
			}
			return rows, err
		})})
		rows, err := c.GetMany(w.within(time.Second), "child", "top")
		w.ok(err)
		w.equal("rows", rows, "map[child:/top/child top:/top]")
		if _, err = c.GetMany(w.within(time.Second), "x", "y"); !strings.Contains(fmt.Sprint(err), "cycle") {
			w.Errorf("got %v, want a cycle", err)
		}
	})
}

func TestShortDeadlineStillServesStale(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{Policy: client.ServeStale(time.Minute, nil)})
		w.ok(c.Set(w.Context(), "a", "old"))
		w.Freeze()
		for range 10 {
			v, err := c.Get(w.within(10*ms), "a")
			w.ok(err)
			w.equal("value", v, "old")
		}
	})
}

func TestRefreshWithoutLeaseDoesNotPoll(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		o, raw := options{SoftTTL: time.Second}, w.connect(client.Options{})
		winner, loser := w.process(o), w.cacheOn(raw, o)
		w.ok(winner.Set(w.Context(), "a", "old"))
		w.takes(5 * time.Second)
		for _, c := range []*cache{winner, loser} {
			pass(time.Second)
			w.gets(c, "a", "old")
		}
		pass(3 * time.Second)
		w.equal("requests, for the value and the lease", raw.Stats().Calls, 2)
	})
}

func TestRateLimitedRefusalIsOverloaded(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{Policy: client.RateLimited(0, nil)})
		w.Refuse()
		w.fails(c, "a", client.ErrOverloaded)
		w.fails(c, "a", client.ErrUnavailable)
	})
}

func TestHungCacheDoesNotStarveOthers(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{MaxLoads: 2})
		w.takes(time.Hour)
		_, err := w.cacheOn(raw, options{Name: "hung", MaxLoads: 1}).GetMany(w.within(time.Second), numbered(4)...)
		w.matches(err, context.DeadlineExceeded)
		w.takes(0)
		_, err = w.cacheOn(raw, options{}).Get(w.within(time.Second), "a")
		w.ok(err)
	})
}

func TestPanicStackIsLoggedNotReturned(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		_, err := w.process(options{Loader: loadOne(func(context.Context, string) (string, error) { panic("boom") })}).Get(w.Context(), "a")
		w.equal("error", err, `load "c:a": panic: boom`)
		w.equal("stacks in the log", w.log.count("stack="), 1)
	})
}

func refusal[V any](c *client.Client, name string, l client.Loader[string, V]) error {
	_, err := client.NewCache(c, client.CacheOptions[string, V]{Name: name, Loader: l})
	return err
}

func TestNewCacheRefusesWhatCannotWork(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		type tree []tree
		c := w.connect(client.Options{})
		w.matches(refusal[string](c, "user:token", nil), client.ErrConfig)
		w.matches(refusal[string](c, "c", loadOne(nil)), client.ErrConfig)
		w.matches(refusal[[]*strings.Builder](c, "c", nil), client.ErrConfig)
		w.matches(refusal[fmt.Stringer](c, "c", nil), client.ErrConfig)
		w.ok(errors.Join(refusal[*time.Time](c, "c", nil), refusal[any](c, "c", nil), refusal[struct{}](c, "c", nil), refusal[tree](c, "c", nil)))
	})
}

func keyName[K comparable](w *world, key K, text func(K) string) string {
	c, err := client.NewCache(w.connect(client.Options{}), client.CacheOptions[K, int]{Name: "c", Key: text})
	w.ok(err)
	name, err := c.Key(key)
	if errors.Is(err, client.ErrConfig) {
		return "refused"
	}
	return name
}

func TestUnusualKeysWorkOrFailAlone(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.equal("time", keyName(w, time.Unix(0, 0).In(time.FixedZone("", 3600)), nil), "c:1970-01-01T00:00:00Z")
		w.equal("pointer", keyName(w, big.NewInt(7), nil), "c:7")
		w.equal("nil", keyName[*big.Int](w, nil, nil), "refused")
		w.equal("NaN", keyName(w, math.NaN(), func(f float64) string { return fmt.Sprint(f) }), "refused")
		rows, err := w.process(options{}).GetMany(w.Context(), strings.Repeat("k", 5000), "a")
		w.matches(err, client.ErrTooLarge)
		w.equal("rows", rows, "map[a:v]")
	})
}

func TestClearReturnsEarlyOnDeadNodes(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		c := w.process(options{})
		for _, node := range w.Nodes() {
			w.Freeze(node)
			began := time.Now()
			w.matches(c.Clear(w.Context()), client.ErrUnavailable)
			if took := time.Since(began); took > 3*time.Second {
				w.Errorf("Clear took %v", took)
			}
		}
	})
}
