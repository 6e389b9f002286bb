package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/setting"
)

func TestEmbeddedCalls(t *testing.T) {
	n := alone(t, func(o *Options) {
		o.Port = 0
		o.MaxValue = 1024
	})
	ctx := t.Context()
	if _, err := n.Get(ctx, "k"); !errors.Is(err, errs.ErrNotFound) {
		t.Fatalf("absent: %v", err)
	}
	if err := n.Set(ctx, "k", []byte("v"), 0); err != nil {
		t.Fatal(err)
	}
	if v, err := n.Get(ctx, "k"); err != nil || string(v) != "v" {
		t.Fatalf("%q %v", v, err)
	}
	if err := n.Set(ctx, "big", make([]byte, 2000), 0); !errors.Is(err, errs.ErrTooLarge) {
		t.Fatalf("too large: %v", err)
	}
	if err := n.Set(ctx, "k", nil, -time.Second); !errors.Is(err, errs.ErrConfig) {
		t.Fatalf("negative TTL: %v", err)
	}
	if n1, err := n.Incr(ctx, "n", 5); err != nil || n1 != 5 {
		t.Fatalf("%d %v", n1, err)
	}
	if _, err := n.Incr(ctx, "k", 1); !errors.Is(err, errs.ErrNotInteger) {
		t.Fatalf("counter: %v", err)
	}
	if _, err := n.Incr(ctx, "n", math.MaxInt64); !errors.Is(err, errs.ErrNotInteger) {
		t.Fatalf("overflow: %v", err)
	}
	var keys []string
	for i := range 3 * maxBatch {
		k := fmt.Sprintf("many%d", i)
		keys = append(keys, k, "absent"+k)
		if err := n.Set(ctx, k, []byte(k), time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	found, err := n.GetMany(ctx, keys...)
	if err != nil || len(found) != 3*maxBatch || string(found["many7"]) != "many7" {
		t.Fatalf("%d found, %v", len(found), err)
	}
	if ok, err := n.Delete(ctx, "k"); !ok || err != nil {
		t.Fatalf("%v %v", ok, err)
	}
	if ok, err := n.Delete(ctx, "k"); ok || err != nil {
		t.Fatalf("second: %v %v", ok, err)
	}
	if err := n.Touch(ctx, "k", time.Second); !errors.Is(err, errs.ErrNotFound) {
		t.Fatalf("touch of an absent key: %v", err)
	}
	if err := n.Touch(ctx, "many1", 0); err != nil {
		t.Fatalf("touch: %v", err)
	}
	if err := n.Touch(ctx, "many1", 0); err != nil {
		t.Fatalf("touch without a TTL to remove: %v", err)
	}
	done, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := n.Incr(done, "n", 1); !errors.Is(err, context.Canceled) {
		t.Fatalf("cancelled: %v", err)
	}
}

func TestCallsAfterClose(t *testing.T) {
	n := alone(t, func(o *Options) { o.Port = 0 })
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Get(t.Context(), "k"); !errors.Is(err, errs.ErrClosed) {
		t.Errorf("Get: %v", err)
	}
	if err := n.Touch(t.Context(), "k", 0); !errors.Is(err, errs.ErrClosed) {
		t.Errorf("Touch: %v", err)
	}
}

func TestTTLByInjectedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, err := Open(Options{Values: setting.Values{Standalone: true, MaxMemory: 1 << 20}, Now: time.Now})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		if err := n.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := n.Set(t.Context(), "k", []byte("v"), 100*time.Millisecond); err != nil {
			t.Fatal(err)
		}
		<-time.After(100 * time.Millisecond)
		if _, err := n.Get(t.Context(), "k"); err != nil {
			t.Errorf("at its deadline: %v", err)
		}
		<-time.After(time.Millisecond)
		if _, err := n.Get(t.Context(), "k"); !errors.Is(err, errs.ErrNotFound) {
			t.Errorf("after its deadline: %v", err)
		}
	})
}

func TestIdentity(t *testing.T) {
	dir := t.TempDir() + "/data"
	a, err := identify(&Options{Values: setting.Values{DataDir: dir, ClusterName: "c"}, Host: "h", Port: 1})
	if err != nil {
		t.Fatal(err)
	}
	b, err := identify(&Options{Values: setting.Values{DataDir: dir, ClusterName: "c"}, Host: "other", Port: 2})
	if err != nil || a != b {
		t.Errorf("a kept ID changed with the address: %s %s %v", a, b, err)
	}
	c, _ := identify(&Options{Values: setting.Values{ClusterName: "c"}, Host: "h", Port: 1})
	d, _ := identify(&Options{Values: setting.Values{ClusterName: "c"}, Host: "h", Port: 1})
	e, _ := identify(&Options{Values: setting.Values{ClusterName: "c"}, Host: "h", Port: 2})
	if c != d || c == e || c == a {
		t.Errorf("derived IDs %s %s %s", c, d, e)
	}
	f, _ := identify(&Options{})
	g, _ := identify(&Options{})
	if f == g {
		t.Error("two nodes that nobody reaches share an ID")
	}
}

func TestDamagedIdentity(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/"+idFile, "not an ID\n")
	if _, err := identify(&Options{Values: setting.Values{DataDir: dir}}); !errors.Is(err, errs.ErrConfig) || !strings.Contains(err.Error(), idFile) {
		t.Errorf("%v", err)
	}
}
