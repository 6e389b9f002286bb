package local_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/local"
)

func stringCache(t *testing.T, o local.Options) *local.Cache[string, string] {
	c, err := local.NewCache(o, local.Codecs[string, string]{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestMGetRemoveExpire(t *testing.T) {
	var now atomic.Int64
	c, ctx := stringCache(t, local.Options{Now: now.Load}), t.Context()
	if err := errors.Join(c.Set("a", "1", time.Second), c.Set("empty", "", 0)); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Bytes().MGet(ctx, "empty", "absent", "a"); err != nil || !reflect.DeepEqual(got, [][]byte{{}, nil, {'1'}}) {
		t.Errorf("MGet: %#v, %v", got, err)
	}
	if got, err := c.MGet(ctx, "empty", "absent", "a"); err != nil || *got[0] != "" || got[1] != nil || *got[2] != "1" {
		t.Errorf("typed MGet: %v, %v", got, err)
	}
	if _, err := c.Expire(ctx, "a", -1); !errors.Is(err, local.ErrConfig) {
		t.Errorf("negative TTL: %v", err)
	}
	for key, ttl := range map[string]time.Duration{"a": 0, "empty": time.Second, "absent": time.Second} {
		if found, err := c.Expire(ctx, key, ttl); err != nil || found == (key == "absent") {
			t.Errorf("Expire %s: %v, %v", key, found, err)
		}
	}
	now.Add(1001)
	if got, _ := c.MGet(ctx, "empty", "a"); got[0] != nil || got[1] == nil {
		t.Errorf("after a second: %v", got)
	}
	if n, err := c.Remove(ctx, "a", "absent", "a"); n != 1 || err != nil {
		t.Errorf("Remove: %d, %v", n, err)
	}

	allFail := func(ctx context.Context, want error) {
		_, get := c.MGet(ctx, "a")
		_, remove := c.Remove(ctx, "a")
		_, expire := c.Expire(ctx, "a", 0)
		if !errors.Is(get, want) || !errors.Is(remove, want) || !errors.Is(expire, want) {
			t.Errorf("want %v: %v, %v, %v", want, get, remove, expire)
		}
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	allFail(ended, context.Canceled)
	c.Close()
	allFail(ctx, local.ErrClosed)
}

func TestExpireInAFullCacheIsNoMiss(t *testing.T) {
	c := stringCache(t, local.Options{MaxMemory: 64 << 10, Policy: "noeviction", Seed: 1})
	n := 0
	for c.Set(fmt.Sprint(n), "value", 0) == nil {
		n++
	}
	for i := range n {
		if found, err := c.Expire(t.Context(), fmt.Sprint(i), time.Hour); errors.Is(err, local.ErrNoMemory) {
			return
		} else if !found {
			t.Fatalf("key %d is reported as missing: %v", i, err)
		}
	}
	t.Error("every entry could grow in a full cache")
}
