package proxy

import (
	"unsafe"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// With Options.NearBytes, GET and MGET take hot keys of database 0 from a near cache. No request waits for it: a
// miss goes upstream as usual while the cache fetches the key. The loop is locked in all of this.

func (p *Proxy) openNear() (err error) {
	u := &p.o.Upstream
	o := respclient.Options{Dialer: u.Dialer, Username: u.Username, Password: u.Password}
	if p.nearRouter, err = respclient.NewRouter(respclient.RouterOptions{Seeds: u.Addrs, Timeout: p.nodeWait, RefreshEvery: refreshEvery, Conn: o}); err == nil {
		p.nearRouter.RefreshSoon()
		p.near = nearcache.New(nearcache.Options{Router: p.nearRouter, Link: o, Bytes: p.o.NearBytes, Log: p.log})
	}
	return err
}

// nearReply returns the encoded value of a key, valid until the next call, or nil. A client whose
// write is under way must read behind it, and one that watches keys must read what it watches. The
// owner reports changes only of what was read from it.
func (r *request) nearReply(name, key []byte) []byte {
	c := r.c
	if r.account.db != 0 {
		return nil
	}
	k := c.p.near.Find(c.p.ctx, unsafe.String(unsafe.SliceData(key), len(key)))
	if k == nil || c.writing > 0 || c.watch != nil || r.mayCache() || !c.mayLag(name, k) {
		return nil
	}
	e := k.Cached()
	if e == nil {
		k.Prefetch()
		return nil
	}
	if e.Result().Value.IsNull() && c.p.protect.ruled.Load() { // the owner decides who loads
		return nil
	}
	w := resp.Writer{Buf: reusable(c.loop.value), Proto: r.proto}
	w.Value(e.Result().Value)
	c.loop.value = w.Buf
	return w.Buf
}

// mayLag reports whether a client accepts a key's kept value in reply to a command of this name.
func (c *client) mayLag(name []byte, k *nearcache.Key) bool {
	return !c.s.ReadsFresh() || string(name) == hotkey.GetAny || string(name) == hotkey.GetRuled && k.Ruled()
}

// tellNear reports a call that has ended, before its client hears of it.
func (r *request) tellNear(call *respclient.Call, replySize int) {
	c := r.c
	limits := resp.Limits{MaxArgs: len(call.Bytes), MaxBulk: len(call.Bytes), MaxQuery: len(call.Bytes), MaxInline: len(call.Bytes)}
	for rest := call.Bytes; len(rest) > 0; {
		args, n, _ := c.loop.parser.Next(rest, &limits) // the proxy has encoded it
		rest = rest[n:]
		if !call.Read {
			c.p.near.Ran(args)
		} else if cmd := command.Lookup(args[0]); cmd != nil && cmd.ID == command.Get && r.account.db == 0 {
			c.p.near.Saw(unsafe.String(unsafe.SliceData(args[1]), len(args[1])), replySize)
		}
	}
	c.loop.parser.Trim()
}

func (p *Proxy) nearFigures() []figure {
	if p.near == nil {
		return nil
	}
	s := p.near.Stats()
	return []figure{
		{"near_hits_total", int64(s.Hits), "Keys that were read from the near cache."},
		{"near_invalidations_total", int64(s.Invalidations), "Changes of those keys that their owners reported."},
		{"near_keys", int64(s.Entries), "Values in the near cache."},
		{"near_bytes", int64(s.Bytes), "Memory that counts against near-cache."},
	}
}
