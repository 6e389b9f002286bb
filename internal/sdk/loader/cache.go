// Package loader owns reading through a cache to its origin, usually a database: shared
// loads, leases, guarded fills, large values, and what happens while the cluster does
// not answer. The typed caches of package client and the groups of the root package
// are built on it. DESIGN.md explains why an invalidated value cannot come back.
//
// It never opens a connection: a Store does. Everything is safe for concurrent use,
// and no lock is held over I/O or a user's function.
package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/striped"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

const (
	maxKey  = 4096                       // bytes, with the cache's name
	maxLife = 100 * 365 * 24 * time.Hour // so that sums of lives cannot overflow
)

// Config describes a cache. client.CacheOptions documents the fields that it shares.
type Config[K comparable, V any] struct {
	Name                                    string
	TTL, SoftTTL, NegativeTTL, StaleIfError time.Duration
	MaxStale, StaleAfter, InvalidateAgain   time.Duration
	Version                                 string
	Plain                                   bool
	Jitter                                  float64
	LoadTimeout                             time.Duration
	LoadRate, MaxLoads                      int
	NoLease, NoBackoff, NoRateWait          bool
	Compression                             Compression
	Chunk                                   bool
	MaxValue, MaxSize                       int

	// Number, if set, replaces Key for keys that are integers.
	Number   func(K) int64
	Key      func(K) (string, error)
	Encode   func([]byte, V) ([]byte, error)
	Decode   func([]byte) (V, error)
	Tags     func(K) []string                            // optional
	Clone    func(V) V                                   // optional
	Load     func(context.Context, K) (V, error)         // nil: never loads
	LoadMany func(context.Context, []K) (map[K]V, error) // optional

	// Adopt, if set, is Decode for bytes that nobody else has, which it need not copy.
	Adopt func([]byte) V
	// OnlyMany is as in Call.
	OnlyMany bool
	// Patient lets a caller without a deadline wait for LoadRate. MaxStale implies it.
	Patient bool
	// SecondLook repeats every read whose reply was late; see lookAgain.
	SecondLook bool
	// Remember keeps what is read in the Runtime's memory, for UseStale.
	Remember bool
	// HotTTL is how long that memory answers for a key that is read often, in a Call with a Delegate.
	HotTTL time.Duration
	// Near, if set, returns a hot key, or nil for an ordinary read.
	Near func(ctx context.Context, name string) *nearcache.Key
	// MayLag, if set, tells whether the value that is kept for a hot key may answer. If not, its readers only
	// share their requests.
	MayLag func(context.Context, *nearcache.Key) bool
	// Failing, if set, tells that requests for a hot key must be left to the Store's breaker.
	Failing func(*nearcache.Key) bool
	HotAge  time.Duration
	// Fresh, if set, tells the reads to which neither HotTTL nor replicas apply; those of loaders are among them.
	Fresh func(context.Context) bool
	// AskedFresh, if set, tells those that the user has marked so. MaxStale gives them nothing from memory.
	AskedFresh func(context.Context) bool
	// Decide is asked when the cluster fails; nil means QueryOrigin.
	Decide func(context.Context, Failure) Decision
	// HasPolicy, if set, tells the keys for which Decide takes the place of MaxStale.
	HasPolicy func(name string) bool
	// Observe, if set, is told of every event that is counted.
	Observe func(e Event, key string, err error)
	// Log gets the stacks of panics; nil means slog.Default.
	Log *slog.Logger
}

// ErrNoDelegate is how Call.Delegate declines.
var ErrNoDelegate = errors.New("no other process loads this key")

// Failure mirrors client.Failure.
type Failure struct {
	Cache, Key, Node string
	Err              error
	HasStale         bool
	StaleFor         time.Duration
}

// Decision mirrors client.Decision.
type Decision uint8

const (
	QueryOrigin Decision = iota
	UseStale
	FailFast
	Shed // FailFast because of a rate limit
)

