package nearcache

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// maxFlights bounds the fetches under way. Reads beyond it are ordinary ones.
const maxFlights = 1024

// Fetch joins or starts a fetch of the key without waiting for it. After nil, the caller makes an
// ordinary read.
func (k *Key) Fetch() *Entry {
	c := k.c
	c.mu.Lock()
	defer c.mu.Unlock()
	now, last := c.now(), k.flight
	e := k.kept.Load()
	switch {
	case k.removed || c.ctx.Err() != nil:
		return nil
	case e != nil && e.valid(now): // filled a moment ago
	case last != nil && last.joinable(now):
		e = last
	case c.flights >= maxFlights:
		return nil
	default:
		next := &Entry{key: k, done: make(chan struct{})}
		k.flight, k.fetched = next, true
		c.flights++
		c.stats.Fetches++
		c.wg.Go(func() { c.fly(next, last) }) // ends with its requests, which have deadlines
		return next
	}
	c.stats.Shared++
	k.saved.Add(1)
	return e
}

// Prefetch starts a fetch for later reads, unless one is under way or its value would not be kept.
func (k *Key) Prefetch() {
	k.c.mu.Lock()
	useful := k.flight == nil && k.treatment() > hotkey.Shared
	k.c.mu.Unlock()
	if useful {
		k.Fetch()
	}
}

// joinable reports whether the outcome will be fresh enough for a read that begins now. Level 0
// allows no staleness, so it shares only a request that has yet to be sent.
func (e *Entry) joinable(now instant) bool {
	window := hotkey.TimedLife
	switch {
	case e.sent == 0:
		return true
	case e.dead || e.level <= hotkey.Shared || e.generation != e.key.stripe().generation.Load():
		return false
	case e.level == hotkey.Tracked:
		window = leaseTime
	}
	return now < e.sent+window
}

// patience is how long a fetch waits for something that it can do without.
func (c *Cache) patience() time.Duration { return c.o.Router.Timeout() / 3 }

// awaitTurn waits for a key's previous fetch, if any, but not so long that a slow node times out.
func (c *Cache) awaitTurn(previous *Entry) {
	if previous != nil {
		await.Within(c.ctx, min(c.patience(), c.o.Router.Timeout()-previous.key.took.load()*3/2), previous.done)
	}
}

// fly fetches e once the previous fetch has ended, and keeps it if its placeholder is alive.
func (c *Cache) fly(e, previous *Entry) {
	defer close(e.done)
	k := e.key
	c.awaitTurn(previous)
	c.mu.Lock()
	e.sent, e.level, e.generation = c.now(), k.treatment(), k.stripe().generation.Load()
	unwritten := e.sent - max(k.wrote, k.stripe().wrote.load())
	c.mu.Unlock()

	c.fetch(e, unwritten)
	if e.result.Err == nil {
		k.took.store(c.now() - e.sent)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.flights--
	k.size = len(e.result.Value.Str)
	if k.flight != e {
		return
	}
	k.flight = nil
	if e.dead || k.removed || e.until == 0 || e.unleased {
		return
	}
	if old := k.kept.Load(); old != nil && k.size > 0 && bytes.Equal(old.result.Value.Str, e.result.Value.Str) {
		e.result.Value = old.result.Value // which the memo may point into
		e.memo.Store(old.memo.Load())
	}
	c.kill(k)
	if c.reserve(e.cost(), k) {
		c.stats.Entries++
		k.kept.Store(e)
	}
}

// Result returns the outcome of an entry from Cached. All its readers share the bytes.
func (e *Entry) Result() respclient.Result { return e.result }

// Wait returns the outcome for a call that began at the given time, within the router's timeout.
// All its readers share the bytes.
func (e *Entry) Wait(ctx context.Context, began time.Time) respclient.Result {
	k, c := e.key, e.key.c
	until := began.Add(c.o.Router.Timeout())
	for ; e != nil; e = k.Fetch() {
		await.Within(ctx, time.Until(until), e.done)
		switch {
		case !e.finished():
			return respclient.GaveUp(ctx, c.owner(k.slot))
		case c.ctx.Err() != nil:
			return respclient.Result{Err: errs.ErrClosed}
		case e.answers(began):
			return e.result
		}
	}
	return c.get(ctx, k, began)
}

// answers reports whether a finished entry is the outcome for a call. If its request is older than
// the call, the key may have expired in between, or the request has run out of time sooner.
func (e *Entry) answers(began time.Time) bool {
	at := e.key.c.instant(began)
	return at <= e.sent || at < e.until || e.result.Err != nil && !errors.Is(e.result.Err, errs.ErrTimeout)
}

func (e *Entry) finished() bool {
	select {
	case <-e.done:
		e.key.c.Saw(e.key.name, len(e.result.Value.Str))
		return true
	default:
		return false
	}
}

// Await reports whether a server has replied, and whether that reply is good for a call that began
// at the given time. It waits beyond the router's timeout while this process is behind with its work.
func (e *Entry) Await(ctx context.Context, began time.Time) (replied, good bool) {
	router := e.key.c.o.Router
	router.AwaitShared(ctx, e.done, int(e.callers.Add(1)), began.Add(router.Timeout()))
	replied = e.finished() && e.result.Err == nil
	return replied, replied && e.answers(began)
}

// Succeeded reports whether the entry has finished, and has Data.
func (e *Entry) Succeeded() bool {
	select {
	case <-e.done:
		_, ok := e.Data()
		return ok
	default:
		return false
	}
}

// Data returns the value of a finished entry, nil for a missing key. ok is false for a failure and
// for an error reply.
func (e *Entry) Data() (data []byte, ok bool) {
	return e.result.Value.Str, e.result.Err == nil && isValue(e.result.Value)
}

func isValue(v resp.Value) bool { return v.Kind == resp.Bulk || v.Kind == resp.Null }
