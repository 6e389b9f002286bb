package client_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/testkit/racetest"
)

func TestWaitersSurviveTheLeadersContext(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.takes(time.Second)
		defer start(5, func(int) {
			pass(10 * ms)
			w.gets(c, "k", "v", client.SourceLoader)
			w.loaded(1)
		})()
		_, err := c.Get(w.within(20*ms), "k")
		w.equal("the leader left", errors.Is(err, context.DeadlineExceeded), true)
	})
}

func TestCancelledWaiterStartsNoSecondLoad(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.takes(time.Second)
		for range 5 {
			c.Get(w.within(20*ms), "k")
		}
		w.gets(c, "k", "v")
		w.loaded(1)
		w.equal("shared", c.Stats().LoadsShared, 5)
	})
}

func TestPanickingLoaderLocksNothing(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		for text, crash := range map[string]func(){"boom": func() { panic("boom") }, "without returning": runtime.Goexit} {
			var once sync.Once
			c := w.cacheOn(w.connect(client.Options{MaxLoads: 1}), options{Loader: client.LoaderFunc[string, string](func(context.Context, string) (string, error) {
				pass(10 * ms)
				once.Do(crash)
				return "v", nil
			})})
			together(3, func(int) {
				_, err := c.Get(w.Context(), text)
				w.equal(fmt.Sprint(err), strings.Contains(fmt.Sprint(err), text), true)
			})
			_, err := c.Get(w.within(20*ms), text)
			w.ok(err)
		}
	})
}

func TestHungLoaderTimesOutButKeepsItsPlace(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		hung := make(chan struct{})
		c := w.cacheOn(w.connect(client.Options{MaxLoads: 1}), options{Loader: client.LoaderFunc[string, string](func(context.Context, string) (string, error) {
			<-hung
			return "v", nil
		})})
		w.fails(c, "a", context.DeadlineExceeded)
		w.fails(c, "b", client.ErrOverloaded)
		close(hung)
		w.gets(c, "a", "v")
	})
}

func TestEndOfAnOldFlightLeavesTheNewOne(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{NoLease: true})
		w.takes(100 * ms)
		c.Get(w.within(50*ms), "k")
		w.ok(c.Invalidate(w.Context(), "k"))
		c.Get(w.within(70*ms), "k") // the first load ends meanwhile
		w.gets(c, "k", "v")
		w.loaded(2)
	})
}

// Callers from before the change all get the old value, later ones the new, and the late
// fill is refused.
func TestKeyChangedDuringTheLoad(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		ctx, raw := w.Context(), w.connect(client.Options{})
		for _, noLease := range []bool{false, true} {
			c, other := w.process(options{NoLease: noLease}), w.cacheOn(raw, options{})
			for name, change := range map[string]func(string) error{
				"invalidate here":      func(k string) error { return c.Invalidate(ctx, k) },
				"invalidate elsewhere": func(k string) error { return other.Invalidate(ctx, k) },
				"set":                  func(k string) error { return other.Set(ctx, k, "new") },
				"refresh": func(k string) error {
					_, err := other.Refresh(ctx, k)
					return err
				},
				"clear": func(string) error { return other.Clear(ctx) },
				"plain DEL": func(k string) error {
					_, err := raw.Remove(ctx, "c:"+k)
					return err
				},
			} {
				key := fmt.Sprint(name, noLease)
				w.takes(time.Second)
				wait := start(3, func(int) { w.gets(c, key, "v") })
				pass(10 * ms)
				w.takes(0)
				w.rows.Store(key, "new")
				w.ok(change(key))
				w.gets(c, key, "new")
				wait()
				pass(10 * ms)
				w.gets(other, key, "new", client.SourceCluster)
			}
			w.equal("rejected", c.Stats().FillsRejected, 6)
		}
	})
}

func TestLeasesMoveWithTheirSlots(t *testing.T) {
	needsOwnNodes(t)
	inWorld(t, 1, func(w *world) {
		a, b, keys := w.process(options{}), w.process(options{}), numbered(40)
		w.takes(8 * time.Second)
		wait := start(40, func(i int) { w.gets(a, keys[i], "v") })
		pass(10 * ms)
		joined := w.Add()
		pass(3 * time.Second)
		w.equal("keys moved", slices.ContainsFunc(keys, func(k string) bool { return w.Owner("c:"+k) == joined }), true)
		w.ok(b.Invalidate(w.Context(), keys[20:]...))
		together(20, func(i int) { w.gets(b, keys[i], "v", client.SourceCluster) })
		wait()
		pass(10 * ms)
		w.loaded(40)
		w.equal("rejected", a.Stats().FillsRejected, 20)
	})
}

