package client

import (
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/sdk/embedded"
	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Node is a node in this process. The only implementation is *ringcache.Node.
type Node interface{ Embedded() *embedded.Node }

const (
	// pingTimeout is how long another member may leave a PING unanswered before its breaker opens. It
	// applies on a Node with a longer Timeout, where three failed calls would take seconds.
	pingTimeout = 500 * time.Millisecond
	// copyTimeout is then what a read gets that a replica may answer.
	copyTimeout = 100 * time.Millisecond
)

// embed makes a router use the table and the credentials of Options.Node.
func (o Options) embed(ro *respclient.RouterOptions) error {
	if o.Node == nil {
		return nil
	}

	ro.Manual = true
	n := o.Node.Embedded()
	switch {
	case n == nil:
		return fmt.Errorf("%w: Node is a nil pointer", ErrConfig)
	case len(o.Seeds)+len(o.Standby) > 0 || o.Username+o.Password != "" || o.TLS != nil || o.Dialer != nil:
		return fmt.Errorf("%w: a Node knows its cluster and how to connect; leave out Seeds, Standby, Username, Password, TLS and Dialer", ErrConfig)
	}

	ro.Local = n.Local
	ro.Leader = n.Routes
	ro.Conn.Dialer = n.Conn.Dialer
	ro.Conn.Peer = n.Conn.Peer

	return nil
}

// attach ties the Client's end to that of its node. It is the last step of Open.
func (c *Client) attach(ctx context.Context, db int) error {
	if db != 0 { // the node may lack it
		if _, err := c.store.DoNode(ctx, c.node.Local.Addr, "PING"); err != nil {
			return err
		}
	}

	detach, err := c.node.Attach(&embedded.Client{
		Store: c.store,
		Drain: func(ctx context.Context) { c.loads.Drain(ctx, c.closeTimeout) },
		Close: func() error { return c.close(-1) }, // the node has called Drain
	})
	c.detach = detach

	return err
}

// readOwn reads a key of the node in this process without encoding a request.
func (s *store) readOwn(ctx context.Context, key string) (r loader.Reply, done bool) {
	if s.c.closed.Load() {
		return r, false
	}

	r.Node = s.c.node.Local.Addr
	r.Data, done = s.c.node.Get(ctx, ring.SlotString(key), key)
	if done {
		s.c.near(key).Saw(key, len(r.Data))
	}

	return r, done
}

// pingUntilHeard keeps a breaker open while its node is silent, so that no caller has to probe it.
func (s *store) pingUntilHeard(ctx context.Context, node string, b *breaker) {
	for {
		limited, cancel := context.WithTimeout(ctx, pingTimeout)
		_, err := s.c.routers[failover.Primary].DoNode(limited, node, resp.AppendCommandStrings(nil, "PING"))
		cancel()

		if err == nil || !respclient.Unanswered(err) {
			s.breakers.report(permit{node: node}, alive, nil)
			return
		}
		s.breakers.keepOnly(s.c.Nodes())
		if ctx.Err() != nil || !s.breakers.trip(node, b, err) || !await.Sleep(ctx, breakerPause) {
			return
		}
	}
}
