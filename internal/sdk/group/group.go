// Package group owns loading missing keys at their owner, for embedded nodes. A group is a cache of
// package loader on the SDK's own way to the cluster. For the keys of other nodes it delegates loads
// and keeps hot values, which a write recalls from all members.
//
// Correctness never depends on delegation. If the owner cannot do it, the asking node
// does, and the lease still makes it the only one. Everything is safe for concurrent use.
package group

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/striped"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// Node is the node that a group lives on. Error replies come back as errors.
type Node interface {
	// CallAt executes a command at one member.
	CallAt(ctx context.Context, addr string, args ...string) (resp.Value, error)
	// OwnerAddr returns the address of a key's owner; "" unless that is another node.
	OwnerAddr(key string) string
	// Alone tells that there can be no other members.
	Alone() bool
	// Near returns the near cache, which may be nil.
	Near() *nearcache.Cache
}

// DefaultHotTTL is how long the hot cache answers unless the user says otherwise.
const DefaultHotTTL = 500 * time.Millisecond

// Cache is a cache of byte values.
type Cache = loader.Cache[string, []byte]

// Group is one named group on one node.
type Group struct {
	Cache *Cache

	LocalHits, PeerHits striped.Counter

	remote  loader.Call[string, []byte] // for the keys of other nodes
	standIn standIn
	members Members
	copies  *recaller

	node   Node
	rt     *loader.Runtime
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu   sync.Mutex
	jobs map[string]*job // by ticket
}

// New starts a group. It sets the key and value encodings of o itself.
func New(n Node, members Members, store loader.Store, o loader.Config[string, []byte], maxLoads, hotBytes int) (*Group, error) {
	o.Key = func(key string) (string, error) { return key, nil }
	o.Encode = func(dst, value []byte) ([]byte, error) { return append(dst, value...), nil }
	o.Decode = func(b []byte) ([]byte, error) { return append([]byte{}, b...), nil }
	o.Adopt = func(b []byte) []byte { return b }
	g := &Group{node: n, jobs: map[string]*job{}}
	g.members = members
	g.copies = newRecaller(members, o.Name, o.HotTTL)
	load := o.Load
	o.Load = func(ctx context.Context, key string) ([]byte, error) {
		if !n.Alone() { // values would be there for some keys only, since they do not travel to an owner
			ctx = loader.Bare(ctx)
		}
		value, err := load(nearcache.ForLoader(ctx), key)
		if err == nil || errors.Is(err, errs.ErrNotFound) {
			g.standIn.loaded()
		}
		return value, err
	}
	o.Fresh, o.Patient = nearcache.IsFresh, true
	o.AskedFresh = nearcache.AskedFresh
	o.Remember = o.MaxStale > 0
	o.Observe = g.observe
	if o.HotTTL == DefaultHotTTL || o.HotAge > 0 { // any other is the user's own choice of staleness
		o.Near = g.hotKey
	}
	g.remote = loader.Call[string, []byte]{Load: o.Load, Delegate: g.askOwner}
	g.rt = loader.NewRuntime(store, maxLoads, hotBytes, g.copies.recall)
	g.ctx, g.cancel = context.WithCancel(context.Background())
	var err error
	if g.Cache, err = loader.New(g.rt, o); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Version returns that of the group's values.
func (g *Group) Version() string { return g.Cache.Version }

// Get returns the value of a key.
func (g *Group) Get(ctx context.Context, key string) ([]byte, error) {
	name, err := g.Cache.StoredKey(key)
	if err != nil {
		return nil, err
	}

	var r loader.Result[[]byte]
	if g.node.OwnerAddr(name) == "" {
		g.Cache.GetStored(ctx, key, name, nil, &r)
		countHit(r.Source, &g.LocalHits)
	} else {
		if g.members.Leaving() { // nobody would tell it of a change, so it keeps no copies
			ctx = nearcache.ForLoader(ctx)
		}
		g.Cache.GetStored(ctx, key, name, &g.remote, &r)
		countHit(r.Source, &g.PeerHits)
	}
	return r.Value, r.Err
}

func countHit(source loader.Event, hits *striped.Counter) {
	if source == loader.FromCluster || source == loader.FromNegative || source == loader.FromCopy {
		hits.Add(1)
	}
}

// hotKey leaves a key to the node's near cache once its owner has announced it.
func (g *Group) hotKey(ctx context.Context, name string) *nearcache.Key {
	if k := g.node.Near().Find(ctx, name); k != nil && k.Keeps() && !k.Silent() {
		return k
	}
	return nil
}

func (g *Group) observe(e loader.Event, name string, _ error) {
	switch {
	case e == loader.LoadFailed:
		g.standIn.failed()
	case e == loader.FromNear && g.Cache.Near != nil: // the owner must know how much the key is wanted
		g.node.Near().Absorbed(name)
	}
}

func (g *Group) owner(key string) string {
	name, _ := g.Cache.StoredKey(key) // the cache refuses an invalid key
	return g.node.OwnerAddr(name)
}

// Flush waits for the deletes that are being repeated or delayed.
func (g *Group) Flush(ctx context.Context) error { return asError(g.rt.Flush(ctx)) }

func asError(u *loader.Unflushed) error {
	if u == nil {
		return nil
	}
	return u
}

// Drain is Flush for a limited time before Close.
func (g *Group) Drain(ctx context.Context) { g.rt.Drain(ctx, loader.DefaultCloseTimeout) }

// Close ends the group's loads and waits for its goroutines. It returns
// the deletes that are lost, and logs them.
func (g *Group) Close() error {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	lost := g.rt.Close()
	g.wg.Wait()
	if lost != nil {
		g.Cache.Log.Warn("group closed with failed deletes", "group", g.Cache.Name, "error", loader.ForLog(lost, ""))
	}
	return asError(lost)
}