// Event is something that a cache counts. The first ones are the sources of answers.
type Event uint8

const (
	NoSource Event = iota
	FromNear
	FromCluster
	FromCopy
	FromLoader
	FromStale
	FromNegative
	LoadStarted
	LoadFailed
	LoadShared
	LoadShed
	LeaseWaited
	Degraded
	FillRejected
	FillDropped
	ValueRefused
	Unreadable
	DeleteDeferred
	DeleteDropped
	NumEvents
)

// Cache is one named set of keys with its origin.
type Cache[K comparable, V any] struct {
	Config[K, V] // with defaults; never written
	rt           *Runtime
	*gate
	own    Call[K, V]               // of reads that bring none
	stacks *Limiter                 // of panics in the log
	hits   striped.Counter          // of FromCluster, which all processors count at once
	counts [NumEvents]atomic.Uint64 // of the other events

	mu      sync.Mutex
	flights map[flightID]*flight[K, V]
}

// New returns a cache, or all faults of its configuration.
func New[K comparable, V any](rt *Runtime, o Config[K, V]) (*Cache[K, V], error) {
	o.TTL = min(cmp.Or(o.TTL, 5*time.Minute), maxLife)
	if o.StaleIfError == 0 && o.MaxStale >= time.Millisecond && !o.Plain {
		o.StaleIfError = o.MaxStale
	}
	o.StaleIfError = min(o.StaleIfError, maxLife)
	o.Patient = o.Patient || o.MaxStale > 0
	o.NegativeTTL = cmp.Or(o.NegativeTTL, min(30*time.Second, o.TTL))
	o.HotTTL = min(o.HotTTL, o.TTL)
	o.Jitter = max(cmp.Or(o.Jitter, 0.1), 0)
	o.LoadTimeout = cmp.Or(o.LoadTimeout, 10*time.Second)
	o.MaxValue = cmp.Or(o.MaxValue, 256<<10)
	o.MaxSize = cmp.Or(o.MaxSize, 64<<20)

	var faults []error
	need := func(ok bool, field string, value any, rule string) {
		if !ok {
			faults = append(faults, fmt.Errorf("%w: %s is %v; it must be %s", errs.ErrConfig, field, value, rule))
		}
	}
	odd := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./", r)
	}
	const duration = "at least 1ms (write 5*time.Second, not 5)"
	need(o.Name != "" && len(o.Name) <= 128 && !strings.ContainsFunc(o.Name, odd), "Name", fmt.Sprintf("%.130q", o.Name), "1 to 128 bytes of letters, digits and -_./ (a colon separates the name from the key)")
	need(o.TTL >= time.Millisecond, "TTL", o.TTL, duration)
	need(o.SoftTTL == 0 || o.SoftTTL >= time.Millisecond && o.SoftTTL < o.TTL, "SoftTTL", o.SoftTTL, "at least 1ms and shorter than TTL")
	need(o.NegativeTTL < 0 || o.NegativeTTL >= min(time.Millisecond, o.TTL), "NegativeTTL", o.NegativeTTL, duration)
	need(o.StaleIfError == 0 || o.StaleIfError >= time.Millisecond, "StaleIfError", o.StaleIfError, duration)
	need(o.MaxStale == 0 || o.MaxStale >= time.Millisecond, "MaxStale", o.MaxStale, duration)
	need(o.StaleAfter == 0 || o.StaleAfter >= time.Millisecond, "StaleAfter", o.StaleAfter, duration)
	need(o.StaleAfter == 0 || o.StaleIfError > 0, "StaleAfter", o.StaleAfter, "0 unless MaxStale or StaleIfError keeps expired values, which Plain rules out")
	need(o.InvalidateAgain == 0 || o.InvalidateAgain >= time.Millisecond, "InvalidateAgain", o.InvalidateAgain, duration)
	need(len(o.Version) <= 32 && !strings.ContainsFunc(o.Version, odd), "Version", fmt.Sprintf("%.34q", o.Version), "at most 32 bytes of letters, digits and -_./")
	need(!o.Plain || o.SoftTTL == 0 && o.StaleIfError == 0 && o.Version == "" && o.Tags == nil && !o.Chunk,
		"Plain", o.Plain, "false with SoftTTL, StaleIfError, Version, Tags or Chunk, which need a header")
	need(o.LoadTimeout >= time.Millisecond, "LoadTimeout", o.LoadTimeout, duration)
	need(o.HotAge == 0 || (o.HotAge >= time.Millisecond && o.HotAge <= hotkey.MaxAge), "HotAge", o.HotAge, "from 1ms to 5s")
	need(o.Jitter < 1, "Jitter", o.Jitter, "a fraction below 1, such as 0.1")
	need(o.LoadRate >= 0, "LoadRate", o.LoadRate, "positive, or 0 for no limit")
	need(o.MaxLoads >= 0, "MaxLoads", o.MaxLoads, "positive, or 0 for no limit of its own")
	need(o.MaxValue >= minPart, "MaxValue", o.MaxValue, "at least 1024 bytes")
	need(o.MaxSize > 0 && o.MaxSize <= 1<<30, "MaxSize", o.MaxSize, "between 1 byte and 1 GiB")
	if faults != nil {
		return nil, errors.Join(faults...)
	}
	if o.MaxStale > 0 {
		rt.watchNodes(o.MaxStale)
	}
	g := &gate{origin: newOrigin(min(cmp.Or(o.MaxLoads, rt.loads.limit), rt.loads.limit), !o.NoBackoff), line: newPlaces(1)}
	g.ration.sampled = time.Now()
	c := &Cache[K, V]{Config: o, rt: rt, gate: g, own: Call[K, V]{Load: o.Load, LoadMany: o.LoadMany, OnlyMany: o.OnlyMany},
		stacks: NewLimiter(1), flights: map[flightID]*flight[K, V]{}}
	g.ration.hits = func() uint64 {
		return c.Count(FromNear) + c.Count(FromCluster) + c.Count(FromCopy) + c.Count(FromNegative)
	}
	return c, nil
}