func TestDeadLeaseHolderCostsThreeSeconds(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		dying := w.connect(client.Options{})
		w.takes(time.Hour)
		w.cacheOn(dying, options{}).Get(w.within(10*ms), "k")
		w.Refuse()
		dying.Close()
		w.Heal()
		w.takes(0)
		c := w.process(options{})
		_, err := c.Get(w.within(3100*ms), "k")
		w.ok(err)
		w.equal("lease waits", c.Stats().LeaseWaits, 1)
	})
}

func TestLeaseThatWasGrantedTooLateBlocksNobody(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c, other := w.process(options{}), w.process(options{})
		w.Delay(10 * ms)
		wait := start(1, func(int) { w.gets(c, "k", "v") })
		pass(5 * ms) // the miss is on its way
		w.Delay(60 * ms)
		wait()
		w.Heal()
		w.equal("degraded", c.Stats().Degraded, 1)
		_, err := other.Get(w.within(50*ms), "k")
		w.ok(err)
	})
}

func TestAbsenceHasItsOwnLife(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{TTL: time.Hour})
		w.rows.Store("k", fmt.Errorf("no row: %w", client.ErrNotFound))
		for i, wait := range []time.Duration{0, 26 * time.Second, 5 * time.Second} {
			pass(wait)
			w.fails(c, "k", client.ErrNotFound)
			w.loaded(1 + i/2)
		}
		w.ok(c.Set(w.Context(), "k", "there"))
		w.gets(c, "k", "there")
		never := w.process(options{Name: "never", NegativeTTL: -1})
		w.fails(never, "k", client.ErrNotFound)
		w.fails(never, "k", client.ErrNotFound)
		w.loaded(4)
	})
}

func TestValueThatLooksLikeAMarker(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{})
		w.rows.Store("absent", client.ErrNotFound)
		w.fails(c, "absent", client.ErrNotFound)
		w.takes(time.Second)
		c.Get(w.within(10*ms), "leased")
		markers, err := raw.MGet(w.Context(), "c:absent", "c:leased")
		w.ok(err)
		for _, v := range append(markers, nil) {
			w.ok(c.Set(w.Context(), "k", string(v)))
			w.gets(c, "k", string(v), client.SourceCluster)
		}
	})
}

func TestBufferedFillNeverBeatsADelete(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		for i, key := range numbered(50) {
			if i%2 == 0 {
				w.ok(c.Set(w.Context(), key, "v"))
			}
			w.gets(c, key, "v")
			w.ok(c.Invalidate(w.Context(), key))
			pass(5 * ms)
			_, err := c.Peek(w.Context(), key)
			w.equal("Peek", err, client.ErrNotFound)
		}
	})
}

func TestConcurrentSetsAreAllExecuted(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{})
		w.Delay(10 * ms)
		together(5, func(i int) {
			pass(time.Duration(i) * ms)
			w.equal("Set", c.Set(w.Context(), "k", fmt.Sprint(i)), nil)
		})
		w.equal("requests", raw.Stats().Calls, 5)
		w.gets(c, "k", "4")
	})
}

func TestClearResetsOneCacheOnAllNodes(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		c, neighbour := w.process(options{}), w.process(options{Name: "c2"})
		w.gets(neighbour, "k", "v")
		for range 2 {
			_, err := c.GetMany(w.Context(), numbered(1200)...)
			w.ok(err)
			pass(5 * time.Second)
			w.ok(c.Clear(w.Context()))
		}
		w.gets(neighbour, "k", "v", client.SourceCluster)
		w.loaded(2401)
		w.Refuse(w.Nodes()[0])
		w.equal("with a node away", errors.Is(c.Clear(w.Context()), client.ErrUnavailable), true)
	})
}

func TestGetManyLoadsWhatIsMissingInOneCall(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		var calls [][]string
		c := w.process(options{Loader: client.BatchLoaderFunc[string, string](func(_ context.Context, keys []string) (map[string]string, error) {
			calls = append(calls, keys)
			if keys[0] == "bad" {
				return nil, errOrigin
			}
			return map[string]string{"b": "B", "c": "C", "unasked": "?"}, nil
		})})
		w.ok(c.Set(w.Context(), "a", "A"))
		for range 2 {
			got, err := c.GetMany(w.Context(), "a", "b", "c", "b", "none")
			w.equal("GetMany", fmt.Sprint(got, err), "map[a:A b:B c:C] <nil>")
		}
		w.equal("calls", calls, "[[b c none]]")
		got, err := c.GetMany(w.Context(), "a", "bad")
		if be, ok := errors.AsType[*client.BatchError](err); !ok || !errors.Is(be.Failed["c:bad"], errOrigin) || got["a"] != "A" {
			w.Error(got, err)
		}
	})
}

