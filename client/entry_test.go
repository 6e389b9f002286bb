package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

func typed[K comparable, V any](w *world, o client.CacheOptions[K, V]) *client.Cache[K, V] {
	w.Helper()
	o.Name = "c"
	c, err := client.NewCache(w.connect(client.Options{}), o)
	w.ok(err)
	return c
}

func TestEntriesHaveTheirOwnTTL(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		ctx, raw := w.Context(), w.connect(client.Options{})
		seconds := func(n time.Duration) client.EntryOptions { return client.EntryOptions{TTL: n * time.Second} }
		c := typed(w, options{Jitter: -1}) // it has no Loader
		w.ok(c.SetWith(ctx, "set", "v", seconds(1000)))
		w.ok(c.SetMany(ctx, map[string]string{"many": "v", "gone": "v"}, seconds(20)))
		w.ok(c.SetWith(ctx, "gone", "v", seconds(-1)))
		for key, own := range map[string]time.Duration{"call": 0, "loader": 40, "uncached": -1} {
			v, err := c.GetOrLoad(ctx, key, func(ctx context.Context) (string, error) {
				return fmt.Sprint(client.SetEntryOptions(ctx, seconds(own))), nil
			}, seconds(30))
			w.equal(key, fmt.Sprint(v, err), "true<nil>")
		}
		rows, err := c.GetManyOrLoad(ctx, []string{"set", "a", "b"}, func(ctx context.Context, keys []string) (map[string]string, error) {
			w.equal("keys, and options taken", fmt.Sprint(keys, client.SetEntryOptionsFor(ctx, "a", seconds(50)), client.SetEntryOptionsFor(ctx, 7, seconds(1))), "[a b] true false")
			return map[string]string{"a": "A", "b": "B"}, nil
		}, client.EntryOptions{})
		w.equal("GetManyOrLoad", fmt.Sprint(rows, err), "map[a:A b:B set:v] <nil>")
		pass(10 * ms)
		for key, want := range map[string]int{"set": 1000, "many": 20, "gone": -2, "call": 30, "loader": 40, "uncached": -2, "a": 50, "b": 300} {
			v, _ := raw.Do(ctx, "TTL", "c:"+key)
			ttl, _ := v.Int()
			w.equal("TTL of "+key, ttl, want)
		}
		w.equal("outside a loader", client.SetEntryOptions(ctx, seconds(1)), false)
		_, err = c.GetOrLoad(ctx, "k", nil, client.EntryOptions{})
		w.matches(err, client.ErrConfig)
	})
}

func TestSetManyNamesTheKeysThatFailed(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		c := w.process(options{})
		w.ok(c.Set(w.Context(), "big", "old"))
		err := c.SetMany(w.Context(), map[string]string{"a": "A", "big": noise(1, 300<<10), strings.Repeat("k", 5000): ""}, client.EntryOptions{})
		w.equal(fmt.Sprint(err), strings.Contains(fmt.Sprint(err), `1 of 3 keys failed; the first: set "c:big"`), true)
		w.gets(c, "a", "A")
		w.gets(c, "big", "v")
	})
}

func TestStructKeysCannotCollide(t *testing.T) {
	type place struct {
		Addr netip.Addr
		path [2]string
	}
	type key struct {
		Tenant string
		ID     int
		at     place
		time.Time
	}
	inWorld(t, 1, func(w *world) {
		c := typed(w, client.CacheOptions[key, int]{})
		name, err := c.Key(key{"a:{b}", 7, place{netip.IPv6Loopback(), [2]string{"x", "%"}}, time.Unix(0, 0)})
		w.ok(err)
		w.equal("key", name, "c:ID=7:Tenant=a%3A%7Bb%7D:Time=1970-01-01T00%3A00%3A00Z:at.Addr=%3A%3A1:at.path.0=x:at.path.1=%25")

		type pair struct{ A, B string }
		pairs, seen, r := typed(w, client.CacheOptions[pair, int]{}), map[string]pair{}, rand.New(rand.NewPCG(1, 1))
		text := func() (s string) {
			for range r.IntN(4) {
				s += []string{":", "=", "B", ":B=", "%3A", "%"}[r.IntN(6)]
			}
			return s
		}
		for range 20000 {
			p := pair{text(), text()}
			name, _ := pairs.Key(p)
			if other, ok := seen[name]; ok && other != p {
				w.Fatalf("%q and %q are both %s", p, other, name)
			}
			seen[name] = p
		}
		_, err = client.NewCache(w.connect(client.Options{}), client.CacheOptions[struct{ P *int }, int]{Name: "c"})
		w.equal("a pointer", strings.Contains(fmt.Sprint(err), "field P is a *int"), true)
	})
}

