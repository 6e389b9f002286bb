package promhook

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
)

func TestALoadAndAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewPedanticRegistry()
		hook, err := New(registry)
		if err != nil {
			t.Fatal(err)
		}
		cluster := clienttest.New(t, clienttest.Options{Nodes: 1})
		c, err := client.NewCache(cluster.Client(client.Options{Hooks: []client.Hook{hook}}), client.CacheOptions[int, int]{Name: "c",
			Loader: client.LoaderFunc[int, int](func(context.Context, int) (int, error) { return 0, client.ErrNotFound })})
		if err != nil {
			t.Fatal(err)
		}
		c.Get(t.Context(), 1)
		cluster.Freeze()
		for range 3 {
			c.Peek(t.Context(), 2)
		}
		page := httptest.NewRecorder()
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
		for _, want := range []string{
			`answers_total{cache="c",source="loader"} 1`, `events_total{cache="c",kind="load"} 1`, "open_breakers 1",
			`call_duration_seconds_count{cache="c",op="get",outcome="not_found"} 1`,
			`call_duration_seconds_count{cache="c",op="peek",outcome="error"} 3`,
		} {
			if !strings.Contains(page.Body.String(), "ringcache_client_"+want) {
				t.Errorf("no %s in\n%s", want, page.Body)
			}
		}
		if _, err := New(registry); err == nil {
			t.Error("registered twice")
		}
	})
}
