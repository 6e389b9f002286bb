// The names that commit c2afae37 released, each with its exact type.
//
// Module: client/otelhook
package api

import (
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/otelhook"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// Only untyped constants can be assigned to these.
type (
	untypedNumber float64
	untypedString string
	untypedBool   bool
)

func zero[T any]() (v T) { return v }

// The line after a constant repeats a key unless the constant has its released value.
var _ func(trace.TracerProvider, metric.MeterProvider) (client.Hook, error) = otelhook.New