// keepsHot tells whether HotTTL applies to a call. A group's own keys are in this process anyway.
func (c *Cache[K, V]) keepsHot(call *Call[K, V]) bool { return c.HotTTL > 0 && call.Delegate != nil }

func (c *Cache[K, V]) remembers(call *Call[K, V]) bool { return c.Remember || c.keepsHot(call) }

// StoredKey returns the name under which a key is stored. The cache's own names, such as those of
// parts, have a # after the colon. A key may have one too: it cannot guess their random version.
func (c *Cache[K, V]) StoredKey(key K) (string, error) {
	if c.Number != nil {
		var digits [20]byte
		return c.Name + ":" + string(strconv.AppendInt(digits[:0], c.Number(key), 10)), nil
	}
	if same := key; same != key { // no map of results could hold it
		return "", fmt.Errorf("cache %s: %w: a key must not be or contain NaN", c.Name, errs.ErrConfig)
	}
	text, err := c.Key(key)
	if err != nil {
		return "", fmt.Errorf("cache %s: encode the key: %w", c.Name, err)
	}
	if n := len(c.Name) + 1 + len(text); n > maxKey {
		return "", fmt.Errorf("cache %s: %w: the key has %d bytes, limit %d; use a hash of it", c.Name, errs.ErrTooLarge, n, maxKey)
	}
	return c.Name + ":" + text, nil
}

// Count returns how often an event has happened.
func (c *Cache[K, V]) Count(e Event) uint64 {
	if e == FromCluster {
		return c.hits.Load()
	}

	return c.counts[e].Load()
}

func (c *Cache[K, V]) note(e Event, name string, err error) {
	if e == FromCluster {
		c.hits.Add(1)
	} else {
		c.counts[e].Add(1)
	}

	if c.Observe != nil {
		c.Observe(e, name, err)
	}
}
