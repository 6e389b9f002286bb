package otelhook

import (
	"context"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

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
	spans := tracetest.NewSpanRecorder()
	hook, err := New(trace.NewTracerProvider(trace.WithSpanProcessor(spans)), metric.NewMeterProvider())
	if err != nil {
		t.Fatal(err)
	}
	missAndHit(t, hook)

	var names []string
	for _, span := range spans.Ended() {
		names = append(names, span.Name())
	}
	if got := strings.Join(names, ", "); got != "load c, get c, get c" {
		t.Errorf("the spans are %s", got)
	}
}