func TestPlainEntriesAreSharedWithOtherLanguages(t *testing.T) {
	type user struct{ Name string }
	inWorld(t, 1, func(w *world) {
		ctx, other := w.Context(), w.connect(client.Options{})
		c := typed(w, client.CacheOptions[string, user]{Plain: true, MaxStale: time.Minute,
			Loader: client.LoaderFunc[string, user](func(ctx context.Context, key string) (user, error) {
				name, err := w.Load(ctx, key)
				return user{name}, err
			})})
		sees := func(key string, want any) {
			w.Helper()
			pass(10 * ms)
			var got any
			b, err := other.Get(ctx, "c:"+key)
			w.ok(err)
			w.ok(json.Unmarshal(b, &got))
			w.equal(key, got, want)
		}
		long := strings.Repeat("a", 5000)
		w.rows.Store("#long", long)
		w.rows.Store("absent", client.ErrNotFound)
		c.GetMany(ctx, "#long", "absent")
		sees("#long", map[string]any{"Name": long})
		sees("absent", nil)
		_, err := c.Get(ctx, "absent")
		w.matches(err, client.ErrNotFound)
		w.loaded(2)

		w.takes(time.Second)
		wait := start(1, func(int) { c.Get(ctx, "k") })
		sees("k", nil) // the lease
		w.ok(other.Set(ctx, "c:k", []byte(`{"Name": "theirs"}`), time.Minute))
		wait()
		pass(10 * ms)
		w.equal("written by the other", fmt.Sprint(c.Get(ctx, "k")), "{theirs} <nil>")
		w.equal("Refresh", fmt.Sprint(c.Refresh(ctx, "k")), "{v} <nil>")
		sees("k", map[string]any{"Name": "v"})

		w.matches(c.SetWith(ctx, "k", user{}, client.EntryOptions{Tags: []string{"t"}}), client.ErrConfig)
		_, err = client.NewCache(other, options{Name: "c", Plain: true, Version: "2"})
		w.matches(err, client.ErrConfig)
		text := typed(w, options{Plain: true})
		w.ok(text.Set(ctx, "empty", ""))
		w.gets(text, "empty", "")
		w.equal("a marker is refused", text.Set(ctx, "k", "null"+strings.Repeat(" ", 28)) != nil, true)
	})
}

func TestDelFromAnotherLanguageMissesAKeyThatBeginsWithAHash(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := w.process(options{})
		w.ok(c.Set(w.Context(), "#go", "old"))
		_, err := w.connect(client.Options{}).Remove(w.Context(), "c:#go")
		w.ok(err)
		w.gets(c, "#go", "v")
	})
}

func TestLoadedRowIsRefusedWhenJSONCannotEncodeIt(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := typed(w, client.CacheOptions[int, float64]{Loader: client.LoaderFunc[int, float64](func(context.Context, int) (float64, error) { return math.NaN(), nil })})
		w.ok(c.Set(w.Context(), 1, 5))
		w.equal("Refresh", fmt.Sprint(c.Refresh(w.Context(), 1)), "NaN <nil>")
		w.equal("Get", fmt.Sprint(c.Get(w.Context(), 1)), "NaN <nil>")
		pass(10 * ms)
		w.equal("counted and logged", []any{c.Stats().FillsDropped, w.log.count("could not store")}, "[2 1]")
	})
}

func TestTimeInAnotherZoneIsCachedAsNotFound(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		c := typed(w, client.CacheOptions[time.Time, int]{Loader: client.BatchLoaderFunc[time.Time, int](func(_ context.Context, days []time.Time) (map[time.Time]int, error) {
			rows := map[time.Time]int{}
			for _, day := range days {
				rows[day.UTC()] = 1
			}
			return rows, nil
		})})
		day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.FixedZone("", 3600)) }
		rows, err := c.GetMany(w.Context(), day(1), day(2))
		w.equal("GetMany", fmt.Sprint(len(rows), err), "2 <nil>")
		w.equal("Get", fmt.Sprint(c.Get(w.Context(), day(3))), "1 <nil>")
	})
}
