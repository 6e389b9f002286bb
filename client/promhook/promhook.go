// Package promhook exports the figures of a client's typed caches to Prometheus. No label
// holds a key. It is a module of its own, so that only its users depend on Prometheus.
package promhook

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringcache/ringcache/client"
)

// New registers the metrics ringcache_client_* and returns the hook for
// client.Options.Hooks, which several clients may share. nil means the default registerer.
func New(r prometheus.Registerer) (client.Hook, error) {
	if r == nil {
		r = prometheus.DefaultRegisterer
	}
	calls := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "ringcache_client_call_duration_seconds",
		Help: "Duration of cache calls and loads.", Buckets: prometheus.ExponentialBuckets(0.0001, 2, 18)}, []string{"cache", "op", "outcome"})
	answers := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "ringcache_client_answers_total",
		Help: "Keys answered, by source."}, []string{"cache", "source"})
	events := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "ringcache_client_events_total",
		Help: "Decisions and failures, by kind."}, []string{"cache", "kind"})
	breakers := prometheus.NewGauge(prometheus.GaugeOpts{Name: "ringcache_client_open_breakers",
		Help: "Circuit breakers that are open."})
	for _, c := range []prometheus.Collector{calls, answers, events, breakers} {
		if err := r.Register(c); err != nil {
			return client.Hook{}, fmt.Errorf("promhook: %w; make one hook per registry and share it", err)
		}
	}
	return client.Hook{
		End: func(_ context.Context, c client.Call) {
			calls.WithLabelValues(c.Cache, c.Op, outcome(c.Err)).Observe(c.Duration.Seconds())
		},
		Event: func(e client.Event) {
			switch e.Kind {
			case client.EventAnswer:
				answers.WithLabelValues(e.Cache, string(e.Source)).Inc()
				return
			case client.EventBreakerOpened:
				breakers.Inc()
			case client.EventBreakerClosed:
				breakers.Dec()
			}
			events.WithLabelValues(e.Cache, string(e.Kind)).Inc()
		},
	}, nil
}

func outcome(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, client.ErrNotFound):
		return "not_found"
	}
	return "error"
}