func TestJitterSpreadsLivesBelowTheTTL(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{TTL: 100 * time.Second})
		var lives []int64
		for range 200 {
			w.ok(c.Set(w.Context(), "k", "v"))
			v, _ := raw.Do(w.Context(), "TTL", "c:k")
			n, _ := v.Int()
			lives = append(lives, n)
		}
		if lo, hi := slices.Min(lives), slices.Max(lives); lo < 90 || lo > 92 || hi < 98 || hi > 100 {
			w.Errorf("lives from %d to %d s", lo, hi)
		}
	})
}

func TestSoftTTLRefreshesOnceInTheBackground(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		all := []*cache{w.process(options{SoftTTL: 5 * time.Second}), w.process(options{SoftTTL: 5 * time.Second})}
		w.ok(all[0].Set(w.Context(), "k", "old"))
		pass(5 * time.Second)
		w.takes(2 * time.Second)
		together(20, func(i int) { w.gets(all[i%2], "k", "old", client.SourceCluster) })
		pass(3 * time.Second)
		item, _ := all[1].Fetch(w.Context(), "k")
		w.equal("refreshed", fmt.Sprint(item.Value, item.Age.Round(time.Second)), "v1s")
		w.loaded(1)

		w.takes(0)
		w.rows.Store("k", errOrigin)
		pass(5 * time.Second)
		for range 450 {
			w.gets(all[0], "k", "v")
			pass(10 * ms)
		}
		w.loaded(3) // a failing origin is asked once per lease
	})
}

func TestStaleIfError(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{TTL: time.Second, StaleIfError: 5 * time.Second})
		w.ok(c.Set(w.Context(), "k", "old"))
		pass(2 * time.Second)
		w.gets(c, "k", "v", client.SourceLoader)
		w.rows.Store("k", errOrigin)
		pass(2 * time.Second)
		w.gets(c, "k", "v", client.SourceStale)
		pass(5 * time.Second)
		w.fails(c, "k", errOrigin)
	})
}

func TestRefreshKeepsTheOldValueUntilItHasANewOne(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.ok(c.Set(w.Context(), "k", "old"))
		w.takes(time.Second)
		wait := start(10, func(int) { w.equal("Refresh", fmt.Sprint(c.Refresh(w.Context(), "k")), "v<nil>") })
		pass(10 * ms)
		w.gets(c, "k", "old")
		wait()
		w.loaded(1)
		w.rows.Store("k", errOrigin)
		_, err := c.Refresh(w.Context(), "k")
		w.equal("failed", errors.Is(err, errOrigin), true)
		w.gets(c, "k", "v", client.SourceCluster)
	})
}

func TestMaxLoadsHoldsAcrossCaches(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		all := []*cache{w.cacheOn(raw, options{}), w.cacheOn(raw, options{Name: "d"})}
		w.takes(100 * ms)
		together(300, func(i int) { w.gets(all[i%2], fmt.Sprint(i), "v") })
		w.equal("at a time", w.peak, 64)
		together(300, func(i int) { all[0].Get(w.within(20*ms), fmt.Sprint("impatient", i)) })
		pass(time.Second)
		w.loaded(364) // queued loads that nobody waits for are dropped
	})
}

func TestNestedLoadersDoNotDeadlock(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{MaxLoads: 1})
		inner := w.cacheOn(raw, options{})
		outer := w.cacheOn(raw, options{Name: "outer", Loader: client.LoaderFunc[string, string](func(ctx context.Context, k string) (string, error) {
			pass(20 * ms)
			return inner.Get(ctx, k)
		})})
		w.gets(outer, "a", "v")
		defer start(1, func(int) {
			pass(10 * ms)
			w.gets(inner, "b", "v")
		})() // queues before the loader joins it
		w.gets(outer, "b", "v")
	})
}

func TestCloseFinishesFillsAndCancelsLoads(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{})
		w.takes(time.Hour)
		defer start(1, func(int) { w.fails(c, "slow", client.ErrClosed) })()
		pass(10 * ms)
		w.takes(0)
		w.gets(c, "k", "v")
		raw.Close()
		w.fails(c, "k", client.ErrClosed)
		w.gets(w.process(options{}), "k", "v", client.SourceCluster)
	})
}

