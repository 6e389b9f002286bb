package nearcache

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

// Plain reads are Get, MGet and GetMany on bytes. Programs use them under locks, so they never
// return a value older than an acknowledged write unless somebody has asked for that: the program,
// or an operator who wrote a rule for the key. Typed caches need such consent too. Groups need none,
// since their writes wait until the other members have dropped the key.

type allowKey struct{}

// Allow returns a context whose reads may be answered from the cache, unless it is Fresh.
func Allow(ctx context.Context) context.Context { return context.WithValue(ctx, allowKey{}, true) }

// allows reports whether the program lets a plain read lag.
func (c *Cache) allows(ctx context.Context) bool {
	return c.o.All || c.o.Plain || ctx.Value(allowKey{}) != nil
}

// TypedMayLag reports whether a typed cache may answer a read with the value that is kept for a key.
func TypedMayLag(ctx context.Context, k *Key) bool {
	return k.c.o.Typed || k.Ruled() || k.c.allows(ctx)
}

// Ruled reports whether a rule that somebody wrote covers the key.
func (k *Key) Ruled() bool { return k.ruled.Load() }

// ReadPlain returns the key's valid entry or its fetch for a plain read, with the time at which it began; that is zero for a hit.
// After nil, the caller makes an ordinary read.
func (k *Key) ReadPlain(ctx context.Context) (e *Entry, began time.Time) {
	if k.Own() {
		return nil, began
	}
	mayLag := k.Ruled() || k.c.allows(ctx)
	if mayLag {
		e = k.Cached()
		if e != nil {
			return e, time.Time{}
		}
	}
	began = time.Now()
	if mayLag {
		return k.Fetch(), began
	}
	return k.Share(nil), began
}

// gatherTime is how long the readers of a key that is being loaded wait for each other. Most would wait
// for the load anyway, and only have to learn whether it has been invalidated.
const gatherTime = 4 * time.Millisecond

// Share joins or starts a GET that has yet to be sent. Its reply therefore reflects every write
// that was acknowledged before this call. It is never kept, whatever the key's level.
// loaded, if not nil, is closed at the end of a load of the key; see gatherTime.
func (k *Key) Share(loaded <-chan struct{}) *Entry {
	c := k.c
	chain := &k.shared
	if loaded != nil {
		chain = &k.gathering
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	last := *chain
	switch {
	case k.removed || c.ctx.Err() != nil:
		return nil
	case last != nil && last.sent == 0:
		c.stats.Shared++
		k.saved.Add(1)
		return last
	case c.flights >= maxFlights:
		return nil
	}
	next := &Entry{key: k, done: make(chan struct{})}
	*chain, k.fetched = next, true
	c.flights++
	c.stats.Fetches++
	c.wg.Go(func() { c.flyShared(next, last, chain, loaded) }) // ends with its request, which has a deadline
	return next
}

// flyShared sends the GET of e once the previous one has ended, so that callers gather meanwhile.
func (c *Cache) flyShared(e, previous *Entry, chain **Entry, loaded <-chan struct{}) {
	defer close(e.done)
	k := e.key
	if loaded != nil {
		await.Within(c.ctx, min(gatherTime, c.o.Router.Timeout()/10), loaded)
	} else {
		c.awaitTurn(previous)
	}
	c.mu.Lock()
	e.sent, e.level = c.now(), hotkey.Shared
	c.mu.Unlock()

	c.fetch(e, 0)
	if e.result.Err == nil {
		k.took.store(c.now() - e.sent)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.flights--
	k.size = len(e.result.Value.Str)
	if *chain == e {
		*chain = nil
	}
}

// PlainGet returns how to spell GET for an ordinary plain read. The spelling tells our proxy what
// its own near cache may answer; see hotkey.GetAny.
func (c *Cache) PlainGet(ctx context.Context) string {
	switch {
	case c == nil || !c.proxied.Load() || IsFresh(ctx):
		return "GET"
	case c.allows(ctx):
		return hotkey.GetAny
	}
	return hotkey.GetRuled
}

// TypedGet is PlainGet for the first read of a typed cache.
func (c *Cache) TypedGet(ctx context.Context) string {
	spelling := c.PlainGet(ctx)
	if (spelling == hotkey.GetRuled) && c.o.Typed {
		return hotkey.GetAny
	}
	return spelling
}
