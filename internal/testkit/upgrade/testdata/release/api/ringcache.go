// The names that commit c2afae37 released, each with its exact type.
//
// Module: .
package api

import (
	"context"
	"crypto/tls"
	"encoding"
	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
	"github.com/ringcache/ringcache/cmd/cli"
	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/discovery"
	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/local"
	"github.com/ringcache/ringcache/lua"
	"github.com/ringcache/ringcache/placement"
	"github.com/ringcache/ringcache/stats"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"testing"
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
var _ func(context.Context) context.Context = ringcache.AllowNear
var _ *eviction.Class = new(ringcache.Class)
var _ *string = &new(ringcache.Class).Prefix
var _ *int = &new(ringcache.Class).Rank
var _ *int64 = &new(ringcache.Class).Quota
var _ map[ringcache.Class]bool // comparable
var _ func() []string = ringcache.DebugCommands
var _ untypedString = ringcache.DefaultClusterName
var _ = map[bool]int{false: 0, ringcache.DefaultClusterName == "ringcache": 1}
var _ time.Duration = ringcache.DefaultDrainLimit
var _ = map[bool]int{false: 0, ringcache.DefaultDrainLimit == 3600000000000: 1}
var _ time.Duration = ringcache.DefaultDrainTimeout
var _ = map[bool]int{false: 0, ringcache.DefaultDrainTimeout == 60000000000: 1}
var _ untypedNumber = ringcache.DefaultJoinSteps
var _ = map[bool]int{false: 0, ringcache.DefaultJoinSteps == 8: 1}
var _ time.Duration = ringcache.DefaultJoinTime
var _ = map[bool]int{false: 0, ringcache.DefaultJoinTime == 600000000000: 1}
var _ time.Duration = ringcache.DefaultJoinTimeout
var _ = map[bool]int{false: 0, ringcache.DefaultJoinTimeout == 10000000000: 1}
var _ untypedNumber = ringcache.DefaultMaxClients
var _ = map[bool]int{false: 0, ringcache.DefaultMaxClients == 10000: 1}
var _ untypedNumber = ringcache.DefaultMaxMemory
var _ = map[bool]int{false: 0, ringcache.DefaultMaxMemory == 268435456: 1}
var _ untypedNumber = ringcache.DefaultMaxValue
var _ = map[bool]int{false: 0, ringcache.DefaultMaxValue == 262144: 1}
var _ untypedNumber = ringcache.DefaultMissBudget
var _ = map[bool]int{false: 0, ringcache.DefaultMissBudget == 0.05: 1}
var _ untypedNumber = ringcache.DefaultOutputLimit
var _ = map[bool]int{false: 0, ringcache.DefaultOutputLimit == 67108864: 1}
var _ untypedNumber = ringcache.DefaultTracking
var _ = map[bool]int{false: 0, ringcache.DefaultTracking == 1000000: 1}
var _ untypedNumber = ringcache.DefaultWarmBytes
var _ = map[bool]int{false: 0, ringcache.DefaultWarmBytes == 67108864: 1}
var _ untypedNumber = ringcache.DefaultWarmRate
var _ = map[bool]int{false: 0, ringcache.DefaultWarmRate == 5000: 1}
var _ eviction.Verdict = ringcache.Demote
var _ = map[bool]int{false: 0, ringcache.Demote == 2: 1}
var _ *diagnostics.Options = new(ringcache.Diagnostics)
var _ *time.Duration = &new(ringcache.Diagnostics).SlowerThan
var _ *int64 = &new(ringcache.Diagnostics).RequestLarger
var _ *int64 = &new(ringcache.Diagnostics).ReplyLarger
var _ *int = &new(ringcache.Diagnostics).SlowKept
var _ *int = &new(ringcache.Diagnostics).RequestsKept
var _ *int = &new(ringcache.Diagnostics).RepliesKept
var _ *time.Duration = &new(ringcache.Diagnostics).LatencyThreshold
var _ *string = &new(ringcache.Diagnostics).DebugCommand
var _ *bool = &new(ringcache.Diagnostics).SlotStats
var _ *string = &new(ringcache.Diagnostics).ConfigFile
var _ *func(values map[string]string) error = &new(ringcache.Diagnostics).Rewrite
var _ func() diagnostics.Options = zero[ringcache.Diagnostics]().WithDefaults
var _ *interface {
	Seeds(ctx context.Context) ([]string, error)
} = new(ringcache.Discovery)
var _ ringcache.Discovery = (interface {
	Seeds(ctx context.Context) ([]string, error)
})(nil) // users implement it
var _ func(context.Context) ([]string, error) = zero[ringcache.Discovery]().Seeds
var _ eviction.Verdict = ringcache.Drop
var _ = map[bool]int{false: 0, ringcache.Drop == 0: 1}
var _ *error = &ringcache.ErrAuth
var _ *error = &ringcache.ErrClosed
var _ *error = &ringcache.ErrConfig
var _ *error = &ringcache.ErrDeleteLost
var _ *error = &ringcache.ErrDeletePending
var _ *error = &ringcache.ErrMismatch
var _ *error = &ringcache.ErrNoMemory
var _ *error = &ringcache.ErrNoSeed
var _ *error = &ringcache.ErrNotFound
var _ *error = &ringcache.ErrNotInteger
var _ *error = &ringcache.ErrOverloaded
var _ *error = &ringcache.ErrShed
var _ *error = &ringcache.ErrTimeout
var _ *error = &ringcache.ErrTooLarge
var _ *error = &ringcache.ErrUnavailable
var _ *eviction.Policy = new(ringcache.EvictionPolicy)
var _ ringcache.EvictionPolicy = (interface {
	Class(w eviction.Write) int
	Judge(r eviction.Record) eviction.Verdict
	Score(g eviction.Segment) int64
})(nil) // users implement it
var _ func(eviction.Write) int = zero[ringcache.EvictionPolicy]().Class
var _ func(eviction.Record) eviction.Verdict = zero[ringcache.EvictionPolicy]().Judge
var _ func(eviction.Segment) int64 = zero[ringcache.EvictionPolicy]().Score
var _ *eviction.Record = new(ringcache.EvictionRecord)
var _ *[]byte = &new(ringcache.EvictionRecord).Key
var _ *int = &new(ringcache.EvictionRecord).Size
var _ *int = &new(ringcache.EvictionRecord).Class
var _ *int = &new(ringcache.EvictionRecord).Reads
var _ *int64 = &new(ringcache.EvictionRecord).LastAccess
var _ *int64 = &new(ringcache.EvictionRecord).Deadline
var _ *int64 = &new(ringcache.EvictionRecord).Now
var _ *int = &new(ringcache.EvictionRecord).Pressure
var _ *eviction.Segment = new(ringcache.EvictionSegment)
var _ *int = &new(ringcache.EvictionSegment).Class
var _ *uint64 = &new(ringcache.EvictionSegment).Age
var _ *int = &new(ringcache.EvictionSegment).Entries
var _ *int64 = &new(ringcache.EvictionSegment).Bytes
var _ *int = &new(ringcache.EvictionSegment).Volatile
var _ *int64 = &new(ringcache.EvictionSegment).Soonest
var _ *int64 = &new(ringcache.EvictionSegment).Latest
var _ *int64 = &new(ringcache.EvictionSegment).Now
var _ *[8]int64 = &new(ringcache.EvictionSegment).ClassBytes
var _ *int64 = &new(ringcache.EvictionSegment).MaxBytes
var _ map[ringcache.EvictionSegment]bool // comparable
var _ *eviction.Write = new(ringcache.EvictionWrite)
var _ *[]byte = &new(ringcache.EvictionWrite).Key
var _ *int = &new(ringcache.EvictionWrite).Size
var _ *int64 = &new(ringcache.EvictionWrite).Deadline
var _ *int64 = &new(ringcache.EvictionWrite).Now
var _ func(context.Context) context.Context = ringcache.Fresh
var _ *ringcache.Group = new(ringcache.Group)
var _ func(context.Context) error = new(ringcache.Group).Clear
var _ func(context.Context) error = new(ringcache.Group).Flush
var _ func(context.Context, string) ([]byte, error) = new(ringcache.Group).Get
var _ func(context.Context, ...string) error = new(ringcache.Group).Invalidate
var _ func(context.Context, string, []byte) error = new(ringcache.Group).Set
var _ func() ringcache.GroupStats = new(ringcache.Group).Stats
var _ *ringcache.GroupOptions = new(ringcache.GroupOptions)
var _ *time.Duration = &new(ringcache.GroupOptions).TTL
var _ *time.Duration = &new(ringcache.GroupOptions).MaxStale
var _ *int = &new(ringcache.GroupOptions).LoadRate
var _ *time.Duration = &new(ringcache.GroupOptions).InvalidateAgain
var _ *time.Duration = &new(ringcache.GroupOptions).NegativeTTL
var _ *time.Duration = &new(ringcache.GroupOptions).LoadTimeout
var _ *int = &new(ringcache.GroupOptions).MaxLoads
var _ *bool = &new(ringcache.GroupOptions).NoBackoff
var _ *time.Duration = &new(ringcache.GroupOptions).HotTTL
var _ *int = &new(ringcache.GroupOptions).HotBytes
var _ *string = &new(ringcache.GroupOptions).Version
var _ *time.Duration = &new(ringcache.GroupOptions).HotAge
var _ map[ringcache.GroupOptions]bool // comparable
var _ *ringcache.GroupStats = new(ringcache.GroupStats)
var _ *uint64 = &new(ringcache.GroupStats).LocalHits
var _ *uint64 = &new(ringcache.GroupStats).PeerHits
var _ *uint64 = &new(ringcache.GroupStats).HotHits
var _ *uint64 = &new(ringcache.GroupStats).Loads
var _ *uint64 = &new(ringcache.GroupStats).LoadsFailed
var _ *uint64 = &new(ringcache.GroupStats).LoadsShared
var _ *uint64 = &new(ringcache.GroupStats).ValuesRefused
var _ map[ringcache.GroupStats]bool // comparable
var _ func() []string = ringcache.IOs
var _ eviction.Verdict = ringcache.Keep
var _ = map[bool]int{false: 0, ringcache.Keep == 1: 1}
var _ func(error) error = ringcache.KeyError
var _ *ringcache.LoadFunc = new(ringcache.LoadFunc)
var _ = (*func(ctx context.Context, key string) ([]byte, error))(new(ringcache.LoadFunc))
var _ untypedNumber = ringcache.MaxClasses
var _ = map[bool]int{false: 0, ringcache.MaxClasses == 8: 1}
var _ untypedNumber = ringcache.MaxClusterName
var _ = map[bool]int{false: 0, ringcache.MaxClusterName == 128: 1}
var _ untypedNumber = ringcache.MaxJoinSteps
var _ = map[bool]int{false: 0, ringcache.MaxJoinSteps == 64: 1}
var _ untypedNumber = ringcache.MaxLoops
var _ = map[bool]int{false: 0, ringcache.MaxLoops == 256: 1}
var _ untypedNumber = ringcache.MaxMemoryLimit
var _ = map[bool]int{false: 0, ringcache.MaxMemoryLimit == 1099511627776: 1}
var _ untypedNumber = ringcache.MaxReplicas
var _ = map[bool]int{false: 0, ringcache.MaxReplicas == 2: 1}
var _ untypedNumber = ringcache.MinClusterSecret
var _ = map[bool]int{false: 0, ringcache.MinClusterSecret == 16: 1}
var _ func(*ringcache.Node, string, ringcache.LoadFunc) (*ringcache.Group, error) = ringcache.NewGroup
var _ func(*ringcache.Node, string, ringcache.LoadFunc, ringcache.GroupOptions) (*ringcache.Group, error) = ringcache.NewGroupWith
var _ untypedNumber = ringcache.NoOwner
var _ = map[bool]int{false: 0, ringcache.NoOwner == 65535: 1}
var _ untypedNumber = ringcache.NoReplicas
var _ = map[bool]int{false: 0, ringcache.NoReplicas == -1: 1}
var _ *ringcache.Node = new(ringcache.Node)
var _ func() string = new(ringcache.Node).Addr
var _ func() error = new(ringcache.Node).Close
var _ func() string = new(ringcache.Node).ClusterInfo
var _ func(context.Context, string) (bool, error) = new(ringcache.Node).Delete
var _ func() <-chan struct{} = new(ringcache.Node).Done
var _ func(context.Context) error = new(ringcache.Node).Drain
var _ = new(ringcache.Node).Embedded // its type has no public name
var _ func(context.Context, string, time.Duration) (bool, error) = new(ringcache.Node).Expire
var _ func(context.Context, string) ([]byte, error) = new(ringcache.Node).Get
var _ func(context.Context, ...string) (map[string][]byte, error) = new(ringcache.Node).GetMany
var _ func() string = new(ringcache.Node).ID
var _ func() string = new(ringcache.Node).IO
var _ func(context.Context, string, int64) (int64, error) = new(ringcache.Node).Incr
var _ func() string = new(ringcache.Node).Info
var _ func(context.Context, ...string) ([][]byte, error) = new(ringcache.Node).MGet
var _ func() error = new(ringcache.Node).Ready
var _ func() error = new(ringcache.Node).ReloadTLS
var _ func(context.Context, ...string) (int, error) = new(ringcache.Node).Remove
var _ func() error = new(ringcache.Node).Replicated
var _ func(context.Context, string, []byte, time.Duration) error = new(ringcache.Node).Set
var _ func() stats.Node = new(ringcache.Node).Stats
var _ func(context.Context, string, time.Duration) error = new(ringcache.Node).Touch
var _ func(ringcache.Options) (*ringcache.Node, error) = ringcache.Open
var _ func(context.Context, ringcache.Options) (*ringcache.Node, error) = ringcache.OpenContext
var _ *ringcache.Options = new(ringcache.Options)
var _ *string = &new(ringcache.Options).Profile
var _ *string = &new(ringcache.Options).Addr
var _ *string = &new(ringcache.Options).Advertise
var _ *string = &new(ringcache.Options).GossipAddr
var _ *string = &new(ringcache.Options).SourceAddr
var _ *[]string = &new(ringcache.Options).Seeds
var _ *ringcache.Discovery = &new(ringcache.Options).Discovery
var _ *string = &new(ringcache.Options).ExpectedMembers
var _ *ringcache.Scripts = &new(ringcache.Options).Scripts
var _ *time.Duration = &new(ringcache.Options).JoinTimeout
var _ *bool = &new(ringcache.Options).KeepJoining
var _ *bool = &new(ringcache.Options).StartWhileDown
var _ *bool = &new(ringcache.Options).GossipTCP
var _ *bool = &new(ringcache.Options).Standalone
var _ *bool = &new(ringcache.Options).Single
var _ *string = &new(ringcache.Options).ClusterName
var _ *string = &new(ringcache.Options).ClusterSecret
var _ *[]string = &new(ringcache.Options).AcceptedSecrets
var _ *string = &new(ringcache.Options).DataDir
var _ *string = &new(ringcache.Options).WarmDir
var _ *bool = &new(ringcache.Options).ServeUnverified
var _ *time.Duration = &new(ringcache.Options).AwaitMembers
var _ *time.Duration = &new(ringcache.Options).ReturnWithin
var _ *float64 = &new(ringcache.Options).Weight
var _ *int = &new(ringcache.Options).JoinSteps
var _ *float64 = &new(ringcache.Options).MissBudget
var _ *time.Duration = &new(ringcache.Options).JoinTime
var _ *time.Duration = &new(ringcache.Options).DrainTimeout
var _ *string = &new(ringcache.Options).Zone
var _ *int = &new(ringcache.Options).Replicas
var _ *string = &new(ringcache.Options).AfterCrash
var _ *float64 = &new(ringcache.Options).ReplicaMemory
var _ *string = &new(ringcache.Options).ReplicaRebuild
var _ *string = &new(ringcache.Options).RefreshHints
var _ *string = &new(ringcache.Options).Placement
var _ *int = &new(ringcache.Options).Tokens
var _ *float64 = &new(ringcache.Options).Bound
var _ *ringcache.SlotPlacement = &new(ringcache.Options).PlaceSlots
var _ *int64 = &new(ringcache.Options).MaxMemory
var _ *bool = &new(ringcache.Options).WholeProcess
var _ *int = &new(ringcache.Options).MaxValue
var _ *int = &new(ringcache.Options).MaxCollection
var _ *float64 = &new(ringcache.Options).SparedCollections
var _ *string = &new(ringcache.Options).Policy
var _ *[]ringcache.Class = &new(ringcache.Options).Classes
var _ *ringcache.EvictionPolicy = &new(ringcache.Options).Eviction
var _ *[]string = &new(ringcache.Options).KeyClasses
var _ *[]string = &new(ringcache.Options).Compress
var _ *[]string = &new(ringcache.Options).ProtectRules
var _ *string = &new(ringcache.Options).Password
var _ *[]string = &new(ringcache.Options).Users
var _ *string = &new(ringcache.Options).ACLFile
var _ *string = &new(ringcache.Options).ProtectedMode
var _ *time.Duration = &new(ringcache.Options).IdleTimeout
var _ *int = &new(ringcache.Options).MaxClients
var _ *int = &new(ringcache.Options).MaxClientsPerAddress
var _ *int = &new(ringcache.Options).OutputLimit
var _ *int64 = &new(ringcache.Options).BufferLimit
var _ *int = &new(ringcache.Options).Databases
var _ *time.Duration = &new(ringcache.Options).ScriptTime
var _ *time.Duration = &new(ringcache.Options).LuaTimeLimit
var _ *int64 = &new(ringcache.Options).ScriptMemory
var _ *int = &new(ringcache.Options).TrackingKeys
var _ *string = &new(ringcache.Options).KeyspaceEvents
var _ *int = &new(ringcache.Options).HotKeySample
var _ *[]string = &new(ringcache.Options).HotKeyRules
var _ *int = &new(ringcache.Options).WarmRate
var _ *int = &new(ringcache.Options).WarmBytes
var _ *int = &new(ringcache.Options).MirrorReads
var _ *string = &new(ringcache.Options).LinkSecret
var _ *int64 = &new(ringcache.Options).LinkBytes
var _ *int64 = &new(ringcache.Options).LinkBacklog
var _ *string = &new(ringcache.Options).IO
var _ *int = &new(ringcache.Options).Loops
var _ *bool = &new(ringcache.Options).HoldProcessors
var _ *time.Duration = &new(ringcache.Options).BatchDelay
var _ *string = &new(ringcache.Options).TLSCert
var _ *string = &new(ringcache.Options).TLSKey
var _ *string = &new(ringcache.Options).TLSCA
var _ *string = &new(ringcache.Options).TLSClientCert
var _ *string = &new(ringcache.Options).TLSClientKey
var _ *string = &new(ringcache.Options).TLSAuthClients
var _ *time.Duration = &new(ringcache.Options).ProbeInterval
var _ *time.Duration = &new(ringcache.Options).ProbeTimeout
var _ *int = &new(ringcache.Options).SuspicionMult
var _ *time.Duration = &new(ringcache.Options).HoldDown
var _ *time.Duration = &new(ringcache.Options).TakeoverAfter
var _ *time.Duration = &new(ringcache.Options).SteadyAfter
var _ *ringcache.Diagnostics = &new(ringcache.Options).Diagnostics
var _ *string = &new(ringcache.Options).Version
var _ *int = &new(ringcache.Options).NearBytes
var _ *bool = &new(ringcache.Options).NearPlain
var _ **slog.Logger = &new(ringcache.Options).Logger
var _ func() int64 = zero[ringcache.Options]().Buffers
var _ untypedNumber = ringcache.OwnsNothing
var _ = map[bool]int{false: 0, ringcache.OwnsNothing == -1: 1}
var _ func() []string = ringcache.Policies
var _ untypedString = ringcache.ProfileProduction
var _ = map[bool]int{false: 0, ringcache.ProfileProduction == "production": 1}
var _ *ringcache.Registrar = new(ringcache.Registrar)
var _ ringcache.Registrar = (interface {
	Register(ctx context.Context, addr string) error
	ringcache.Discovery
})(nil) // users implement it
var _ func(context.Context, string) error = zero[ringcache.Registrar]().Register
var _ func(context.Context) ([]string, error) = zero[ringcache.Registrar]().Seeds
var _ *ringcache.Scripts = new(ringcache.Scripts)
var _ func([]byte) bool = zero[ringcache.Scripts]().Exists
var _ func() = zero[ringcache.Scripts]().Flush
var _ func([]byte) (string, error) = zero[ringcache.Scripts]().Load
var _ = zero[ringcache.Scripts]().Run // its type has no public name
var _ time.Duration = ringcache.SessionTimeout
var _ = map[bool]int{false: 0, ringcache.SessionTimeout == 10000000000: 1}
var _ *placement.Node = new(ringcache.SlotNode)
var _ *string = &new(ringcache.SlotNode).ID
var _ *float64 = &new(ringcache.SlotNode).Weight
var _ map[ringcache.SlotNode]bool // comparable
var _ *placement.Strategy = new(ringcache.SlotPlacement)
var _ ringcache.SlotPlacement = (interface {
	Name() string
	Place(nodes []placement.Node, t *placement.Table)
})(nil) // users implement it
var _ func() string = zero[ringcache.SlotPlacement]().Name
var _ func([]placement.Node, *placement.Table) = zero[ringcache.SlotPlacement]().Place
var _ *placement.Table = new(ringcache.SlotTable)
var _ = (*[16384]uint16)(new(ringcache.SlotTable))
var _ func() = new(ringcache.SlotTable).Clear
var _ untypedNumber = ringcache.Slots
var _ = map[bool]int{false: 0, ringcache.Slots == 16384: 1}
var _ *eviction.Verdict = new(ringcache.Verdict)
var _ = (*uint8)(new(ringcache.Verdict))
var _ func() string = ringcache.Version
var _ func(context.Context) context.Context = client.AllowNear
var _ *client.BatchError = new(client.BatchError)
var _ *string = &new(client.BatchError).Op
var _ *int = &new(client.BatchError).Total
var _ *map[string]error = &new(client.BatchError).Failed
var _ func() string = new(client.BatchError).Error
var _ func() []error = new(client.BatchError).Unwrap

func _[K comparable, V any]() {
	var _ *client.BatchLoader[K, V] = new(client.BatchLoader[K, V])
	var _ client.BatchLoader[K, V] = (interface {
		LoadMany(ctx context.Context, keys []K) (map[K]V, error)
		client.Loader[K, V]
	})(nil) // users implement it
	var _ func(context.Context, K) (V, error) = zero[client.BatchLoader[K, V]]().Load
	var _ func(context.Context, []K) (map[K]V, error) = zero[client.BatchLoader[K, V]]().LoadMany
}

func _[K comparable, V any]() {
	var _ *client.BatchLoaderFunc[K, V] = new(client.BatchLoaderFunc[K, V])
	var _ = (*func(ctx context.Context, keys []K) (map[K]V, error))(new(client.BatchLoaderFunc[K, V]))
	var _ func(context.Context, K) (V, error) = zero[client.BatchLoaderFunc[K, V]]().Load
	var _ func(context.Context, []K) (map[K]V, error) = zero[client.BatchLoaderFunc[K, V]]().LoadMany
}

func _[V any, P interface {
	*V
	encoding.BinaryAppender
	encoding.BinaryUnmarshaler
}]() {
	var _ func() client.Codec[V] = client.Binary[V, P]
}

func _[K comparable, V any]() {
	var _ *client.Cache[K, V] = new(client.Cache[K, V])
	var _ func(context.Context) error = new(client.Cache[K, V]).Clear
	var _ func(context.Context, K) (client.Item[V], error) = new(client.Cache[K, V]).Fetch
	var _ func(context.Context, K) (V, error) = new(client.Cache[K, V]).Get
	var _ func(context.Context, ...K) (map[K]V, error) = new(client.Cache[K, V]).GetMany
	var _ func(context.Context, []K, func(context.Context, []K) (map[K]V, error), client.EntryOptions) (map[K]V, error) = new(client.Cache[K, V]).GetManyOrLoad
	var _ func(context.Context, K, func(context.Context) (V, error), client.EntryOptions) (V, error) = new(client.Cache[K, V]).GetOrLoad
	var _ func(context.Context, ...K) error = new(client.Cache[K, V]).Invalidate
	var _ func(context.Context, ...string) error = new(client.Cache[K, V]).InvalidateTags
	var _ func(K) (string, error) = new(client.Cache[K, V]).Key
	var _ func(context.Context, K) (V, error) = new(client.Cache[K, V]).Peek
	var _ func(context.Context, K) (V, error) = new(client.Cache[K, V]).Refresh
	var _ func(context.Context, K, V) error = new(client.Cache[K, V]).Set
	var _ func(context.Context, map[K]V, client.EntryOptions) error = new(client.Cache[K, V]).SetMany
	var _ func(client.Policy) = new(client.Cache[K, V]).SetPolicy
	var _ func(context.Context, K, V, client.EntryOptions) error = new(client.Cache[K, V]).SetWith
	var _ func() client.CacheStats = new(client.Cache[K, V]).Stats
}

func _[K comparable, V any]() {
	var _ *client.CacheOptions[K, V] = new(client.CacheOptions[K, V])
	var _ *string = &new(client.CacheOptions[K, V]).Name
	var _ *string = &new(client.CacheOptions[K, V]).Version
	var _ *client.Loader[K, V] = &new(client.CacheOptions[K, V]).Loader
	var _ *func(K) string = &new(client.CacheOptions[K, V]).Key
	var _ *bool = &new(client.CacheOptions[K, V]).ExactKeys
	var _ *func(K) []string = &new(client.CacheOptions[K, V]).Tags
	var _ *client.Codec[V] = &new(client.CacheOptions[K, V]).Codec
	var _ *func(V) V = &new(client.CacheOptions[K, V]).Clone
	var _ *time.Duration = &new(client.CacheOptions[K, V]).TTL
	var _ *time.Duration = &new(client.CacheOptions[K, V]).MaxStale
	var _ *bool = &new(client.CacheOptions[K, V]).SecondLook
	var _ *time.Duration = &new(client.CacheOptions[K, V]).StaleAfter
	var _ *time.Duration = &new(client.CacheOptions[K, V]).HotAge
	var _ *time.Duration = &new(client.CacheOptions[K, V]).InvalidateAgain
	var _ *time.Duration = &new(client.CacheOptions[K, V]).SoftTTL
	var _ *time.Duration = &new(client.CacheOptions[K, V]).StaleIfError
	var _ *time.Duration = &new(client.CacheOptions[K, V]).NegativeTTL
	var _ *float64 = &new(client.CacheOptions[K, V]).Jitter
	var _ *time.Duration = &new(client.CacheOptions[K, V]).LoadTimeout
	var _ *int = &new(client.CacheOptions[K, V]).LoadRate
	var _ *bool = &new(client.CacheOptions[K, V]).NoRateWait
	var _ *bool = &new(client.CacheOptions[K, V]).NoBackoff
	var _ *int = &new(client.CacheOptions[K, V]).MaxLoads
	var _ *bool = &new(client.CacheOptions[K, V]).NoLease
	var _ *client.Policy = &new(client.CacheOptions[K, V]).Policy
	var _ *bool = &new(client.CacheOptions[K, V]).Plain
	var _ *client.Compression = &new(client.CacheOptions[K, V]).Compression
	var _ *bool = &new(client.CacheOptions[K, V]).Chunk
	var _ *int = &new(client.CacheOptions[K, V]).MaxValue
	var _ *int = &new(client.CacheOptions[K, V]).MaxSize
}

var _ *client.CacheStats = new(client.CacheStats)
var _ *map[client.Source]uint64 = &new(client.CacheStats).Answers
var _ *uint64 = &new(client.CacheStats).Loads
var _ *uint64 = &new(client.CacheStats).LoadsFailed
var _ *uint64 = &new(client.CacheStats).LoadsShared
var _ *uint64 = &new(client.CacheStats).LoadsShed
var _ *uint64 = &new(client.CacheStats).LeaseWaits
var _ *uint64 = &new(client.CacheStats).Degraded
var _ *uint64 = &new(client.CacheStats).FillsRejected
var _ *uint64 = &new(client.CacheStats).FillsDropped
var _ *uint64 = &new(client.CacheStats).ValuesRefused
var _ *uint64 = &new(client.CacheStats).Unreadable
var _ *uint64 = &new(client.CacheStats).DeletesDeferred
var _ *uint64 = &new(client.CacheStats).DeletesDropped
var _ *int = &new(client.CacheStats).PendingDeletes
var _ *[]string = &new(client.CacheStats).OpenBreakers
var _ *client.Call = new(client.Call)
var _ *string = &new(client.Call).Cache
var _ *string = &new(client.Call).Op
var _ *int = &new(client.Call).Keys
var _ *client.Source = &new(client.Call).Source
var _ *time.Duration = &new(client.Call).Duration
var _ *error = &new(client.Call).Err
var _ map[client.Call]bool // comparable
var _ *client.Client = new(client.Client)
var _ func() error = new(client.Client).Close
var _ func(string, int) (*client.Counter, error) = new(client.Client).Counter
var _ func(context.Context, ...string) (int, error) = new(client.Client).Del
var _ func(context.Context, ...any) (client.Value, error) = new(client.Client).Do
var _ func(context.Context, ...[]any) []client.Reply = new(client.Client).DoAll
var _ func(context.Context, string, ...any) (client.Value, error) = new(client.Client).DoNode
var _ func(context.Context, string, time.Duration) (bool, error) = new(client.Client).Expire
var _ func(context.Context) error = new(client.Client).Flush
var _ func(context.Context, string) ([]byte, error) = new(client.Client).Get
var _ func(context.Context, []string) (map[string][]byte, error) = new(client.Client).GetMany
var _ func(context.Context, string, int64) (int64, error) = new(client.Client).Incr
var _ func(context.Context, ...string) ([][]byte, error) = new(client.Client).MGet
var _ func() client.NearStats = new(client.Client).NearStats
var _ func() []string = new(client.Client).Nodes
var _ func(context.Context, ...string) (int, error) = new(client.Client).Remove
var _ func(context.Context, string, []byte, time.Duration) error = new(client.Client).Set
var _ func(context.Context, map[string][]byte, time.Duration) error = new(client.Client).SetMany
var _ func(string, client.Policy) = new(client.Client).SetPolicy
var _ func(context.Context, string, []byte, client.SetOptions) (client.SetResult, error) = new(client.Client).SetWith
var _ func() client.StandbyStats = new(client.Client).StandbyStats
var _ func() client.Stats = new(client.Client).Stats
var _ func(context.Context, string, time.Duration) (bool, error) = new(client.Client).Touch

func _[V any]() {
	var _ *client.Codec[V] = new(client.Codec[V])
	var _ client.Codec[V] = (interface {
		Append(dst []byte, v V) ([]byte, error)
		Decode(b []byte) (V, error)
	})(nil) // users implement it
	var _ func([]byte, V) ([]byte, error) = zero[client.Codec[V]]().Append
	var _ func([]byte) (V, error) = zero[client.Codec[V]]().Decode
}

var _ *client.Compression = new(client.Compression)
var _ = (*uint8)(new(client.Compression))
var _ *client.Counter = new(client.Counter)
var _ func(context.Context, int64) error = new(client.Counter).Add
var _ func(context.Context, time.Duration) error = new(client.Counter).Expire
var _ func(context.Context) error = new(client.Counter).Reset
var _ func(context.Context) (int64, error) = new(client.Counter).Sum
var _ *client.Decision = new(client.Decision)
var _ = (*uint8)(new(client.Decision))
var _ func(context.Context, client.Failure) client.Decision = zero[client.Decision]().OnFailure
var _ func() string = zero[client.Decision]().String
var _ time.Duration = client.DefaultDialTimeout
var _ = map[bool]int{false: 0, client.DefaultDialTimeout == 1000000000: 1}
var _ untypedNumber = client.DefaultMaxInFlight
var _ = map[bool]int{false: 0, client.DefaultMaxInFlight == 16384: 1}
var _ untypedNumber = client.DefaultMaxReply
var _ = map[bool]int{false: 0, client.DefaultMaxReply == 67108864: 1}
var _ time.Duration = client.DefaultRefreshEvery
var _ = map[bool]int{false: 0, client.DefaultRefreshEvery == 30000000000: 1}
var _ time.Duration = client.DefaultStallAfter
var _ = map[bool]int{false: 0, client.DefaultStallAfter == 1000000000: 1}
var _ time.Duration = client.DefaultTimeout
var _ = map[bool]int{false: 0, client.DefaultTimeout == 50000000: 1}
var _ *client.EntryOptions = new(client.EntryOptions)
var _ *time.Duration = &new(client.EntryOptions).TTL
var _ *[]string = &new(client.EntryOptions).Tags
var _ *error = &client.ErrAuth
var _ *error = &client.ErrClosed
var _ *error = &client.ErrConfig
var _ *error = &client.ErrDeleteLost
var _ *error = &client.ErrDeletePending
var _ *error = &client.ErrNoMemory
var _ *error = &client.ErrNoSeed
var _ *error = &client.ErrNotFound
var _ *error = &client.ErrNotInteger
var _ *error = &client.ErrOverloaded
var _ *error = &client.ErrProtocol
var _ *error = &client.ErrShed
var _ *error = &client.ErrTimeout
var _ *error = &client.ErrTooLarge
var _ *error = &client.ErrUnavailable
var _ *client.Event = new(client.Event)
var _ *client.EventKind = &new(client.Event).Kind
var _ *string = &new(client.Event).Cache
var _ *string = &new(client.Event).Key
var _ *string = &new(client.Event).Node
var _ *client.Source = &new(client.Event).Source
var _ *error = &new(client.Event).Err
var _ map[client.Event]bool // comparable
var _ client.EventKind = client.EventAnswer
var _ = map[bool]int{false: 0, client.EventAnswer == "answer": 1}
var _ client.EventKind = client.EventBreakerClosed
var _ = map[bool]int{false: 0, client.EventBreakerClosed == "breaker_closed": 1}
var _ client.EventKind = client.EventBreakerOpened
var _ = map[bool]int{false: 0, client.EventBreakerOpened == "breaker_opened": 1}
var _ client.EventKind = client.EventDegraded
var _ = map[bool]int{false: 0, client.EventDegraded == "degraded": 1}
var _ client.EventKind = client.EventDeleteDeferred
var _ = map[bool]int{false: 0, client.EventDeleteDeferred == "delete_deferred": 1}
var _ client.EventKind = client.EventDeleteDropped
var _ = map[bool]int{false: 0, client.EventDeleteDropped == "delete_dropped": 1}
var _ client.EventKind = client.EventFillDropped
var _ = map[bool]int{false: 0, client.EventFillDropped == "fill_dropped": 1}
var _ client.EventKind = client.EventFillRejected
var _ = map[bool]int{false: 0, client.EventFillRejected == "fill_rejected": 1}
var _ *client.EventKind = new(client.EventKind)
var _ = (*string)(new(client.EventKind))
var _ client.EventKind = client.EventLeaseWait
var _ = map[bool]int{false: 0, client.EventLeaseWait == "lease_wait": 1}
var _ client.EventKind = client.EventLoad
var _ = map[bool]int{false: 0, client.EventLoad == "load": 1}
var _ client.EventKind = client.EventLoadFailed
var _ = map[bool]int{false: 0, client.EventLoadFailed == "load_failed": 1}
var _ client.EventKind = client.EventLoadShared
var _ = map[bool]int{false: 0, client.EventLoadShared == "load_shared": 1}
var _ client.EventKind = client.EventLoadShed
var _ = map[bool]int{false: 0, client.EventLoadShed == "load_shed": 1}
var _ client.EventKind = client.EventReturned
var _ = map[bool]int{false: 0, client.EventReturned == "returned": 1}
var _ client.EventKind = client.EventReturning
var _ = map[bool]int{false: 0, client.EventReturning == "returning": 1}
var _ client.EventKind = client.EventSteppedBack
var _ = map[bool]int{false: 0, client.EventSteppedBack == "stepped_back": 1}
var _ client.EventKind = client.EventSwitched
var _ = map[bool]int{false: 0, client.EventSwitched == "switched": 1}
var _ client.EventKind = client.EventUnreadable
var _ = map[bool]int{false: 0, client.EventUnreadable == "unreadable": 1}
var _ client.EventKind = client.EventValueRefused
var _ = map[bool]int{false: 0, client.EventValueRefused == "value_refused": 1}
var _ client.Decision = client.FailFast
var _ = map[bool]int{false: 0, client.FailFast == 2: 1}
var _ *client.Failure = new(client.Failure)
var _ *string = &new(client.Failure).Cache
var _ *string = &new(client.Failure).Key
var _ *string = &new(client.Failure).Node
var _ *error = &new(client.Failure).Err
var _ *bool = &new(client.Failure).HasStale
var _ *time.Duration = &new(client.Failure).StaleFor
var _ map[client.Failure]bool // comparable
var _ *client.FlushError = new(client.FlushError)
var _ *[]string = &new(client.FlushError).Keys
var _ *int = &new(client.FlushError).Dropped
var _ *bool = &new(client.FlushError).Closed
var _ func() string = new(client.FlushError).Error
var _ func() error = new(client.FlushError).Unwrap
var _ *client.ForeignOptions = new(client.ForeignOptions)
var _ *string = &new(client.ForeignOptions).Rules
var _ **client.Options = &new(client.ForeignOptions).Centre
var _ *string = &new(client.ForeignOptions).Name
var _ *int = &new(client.ForeignOptions).Variants
var _ map[client.ForeignOptions]bool // comparable
var _ func(context.Context) context.Context = client.Fresh
var _ *client.Hook = new(client.Hook)
var _ *func(ctx context.Context, call client.Call) context.Context = &new(client.Hook).Start
var _ *func(ctx context.Context, call client.Call) = &new(client.Hook).End
var _ *func(client.Event) = &new(client.Hook).Event

func _[V any]() {
	var _ *client.Item[V] = new(client.Item[V])
	var _ *V = &new(client.Item[V]).Value
	var _ *client.Source = &new(client.Item[V]).Source
	var _ *time.Duration = &new(client.Item[V]).Age
}

func _[V any]() {
	var _ func() client.Codec[V] = client.JSON[V]
}

var _ func(error) error = client.KeyError

func _[K comparable, V any]() {
	var _ *client.Loader[K, V] = new(client.Loader[K, V])
	var _ client.Loader[K, V] = (interface {
		Load(ctx context.Context, key K) (V, error)
	})(nil) // users implement it
	var _ func(context.Context, K) (V, error) = zero[client.Loader[K, V]]().Load
}

func _[K comparable, V any]() {
	var _ *client.LoaderFunc[K, V] = new(client.LoaderFunc[K, V])
	var _ = (*func(ctx context.Context, key K) (V, error))(new(client.LoaderFunc[K, V]))
	var _ func(context.Context, K) (V, error) = zero[client.LoaderFunc[K, V]]().Load
}

var _ *client.Near = new(client.Near)
var _ = (*uint8)(new(client.Near))
var _ client.Near = client.NearAll
var _ = map[bool]int{false: 0, client.NearAll == 2: 1}
var _ client.Near = client.NearHot
var _ = map[bool]int{false: 0, client.NearHot == 0: 1}
var _ client.Near = client.NearOff
var _ = map[bool]int{false: 0, client.NearOff == 1: 1}
var _ client.Near = client.NearPlain
var _ = map[bool]int{false: 0, client.NearPlain == 3: 1}
var _ *client.NearStats = new(client.NearStats)
var _ *uint64 = &new(client.NearStats).Hits
var _ *uint64 = &new(client.NearStats).Shared
var _ *uint64 = &new(client.NearStats).Fetches
var _ *uint64 = &new(client.NearStats).Invalidations
var _ *uint64 = &new(client.NearStats).Resets
var _ *uint64 = &new(client.NearStats).Evictions
var _ *int = &new(client.NearStats).Entries
var _ *int = &new(client.NearStats).Bytes
var _ *int = &new(client.NearStats).Links
var _ *map[string]string = &new(client.NearStats).Hot
var _ *bool = &new(client.NearStats).Centre

func _[K comparable, V any]() {
	var _ func(*client.Client, client.CacheOptions[K, V]) (*client.Cache[K, V], error) = client.NewCache[K, V]
}

var _ client.Compression = client.NoCompression
var _ = map[bool]int{false: 0, client.NoCompression == 2: 1}
var _ client.Retry = client.NoRetry
var _ = map[bool]int{false: 0, client.NoRetry == 1: 1}
var _ *client.Node = new(client.Node)
var _ = zero[client.Node]().Embedded // its type has no public name
var _ *client.OpError = new(client.OpError)
var _ *string = &new(client.OpError).Op
var _ *string = &new(client.OpError).Key
var _ *string = &new(client.OpError).Node
var _ *error = &new(client.OpError).Err
var _ map[client.OpError]bool // comparable
var _ func() string = new(client.OpError).Error
var _ func() error = new(client.OpError).Unwrap
var _ func(context.Context, client.Options) (*client.Client, error) = client.Open
var _ *client.Options = new(client.Options)
var _ *[]string = &new(client.Options).Seeds
var _ *client.Node = &new(client.Options).Node
var _ *[]string = &new(client.Options).Standby
var _ *bool = &new(client.Options).StartWhileDown
var _ *string = &new(client.Options).Username
var _ *string = &new(client.Options).Password
var _ *int = &new(client.Options).DB
var _ *string = &new(client.Options).Name
var _ *time.Duration = &new(client.Options).Timeout
var _ *time.Duration = &new(client.Options).DialTimeout
var _ *time.Duration = &new(client.Options).StallAfter
var _ *client.Retry = &new(client.Options).Retry
var _ *bool = &new(client.Options).OwnersOnly
var _ *int = &new(client.Options).MaxInFlight
var _ *int = &new(client.Options).MaxReply
var _ *time.Duration = &new(client.Options).RefreshEvery
var _ **tls.Config = &new(client.Options).TLS
var _ *func(ctx context.Context, addr string) (net.Conn, error) = &new(client.Options).Dialer
var _ *client.Near = &new(client.Options).Near
var _ *int = &new(client.Options).NearBytes
var _ *client.ForeignOptions = &new(client.Options).Foreign
var _ *time.Duration = &new(client.Options).CloseTimeout
var _ *int = &new(client.Options).MaxLoads
var _ *int = &new(client.Options).StaleBytes
var _ *string = &new(client.Options).PolicyFile
var _ *[]client.Hook = &new(client.Options).Hooks
var _ **slog.Logger = &new(client.Options).Logger
var _ *client.Policy = new(client.Policy)
var _ client.Policy = (interface {
	OnFailure(ctx context.Context, f client.Failure) client.Decision
})(nil) // users implement it
var _ func(context.Context, client.Failure) client.Decision = zero[client.Policy]().OnFailure
var _ client.Decision = client.QueryOrigin
var _ = map[bool]int{false: 0, client.QueryOrigin == 0: 1}
var _ func(int, client.Policy) client.Policy = client.RateLimited

func _[V ~string | ~[]byte]() {
	var _ func() client.Codec[V] = client.Raw[V]
}

var _ *client.Reply = new(client.Reply)
var _ *client.Value = &new(client.Reply).Value
var _ *error = &new(client.Reply).Err
var _ *client.Retry = new(client.Retry)
var _ = (*uint8)(new(client.Retry))
var _ client.Retry = client.RetryOnce
var _ = map[bool]int{false: 0, client.RetryOnce == 0: 1}
var _ client.Compression = client.S2
var _ = map[bool]int{false: 0, client.S2 == 0: 1}
var _ func(time.Duration, client.Policy) client.Policy = client.ServeStale
var _ *client.ServerError = new(client.ServerError)
var _ = (*string)(new(client.ServerError))
var _ func() string = zero[client.ServerError]().Code
var _ func() string = zero[client.ServerError]().Error
var _ func(context.Context, client.EntryOptions) bool = client.SetEntryOptions

func _[K comparable]() {
	var _ func(context.Context, K, client.EntryOptions) bool = client.SetEntryOptionsFor[K]
}

var _ *client.SetOptions = new(client.SetOptions)
var _ *time.Duration = &new(client.SetOptions).TTL
var _ *bool = &new(client.SetOptions).KeepTTL
var _ *bool = &new(client.SetOptions).IfAbsent
var _ *bool = &new(client.SetOptions).IfPresent
var _ *bool = &new(client.SetOptions).Return
var _ map[client.SetOptions]bool // comparable
var _ *client.SetResult = new(client.SetResult)
var _ *bool = &new(client.SetResult).Stored
var _ *[]byte = &new(client.SetResult).Old
var _ *client.Source = new(client.Source)
var _ = (*string)(new(client.Source))
var _ client.Source = client.SourceCluster
var _ = map[bool]int{false: 0, client.SourceCluster == "cluster": 1}
var _ client.Source = client.SourceCopy
var _ = map[bool]int{false: 0, client.SourceCopy == "copy": 1}
var _ client.Source = client.SourceLoader
var _ = map[bool]int{false: 0, client.SourceLoader == "loader": 1}
var _ client.Source = client.SourceNear
var _ = map[bool]int{false: 0, client.SourceNear == "near": 1}
var _ client.Source = client.SourceNegative
var _ = map[bool]int{false: 0, client.SourceNegative == "negative": 1}
var _ client.Source = client.SourceStale
var _ = map[bool]int{false: 0, client.SourceStale == "stale": 1}
var _ *client.StandbyStats = new(client.StandbyStats)
var _ *int = &new(client.StandbyStats).Slots
var _ *bool = &new(client.StandbyStats).Ready
var _ *bool = &new(client.StandbyStats).Linked
var _ *time.Duration = &new(client.StandbyStats).RoundTrip
var _ *string = &new(client.StandbyStats).Waiting
var _ *int = &new(client.StandbyStats).PendingKeys
var _ *uint64 = &new(client.StandbyStats).Switches
var _ *uint64 = &new(client.StandbyStats).StepsBack
var _ *uint64 = &new(client.StandbyStats).Returns
var _ map[client.StandbyStats]bool // comparable
var _ *client.Stats = new(client.Stats)
var _ *uint64 = &new(client.Stats).Calls
var _ *uint64 = &new(client.Stats).Moved
var _ *uint64 = &new(client.Stats).Asked
var _ *uint64 = &new(client.Stats).TryAgains
var _ *uint64 = &new(client.Stats).Retries
var _ *uint64 = &new(client.Stats).Copies
var _ *uint64 = &new(client.Stats).Timeouts
var _ *uint64 = &new(client.Stats).Refused
var _ *uint64 = &new(client.Stats).Shed
var _ *uint64 = &new(client.Stats).Refreshes
var _ *uint64 = &new(client.Stats).RefreshErrors
var _ *uint64 = &new(client.Stats).Dials
var _ *uint64 = &new(client.Stats).DialErrors
var _ *int = &new(client.Stats).Links
var _ map[client.Stats]bool // comparable
var _ client.Decision = client.UseStale
var _ = map[bool]int{false: 0, client.UseStale == 1: 1}
var _ *client.Value = new(client.Value)
var _ func() []client.Value = zero[client.Value]().Array
var _ func() bool = zero[client.Value]().Bool
var _ func() []byte = zero[client.Value]().Bytes
var _ func() error = zero[client.Value]().Err
var _ func() (float64, error) = zero[client.Value]().Float
var _ func() (int64, error) = zero[client.Value]().Int
var _ func() bool = zero[client.Value]().IsNull
var _ func() map[string]client.Value = zero[client.Value]().Map
var _ func() string = zero[client.Value]().String
var _ func() string = zero[client.Value]().Text
var _ client.Compression = client.Zstd
var _ = map[bool]int{false: 0, client.Zstd == 1: 1}
var _ *clienttest.Cluster = new(clienttest.Cluster)
var _ func() string = new(clienttest.Cluster).Add
var _ func(client.Options) *client.Client = new(clienttest.Cluster).Client
var _ func(time.Duration, ...string) = new(clienttest.Cluster).Delay
var _ func(...string) = new(clienttest.Cluster).Drop
var _ func(...string) = new(clienttest.Cluster).Freeze
var _ func(...string) = new(clienttest.Cluster).Heal
var _ func(...string) = new(clienttest.Cluster).Kill
var _ func() []string = new(clienttest.Cluster).Nodes
var _ func(string) string = new(clienttest.Cluster).Owner
var _ func(...string) = new(clienttest.Cluster).Refuse
var _ func(...string) = new(clienttest.Cluster).Reset
var _ func(testing.TB, clienttest.Options) *clienttest.Cluster = clienttest.New
var _ *clienttest.Options = new(clienttest.Options)
var _ *int = &new(clienttest.Options).Nodes
var _ *int = &new(clienttest.Options).Replicas
var _ map[clienttest.Options]bool // comparable
var _ func(cli.Options) = cli.Main
var _ *cli.Options = new(cli.Options)
var _ *map[string]func() eviction.Policy = &new(cli.Options).Policies
var _ *map[string]func() placement.Strategy = &new(cli.Options).Placements
var _ untypedNumber = diagnostics.MaxKept
var _ = map[bool]int{false: 0, diagnostics.MaxKept == 10000: 1}
var _ *diagnostics.Options = new(diagnostics.Options)
var _ *time.Duration = &new(diagnostics.Options).SlowerThan
var _ *int64 = &new(diagnostics.Options).RequestLarger
var _ *int64 = &new(diagnostics.Options).ReplyLarger
var _ *int = &new(diagnostics.Options).SlowKept
var _ *int = &new(diagnostics.Options).RequestsKept
var _ *int = &new(diagnostics.Options).RepliesKept
var _ *time.Duration = &new(diagnostics.Options).LatencyThreshold
var _ *string = &new(diagnostics.Options).DebugCommand
var _ *bool = &new(diagnostics.Options).SlotStats
var _ *string = &new(diagnostics.Options).ConfigFile
var _ *func(values map[string]string) error = &new(diagnostics.Options).Rewrite
var _ func() diagnostics.Options = zero[diagnostics.Options]().WithDefaults
var _ untypedNumber = discovery.DefaultPort
var _ = map[bool]int{false: 0, discovery.DefaultPort == 7001: 1}
var _ time.Duration = discovery.DefaultTTL
var _ = map[bool]int{false: 0, discovery.DefaultTTL == 15000000000: 1}
var _ untypedString = discovery.Forms
var _ = map[bool]int{false: 0, discovery.Forms == "static, file:PATH, dns:NAME[:PORT], srv:_service._tcp.NAME, etcd:URL/PREFIX or consul:URL/SERVICE": 1}
var _ untypedNumber = discovery.MaxBody
var _ = map[bool]int{false: 0, discovery.MaxBody == 1048576: 1}
var _ untypedNumber = discovery.MaxSeeds
var _ = map[bool]int{false: 0, discovery.MaxSeeds == 256: 1}
var _ *discovery.Options = new(discovery.Options)
var _ *string = &new(discovery.Options).Token
var _ *string = &new(discovery.Options).CA
var _ *string = &new(discovery.Options).Cert
var _ *string = &new(discovery.Options).Key
var _ *time.Duration = &new(discovery.Options).TTL
var _ *discovery.Resolver = &new(discovery.Options).Resolver
var _ *http.RoundTripper = &new(discovery.Options).Transport
var _ map[discovery.Options]bool // comparable
var _ func(string, discovery.Options) (discovery.Source, error) = discovery.Parse
var _ *discovery.Registrar = new(discovery.Registrar)
var _ discovery.Registrar = (interface {
	Register(ctx context.Context, addr string) error
	discovery.Source
})(nil) // users implement it
var _ func(context.Context, string) error = zero[discovery.Registrar]().Register
var _ func(context.Context) ([]string, error) = zero[discovery.Registrar]().Seeds
var _ *discovery.Resolver = new(discovery.Resolver)
var _ discovery.Resolver = (interface {
	LookupNetIP(ctx context.Context, network string, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service string, proto string, name string) (string, []*net.SRV, error)
})(nil) // users implement it
var _ func(context.Context, string, string) ([]netip.Addr, error) = zero[discovery.Resolver]().LookupNetIP
var _ func(context.Context, string, string, string) (string, []*net.SRV, error) = zero[discovery.Resolver]().LookupSRV
var _ *discovery.Source = new(discovery.Source)
var _ discovery.Source = (interface {
	Seeds(ctx context.Context) ([]string, error)
})(nil) // users implement it
var _ func(context.Context) ([]string, error) = zero[discovery.Source]().Seeds
var _ time.Duration = discovery.Timeout
var _ = map[bool]int{false: 0, discovery.Timeout == 3000000000: 1}
var _ *eviction.Class = new(eviction.Class)
var _ *string = &new(eviction.Class).Prefix
var _ *int = &new(eviction.Class).Rank
var _ *int64 = &new(eviction.Class).Quota
var _ map[eviction.Class]bool // comparable
var _ *eviction.ClassStats = new(eviction.ClassStats)
var _ *eviction.Class = &new(eviction.ClassStats).Class
var _ *int64 = &new(eviction.ClassStats).Bytes
var _ *int64 = &new(eviction.ClassStats).Evicted
var _ map[eviction.ClassStats]bool // comparable
var _ eviction.Verdict = eviction.Demote
var _ = map[bool]int{false: 0, eviction.Demote == 2: 1}
var _ eviction.Verdict = eviction.Drop
var _ = map[bool]int{false: 0, eviction.Drop == 0: 1}
var _ eviction.Verdict = eviction.Keep
var _ = map[bool]int{false: 0, eviction.Keep == 1: 1}
var _ untypedNumber = eviction.MaxClasses
var _ = map[bool]int{false: 0, eviction.MaxClasses == 8: 1}
var _ untypedNumber = eviction.MaxRank
var _ = map[bool]int{false: 0, eviction.MaxRank == 100: 1}
var _ *eviction.Policy = new(eviction.Policy)
var _ eviction.Policy = (interface {
	Class(w eviction.Write) int
	Judge(r eviction.Record) eviction.Verdict
	Score(g eviction.Segment) int64
})(nil) // users implement it
var _ func(eviction.Write) int = zero[eviction.Policy]().Class
var _ func(eviction.Record) eviction.Verdict = zero[eviction.Policy]().Judge
var _ func(eviction.Segment) int64 = zero[eviction.Policy]().Score
var _ *eviction.Record = new(eviction.Record)
var _ *[]byte = &new(eviction.Record).Key
var _ *int = &new(eviction.Record).Size
var _ *int = &new(eviction.Record).Class
var _ *int = &new(eviction.Record).Reads
var _ *int64 = &new(eviction.Record).LastAccess
var _ *int64 = &new(eviction.Record).Deadline
var _ *int64 = &new(eviction.Record).Now
var _ *int = &new(eviction.Record).Pressure
var _ *eviction.Segment = new(eviction.Segment)
var _ *int = &new(eviction.Segment).Class
var _ *uint64 = &new(eviction.Segment).Age
var _ *int = &new(eviction.Segment).Entries
var _ *int64 = &new(eviction.Segment).Bytes
var _ *int = &new(eviction.Segment).Volatile
var _ *int64 = &new(eviction.Segment).Soonest
var _ *int64 = &new(eviction.Segment).Latest
var _ *int64 = &new(eviction.Segment).Now
var _ *[8]int64 = &new(eviction.Segment).ClassBytes
var _ *int64 = &new(eviction.Segment).MaxBytes
var _ map[eviction.Segment]bool // comparable
var _ *eviction.Verdict = new(eviction.Verdict)
var _ = (*uint8)(new(eviction.Verdict))
var _ *eviction.Write = new(eviction.Write)
var _ *[]byte = &new(eviction.Write).Key
var _ *int = &new(eviction.Write).Size
var _ *int64 = &new(eviction.Write).Deadline
var _ *int64 = &new(eviction.Write).Now
var _ *local.Bytes = new(local.Bytes)
var _ func() []local.ClassStats = new(local.Bytes).ClassStats
var _ func() = new(local.Bytes).Clear
var _ func() error = new(local.Bytes).Close
var _ func([]byte) bool = new(local.Bytes).Delete
var _ func(context.Context, string, time.Duration) (bool, error) = new(local.Bytes).Expire
var _ func([]byte, []byte) ([]byte, bool) = new(local.Bytes).Get
var _ func() int = new(local.Bytes).Len
var _ func(context.Context, ...string) ([][]byte, error) = new(local.Bytes).MGet
var _ func(context.Context, ...string) (int, error) = new(local.Bytes).Remove
var _ func() local.Restored = new(local.Bytes).Restored
var _ func([]byte, []byte, time.Duration) error = new(local.Bytes).Set
var _ func(int64) error = new(local.Bytes).SetMaxMemory
var _ func() local.Stats = new(local.Bytes).Stats
var _ func() (int64, string) = new(local.Bytes).TakenOver
var _ func([]byte, time.Duration) bool = new(local.Bytes).Touch

func _[K comparable, V any]() {
	var _ *local.Cache[K, V] = new(local.Cache[K, V])
	var _ func() *local.Bytes = new(local.Cache[K, V]).Bytes
	var _ func() = new(local.Cache[K, V]).Clear
	var _ func() error = new(local.Cache[K, V]).Close
	var _ func(K) (bool, error) = new(local.Cache[K, V]).Delete
	var _ func(context.Context, K, time.Duration) (bool, error) = new(local.Cache[K, V]).Expire
	var _ func(K) (V, bool, error) = new(local.Cache[K, V]).Get
	var _ func() int = new(local.Cache[K, V]).Len
	var _ func(context.Context, ...K) ([]*V, error) = new(local.Cache[K, V]).MGet
	var _ func(context.Context, ...K) (int, error) = new(local.Cache[K, V]).Remove
	var _ func() local.Restored = new(local.Cache[K, V]).Restored
	var _ func(K, V, time.Duration) error = new(local.Cache[K, V]).Set
	var _ func(int64) error = new(local.Cache[K, V]).SetMaxMemory
	var _ func() local.Stats = new(local.Cache[K, V]).Stats
	var _ func(K, time.Duration) (bool, error) = new(local.Cache[K, V]).Touch
}

var _ *eviction.Class = new(local.Class)
var _ *string = &new(local.Class).Prefix
var _ *int = &new(local.Class).Rank
var _ *int64 = &new(local.Class).Quota
var _ map[local.Class]bool // comparable
var _ *eviction.ClassStats = new(local.ClassStats)
var _ *eviction.Class = &new(local.ClassStats).Class
var _ *int64 = &new(local.ClassStats).Bytes
var _ *int64 = &new(local.ClassStats).Evicted
var _ map[local.ClassStats]bool // comparable

func _[T any]() {
	var _ *local.Codec[T] = new(local.Codec[T])
	var _ local.Codec[T] = (interface {
		Append(dst []byte, v T) ([]byte, error)
		Decode(b []byte) (T, error)
	})(nil) // users implement it
	var _ func([]byte, T) ([]byte, error) = zero[local.Codec[T]]().Append
	var _ func([]byte) (T, error) = zero[local.Codec[T]]().Decode
}

func _[K comparable, V any]() {
	var _ *local.Codecs[K, V] = new(local.Codecs[K, V])
	var _ *local.Codec[K] = &new(local.Codecs[K, V]).Key
	var _ *local.Codec[V] = &new(local.Codecs[K, V]).Value
	var _ map[local.Codecs[K, V]]bool // comparable
}

var _ untypedNumber = local.DefaultMaxMemory
var _ = map[bool]int{false: 0, local.DefaultMaxMemory == 268435456: 1}
var _ untypedNumber = local.DefaultMaxValue
var _ = map[bool]int{false: 0, local.DefaultMaxValue == 262144: 1}
var _ untypedString = local.DefaultPolicy
var _ = map[bool]int{false: 0, local.DefaultPolicy == "s3fifo": 1}
var _ eviction.Verdict = local.Demote
var _ = map[bool]int{false: 0, local.Demote == 2: 1}
var _ eviction.Verdict = local.Drop
var _ = map[bool]int{false: 0, local.Drop == 0: 1}
var _ *error = &local.ErrClosed
var _ *error = &local.ErrConfig
var _ *error = &local.ErrNoMemory
var _ *error = &local.ErrTooLarge
var _ *eviction.Policy = new(local.EvictionPolicy)
var _ local.EvictionPolicy = (interface {
	Class(w eviction.Write) int
	Judge(r eviction.Record) eviction.Verdict
	Score(g eviction.Segment) int64
})(nil) // users implement it
var _ func(eviction.Write) int = zero[local.EvictionPolicy]().Class
var _ func(eviction.Record) eviction.Verdict = zero[local.EvictionPolicy]().Judge
var _ func(eviction.Segment) int64 = zero[local.EvictionPolicy]().Score
var _ *eviction.Record = new(local.EvictionRecord)
var _ *[]byte = &new(local.EvictionRecord).Key
var _ *int = &new(local.EvictionRecord).Size
var _ *int = &new(local.EvictionRecord).Class
var _ *int = &new(local.EvictionRecord).Reads
var _ *int64 = &new(local.EvictionRecord).LastAccess
var _ *int64 = &new(local.EvictionRecord).Deadline
var _ *int64 = &new(local.EvictionRecord).Now
var _ *int = &new(local.EvictionRecord).Pressure
var _ *eviction.Segment = new(local.EvictionSegment)
var _ *int = &new(local.EvictionSegment).Class
var _ *uint64 = &new(local.EvictionSegment).Age
var _ *int = &new(local.EvictionSegment).Entries
var _ *int64 = &new(local.EvictionSegment).Bytes
var _ *int = &new(local.EvictionSegment).Volatile
var _ *int64 = &new(local.EvictionSegment).Soonest
var _ *int64 = &new(local.EvictionSegment).Latest
var _ *int64 = &new(local.EvictionSegment).Now
var _ *[8]int64 = &new(local.EvictionSegment).ClassBytes
var _ *int64 = &new(local.EvictionSegment).MaxBytes
var _ map[local.EvictionSegment]bool // comparable
var _ *eviction.Write = new(local.EvictionWrite)
var _ *[]byte = &new(local.EvictionWrite).Key
var _ *int = &new(local.EvictionWrite).Size
var _ *int64 = &new(local.EvictionWrite).Deadline
var _ *int64 = &new(local.EvictionWrite).Now

func _[T any]() {
	var _ func() local.Codec[T] = local.JSON[T]
}

var _ eviction.Verdict = local.Keep
var _ = map[bool]int{false: 0, local.Keep == 1: 1}
var _ untypedNumber = local.MaxClasses
var _ = map[bool]int{false: 0, local.MaxClasses == 8: 1}
var _ func(local.Options) (*local.Bytes, error) = local.New

func _[K comparable, V any]() {
	var _ func(local.Options, local.Codecs[K, V]) (*local.Cache[K, V], error) = local.NewCache[K, V]
}

var _ *local.Options = new(local.Options)
var _ *int64 = &new(local.Options).MaxMemory
var _ *int = &new(local.Options).MaxValue
var _ *string = &new(local.Options).Policy
var _ *[]eviction.Class = &new(local.Options).Classes
var _ *eviction.Policy = &new(local.Options).Eviction
var _ *uint64 = &new(local.Options).Seed
var _ *func() int64 = &new(local.Options).Now
var _ *string = &new(local.Options).File
var _ func() []string = local.Policies
var _ *local.Restored = new(local.Restored)
var _ *int64 = &new(local.Restored).Entries
var _ *error = &new(local.Restored).Err
var _ map[local.Restored]bool // comparable
var _ *local.Stats = new(local.Stats)
var _ *int = &new(local.Stats).Len
var _ *int64 = &new(local.Stats).Bytes
var _ *int64 = &new(local.Stats).MaxMemory
var _ *int64 = &new(local.Stats).Hits
var _ *int64 = &new(local.Stats).Misses
var _ *int64 = &new(local.Stats).Sets
var _ *int64 = &new(local.Stats).Expired
var _ *int64 = &new(local.Stats).Evicted
var _ *int64 = &new(local.Stats).Deleted
var _ *int64 = &new(local.Stats).Cleared
var _ *int64 = &new(local.Stats).PolicyFaults
var _ map[local.Stats]bool // comparable
var _ func() float64 = zero[local.Stats]().HitRatio
var _ *eviction.Verdict = new(local.Verdict)
var _ = (*uint8)(new(local.Verdict))
var _ *lua.Engine = new(lua.Engine)
var _ = new(lua.Engine).Adopt // its type has no public name
var _ func(int64) = new(lua.Engine).BeginEra
var _ func([]byte) = new(lua.Engine).Compile
var _ func() int64 = new(lua.Engine).Era
var _ func([]byte) bool = new(lua.Engine).Exists
var _ func() = new(lua.Engine).Flush
var _ func() (int, int64) = new(lua.Engine).Kept
var _ func() (int, int) = new(lua.Engine).Kill
var _ func([]byte) (string, error) = new(lua.Engine).Load
var _ = new(lua.Engine).Offered      // its type has no public name
var _ = new(lua.Engine).OfferedAfter // its type has no public name
var _ = new(lua.Engine).Run          // its type has no public name
var _ = new(lua.Engine).Try          // its type has no public name
var _ func(func()) = new(lua.Engine).Watch
var _ untypedNumber = lua.MaxBytes
var _ = map[bool]int{false: 0, lua.MaxBytes == 16777216: 1}
var _ untypedNumber = lua.MaxInstructions
var _ = map[bool]int{false: 0, lua.MaxInstructions == 1048576: 1}
var _ untypedNumber = lua.MaxKept
var _ = map[bool]int{false: 0, lua.MaxKept == 8388608: 1}
var _ untypedNumber = lua.MaxMillis
var _ = map[bool]int{false: 0, lua.MaxMillis == 250: 1}
var _ untypedNumber = lua.MaxScripts
var _ = map[bool]int{false: 0, lua.MaxScripts == 1024: 1}
var _ untypedNumber = lua.MaxSource
var _ = map[bool]int{false: 0, lua.MaxSource == 262144: 1}
var _ untypedNumber = lua.MaxSteps
var _ = map[bool]int{false: 0, lua.MaxSteps == 16777216: 1}
var _ untypedNumber = lua.MaxString
var _ = map[bool]int{false: 0, lua.MaxString == 4194304: 1}
var _ func(*slog.Logger) *lua.Engine = lua.New
var _ untypedNumber = placement.NoOwner
var _ = map[bool]int{false: 0, placement.NoOwner == 65535: 1}
var _ *placement.Node = new(placement.Node)
var _ *string = &new(placement.Node).ID
var _ *float64 = &new(placement.Node).Weight
var _ map[placement.Node]bool // comparable
var _ func([]placement.Node, *placement.Table) = placement.Ring
var _ func(string) uint16 = placement.Slot
var _ untypedNumber = placement.Slots
var _ = map[bool]int{false: 0, placement.Slots == 16384: 1}
var _ *placement.Strategy = new(placement.Strategy)
var _ placement.Strategy = (interface {
	Name() string
	Place(nodes []placement.Node, t *placement.Table)
})(nil) // users implement it
var _ func() string = zero[placement.Strategy]().Name
var _ func([]placement.Node, *placement.Table) = zero[placement.Strategy]().Place
var _ *placement.Table = new(placement.Table)
var _ = (*[16384]uint16)(new(placement.Table))
var _ func() = new(placement.Table).Clear
var _ *placement.Zoned = new(placement.Zoned)
var _ placement.Zoned = (interface {
	PlaceInZones(nodes []placement.Node, zones []string, t *placement.Table)
	placement.Strategy
})(nil) // users implement it
var _ func() string = zero[placement.Zoned]().Name
var _ func([]placement.Node, *placement.Table) = zero[placement.Zoned]().Place
var _ func([]placement.Node, []string, *placement.Table) = zero[placement.Zoned]().PlaceInZones
var _ *stats.Booking = new(stats.Booking)
var _ *string = &new(stats.Booking).Purpose
var _ *int64 = &new(stats.Booking).Bytes
var _ map[stats.Booking]bool // comparable
var _ *stats.Change = new(stats.Change)
var _ *string = &new(stats.Change).ID
var _ *string = &new(stats.Change).Kind
var _ *float64 = &new(stats.Change).Percent
var _ *int = &new(stats.Change).Slots
var _ *int = &new(stats.Change).SlotsDone
var _ *int64 = &new(stats.Change).Keys
var _ *int64 = &new(stats.Change).Bytes
var _ *int64 = &new(stats.Change).KeysLeft
var _ *float64 = &new(stats.Change).KeysPerSec
var _ *time.Duration = &new(stats.Change).Remaining
var _ map[stats.Change]bool // comparable
var _ *stats.Class = new(stats.Class)
var _ *string = &new(stats.Class).Prefix
var _ *int = &new(stats.Class).Rank
var _ *int64 = &new(stats.Class).Quota
var _ *int64 = &new(stats.Class).Bytes
var _ *int64 = &new(stats.Class).Evicted
var _ map[stats.Class]bool // comparable
var _ *stats.Clients = new(stats.Clients)
var _ *int64 = &new(stats.Clients).Limit
var _ *int64 = &new(stats.Clients).Waiting
var _ *int64 = &new(stats.Clients).Watching
var _ *int64 = &new(stats.Clients).WatchedKeys
var _ *int64 = &new(stats.Clients).Tracking
var _ *int64 = &new(stats.Clients).TrackedKeys
var _ *int64 = &new(stats.Clients).TrackedItems
var _ *int = &new(stats.Clients).TrackedPrefixes
var _ *uint64 = &new(stats.Clients).MessagesSent
var _ *uint64 = &new(stats.Clients).MessagesDropped
var _ map[stats.Clients]bool // comparable
var _ *stats.Cluster = new(stats.Cluster)
var _ *string = &new(stats.Cluster).View
var _ *uint64 = &new(stats.Cluster).Epoch
var _ *uint64 = &new(stats.Cluster).OwnEpoch
var _ *int = &new(stats.Cluster).Members
var _ *int = &new(stats.Cluster).Owners
var _ *int = &new(stats.Cluster).SuspectSlots
var _ *uint64 = &new(stats.Cluster).GossipSent
var _ *uint64 = &new(stats.Cluster).GossipReceived
var _ map[stats.Cluster]bool // comparable
var _ *stats.Command = new(stats.Command)
var _ *string = &new(stats.Command).Name
var _ *uint64 = &new(stats.Command).Calls
var _ *uint64 = &new(stats.Command).Failed
var _ *uint64 = &new(stats.Command).Rejected
var _ *time.Duration = &new(stats.Command).Total
var _ *time.Duration = &new(stats.Command).P50
var _ *time.Duration = &new(stats.Command).P99
var _ *time.Duration = &new(stats.Command).P999
var _ map[stats.Command]bool // comparable
var _ *stats.Compress = new(stats.Compress)
var _ *int = &new(stats.Compress).Rules
var _ *int64 = &new(stats.Compress).Entries
var _ *int64 = &new(stats.Compress).OriginalBytes
var _ *int64 = &new(stats.Compress).StoredBytes
var _ *int = &new(stats.Compress).Dictionaries
var _ *int64 = &new(stats.Compress).DictionaryBytes
var _ *uint64 = &new(stats.Compress).Trained
var _ *uint64 = &new(stats.Compress).Rejected
var _ *uint64 = &new(stats.Compress).Damaged
var _ map[stats.Compress]bool // comparable
var _ *stats.Database = new(stats.Database)
var _ *int = &new(stats.Database).Number
var _ *int64 = &new(stats.Database).Keys
var _ *int64 = &new(stats.Database).WithTTL
var _ map[stats.Database]bool // comparable
var _ *stats.Handoff = new(stats.Handoff)
var _ *int = &new(stats.Handoff).ImportingSlots
var _ *int = &new(stats.Handoff).ExportedSlots
var _ *uint64 = &new(stats.Handoff).PulledKeys
var _ *uint64 = &new(stats.Handoff).PullMisses
var _ *uint64 = &new(stats.Handoff).PullTimeouts
var _ *uint64 = &new(stats.Handoff).PullFailures
var _ *float64 = &new(stats.Handoff).PullShare
var _ *uint64 = &new(stats.Handoff).TransferredKeys
var _ *uint64 = &new(stats.Handoff).TransferredBytes
var _ *uint64 = &new(stats.Handoff).GivenKeys
var _ *uint64 = &new(stats.Handoff).GivenBytes
var _ *int = &new(stats.Handoff).ReturnKeptSlots
var _ *int = &new(stats.Handoff).ReturnDroppedSlots
var _ *int = &new(stats.Handoff).FadingSlots
var _ *int = &new(stats.Handoff).WithheldSlots
var _ *int64 = &new(stats.Handoff).ChangeLogKeys
var _ *int64 = &new(stats.Handoff).ChangeLogLimit
var _ *map[string]uint64 = &new(stats.Handoff).Dropped
var _ *stats.HotKeys = new(stats.HotKeys)
var _ *int = &new(stats.HotKeys).Keys
var _ *int = &new(stats.HotKeys).Announced
var _ *int = &new(stats.HotKeys).Relieved
var _ *int = &new(stats.HotKeys).Proposed
var _ *float64 = &new(stats.HotKeys).TopShare
var _ *int64 = &new(stats.HotKeys).Absorbed
var _ *int = &new(stats.HotKeys).Clients
var _ *uint64 = &new(stats.HotKeys).LevelChanges
var _ *int = &new(stats.HotKeys).Sample
var _ *uint64 = &new(stats.HotKeys).DroppedSamples
var _ *int64 = &new(stats.HotKeys).CopyBytes
var _ *uint64 = &new(stats.HotKeys).CopyReads
var _ map[stats.HotKeys]bool // comparable
var _ *stats.Intake = new(stats.Intake)
var _ *int64 = &new(stats.Intake).Stored
var _ *int64 = &new(stats.Intake).Refused
var _ *int64 = &new(stats.Intake).Skipped
var _ *int64 = &new(stats.Intake).Bytes
var _ map[stats.Intake]bool // comparable
var _ *stats.KeyClass = new(stats.KeyClass)
var _ *string = &new(stats.KeyClass).Name
var _ *int64 = &new(stats.KeyClass).Quota
var _ *int64 = &new(stats.KeyClass).Bytes
var _ *int64 = &new(stats.KeyClass).Evicted
var _ *int64 = &new(stats.KeyClass).ReplicaQuota
var _ *int64 = &new(stats.KeyClass).ReplicaBytes
var _ map[stats.KeyClass]bool // comparable
var _ *stats.Keys = new(stats.Keys)
var _ *int64 = &new(stats.Keys).Stored
var _ *int64 = &new(stats.Keys).Served
var _ *int64 = &new(stats.Keys).WithTTL
var _ *int64 = &new(stats.Keys).Replicas
var _ *int64 = &new(stats.Keys).Hits
var _ *int64 = &new(stats.Keys).Misses
var _ *int64 = &new(stats.Keys).Expired
var _ *int64 = &new(stats.Keys).Evicted
var _ *uint64 = &new(stats.Keys).Refused
var _ *uint64 = &new(stats.Keys).Large
var _ *float64 = &new(stats.Keys).ExpiredShare
var _ map[stats.Keys]bool // comparable
var _ *stats.Link = new(stats.Link)
var _ *string = &new(stats.Link).Name
var _ *string = &new(stats.Link).State
var _ *bool = &new(stats.Link).Paused
var _ *time.Duration = &new(stats.Link).Heard
var _ *int64 = &new(stats.Link).OwedKeys
var _ *int64 = &new(stats.Link).OwedBytes
var _ *int64 = &new(stats.Link).BacklogBytes
var _ *int64 = &new(stats.Link).SentBytes
var _ *int64 = &new(stats.Link).ReceivedBytes
var _ *int64 = &new(stats.Link).Drops
var _ *int64 = &new(stats.Link).Values
var _ *int64 = &new(stats.Link).ValuesLeftOut
var _ *int64 = &new(stats.Link).AgedSlots
var _ *float64 = &new(stats.Link).ExpectedHitRatio
var _ map[stats.Link]bool // comparable
var _ *stats.Member = new(stats.Member)
var _ *string = &new(stats.Member).State
var _ *float64 = &new(stats.Member).Presence
var _ *string = &new(stats.Member).Degraded
var _ *int = &new(stats.Member).SlotsOpening
var _ *int = &new(stats.Member).SlotsReleasing
var _ *int = &new(stats.Member).Pins
var _ *uint64 = &new(stats.Member).Rechecks
var _ *int = &new(stats.Member).RechecksFailed
var _ *[]stats.Change = &new(stats.Member).Changes
var _ *float64 = &new(stats.Member).HitsPerSec
var _ *float64 = &new(stats.Member).MissesPerSec
var _ *time.Duration = &new(stats.Member).P99
var _ *uint64 = &new(stats.Member).MembersLost
var _ *int = &new(stats.Member).FeatureLevel
var _ *stats.Memory = new(stats.Memory)
var _ *int64 = &new(stats.Memory).Limit
var _ *int64 = &new(stats.Memory).Used
var _ *int64 = &new(stats.Memory).Peak
var _ *int64 = &new(stats.Memory).Resident
var _ *int64 = &new(stats.Memory).Runtime
var _ *int64 = &new(stats.Memory).System
var _ *int64 = &new(stats.Memory).Arena
var _ *int64 = &new(stats.Memory).Live
var _ *int64 = &new(stats.Memory).Dead
var _ *int64 = &new(stats.Memory).Unfilled
var _ *int64 = &new(stats.Memory).Index
var _ *int64 = &new(stats.Memory).Ghosts
var _ *int64 = &new(stats.Memory).Slack
var _ *int64 = &new(stats.Memory).Windows
var _ *int64 = &new(stats.Memory).Feeds
var _ *int64 = &new(stats.Memory).Replicas
var _ *int64 = &new(stats.Memory).Outside
var _ *[]stats.Booking = &new(stats.Memory).Booked
var _ *int = &new(stats.Memory).Scripts
var _ *int64 = &new(stats.Memory).ScriptBytes
var _ *string = &new(stats.Memory).Policy
var _ *string = &new(stats.Memory).RedisPolicy
var _ *int = &new(stats.Memory).SmallQueuePercent
var _ *[]stats.Class = &new(stats.Memory).Classes
var _ *[]stats.KeyClass = &new(stats.Memory).KeyClasses
var _ *stats.Node = new(stats.Node)
var _ *stats.Server = &new(stats.Node).Server
var _ *stats.Sessions = &new(stats.Node).Sessions
var _ *stats.Clients = &new(stats.Node).Clients
var _ *stats.Keys = &new(stats.Node).Keys
var _ *[]stats.Database = &new(stats.Node).Databases
var _ *stats.Memory = &new(stats.Node).Memory
var _ *[]stats.Command = &new(stats.Node).Commands
var _ *map[string]uint64 = &new(stats.Node).Errors
var _ *stats.Cluster = &new(stats.Node).Cluster
var _ *stats.Member = &new(stats.Node).Member
var _ *[]stats.Peer = &new(stats.Node).Peers
var _ *stats.Intake = &new(stats.Node).Intake
var _ *stats.Handoff = &new(stats.Node).Handoff
var _ *stats.Replication = &new(stats.Node).Replication
var _ *stats.HotKeys = &new(stats.Node).HotKeys
var _ *stats.Protect = &new(stats.Node).Protect
var _ *stats.Compress = &new(stats.Node).Compress
var _ *stats.OwnCode = &new(stats.Node).OwnCode
var _ *[]stats.Link = &new(stats.Node).Links
var _ *[]stats.Refusal = &new(stats.Node).Refusals
var _ *stats.OwnCode = new(stats.OwnCode)
var _ *int64 = &new(stats.OwnCode).PolicyFaults
var _ *int64 = &new(stats.OwnCode).PlacementFaults
var _ *int = &new(stats.OwnCode).FallbackSlots
var _ map[stats.OwnCode]bool // comparable
var _ *stats.Peer = new(stats.Peer)
var _ *string = &new(stats.Peer).ID
var _ *string = &new(stats.Peer).Addr
var _ *string = &new(stats.Peer).State
var _ *string = &new(stats.Peer).Health
var _ *string = &new(stats.Peer).Degraded
var _ *time.Duration = &new(stats.Peer).RTT
var _ *time.Duration = &new(stats.Peer).DialRTT
var _ map[stats.Peer]bool // comparable
var _ *stats.Protect = new(stats.Protect)
var _ *int = &new(stats.Protect).Rules
var _ *int = &new(stats.Protect).Waiting
var _ *int = &new(stats.Protect).Deletes
var _ *uint64 = &new(stats.Protect).Misses
var _ *uint64 = &new(stats.Protect).Waited
var _ *uint64 = &new(stats.Protect).Saved
var _ *uint64 = &new(stats.Protect).InVain
var _ *uint64 = &new(stats.Protect).Early
var _ *uint64 = &new(stats.Protect).HeldOff
var _ *uint64 = &new(stats.Protect).Jittered
var _ *uint64 = &new(stats.Protect).OverLimit
var _ *uint64 = &new(stats.Protect).GraceServed
var _ *int64 = &new(stats.Protect).GraceBytes
var _ *int64 = &new(stats.Protect).GraceSinceMS
var _ *int64 = &new(stats.Protect).GraceOldestMS
var _ *int64 = &new(stats.Protect).OutageUntilMS
var _ map[stats.Protect]bool // comparable
var _ *stats.Refusal = new(stats.Refusal)
var _ *string = &new(stats.Refusal).Command
var _ *string = &new(stats.Refusal).Reason
var _ *uint64 = &new(stats.Refusal).Count
var _ map[stats.Refusal]bool // comparable
var _ *stats.Replication = new(stats.Replication)
var _ *string = &new(stats.Replication).Primary
var _ *int = &new(stats.Replication).Replicas
var _ *[]stats.Target = &new(stats.Replication).Targets
var _ *uint64 = &new(stats.Replication).Resyncs
var _ *uint64 = &new(stats.Replication).Lost
var _ *uint64 = &new(stats.Replication).FullSyncs
var _ *uint64 = &new(stats.Replication).PartialSyncs
var _ *int64 = &new(stats.Replication).RefillKeys
var _ *int64 = &new(stats.Replication).RefillLeftKeys
var _ *time.Duration = &new(stats.Replication).RefillLeft
var _ *int64 = &new(stats.Replication).CopiedKeys
var _ *int64 = &new(stats.Replication).MeasuredKeys
var _ *int64 = &new(stats.Replication).CopiedReads
var _ *int64 = &new(stats.Replication).MeasuredReads
var _ *int = &new(stats.Replication).HeldSlots
var _ *uint64 = &new(stats.Replication).Stored
var _ *uint64 = &new(stats.Replication).Refused
var _ *uint64 = &new(stats.Replication).Gaps
var _ *uint64 = &new(stats.Replication).Reads
var _ *int = &new(stats.Replication).Takeovers
var _ *int = &new(stats.Replication).KeptSlots
var _ *int64 = &new(stats.Replication).MirrorReads
var _ *stats.Server = new(stats.Server)
var _ *string = &new(stats.Server).ID
var _ *string = &new(stats.Server).Version
var _ *string = &new(stats.Server).Zone
var _ *int = &new(stats.Server).Port
var _ *string = &new(stats.Server).ConfigFile
var _ *time.Time = &new(stats.Server).Time
var _ *time.Duration = &new(stats.Server).Uptime
var _ *time.Duration = &new(stats.Server).UserCPU
var _ *time.Duration = &new(stats.Server).SystemCPU
var _ *bool = &new(stats.Server).Single
var _ *bool = &new(stats.Server).Unsharded
var _ *string = &new(stats.Server).Release
var _ *uint64 = &new(stats.Server).LogLinesDropped
var _ map[stats.Server]bool // comparable
var _ *stats.Sessions = new(stats.Sessions)
var _ *int64 = &new(stats.Sessions).Connected
var _ *int64 = &new(stats.Sessions).Peers
var _ *int64 = &new(stats.Sessions).Waiting
var _ *uint64 = &new(stats.Sessions).Total
var _ *uint64 = &new(stats.Sessions).Rejected
var _ *uint64 = &new(stats.Sessions).Commands
var _ *uint64 = &new(stats.Sessions).NetIn
var _ *uint64 = &new(stats.Sessions).NetOut
var _ *uint64 = &new(stats.Sessions).Reads
var _ *uint64 = &new(stats.Sessions).Writes
var _ *int64 = &new(stats.Sessions).RecentInput
var _ *int64 = &new(stats.Sessions).RecentOutput
var _ *uint64 = &new(stats.Sessions).DeniedAuth
var _ *uint64 = &new(stats.Sessions).DeniedCommand
var _ *uint64 = &new(stats.Sessions).DeniedKey
var _ *uint64 = &new(stats.Sessions).DeniedChannel
var _ *uint64 = &new(stats.Sessions).OutputLimit
var _ *int64 = &new(stats.Sessions).BufferBytes
var _ *int64 = &new(stats.Sessions).BufferLimit
var _ *uint64 = &new(stats.Sessions).BufferRefusals
var _ *int = &new(stats.Sessions).Channels
var _ *int = &new(stats.Sessions).ShardChannels
var _ *int = &new(stats.Sessions).Patterns
var _ *int = &new(stats.Sessions).Listening
var _ *int64 = &new(stats.Sessions).CertExpiry
var _ *float64 = &new(stats.Sessions).CommandsPerSec
var _ *float64 = &new(stats.Sessions).NetInPerSec
var _ *float64 = &new(stats.Sessions).NetOutPerSec
var _ map[stats.Sessions]bool // comparable
var _ *stats.Target = new(stats.Target)
var _ *string = &new(stats.Target).Addr
var _ *int = &new(stats.Target).Slots
var _ *int = &new(stats.Target).Complete
var _ *uint64 = &new(stats.Target).LagKeys
var _ *time.Duration = &new(stats.Target).Lag
var _ *uint64 = &new(stats.Target).Sent
var _ *uint64 = &new(stats.Target).Filled
var _ map[stats.Target]bool // comparable
