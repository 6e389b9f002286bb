package node

import (
	"context"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/introspect"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	// keptViews is how many earlier Views are remembered to find who still
	// serves a slot.
	keptViews = 8
	// contactInterval is the least time between two attempts to reach members
	// that only a peer knows.
	contactInterval = time.Second
	// startWait is how long Start waits for the agreement of the others.
	startWait = 2 * time.Second
	// newsWait is how long news of members are gathered before they make a View:
	// when a cluster starts they come in bursts, and each View costs a placement.
	newsWait = 3 * time.Millisecond
	// newsWaitEach is that time for each starting member beyond fewStarting, up to newsWaitMax.
	newsWaitEach = 50 * time.Millisecond
	fewStarting  = 4
	newsWaitMax  = time.Second
	// fewMembers is the size up to which work for each pair of members costs a cluster little.
	fewMembers = 8
	// restartHold is how long a restarted member keeps its place in the View
	// while it is on its way to become active again.
	restartHold = 2 * time.Second
)

// Members is what the node needs of membership; *membership.Membership is one.
type Members interface {
	Join(ctx context.Context) (int, error)
	Update(self topology.Member) error
	peer.Observer
	SetDegraded(on bool)
	Exchange(gossip string)
	Out(id, by topology.NodeID)
	Snapshot() membership.Snapshot
	Gossip() string
	Messages() (sent, received uint64) // of gossip
	Leave(ctx context.Context) error
	Close() error
}

// Front is the server in front of the node.
type Front interface {
	introspect.Server
	LastSessionID() uint64
	KeysAskedWithin(span time.Duration, except func(id uint64) bool) bool
	TakeHeaviest(most int) []server.ClientLoad
	ConnectionBytes() int64  // what connections hold beside their buffers
	SetHeadroom(bytes int64) // what buffers can hold before entries have to go
	WatchBuffers(await.Signal)
	SetLedger(server.Ledger)
	PoolBytes() int64
	SetPoolBudget(bytes int64)
	SubscriptionBytes() int64
	SetSubscriptionLimit(bytes int64)
	SetMaxValue(bytes int)
	// Publish hands a message to the sessions that listen to a channel, or to a
	// shard channel, and counts them. LeaveShards ends the subscriptions to the
	// shard channels that are gone. Neither blocks.
	Publish(channel, message []byte, shard bool) int
	Receivers(channel []byte, shard bool) int // whom Publish would count
	LeaveShards(gone func(channel string) bool)
	PublishRelayed(origin string, channel, message []byte) int
	// These serve the feeds of proxies: feeds.go.
	SetMembers([]msgfeed.Member)
	KeepRecent(on bool)
	NoteTurn()
	// HoldAfter makes every batch of commands after t call AwaitFresh first. The zero
	// time turns that off.
	HoldAfter(t time.Time)
	// These tell it when commands may be waiting in sockets: replaced.go.
	StoodStill(time.Duration)
	Suspect(on bool)
	DoubtSilent(time.Duration)
}

// Options configure a node.
type Options struct {
	// Values are the user's settings, see ringcache.Options. A new key needs no field here.
	setting.Values

	// ID is the node's ID. If zero it is read from DataDir, else derived from the cluster
	// name and the advertised address, else random.
	ID topology.NodeID
	// Host and Port are the advertised address. Port 0 means that there is no TCP listener.
	Host string
	Port uint16
	// Release is the version of ring-cache; Version is that of Redis which clients are told.
	Release string

	// Seeded says that Discovery, which includes the fixed Seeds here, may name other nodes.
	Seeded bool
	// Discovers says that it may name others than Seeds, and later others than now.
	Discovers bool
	// DrainStall ends a drain that has made no progress for so long. By default it applies
	// only if there is no DrainTimeout.
	DrainStall time.Duration
	// StepsByBytes makes JoinSteps an upper bound for joins and drains, which take as few as their entries need.
	StepsByBytes bool
	// WindowSettle replaces controlapi.Settle in tests.
	WindowSettle time.Duration

	// Engine and Membership carry what no user sets, such as shards and the bound gossip
	// address. Open overwrites the fields that follow from Values.
	Engine     engine.Options
	Membership membership.Options
	// StartMembership replaces membership.Start (tests).
	StartMembership func(membership.Options) (Members, error)

	// Dialer reaches peers; nil: TCP.
	Dialer respclient.Dialer
	// PlainDialer is Dialer without TLS; nil: that has none.
	PlainDialer respclient.Dialer
	// Now is the wall clock; nil: the real one, unmoved by clock steps.
	Now func() time.Time
	// Wall is Now with those steps (tests).
	Wall func() time.Time
	// RefuseClients, if not nil, has clients answered with LOADING until stop is called: loading.go.
	RefuseClients func() (stop func(), err error)
	// OnShutdown is called once, on a goroutine of its own, when the node wants
	// its process or embedder to close it: SHUTDOWN, or a later incarnation of
	// its ID appeared.
	OnShutdown func(reason string)
	// Program is nil if the node cannot restart in place, and Inherited unless it has just done so.
	Program   Program
	Inherited *Inherited
	// StandIn is zero unless the node is configured in Redis's words.
	StandIn StandIn
	// SeedWatch may be nil.
	SeedWatch SeedWatch
}

// complete applies the defaults and passes the settings on to engine and membership.
func (o *Options) complete() {
	o.Values = o.WithDefaults()
	o.Standalone = o.Standalone || o.Single
	o.Weight = max(o.Weight, 0)
	o.Replicas = max(o.Replicas, 0)
	o.AwaitMembers = max(o.AwaitMembers, 0)
	if o.DrainTimeout == 0 && o.DrainStall == 0 {
		o.DrainStall = setting.DefaultDrainStall
	}
	e, m := &o.Engine, &o.Membership
	listens := o.Port != 0 || o.Addr != "" // a Unix socket has no port
	if !listens {
		o.Replicas = 0
	}
	e.MaxBytes, e.MaxValue, e.Departures = o.MaxMemory, o.MaxValue, listens
	e.Curve = listens
	e.Sharding = o.params().Sharding()
	e.MaxCollection = o.MaxCollection
	e.LastingShare = o.SparedCollections
	e.Policy = o.Policy
	e.Custom = o.Eviction
	m.ProbeInterval, m.ProbeTimeout = o.ProbeInterval, o.ProbeTimeout
	m.SuspicionMult, m.HoldDown = o.SuspicionMult, o.HoldDown
	m.TakeoverAfter = o.TakeoverAfter
	m.TCPOnly, m.Source = o.GossipTCP, net.ParseIP(o.SourceAddr)
}

// sought lists the addresses at which the node looks for its cluster; "" stands for any.
func (o *Options) sought() []string {
	if o.Discovers {
		return append([]string{""}, o.Seeds...)
	}
	return o.Seeds
}

func (o *Options) params() topology.Params {
	if o.Unsharded() {
		return topology.Params{Placement: ring.NameOneOwner}.WithDefaults()
	}

	return topology.Params{Placement: o.Placement, Tokens: o.Tokens, Bound: o.Bound}
}
