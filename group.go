package ringcache

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/sdk/group"
	"github.com/ringcache/ringcache/internal/sdk/loader"
)

// Group is a named cache that fills itself, as in groupcache: the owner of a missing key
// loads it, once for the whole cluster. Make the same group on every node. It is safe for
// concurrent use and ends with its Node. For types, batches, policies and metrics, use a
// client.Cache on the node instead: see client.Options.Node.
//
// Set, Invalidate and Clear return when every member has dropped the old value from its hot cache. That takes a
// round trip. While a member is silent, joins or leaves, it takes HotTTL, and at least 500 ms. After nil, no Get
// returns the old value, unless MaxStale or HotAge allows it.
type Group struct{ g *group.Group }

// LoadFunc reads a value from its origin, or returns an error that wraps ErrNotFound. It
// runs for all who wait, often on another node, so ctx does not end with any one caller's.
// Nor does it have their values, unless the node has no Addr and so no other members.
// Other errors are not cached, and reach other nodes as text only.
type LoadFunc func(ctx context.Context, key string) ([]byte, error)

// KeyError marks a LoadFunc's error as its key's own, so that it never makes the group back off. It is
// the same as client.KeyError.
func KeyError(err error) error { return loader.KeyError(err) }

// GroupOptions configure a Group; zero values are the defaults.
type GroupOptions struct {
	// TTL is how long a value is kept, less up to a tenth at random; 5 minutes by default.
	TTL time.Duration
	// MaxStale is how old a value may be when its owner or the origin fails. It also rations loads
	// during and after the failure of a member. See client.CacheOptions.MaxStale.
	MaxStale time.Duration
	// LoadRate, if set, is how many keys this node may load in any second. Further misses wait.
	LoadRate int
	// InvalidateAgain, if set, is the time after which Invalidate deletes a second time, for an
	// origin whose replicas lag.
	InvalidateAgain time.Duration
	// NegativeTTL is how long ErrNotFound is cached: by default 30 s or TTL, whichever is
	// shorter. Negative: not at all.
	NegativeTTL time.Duration
	// LoadTimeout bounds a load; 10 s by default.
	LoadTimeout time.Duration
	// MaxLoads bounds the group's loads that run on this node at a time, for each level
	// of loaders that read groups; 64 by default. Fewer run while the origin answers a crowd with
	// errors or delays.
	MaxLoads int
	// NoBackoff turns the adaptation to the origin off: up to MaxLoads loads run, however many fail,
	// hang or slow each other down. To exempt single errors, see [KeyError].
	NoBackoff bool
	// HotTTL is how long this node answers from its hot cache, which has the keys of other
	// nodes that it reads often. A write waits as long for a silent member, or 500 ms if that is more, so
	// give all nodes the same. 500 ms by default; negative switches the hot cache off. With the default, a key that
	// its owner finds hot moves to the node's near cache, which usually hears of changes at once.
	HotTTL time.Duration
	// HotBytes bounds the hot cache and the values kept for MaxStale, beside Options.MaxMemory; 16 MiB by default.
	HotBytes int
	// Version names the shape of the values; change it when a release changes that. A release then never
	// gets the values of another, and an Invalidate by either applies to both.
	Version string
	// HotAge, if set, replaces HotTTL for a key that its owner finds hot. It also holds for this node's
	// own keys, and while the key is being invalidated. See client.CacheOptions.HotAge.
	HotAge time.Duration
}

// NewGroup is NewGroupWith with the default options.
func NewGroup(n *Node, name string, load LoadFunc) (*Group, error) {
	return NewGroupWith(n, name, load, GroupOptions{})
}

// NewGroupWith adds a group to a node. name consists of letters, digits and -_./. Entries
// are stored as "name:key", and a client.Cache[string, []byte] of that name shares them.
// Errors: ErrConfig, also if the node has such a group already; ErrClosed.
func NewGroupWith(n *Node, name string, load LoadFunc, o GroupOptions) (*Group, error) {
	if n == nil || load == nil {
		return nil, fmt.Errorf("%w: a group needs a node and a LoadFunc", ErrConfig)
	}
	if o.MaxLoads < 0 || o.HotBytes < 0 {
		return nil, fmt.Errorf("%w: MaxLoads is %d and HotBytes %d; neither may be negative", ErrConfig, o.MaxLoads, o.HotBytes)
	}
	store, err := n.groupStore()
	if err != nil {
		return nil, err
	}
	g, err := group.New(n.n, node.GroupMembers(n.n), store, loader.Config[string, []byte]{
		Name: name, Version: o.Version, HotAge: o.HotAge, Load: load, Log: n.n.Logger(), TTL: o.TTL, NegativeTTL: o.NegativeTTL, LoadTimeout: o.LoadTimeout,
		MaxStale: o.MaxStale, LoadRate: o.LoadRate, InvalidateAgain: o.InvalidateAgain, NoBackoff: o.NoBackoff,
		HotTTL: cmp.Or(o.HotTTL, group.DefaultHotTTL), Compression: loader.S2, Chunk: true, MaxValue: n.n.MaxValue(),
	}, o.MaxLoads, o.HotBytes)
	if err != nil {
		return nil, err
	}
	if err := n.n.AddGroup(name, g); err != nil {
		g.Close()
		return nil, err
	}
	return &Group{g}, nil
}

// Get returns a copy of the value of key. If the key's owner cannot be reached, lacks the group
// or fails to load, this node loads it.
func (g *Group) Get(ctx context.Context, key string) ([]byte, error) { return g.g.Get(ctx, key) }

// Set stores a value of up to 64 MiB; no load that is under way can overwrite it.
func (g *Group) Set(ctx context.Context, key string, value []byte) error {
	return g.g.Set(ctx, key, value)
}

// Invalidate deletes keys and keeps loads that are under way from storing their results.
// Deletes that fail match ErrDeletePending if they are repeated in the background, and otherwise
// ErrDeleteLost.
func (g *Group) Invalidate(ctx context.Context, keys ...string) error {
	return g.g.Invalidate(ctx, keys)
}

// Flush waits until the group's failed and delayed deletes are done. If ctx ends first, or any were
// dropped, the error matches ErrDeletePending or ErrDeleteLost.
func (g *Group) Flush(ctx context.Context) error { return g.g.Flush(ctx) }

// Clear invalidates every key that begins with the group's name and a colon. It scans all
// keys of all nodes, and returns ErrUnavailable if slots moved meanwhile.
func (g *Group) Clear(ctx context.Context) error { return g.g.Clear(ctx) }

// GroupStats counts what a group has done on one node.
type GroupStats struct {
	LocalHits     uint64 // answers from this node's main cache
	PeerHits      uint64 // answers from another node's main cache
	HotHits       uint64 // answers from the hot cache
	Loads         uint64 // calls of the LoadFunc, also for other nodes
	LoadsFailed   uint64 // by an error, a panic or LoadTimeout
	LoadsShared   uint64 // misses that joined another caller
	ValuesRefused uint64 // too large to be cached
}

// Stats returns the counters. They are read one by one.
func (g *Group) Stats() GroupStats {
	count := g.g.Cache.Count
	return GroupStats{
		LocalHits: g.g.LocalHits.Load(),
		PeerHits:  g.g.PeerHits.Load(),
		HotHits:   count(loader.FromNear),
		Loads:     count(loader.LoadStarted), LoadsFailed: count(loader.LoadFailed),
		LoadsShared: count(loader.LoadShared), ValuesRefused: count(loader.ValueRefused),
	}
}
