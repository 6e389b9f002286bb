package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Near says which values a Client keeps in its own memory. Such a value is at most 600 ms behind
// the writes of others (1 s if it came from a copy on another node), and never behind those of
// this Client. See docs/develop/hot-keys.md.
//
// Nothing is kept unless somebody allows it: the program, by this option, [AllowNear] or
// CacheOptions.HotAge, or an operator, by a hot-key rule or pin that covers the key. Other reads of a hot key
// share their requests, and never return a value older than an acknowledged write.
type Near uint8

const (
	NearRuled Near = iota // the default: hot keys that a rule or pin covers, for all reads
	NearOff               // none: every read goes to the cluster
	NearAll               // every key that is read, for all reads
	NearPlain             // as NearHot, and also for Get, MGet and GetMany
	NearHot               // as NearRuled, and for typed caches all keys that are hot
)

// Fresh returns a context whose reads reach the key's owner, past replicas, the near cache of the Client and
// that of a proxy. The context of a Loader is one.
func Fresh(ctx context.Context) context.Context { return nearcache.Fresh(ctx) }

// AllowNear returns a context in which typed caches, Get, MGet and GetMany may answer a hot key from
// the near cache. Fresh and NearOff prevail.
func AllowNear(ctx context.Context) context.Context { return nearcache.Allow(ctx) }

// ForeignOptions concern hot keys in Redis and Valkey, where the Client has to find them itself.
type ForeignOptions struct {
	// Rules are hot-key rules, one a line as in docs/develop/hot-keys.md. They apply to this Client's own
	// rates while no Centre answers. A rule that says never holds with a Centre too. Any other lets
	// the near cache answer its hot keys.
	Rules string
	// Centre is the aggregator: a ring-cache cluster that adds up the counts of all clients and
	// applies its rules. Only its connection options count. It need not be up at Open.
	Centre *Options
	// Name tells these servers from others at the Centre; "redis" by default.
	Name string
	// Variants is the number of other nodes, up to 16, that get a short-lived copy of a hot key
	// that is not tracked. By default only level 2 makes copies. Negative: never.
	Variants int
}

// NearStats describes the near cache. The counters run since Open.
type NearStats struct {
	Hits          uint64 // reads answered from memory
	Shared        uint64 // reads that used another caller's request
	Fetches       uint64 // requests for the others
	Invalidations uint64 // changes that servers have reported
	Resets        uint64 // times that all of one node's values were dropped
	Evictions     uint64 // keys dropped for lack of room; never hot ones

	Entries, Bytes int
	Links          int               // connections for notices and invalidations, beside Stats.Links
	Hot            map[string]string // the level of each hot key: "0", "1", "1t" or "2"
	Centre         bool              // ForeignOptions.Centre answers
}

// NearStats returns the state of the near cache.
func (c *Client) NearStats() NearStats {
	s := c.nears[failover.Primary].Stats()
	if c.standby != nil {
		standby := c.nears[failover.Standby].Stats()
		addCounters(&s, standby)
		maps.Copy(s.Hot, standby.Hot)
		s.Centre = s.Centre || standby.Centre
	}
	return NearStats(s)
}

const minNearBytes = 4 << 10