func roundTrip[K comparable, V any](w *world, key K, stored string, value V, codec client.Codec[V]) {
	w.Helper()
	c, err := client.NewCache(w.connect(client.Options{}), client.CacheOptions[K, V]{Name: "c", Codec: codec})
	w.ok(err)
	_, err = c.Get(w.Context(), key)
	w.equal("without a loader", err, client.ErrNotFound)
	w.ok(c.Set(w.Context(), key, value))
	name, _ := c.Key(key)
	if got, err := c.Get(w.Context(), key); err != nil || name != stored || !reflect.DeepEqual(got, value) {
		w.Errorf("%s = %v, %v; want %s = %v", name, got, err, stored, value)
	}
}

func TestKeysAndCodecs(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		roundTrip(w, int8(-4), "c:-4", &struct{ Name string }{"Ada"}, nil)
		roundTrip(w, time.March, "c:3", "\xff", nil)
		roundTrip(w, uint64(1<<63), "c:9223372036854775808", []byte{}, nil)
		roundTrip(w, "#part", "c:#part", *big.NewInt(5), nil)
		roundTrip(w, netip.IPv6Loopback(), "c:::1", time.Unix(5, 0).UTC(), client.Binary[time.Time]())
		w.fails(w.process(options{}), strings.Repeat("k", 5000), client.ErrTooLarge)
	})
}

func TestCallersDoNotShareAValue(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c, err := client.NewCache(w.connect(client.Options{}), client.CacheOptions[int, []byte]{Name: "c",
			Loader: client.LoaderFunc[int, []byte](func(context.Context, int) ([]byte, error) { return []byte{0}, nil })})
		w.ok(err)
		together(10, func(int) {
			v, _ := c.Get(w.Context(), 1)
			v[0]++
			w.equal("own value", v, "[1]")
			v, _ = c.Peek(w.Context(), 1) // perhaps before the fill
			w.equal("cached value", v, "[0]")
		})
	})
}

func TestUnreadableEntryIsReplaced(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{Codec: client.JSON[string]()})
		w.ok(raw.SetMany(w.Context(), map[string][]byte{"c:0": nil, "c:1": []byte("written by another program")}, 0))
		w.ok(w.cacheOn(raw, options{}).Set(w.Context(), "2", "not JSON"))
		for _, key := range numbered(3) {
			w.gets(c, key, "v", client.SourceLoader)
			pass(5 * ms)
			w.gets(c, key, "v", client.SourceCluster)
		}
		w.equal("counted and logged", []any{c.Stats().Unreadable, w.log.count("unreadable")}, "[3 1]")
	})
}

func TestNewCacheNamesAllFaults(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		_, err := client.NewCache(w.connect(client.Options{}), client.CacheOptions[[2]int, int]{Name: "{a}", TTL: 300, SoftTTL: time.Hour,
			StaleIfError: -1, Jitter: math.NaN(), LoadTimeout: -1, LoadRate: -1, Compression: 9, MaxValue: 256, MaxSize: -1})
		for field := range strings.FieldsSeq("Name 300ns SoftTTL StaleIfError Jitter LoadTimeout LoadRate Compression MaxValue MaxSize CacheOptions.Key") {
			w.equal(field, errors.Is(err, client.ErrConfig) && strings.Contains(err.Error(), field), true)
		}
	})
}

func TestHooksSeeCallsLoadsAndEvents(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		type path struct{}
		var seen []string
		c := w.cacheOn(w.connect(client.Options{Hooks: []client.Hook{{}, {
			Start: func(ctx context.Context, call client.Call) context.Context {
				parent, _ := ctx.Value(path{}).(string)
				return context.WithValue(ctx, path{}, parent+"/"+call.Op)
			},
			End: func(ctx context.Context, call client.Call) {
				seen = append(seen, fmt.Sprintf("%s(%s,%v)", ctx.Value(path{}), call.Source, call.Duration.Round(time.Second)))
			},
			Event: func(e client.Event) { seen = append(seen, fmt.Sprintf("%s(%s)", e.Kind, e.Key)) },
		}}}), options{})
		w.takes(time.Second)
		w.gets(c, "k", "v")
		w.equal("hooks", seen, "[load(c:k) /get/load(,1s) answer(c:k) /get(loader,1s)]")
	})
}

// Beyond a raw Get, a hit costs the stored key and what the codec makes.
func TestTypedGetAllocations(t *testing.T) {
	if racetest.Enabled {
		t.Skip("the race detector makes pools forget")
	}
	w := &world{T: t}
	c := w.cacheOn(open(t, constServer(t, "$18\r\n\xc1v\x00version!\x01\x00hello\r\n"), nil), options{})
	w.gets(c, "key", "hello")
	w.equal("allocations", testing.AllocsPerRun(300, func() { c.Get(context.Background(), "key") }), 2)
}
