package ringcache_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/local"
)

// cache is what a node, a client and a local cache have in common.
type cache interface {
	MGet(ctx context.Context, keys ...string) ([][]byte, error)
	Remove(ctx context.Context, keys ...string) (int, error)
	Expire(ctx context.Context, key string, ttl time.Duration) (bool, error)
	Close() error
}

// subject is a cache under test, with its way to store a value.
type subject struct {
	cache
	set func(ctx context.Context, key string, value []byte, ttl time.Duration) error
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodeClientAndLocalBehaveAlike(t *testing.T) {
	var node *ringcache.Node
	var seeds []string
	for range 2 { // so that the node reaches half of the keys over the network
		var err error
		node, err = ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", Seeds: seeds, JoinSteps: 1, JoinTimeout: time.Minute})
		must(t, err)
		defer node.Close()
		seeds = []string{node.Addr()}
	}
	sdk, err := client.Open(t.Context(), client.Options{Seeds: seeds, Timeout: time.Minute})
	must(t, err)
	for _, s := range []subject{localSubject(t), {sdk, sdk.Set}, {node, node.Set}} {
		t.Run(fmt.Sprintf("%T", s.cache), func(t *testing.T) {
			t.Run("many keys", s.manyKeys)
			cancelled, cancel := context.WithCancel(t.Context())
			cancel()
			s.allFail(cancelled, t, context.Canceled)
			must(t, s.Close())
			s.allFail(t.Context(), t, ringcache.ErrClosed)
		})
	}
}

func localSubject(t *testing.T) subject {
	engine, err := local.New(local.Options{MaxMemory: 4 << 20})
	must(t, err)

	return subject{engine, func(_ context.Context, key string, value []byte, ttl time.Duration) error {
		return engine.Set([]byte(key), value, ttl)
	}}
}

func TestNodeClientAndLocalExpireAlike(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := clustertest.NewSim(t)
		defer sim.Close()
		node := ringcache.NodeOf(sim.Add("a"))
		sim.Add("b", "a")
		<-time.After(5 * time.Second)

		sdk, err := client.Open(t.Context(), client.Options{Seeds: []string{"a:7001"}, Dialer: sim.Net.Dialer("app")})
		must(t, err)
		defer sdk.Close()
		engine := localSubject(t)
		defer engine.Close()

		for _, s := range []subject{engine, {sdk, sdk.Set}, {node, node.Set}} {
			t.Logf("%T", s.cache)
			s.expire(t)
		}
	})
}

// store retries while slots are still moving to the second node.
func (s subject) store(t *testing.T, key string, value []byte, ttl time.Duration) {
	t.Helper()
	must(t, proc.Poll(t.Context(), time.Minute, func(ctx context.Context) error { return s.set(ctx, key, value, ttl) }))
}

func (s subject) manyKeys(t *testing.T) {
	var keys []string
	var want [][]byte
	for i := range 150 {
		key := fmt.Sprint("key", i)
		value := [][]byte{[]byte(key), {}, nil}[i%3] // nil: missing
		if value != nil {
			s.store(t, key, value, 0)
		}
		keys, want = append(keys, key), append(want, value)
	}
	keys, want = append(keys, keys[0]), append(want, want[0])
	for _, existing := range []int{100, 0} {
		if got, err := s.MGet(t.Context(), keys...); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("MGet: %#v, %v", got, err)
		}
		if n, err := s.Remove(t.Context(), keys...); err != nil || n != existing {
			t.Errorf("Remove: %d, %v; want %d", n, err, existing)
		}
		clear(want)
	}
	if got, err := s.MGet(t.Context()); len(got) != 0 || err != nil {
		t.Errorf("MGet without keys: %q, %v", got, err)
	}
	if n, err := s.Remove(t.Context()); n != 0 || err != nil {
		t.Errorf("Remove without keys: %d, %v", n, err)
	}
}

func (s subject) expire(t *testing.T) {
	expire := func(key string, ttl time.Duration, want bool, wantErr error) {
		t.Helper()
		if got, err := s.Expire(t.Context(), key, ttl); got != want || !errors.Is(err, wantErr) {
			t.Errorf("Expire(%s, %v): %v, %v", key, ttl, got, err)
		}
	}
	s.store(t, "long", []byte("v"), 0)
	for _, ttl := range []time.Duration{0, time.Hour, math.MaxInt64} {
		expire("missing", ttl, false, nil)
		expire("long", ttl, true, nil)
	}
	expire("long", -1, false, ringcache.ErrConfig)

	s.store(t, "kept", []byte("v"), time.Second)
	expire("kept", 0, true, nil)
	s.store(t, "short", []byte("v"), 0)
	expire("short", time.Second, true, nil)

	<-time.After(2 * time.Second)
	got, err := s.MGet(t.Context(), "short", "kept", "long")
	if err != nil || got[0] != nil || got[1] == nil || got[2] == nil {
		t.Errorf("short, kept and long are %q, %v", got, err)
	}
}

func (s subject) allFail(ctx context.Context, t *testing.T, want error) {
	t.Helper()
	_, mget := s.MGet(ctx, "a", "b")
	_, remove := s.Remove(ctx, "a", "b")
	_, expire := s.Expire(ctx, "a", time.Hour)
	if !errors.Is(mget, want) || !errors.Is(remove, want) || !errors.Is(expire, want) {
		t.Errorf("want %q; MGet: %v; Remove: %v; Expire: %v", want, mget, remove, expire)
	}
}
