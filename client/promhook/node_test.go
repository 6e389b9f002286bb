package promhook

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
)

// missAndHit reads a key twice on an embedded node.
func missAndHit(t *testing.T, hook client.Hook) {
	node, err := ringcache.Open(ringcache.Options{MaxMemory: 16 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()

	sdk, err := client.Open(t.Context(), client.Options{Node: node, Hooks: []client.Hook{hook}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	load := func(_ context.Context, key int) (int, error) { return key, nil }
	cache, err := client.NewCache(sdk, client.CacheOptions[int, int]{Name: "c", Loader: client.LoaderFunc[int, int](load)})
	if err != nil {
		t.Fatal(err)
	}

	for range 2 {
		if _, err := cache.Get(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnAnEmbeddedNode(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	hook, err := New(registry)
	if err != nil {
		t.Fatal(err)
	}
	missAndHit(t, hook)

	page := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{`events_total{cache="c",kind="load"} 1`, `call_duration_seconds_count{cache="c",op="get",outcome="ok"} 2`} {
		if !strings.Contains(page.Body.String(), want) {
			t.Errorf("no %s in\n%s", want, page.Body)
		}
	}
}
