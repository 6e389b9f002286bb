// The names that commit c2afae37 released, each with its exact type.
//
// Module: discovery/zookeeper
package api

import (
	"context"
	"github.com/ringcache/ringcache/discovery/zookeeper"
	"time"
)

// Only untyped constants can be assigned to these.
type (
	untypedNumber float64
	untypedString string
	untypedBool   bool
)

func zero[T any]() (v T) { return v }

// The line after a constant repeats a key unless the constant has its released value.
var _ time.Duration = zookeeper.DefaultSession
var _ = map[bool]int{false: 0, zookeeper.DefaultSession == 10000000000: 1}
var _ untypedNumber = zookeeper.MaxSeeds
var _ = map[bool]int{false: 0, zookeeper.MaxSeeds == 256: 1}
var _ func(zookeeper.Options) (*zookeeper.Source, error) = zookeeper.New
var _ *zookeeper.Options = new(zookeeper.Options)
var _ *[]string = &new(zookeeper.Options).Servers
var _ *string = &new(zookeeper.Options).Path
var _ *time.Duration = &new(zookeeper.Options).Session
var _ *string = &new(zookeeper.Options).Auth
var _ *zookeeper.Source = new(zookeeper.Source)
var _ func(context.Context, string) error = new(zookeeper.Source).Register
var _ func(context.Context) ([]string, error) = new(zookeeper.Source).Seeds
var _ time.Duration = zookeeper.Timeout
var _ = map[bool]int{false: 0, zookeeper.Timeout == 3000000000: 1}
