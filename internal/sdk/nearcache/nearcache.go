// Package nearcache owns the near cache: the values of hot keys in the memory of the process that
// reads them, and the bound on how stale they get. The SDK and embedded nodes use it.
//
// It never interprets a value. Any goroutine may call it; a hit takes no lock, and no lock is
// held over I/O. Its goroutines end with Close. DESIGN.md explains why the bound holds.
package nearcache

import (
	"cmp"
	"container/list"
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// DefaultBytes is the default of Options.Bytes.
	DefaultBytes = 64 << 20

	// leaseTime is the promised 600 ms, less some time for a read to return.
	leaseTime = 580 * time.Millisecond
	pingEvery = 200 * time.Millisecond
	// coldLife is how long Options.All keeps a key that is not hot.
	coldLife = time.Minute
	// sampleEvery is the number of accesses that one sample stands for.
	sampleEvery = hotkey.DefaultSample
)

// Options configure a Cache.
type Options struct {
	Router *respclient.Router // carries the reads that are not tracked
	Link   respclient.Options // of the cache's own connections
	Bytes  int
	All    bool // keep every key that is read
	Plain  bool // plain reads of hot keys may lag
	Typed  bool // the reads of typed caches may
	Log    *slog.Logger
	// ReportLocally is needed if the router has a node in this process.
	ReportLocally Reporter

	// These concern foreign servers, which announce no hot keys.
	Rules      []hotkey.Rule
	Variants   int
	Aggregator *respclient.RouterOptions
	Source     string // the name of the servers at the aggregator
}

// Cache is the near cache of one client or node. A nil Cache keeps nothing.
//
// The goal is that a key which is read a million times a second costs its owner a few reads, while
// no reader is more than 600 ms behind an acknowledged write, whatever happens to the network, the
// node or this process.
//
// A hot key is read once on the invalidation connection to its owner, which then reports the next
// change. Silence on that connection could also mean that it is broken, so the cache pings, and
// each answer renews a lease on all entries of the connection. These invariants give the bound:
//
//  1. An entry answers only if it was confirmed less than leaseTime ago, by its own request or by
//     a ping. Each read checks that against the monotonic clock (Entry.valid).
//  2. A node sends the invalidations that it has queued before it answers a ping, and says how many
//     there were. So an answered ping proves that all earlier writes have been reported.
//  3. An entry exists as a placeholder before its request is sent. An invalidation that overtakes
//     the reply kills the placeholder, and the reply is not kept (Cache.fly).
//  4. A write of this process kills the entry before the writer learns the outcome (Cache.Wrote).
//
// Why not a short TTL alone? Every process would then read every hot key once per TTL, and would
// usually be that far behind instead of a round trip. It remains the method for keys that change
// often. Why not invalidations alone, as Redis's client tracking has them? A frozen node or a cut
// cable sends none, and the value would be served until TCP gives up. And why no timer that drops
// the entries when the lease ends? In a process that is short of CPU, readers would run before it.
type Cache struct {
	o       Options
	born    time.Time
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	keys    sync.Map     // of *Key by name; changed under mu
	count   atomic.Int64 // of keys
	peers   sync.Map     // of *peer by address
	local   atomic.Pointer[local]
	proxied atomic.Bool // the server is our proxy
	stripes [stripes]stripe

	hits, invalidations, resets atomic.Uint64

	mu       sync.Mutex
	wg       sync.WaitGroup
	hot      map[string]*Key
	cold     list.List     // the other keys, oldest first
	hand     *list.Element // where eviction goes on
	flights  int
	absorbed map[string]int64 // reads since the last report
	stats    Stats            // the fields that have no other place
}

// Stats mirrors client.NearStats.
type Stats struct {
	Hits, Shared, Fetches, Invalidations, Resets, Evictions uint64
	Entries, Bytes, Links                                   int
	Hot                                                     map[string]string
	Centre                                                  bool
}

