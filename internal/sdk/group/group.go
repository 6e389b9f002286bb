// Package group owns loading missing keys at their owner, for embedded nodes. A
// group is two caches of package loader under one name: one for the keys that this node
// owns, and one for the others, which delegates its loads and keeps hot values.
//
// Correctness never depends on delegation. If the owner cannot do it, the asking node
// does, and the lease still makes it the only one. Everything is safe for concurrent use.
package group

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// Node is the node that a group lives on. Error replies come back as errors.
type Node interface {
	// Call executes a command at the owner of its key.
	Call(ctx context.Context, args ...[]byte) (resp.Value, error)
	// CallAt executes it at one member; "" is this node.
	CallAt(ctx context.Context, addr string, args ...string) (resp.Value, error)
	// OwnerAddr, SlotOwner and MemberAddrs return addresses for CallAt.
	OwnerAddr(key string) string
	SlotOwner(slot uint16) string
	MemberAddrs() []string
	// HasReplicas tells whether a copy may answer a read, and Alone that there can be no other members.
	HasReplicas() bool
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
	Own, Remote *Cache

	node   Node
	rt     *loader.Runtime
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	silence silence

	mu   sync.Mutex
	jobs map[string]*job // by ticket
}

// New starts a group. It sets the key and value encodings of o itself.
func New(n Node, o loader.Config[string, []byte], maxLoads, hotBytes int) (*Group, error) {
	o.Key = func(key string) (string, error) { return key, nil }
	o.Encode = func(dst, value []byte) ([]byte, error) { return append(dst, value...), nil }
	o.Decode = func(b []byte) ([]byte, error) { return append([]byte{}, b...), nil }
	load := o.Load
	o.Load = func(ctx context.Context, key string) ([]byte, error) {
		if !n.Alone() { // values would be there for some keys only, since they do not travel to an owner
			ctx = loader.Bare(ctx)
		}
		return load(nearcache.ForLoader(ctx), key)
	}
	o.Fresh, o.Patient = nearcache.IsFresh, true
	o.AskedFresh = nearcache.AskedFresh
	g := &Group{node: n, silence: silence{watched: map[string]bool{}}, jobs: map[string]*job{}}
	g.rt = loader.NewRuntime(store{n, g}, maxLoads, hotBytes)
	g.ctx, g.cancel = context.WithCancel(context.Background())
	hotTTL := o.HotTTL
	o.HotTTL, o.Remember = 0, o.MaxStale > 0
	var err error
	if g.Own, err = loader.New(g.rt, o); err != nil {
		g.Close()
		return nil, err
	}
	g.Remote = g.Own.Twin(func(remote *loader.Config[string, []byte]) {
		remote.HotTTL, remote.Remember, remote.Delegate = hotTTL, o.Remember || hotTTL > 0, g.askOwner
		if hotTTL == DefaultHotTTL { // any other is the user's own choice of staleness
			remote.Near, remote.Observe = g.nearEntry, g.observe
		}
	})
	return g, nil
}

// Get returns the value of a key.
func (g *Group) Get(ctx context.Context, key string) ([]byte, error) {
	c := g.Own
	if g.owner(key) != "" {
		c = g.Remote
	}
	r := c.Get(ctx, key)
	return r.Value, r.Err
}

// nearEntry leaves a key to the node's near cache once its owner has announced it.
func (g *Group) nearEntry(ctx context.Context, name string) (loader.NearEntry, bool) {
	if k := g.node.Near().Find(ctx, name); k != nil && k.Keeps() && !k.Silent() {
		if e, cached := k.Read(); e != nil {
			return e, cached
		}
	}
	return nil, false
}

// observe lets the owner know how much a key is wanted.
func (g *Group) observe(e loader.Event, name string, _ error) {
	switch e {
	case loader.FromNear:
		g.node.Near().Absorbed(name)
	case loader.FromCluster, loader.FromNegative:
		g.node.Near().Saw(name, 0)
	}
}

func (g *Group) owner(key string) string {
	name, _ := g.Own.StoredKey(key) // either cache refuses an invalid key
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
// the deletes that are lost, or logs them; see loader.Runtime.ReportLosses.
func (g *Group) Close() error {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	lost := g.rt.Close()
	g.wg.Wait()
	if lost != nil && !g.rt.ReportsLosses() {
		g.Own.Log.Warn("group closed with failed deletes", "group", g.Own.Name, "error", lost)
		return nil
	}
	return asError(lost)
}

// callsAtOnce bounds the operations of one batch that are under way.
const callsAtOnce = 256

// store makes a Node a loader.Store.
type store struct {
	Node
	g *Group
}

func (s store) do(ctx context.Context, op *loader.Op) loader.Reply {
	owner := s.OwnerAddr(op.Key)
	v, err := s.call(ctx, owner, op)
	r := loader.ReplyOf(v)
	if err != nil {
		r = loader.Reply{Err: fmt.Errorf("key %.64q: %w", op.Key, err)}
	}
	if unanswered(err) {
		s.g.suspect(owner)
	}
	r.Node = owner
	return r
}

func (s store) call(ctx context.Context, owner string, op *loader.Op) (resp.Value, error) {
	if s.g.silence.silent(owner) {
		if op.Verb != loader.Read || !s.HasReplicas() {
			return resp.Value{}, errSilent(owner)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, copyTime)
		defer cancel()
	}
	return s.Call(ctx, op.Command(false)...)
}

func (s store) Read(ctx context.Context, key string, _ time.Time, _ bool) loader.Reply {
	return s.do(ctx, &loader.Op{Key: key})
}

func (s store) Do(ctx context.Context, all []loader.Op) {
	for ops := range slices.Chunk(all, callsAtOnce) {
		var wg sync.WaitGroup
		for i := 1; i < len(ops); i++ {
			wg.Go(func() { ops[i].Reply = s.do(ctx, &ops[i]) })
		}
		ops[0].Reply = s.do(ctx, &ops[0])
		wg.Wait()
	}
}

func (s store) DoParts(ctx context.Context, ops []loader.Op) { s.Do(ctx, ops) }

func (s store) Nodes(context.Context) ([]string, error) { return s.MemberAddrs(), nil }

func (s store) DoNode(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	return s.CallAt(ctx, addr, args...)
}
