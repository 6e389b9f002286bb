// Package otelhook reports a client's typed caches to OpenTelemetry: a span for each call
// and load, and the metrics ringcache.client.*. No attribute holds a key. It is a module
// of its own, so that only its users depend on OpenTelemetry.
package otelhook

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	nometric "go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringcache/ringcache/client"
)

const (
	scope = "github.com/ringcache/ringcache/client/otelhook"

	cacheKey   = attribute.Key("ringcache.cache")
	opKey      = attribute.Key("ringcache.op")
	keysKey    = attribute.Key("ringcache.keys")
	outcomeKey = attribute.Key("ringcache.outcome")
	sourceKey  = attribute.Key("ringcache.source")
	kindKey    = attribute.Key("ringcache.kind")
)

// New returns the hook for client.Options.Hooks. A nil provider switches its signal off.
func New(traces trace.TracerProvider, metrics metric.MeterProvider) (client.Hook, error) {
	if metrics == nil {
		metrics = nometric.NewMeterProvider()
	}
	var h hook
	var faults [4]error
	m := metrics.Meter(scope)
	h.calls, faults[0] = m.Float64Histogram("ringcache.client.call.duration", metric.WithDescription("Duration of cache calls and loads."), metric.WithUnit("s"),
		metric.WithExplicitBucketBoundaries(.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10))
	h.answers, faults[1] = m.Int64Counter("ringcache.client.answers", metric.WithDescription("Keys answered, by source."))
	h.events, faults[2] = m.Int64Counter("ringcache.client.events", metric.WithDescription("Decisions and failures, by kind."))
	h.breakers, faults[3] = m.Int64UpDownCounter("ringcache.client.open_breakers", metric.WithDescription("Circuit breakers that are open."))
	if err := errors.Join(faults[:]...); err != nil {
		return client.Hook{}, err
	}
	if traces == nil {
		return client.Hook{End: h.measure, Event: h.event}, nil
	}
	h.tracer = traces.Tracer(scope)
	return client.Hook{Start: h.start, End: h.end, Event: h.event}, nil
}

type hook struct {
	tracer          trace.Tracer
	calls           metric.Float64Histogram
	answers, events metric.Int64Counter
	breakers        metric.Int64UpDownCounter
}

func (h *hook) start(ctx context.Context, c client.Call) context.Context {
	ctx, _ = h.tracer.Start(ctx, c.Op+" "+c.Cache, trace.WithAttributes(cacheKey.String(c.Cache), opKey.String(c.Op), keysKey.Int(c.Keys)))
	return ctx
}

func (h *hook) end(ctx context.Context, c client.Call) {
	h.measure(ctx, c)
	span := trace.SpanFromContext(ctx)
	span.SetAttributes(outcomeKey.String(outcome(c.Err)))
	if c.Source != "" {
		span.SetAttributes(sourceKey.String(string(c.Source)))
	}
	if outcome(c.Err) == "error" {
		span.SetStatus(codes.Error, c.Err.Error())
	}
	span.End()
}

func (h *hook) measure(ctx context.Context, c client.Call) {
	h.calls.Record(ctx, c.Duration.Seconds(), metric.WithAttributes(cacheKey.String(c.Cache), opKey.String(c.Op), outcomeKey.String(outcome(c.Err))))
}

func (h *hook) event(e client.Event) {
	ctx := context.Background()
	switch e.Kind {
	case client.EventAnswer:
		h.answers.Add(ctx, 1, metric.WithAttributes(cacheKey.String(e.Cache), sourceKey.String(string(e.Source))))
		return
	case client.EventBreakerOpened:
		h.breakers.Add(ctx, 1)
	case client.EventBreakerClosed:
		h.breakers.Add(ctx, -1)
	}
	h.events.Add(ctx, 1, metric.WithAttributes(cacheKey.String(e.Cache), kindKey.String(string(e.Kind))))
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
