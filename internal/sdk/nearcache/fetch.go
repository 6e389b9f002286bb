package nearcache

import (
	"context"
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func encode(args ...string) []byte { return resp.AppendCommandStrings(nil, args...) }

// fetch reads the key as its level asks. This process has not written it for the given time.
func (c *Cache) fetch(e *Entry, unwritten time.Duration) {
	k, level := e.key, e.level
	e.owner = c.owner(k.slot)
	p := c.peer(e.owner)
	if p == nil {
		level = hotkey.Shared
	} else {
		p.watch()
	}
	if age := k.AllowedAge(0); age > 0 && level > hotkey.Shared {
		res, life := c.readWithTTL(c.ctx, k.name, age)
		if res.Value.IsNull() { // its readers go to their database
			life = min(life, hotkey.TimedLife)
		}
		e.set(res, life)
		return
	}
	if level == hotkey.Tracked {
		await.Within(c.ctx, c.patience(), p.tried)
		switch l := p.invalidations.Load(); {
		case l == nil:
		case l.usable() && c.fetchTracked(e, l):
			return
		case l.mute.Load():
			level = hotkey.Timed
		}
	}
	switch {
	case level < hotkey.Tracked:
		e.result = c.get(c.ctx, k, time.Now())
	case level == hotkey.Tracked:
		e.unleased = true
		e.set(c.readWithTTL(c.ctx, k.name, leaseTime))
	case p.counted.Load() && unwritten > variantLife && c.fetchVariant(e):
	case !p.foreign.Load() && level == hotkey.Copied && unwritten > hotkey.MaxCopyAge && c.fetchCopy(e):
	default:
		res, life := c.readWithTTL(c.ctx, k.name, hotkey.TimedLife)
		e.set(res, life)
	}
}

// get is an ordinary read that began at the given time.
func (c *Cache) get(ctx context.Context, k *Key, began time.Time) respclient.Result {
	return c.o.Router.Call(ctx, respclient.Request{Slot: int(k.slot), Read: true, Tolerant: true, Now: began, Bytes: encode("GET", k.name)})
}

func (e *Entry) set(res respclient.Result, life time.Duration) {
	e.result = res
	if life > 0 {
		e.until = e.sent + life
	}
}

// readWithTTL reads a key through the router, and returns how long it may be kept, up to limit.
func (c *Cache) readWithTTL(ctx context.Context, name string, limit time.Duration) (respclient.Result, time.Duration) {
	slot := int(ring.SlotString(name))
	out := c.o.Router.CallAll(ctx, []respclient.Request{
		{Slot: slot, Read: true, Tolerant: true, Bytes: encode("GET", name)},
		{Slot: slot, Read: true, Bytes: encode("PTTL", name)},
	})
	if out[0].Err != nil || out[1].Err != nil {
		return out[0], 0
	}
	return out[0], lifeOf(out[0].Value, out[1].Value, limit)
}

// lifeOf returns how long the replies to GET and PTTL allow a value to be kept, up to limit.
func lifeOf(value, ttl resp.Value, limit time.Duration) time.Duration {
	switch {
	case !isValue(value) || ttl.Kind != resp.Integer:
		return 0
	case value.IsNull() || ttl.Int == -1 || ttl.Int > limit.Milliseconds():
		return limit
	}
	return time.Duration(max(ttl.Int-1, 0)) * time.Millisecond // the server's clock counts whole milliseconds
}

// fetchTracked reads on the connection, so that the owner reports the next change. After false, as for
// a redirect, the router must read.
func (c *Cache) fetchTracked(e *Entry, l *invalidationConn) bool {
	k, life := e.key, hotkey.TrackedLife
	if k.announced() == hotkey.None {
		life = coldLife
	}
	l.needed.store(max(l.needed.load(), e.sent+life))
	requests := [][]byte{encode("GET", k.name), encode("PTTL", k.name)}
	first := !l.tracking.Load()
	if first { // not earlier, because a server's writes cost more while anybody tracks
		requests = append([][]byte{encode("CLIENT", "TRACKING", "ON")}, requests...)
	}
	epoch, wait := l.epoch.Load(), c.o.Router.Timeout()
	spare := wait > 2*slowConn // the router has time to find another owner
	if spare {
		wait = slowConn
	}
	replies, err := c.o.Router.DoAllOn(c.ctx, l.conn, time.Now().Add(wait), requests...)
	switch {
	case errors.Is(err, errs.ErrTimeout):
		l.late.Store(true)
		c.o.Router.RefreshSoon()
		e.result = respclient.GaveUp(c.ctx, e.owner)
		return !spare
	case err != nil:
		return false
	case first && replies[0].Kind == resp.Error:
		l.mute.Store(true)
		return false
	case first:
		l.tracking.Store(true)
		replies = replies[1:]
	}
	if !isValue(replies[0]) {
		return false
	}
	e.invalidations, e.epoch = l, epoch
	e.set(respclient.Result{Value: replies[0], Addr: e.owner}, lifeOf(replies[0], replies[1], life))
	return true
}