// near translates the options of the near cache; all faults at once.
func (o Options) near() (nearcache.Options, error) {
	f := o.Foreign
	no := nearcache.Options{Bytes: o.NearBytes, All: o.Near == NearAll, Plain: o.Near == NearPlain, Typed: o.Near == NearHot,
		Log: cmp.Or(o.Logger, slog.Default()), Variants: f.Variants, Source: cmp.Or(f.Name, "redis")}
	var faults []error
	need := func(ok bool, format string, a ...any) {
		if !ok {
			faults = append(faults, fmt.Errorf("%w: %s", ErrConfig, fmt.Sprintf(format, a...)))
		}
	}
	need(o.Near <= NearHot, "Near is %d; it must be NearRuled, NearHot, NearPlain, NearAll or NearOff", o.Near)
	need(o.NearBytes == 0 || o.NearBytes >= minNearBytes, "NearBytes is %d; it must be at least %d (NearOff keeps nothing)", o.NearBytes, minNearBytes)
	need(f.Variants <= hotkey.MaxSpread, "Foreign.Variants is %d, limit %d", f.Variants, hotkey.MaxSpread)
	_, err := hotkey.ParseReport([][]byte{[]byte(no.Source)})
	need(err == nil, "Foreign.Name: %v", err)
	rules, err := hotkey.ParseRules(f.Rules)
	no.Rules = hotkey.RulesIn(dbkey.DB(o.DB), rules)
	need(err == nil, "Foreign.Rules: %v", err)
	if f.Centre != nil {
		aggregator, err := f.Centre.router()
		no.Aggregator = &aggregator
		if err != nil {
			faults = append(faults, fmt.Errorf("in Foreign.Centre: %w", err))
		}
	}
	return no, errors.Join(faults...)
}

// nearRead is a read through the near cache that has begun; the zero value is none.
type nearRead struct {
	entry *nearcache.Entry
	began time.Time // zero for a hit
}

func (c *Client) beginNear(ctx context.Context, key string) nearRead {
	if k := c.near(key).Find(ctx, key); k != nil {
		return beginRead(ctx, k)
	}
	return nearRead{}
}

func beginRead(ctx context.Context, k *nearcache.Key) (r nearRead) {
	r.entry, r.began = k.ReadPlain(ctx)
	return r
}

// tiedSlots returns the slots in which a hash tag joins several of the keys. Those are read by one
// command, so that a write to all of them is seen whole.
func tiedSlots(keys []string) map[uint16]bool {
	tagged := func(key string) bool { return strings.Contains(key, "{") }
	if !slices.ContainsFunc(keys, tagged) {
		return nil
	}
	tied := map[uint16]bool{}
	groups, _ := bySlot(keys)
	for _, g := range groups {
		if len(g.keys) > 1 && slices.ContainsFunc(g.keys, tagged) {
			tied[g.slot] = true
		}
	}
	return tied
}

// beginManyNear begins the reads that go through the near cache, and returns the other keys.
func (c *Client) beginManyNear(ctx context.Context, keys []string) (hot map[string]nearRead, cold []string) {
	var tied map[uint16]bool
	for _, key := range keys {
		k := c.near(key).Find(ctx, key)
		if k == nil {
			continue
		}
		if hot == nil {
			hot, tied = map[string]nearRead{}, tiedSlots(keys)
		}
		if tied[k.Slot()] {
			continue
		}
		if r := beginRead(ctx, k); r.entry != nil {
			hot[key] = r
		}
	}
	if len(hot) == 0 {
		return nil, keys
	}
	return hot, slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return hot[key].entry != nil })
}

// result waits for the outcome, whose bytes are shared.
func (r nearRead) result(ctx context.Context) respclient.Result {
	if r.began.IsZero() {
		return r.entry.Result()
	}
	return r.entry.Wait(ctx, r.began)
}

// get returns what Client.Get does.
func (r nearRead) get(ctx context.Context, key string) ([]byte, error) {
	res := r.result(ctx)
	value, err := valueOf(key, &res)
	return bytes.Clone(value), err
}

// hotKey is loader.Config.Near.
func (c *Client) hotKey(ctx context.Context, key string) *nearcache.Key {
	return c.near(key).Find(ctx, key)
}

// failing is loader.Config.Failing.
func (c *Client) failing(k *nearcache.Key) bool {
	b := &c.store.breakers
	return b.count.Load() > 0 && slices.Contains(b.nodes(1), c.owner(k.Slot()))
}

// tellNear follows the operations of typed caches.
func (c *Client) tellNear(ops []loader.Op) {
	for i := range ops {
		if op := &ops[i]; op.Verb == loader.Read {
			c.near(op.Key).Saw(op.Key, len(op.Data))
		} else if op.OnlyFills() {
			for _, n := range c.nears {
				n.Filled(op.Key)
			}
		} else {
			c.wrote(op.Key, op.Err == nil)
		}
	}
}