// New returns an empty cache. It opens connections when they are needed.
func New(o Options) *Cache {
	o.Bytes = cmp.Or(o.Bytes, DefaultBytes)
	o.Link.TryAgain = true // a slot on the move must not hold up the pings
	c := &Cache{o: o, born: time.Now(), hot: map[string]*Key{}, absorbed: map[string]int64{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Close ends the connections and waits for the goroutines.
func (c *Cache) Close() {
	if c == nil {
		return
	}
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.wg.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range c.keys.Range {
		c.remove(k.(*Key))
	}
}

// spawn runs work in a goroutine that Close waits for, unless Close has begun.
func (c *Cache) spawn(work func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() == nil {
		c.wg.Go(work)
	}
}

// instant is a reading of the cache's monotonic clock. It is never 0.
type instant = time.Duration

func (c *Cache) now() instant { return time.Since(c.born) + 1 }

func (c *Cache) instant(t time.Time) instant { return t.Sub(c.born) + 1 }

type atomicInstant struct{ v atomic.Int64 }

func (a *atomicInstant) load() instant   { return instant(a.v.Load()) }
func (a *atomicInstant) store(t instant) { a.v.Store(int64(t)) }

func (c *Cache) owner(slot uint16) string { return c.o.Router.Table().Addr(slot) }

type freshKey struct{}

// Fresh returns a context whose reads bypass the cache.
func Fresh(ctx context.Context) context.Context { return context.WithValue(ctx, freshKey{}, true) }

// ForLoader is Fresh for a loader, whose reads are fresh without anybody having asked for it.
func ForLoader(ctx context.Context) context.Context {
	return context.WithValue(ctx, freshKey{}, AskedFresh(ctx))
}

// AskedFresh reports whether ctx comes from Fresh.
func AskedFresh(ctx context.Context) bool {
	asked, _ := ctx.Value(freshKey{}).(bool)
	return asked
}

// IsFresh reports whether ctx comes from Fresh or ForLoader.
func IsFresh(ctx context.Context) bool { return ctx.Value(freshKey{}) != nil }

// Find returns the key through which a read should go, or nil for an ordinary read. While no key
// is hot it costs one atomic load.
func (c *Cache) Find(ctx context.Context, name string) *Key {
	if c == nil || c.count.Load() == 0 && !c.o.All {
		return nil
	}
	k := c.key(name)
	switch {
	case k == nil && !c.o.All, ctx.Err() != nil, IsFresh(ctx):
		return nil
	case k == nil:
		return c.admit(name)
	case k.treatment() == hotkey.None:
		return nil
	}
	return k
}

func (c *Cache) key(name string) *Key {
	v, _ := c.keys.Load(name)
	k, _ := v.(*Key)
	return k
}

// Saw follows an ordinary read, of size bytes.
func (c *Cache) Saw(name string, size int) {
	if c != nil && sampled() {
		c.sample(name, size)
	}
}

func sampled() bool { return rand.Uint32()%sampleEvery == 0 }

func (c *Cache) sample(name string, size int) {
	slot := ring.SlotString(name)
	if p := c.peer(c.owner(slot)); p != nil && p.samples.Add(1) >= watchAfter {
		p.watch()
	}
	if l := c.local.Load(); l != nil {
		l.detector.Add(slot, name, sampleEvery, false, size)
	}
}

// Stats returns the counters and the hot keys.
func (c *Cache) Stats() Stats {
	if c == nil {
		return Stats{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.Hits, s.Invalidations, s.Resets = c.hits.Load(), c.invalidations.Load(), c.resets.Load()
	s.Hot = map[string]string{}
	for name, k := range c.hot {
		if level := k.announced(); level != hotkey.None {
			s.Hot[name] = level.String()
		}
	}
	for _, p := range c.peers.Range {
		if p.(*peer).invalidations.Load() != nil {
			s.Links++
		}
	}
	l := c.local.Load()
	s.Centre = l != nil && l.guided.Load()
	return s
}
