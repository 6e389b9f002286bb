// Package client is the SDK of ring-cache: a smart client that keeps one
// pipelined link per node, learns which node owns which slot and follows
// redirects. It works unchanged against ring-cache, Redis Cluster, Valkey and a
// single Redis.
//
// [NewCache] puts a typed cache in front of a database: it loads a missing value
// once for the whole cluster and protects the database when the cluster fails
// (docs/develop/sdk.md). The methods of [Client] read and write plain bytes.
//
// What every request to the cluster promises:
//
//   - Options.Timeout (50 ms by default) is the total time of one call:
//     waiting for a connection, writing, reading, redirects and the one retry.
//     The caller's context always counts, too.
//   - A miss is never confused with a failure: ErrNotFound means that the
//     owner answered and does not have the key.
//   - A call that runs into its deadline does not cost the connection.
//   - At most one retry per call and at most a tenth of all calls. After a
//     timeout or a broken connection only reads are retried, because a late
//     write could land after a newer one; after a refused connection, which
//     nothing was sent to, writes are retried too.
//
// What it does not promise: a write that failed with ErrUnavailable may have
// been executed, or may be executed a little later. A read lags behind an
// acknowledged write only if somebody has allowed that; see [Near] and CacheOptions.MaxStale.
//
// It owns the typed operations, splitting many keys over nodes and the errors.
// It never places slots. A Client is safe for
// concurrent use; use one for the whole process.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/sdk/embedded"
	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Client talks to one cluster, or to one server without cluster support, and to
// Options.Standby when that fails.
type Client struct {
	// By failover.Side; the second of each is nil without a standby.
	routers failover.Routers
	parts   failover.Routers    // for the parts of large values
	nears   [2]*nearcache.Cache // nil with NearOff

	standby *failover.Switch // nil without one
	bufs    sync.Pool        // of *buffer
	closed  atomic.Bool

	node   *embedded.Node // nil without Options.Node
	detach func()         // likewise

	writes *ownWrites

	// What the typed caches share.
	store        *store
	loads        *loader.Runtime
	remember     bool
	closeTimeout time.Duration
	policies     policies
	hooks        hooks
	log          *slog.Logger
	stop         context.CancelFunc // ends the watchers
	watchers     sync.WaitGroup
}

// Open connects to the cluster that the seeds belong to and learns its table
// of slots. It tries the seeds one after the other, the next one as soon as one
// fails or stays silent for 100 ms, and gives up after 2 s or when ctx ends.
// Errors: every invalid option at once (ErrConfig), or ErrNoSeed with the
// causes, such as ErrAuth. After Open, call Close to release the connections.
// With Options.Standby it is enough that one of the two clusters answers, and with
// Options.StartWhileDown none has to.
func Open(ctx context.Context, o Options) (*Client, error) {
	ro, err := o.router()
	rules, fault := readPolicyFile(o.PolicyFile)
	no, nearFault := o.near()
	if err = errors.Join(err, fault, nearFault, o.standbyFaults()); err != nil {
		return nil, err
	}
	c := &Client{remember: o.StaleBytes >= 0, hooks: slices.Clone(o.Hooks), log: cmp.Or(o.Logger, slog.Default()),
		closeTimeout: cmp.Or(o.CloseTimeout, loader.DefaultCloseTimeout), policies: policies{file: rules, set: map[string]Policy{}}}
	c.writes = newOwnWrites()
	if o.Node != nil {
		c.node = o.Node.Embedded()
		no.ReportLocally = c.node.Report
	}
	if err := c.connect(ctx, o, ro, no); err != nil {
		c.disconnect()
		return nil, fmt.Errorf("open: %w", err)
	}
	c.store = &store{c: c, suspects: make(chan suspect, 1),
		breakers: breakers{failing: map[string]*breaker{}, changed: c.breakerChanged}}
	if c.node != nil {
		c.nears[failover.Primary] = cmp.Or(c.node.Near, c.nears[failover.Primary])
		c.store.ownKeys = o.DB == 0
		c.store.pings = o.Timeout > pingTimeout
	}
	c.loads = loader.NewRuntime(c.store, o.MaxLoads, o.StaleBytes, nil)
	life, stop := context.WithCancel(context.Background())
	c.stop = stop
	c.watchers.Go(func() { c.store.watch(life) })
	if o.PolicyFile != "" {
		c.watchers.Go(func() { c.watchPolicyFile(life, o.PolicyFile) })
	}
	if c.node != nil {
		if err := c.attach(ctx, o.DB); err != nil {
			return nil, errors.Join(fmt.Errorf("open: %w", err), c.Close())
		}
	}
	return c, nil
}

