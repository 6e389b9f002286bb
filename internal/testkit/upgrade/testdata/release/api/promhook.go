// The names that commit c2afae37 released, each with its exact type.
//
// Module: client/promhook
package api

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/promhook"
)

// Only untyped constants can be assigned to these.
type (
	untypedNumber float64
	untypedString string
	untypedBool   bool
)

func zero[T any]() (v T) { return v }

// The line after a constant repeats a key unless the constant has its released value.
var _ func(prometheus.Registerer) (client.Hook, error) = promhook.New
