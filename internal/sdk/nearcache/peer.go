package nearcache

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// watchAfter is how many sampled reads of a node make it worth an invalidation connection.
	watchAfter = 4
	// Without reads, reports stop after restAfter, and the connection is closed after idleAfter.
	restAfter = 3 * hotkey.Window
	idleAfter = 2 * coldLife
	// refusedPause is the time between reports that a node refuses, and perhaps logs.
	refusedPause = time.Minute

	firstRedial = 50 * time.Millisecond
	lastRedial  = 2 * time.Second
)

// peer is a node that this process reads from.
type peer struct {
	c             *Cache
	addr          string
	samples       atomic.Int64
	used          atomic.Bool  // since wanted last looked
	wake          await.Signal // used has been set
	foreign       atomic.Bool  // it announces no hot keys
	counted       atomic.Bool  // so this process finds them
	invalidations atomic.Pointer[invalidationConn]
	start         sync.Once
	tried         chan struct{} // closed after the first attempt at an invalidation connection

	lastUsed, reported instant // belong to run
}

// peer returns the node at an address, nil for "".
func (c *Cache) peer(addr string) *peer {
	if addr == "" {
		return nil
	}
	if p, ok := c.peers.Load(addr); ok {
		return p.(*peer)
	}
	nodes := c.o.Router.Nodes()
	for known, p := range c.peers.Range {
		if !slices.Contains(nodes, known.(string)) {
			p.(*peer).start.Do(func() { c.peers.Delete(known) }) // one that runs removes itself
		}
	}
	p, _ := c.peers.LoadOrStore(addr, &peer{c: c, addr: addr, wake: await.NewSignal(), tried: make(chan struct{})})
	return p.(*peer)
}

func (p *peer) owns(slot uint16) bool { return p.c.owner(slot) == p.addr }

// watch makes sure that the node has an invalidation connection.
func (p *peer) watch() {
	if !p.used.Load() {
		p.used.Store(true)
		p.wake.Notify()
	}
	p.start.Do(func() { p.c.spawn(p.run) })
}

func (p *peer) wanted() bool {
	if p.used.Swap(false) {
		p.lastUsed = p.c.now()
	}
	return p.c.ctx.Err() == nil && p.c.now()-p.lastUsed < idleAfter && slices.Contains(p.c.o.Router.Nodes(), p.addr)
}

// run keeps an invalidation connection open until the node is no longer wanted.
func (p *peer) run() {
	c, tried := p.c, sync.OnceFunc(func() { close(p.tried) })
	own := c.o.Router.IsLocal(p.addr)
	if own {
		tried()
		p.followOwnNode()
	}
	for pause := firstRedial; !own && p.wanted(); pause = min(2*pause, lastRedial) {
		l, o := &invalidationConn{peer: p}, c.o.Link
		o.OnPush = l.push
		var err error
		if l.conn, err = respclient.Dial(c.ctx, p.addr, o); err == nil {
			began := c.now()
			p.serve(l, tried)
			p.invalidations.Store(nil)
			l.conn.Close()
			if c.now() < l.needed.load() {
				l.reset()
			}
			if c.now()-began > lastRedial {
				pause = firstRedial
			}
		}
		tried()
		await.Sleep(c.ctx, pause/2+rand.N(pause/2))
	}
	tried()
	c.announceAll(nil, p.owns, c.now())
	c.peers.CompareAndDelete(p.addr, p)
}

// serve pings and reports until the connection fails or is no longer needed.
func (p *peer) serve(l *invalidationConn, ready func()) {
	hello, err := l.ask(encode("HELLO", "3"))
	if err != nil || p.report(l) != nil {
		return
	}
	l.mute.Store(hello.Kind != resp.Map)
	p.invalidations.Store(l)
	ready()
	tick := time.NewTicker(pingEvery)
	defer tick.Stop()
	for elapsed := pingEvery; ; elapsed += pingEvery {
		select {
		case <-tick.C:
		case <-l.conn.Done():
			return
		case <-p.c.ctx.Done():
			return
		}
		switch unneeded := p.c.now() - l.needed.load(); {
		case unneeded < 0 && l.ping() != nil:
			return
		case unneeded > hotkey.TrackedLife && l.tracking.Load():
			return // only the end of the connection frees what the node keeps for it
		case elapsed%hotkey.Window != 0:
		case unneeded > 0 && !l.tracking.Load() && !p.rest(l, tick), !p.wanted(), !p.counted.Load() && p.report(l) != nil:
			return
		}
	}
}

// rest stops the ticker for as long as nobody reads from the node. Notices still arrive. It returns
// false if the connection has ended, or has been idle for too long.
func (p *peer) rest(l *invalidationConn, tick *time.Ticker) bool {
	unused := p.c.now() - p.lastUsed
	if p.used.Load() || unused < restAfter {
		return true
	}
	tick.Stop()
	defer tick.Reset(pingEvery)
	ctx, cancel := context.WithTimeout(p.c.ctx, idleAfter-unused)
	defer cancel()
	for !p.used.Load() {
		select {
		case <-p.wake:
		case <-l.conn.Done():
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// report tells the node of the reads that it has not seen, and learns its hot keys.
func (p *peer) report(l *invalidationConn) error {
	c, now := p.c, p.c.now()
	if now < l.nextReport {
		c.announceAll(nil, p.owns, now) // keys may have come with their slots
		return nil
	}
	span := hotkey.Window
	if p.reported != 0 {
		span = max(now-p.reported, pingEvery)
	}
	p.reported = now
	v, err := l.ask(hotkey.Report{Keys: c.unseen(p.owns, span)}.Append(nil))
	if err != nil {
		return err
	}
	foreign := isError(v, "ERR")
	p.foreign.Store(foreign)
	c.proxied.Store(isProxy(v))
	p.counted.Store(foreign && p.mayCount(l, v))
	if p.counted.Load() {
		c.detectLocally()
		return nil
	}
	if foreign || isError(v, "NOPERM") {
		l.nextReport = now + refusedPause
	}
	notices, _ := hotkey.ParseNotices(v) // a user who may not ask has no hot keys
	c.announceAll(notices, p.owns, now)
	return nil
}

func isError(v resp.Value, prefix string) bool {
	return v.Kind == resp.Error && strings.HasPrefix(v.Text(), prefix)
}

// isProxy reports whether the reply to a report comes from our proxy.
func isProxy(v resp.Value) bool { return isError(v, "ERR the proxy") }

// mayCount reports whether this process decides for a server that has refused a report. Behind our
// proxy or an older node there may be a cluster whose rules say never, so there the user must ask.
func (p *peer) mayCount(l *invalidationConn, refusal resp.Value) bool {
	switch o := &p.c.o; {
	case len(o.Rules) > 0 || o.Aggregator != nil:
		return true
	case o.Link.Peer != nil || isProxy(refusal):
		return false
	}
	v, err := l.ask(encode("RING", "HELP"))
	return err == nil && isError(v, "ERR")
}