// connect prepares the way to each cluster, and learns the slots of one.
func (c *Client) connect(ctx context.Context, o Options, ro respclient.RouterOptions, no nearcache.Options) (err error) {
	clusters := [][]string{ro.Seeds}
	if len(o.Standby) > 0 {
		c.standby, clusters = failover.New(), append(clusters, slices.Clone(o.Standby))
	}
	parts := ro // dials nothing until it is used
	parts.Manual, parts.Seeds, parts.Timeout = true, nil, max(ro.Timeout, partsTimeout)
	parts.Leader = nil // it follows the main router
	for side, seeds := range clusters {
		ro.Seeds = seeds
		if c.standby != nil {
			ro.OnFailure = c.standby.OnFailure(failover.Side(side))
		}
		if c.routers[side], err = respclient.NewRouter(ro); err != nil {
			return err
		}
		if c.parts[side], err = respclient.NewRouter(parts); err != nil {
			return err
		}
		if o.Near != NearOff {
			no.Router, no.Link = c.routers[side], ro.Conn
			c.nears[side] = nearcache.New(no)
		}
	}
	goOn := func(err error) bool {
		if !o.StartWhileDown || errors.Is(err, ErrAuth) || ctx.Err() == context.Canceled {
			return false
		}
		c.log.Warn("cache is down at the start; the client keeps trying to connect", "error", err)
		return true
	}
	if c.standby != nil {
		deleted := func(key string) { c.wrote(key, true) }
		return c.standby.Start(ctx, failover.Options{Routers: c.routers, Spares: c.parts, Log: c.log, Moved: c.moved, Deleted: deleted}, goOn)
	}
	if err = c.routers[failover.Primary].Refresh(ctx); err != nil && goOn(err) {
		return nil
	}
	return err
}

func (c *Client) disconnect() {
	for _, r := range slices.Concat(c.parts[:], c.routers[:]) {
		if r != nil {
			r.Close()
		}
	}
}

// Close first waits as Flush does, for at most Options.CloseTimeout. It cancels running loads and
// gives them a second to return, lets running fills end and tries the remaining deletes once more.
// Then it breaks the connections and waits for the goroutines of the client.
// Calls under way and later ones fail with ErrClosed. Closing twice does nothing.
//
// Invalidations of typed caches that are lost are logged, and returned as a *FlushError.
func (c *Client) Close() error {
	if c.detach != nil {
		defer c.detach()
	}
	return c.close(c.closeTimeout)
}

func (c *Client) close(timeout time.Duration) error {
	if !c.closed.CompareAndSwap(false, true) {
		return nil
	}
	c.loads.Drain(context.Background(), timeout)
	c.stop()
	for _, n := range c.nears {
		if c.node == nil || n != c.node.Near {
			n.Close()
		}
	}
	c.watchers.Wait()
	c.store.breakers.keepOnly(nil) // the last deletes get a chance at every node
	lost := flushError(c.loads.Close())
	c.store.breakers.keepOnly(nil)
	if lost != nil {
		c.log.Warn("cache closed with failed deletes; old values may be served until they expire", "keys", c.loads.PendingDeletes(), "error", loader.ForLog(lost, ""))
	}
	c.standby.Close()
	c.disconnect()
	return lost
}

// Nodes returns the addresses of the nodes that own slots, sorted. With a standby they are those of
// the cluster in use, and of both during a return.
func (c *Client) Nodes() []string {
	nodes := []string{}
	for side, r := range c.routers {
		if c.standby.Uses(failover.Side(side)) {
			nodes = append(nodes, r.Nodes()...)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Stats counts since Open. The counters are read one by one.
type Stats struct {
	Calls         uint64 // requests sent or refused; many keys count by request
	Moved         uint64 // MOVED redirects followed
	Asked         uint64 // ASK redirects followed
	TryAgains     uint64 // requests repeated because their slot was on its way to another node
	Retries       uint64 // retries spent
	Copies        uint64 // reads that went to a copy because the owner did not answer
	Timeouts      uint64 // requests whose deadline passed
	Refused       uint64 // attempts that met a refused connection
	Shed          uint64 // requests refused by a local limit
	Refreshes     uint64 // refreshes of the slot table
	RefreshErrors uint64 // refreshes that failed
	Dials         uint64 // connections attempted
	DialErrors    uint64 // connections that could not be made
	Links         int    // connections open now
}

// Stats returns the counters, of both clusters together if there is a standby.
func (c *Client) Stats() Stats {
	s := c.routers[failover.Primary].Stats()
	if c.standby != nil {
		addCounters(&s, c.routers[failover.Standby].Stats())
	}
	return Stats(s)
}

// buffer holds the encoding of one request. Buffers are recycled unless they
// grew large.
type buffer struct{ b request }

const keepBuffer = 64 << 10 // bytes

func (c *Client) buffer() *buffer {
	if s, ok := c.bufs.Get().(*buffer); ok {
		return s
	}
	return &buffer{}
}

func (c *Client) recycle(s *buffer) {
	if cap(s.b) <= keepBuffer {
		s.b = s.b[:0]
		c.bufs.Put(s)
	}
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// tlsDialer wraps the connections of a dialer in TLS, inside the same context.
func tlsDialer(dial respclient.Dialer, conf *tls.Config) respclient.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		own := conf.Clone()
		if own.ServerName == "" {
			host, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			own.ServerName = host
		}
		raw, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		nc := tls.Client(raw, own)
		if err := nc.HandshakeContext(ctx); err != nil {
			raw.Close()
			return nil, fmt.Errorf("tls: %w", err)
		}
		return nc, nil
	}
}
