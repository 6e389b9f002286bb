package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/inplace"
	"github.com/ringcache/ringcache/internal/gateway/cutover"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/footprint"
	"github.com/ringcache/ringcache/internal/node/ledger"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/adminhttp"
	"github.com/ringcache/ringcache/internal/transport/certs"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	// proxyNotice is how long /readyz fails before a proxy begins to drain.
	proxyNotice = 2 * time.Second
	// proxyGrace is how long it then serves clients that stay busy.
	proxyGrace = 5 * time.Second
)

func newProxy() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "proxy",
		Short: "Give a cluster one address that any Redis client can use",
		Long: `Run a proxy that looks like a single Redis server, in front of a ring-cache, Redis or
Valkey cluster, or of a single server. It keeps no data, so you can run as many as you
like. Every flag is also a key of the YAML file and a RINGCACHE_ variable.

To restart without a gap, start the new proxy on the same address and then send SIGTERM
to the old one. See docs/operate/proxy.md.

` + exitCodes,
		Example: `  ringcache proxy --upstream 127.0.0.1:7001
  RINGCACHE_PASSWORD=... ringcache proxy --addr :6379 --upstream 10.0.0.1:7001,10.0.0.2:7001`,
	}
	load := addFlagsOf(cmd, config.Input{Proxy: true})
	cmd.PreRun = queueOutput
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := load()
		if err != nil {
			return blameAuthority(err)
		}
		if len(c.Proxy.Upstream.Addrs) == 0 {
			return usage(errors.New("upstream is missing; name a node behind the proxy, as in --upstream 127.0.0.1:7001"))
		}
		c.Options.Logger = newLogger(cmd.ErrOrStderr(), c)
		return blameEnvironment(blameOverrides(runProxy(cmd.Context(), startLines(cmd, c), c), c))
	}
	return cmd
}

// blameEnvironment explains a port that is taken. An operator's shell may tell the other commands where
// a node is, by the same variables that tell a proxy where to listen.
func blameEnvironment(err error) error {
	if err == nil || !strings.Contains(err.Error(), "listen") {
		return err
	}
	for _, name := range []string{setting.EnvPrefix + "ADDR", config.FileVariable} {
		if os.Getenv(name) != "" {
			return fmt.Errorf("%w\n  a proxy takes its own address from %s: if that is meant for a node, run `env -u %[2]s ringcache proxy ...`", err, name)
		}
	}
	return err
}

// blameAuthority explains why a proxy wants a certificate in a shell that has the nodes' authority.
func blameAuthority(err error) error {
	const name = setting.EnvPrefix + "TLS_CA"
	if os.Getenv(name) == "" || !strings.Contains(err.Error(), "tls-cert: is missing") {
		return err
	}
	return fmt.Errorf("%w\n  a proxy takes %s for its clients: if that is meant for the nodes, run `env -u %[2]s ringcache proxy --upstream-tls-ca FILE ...`", err, name)
}

// runProxy runs a proxy until ctx ends.
func runProxy(ctx context.Context, out io.Writer, c *config.Config) error {
	signal.Ignore(syscall.SIGPIPE)
	for _, text := range append(c.Warnings(), c.Overrides...) {
		c.Options.Logger.Warn(text)
	}
	holdProcessors(&c.Options)
	limitRuntime(c.Options, os.Getenv("GOMEMLIMIT"), debug.SetMemoryLimit)
	room := ledger.New(ledger.Options{Grant: c.Options.Buffers() + runtimeBase, Base: runtimeBase, Process: new(footprint.Process)})
	p, err := startProxy(ctx, c, "", room, nil, nil)
	if err != nil {
		return err
	}
	defer p.Close()
	var ops *adminhttp.Server
	if c.Admin != "" {
		if ops, err = adminhttp.Start(adminhttp.Options{Addr: c.Admin, Pprof: c.AdminPprof, Logger: c.Options.Logger, Listen: server.ListenShared}); err != nil {
			return startError(err)
		}
		ops.AttachProxy(p)
		fmt.Fprintf(out, "ringcache: admin http://%s/ (metrics, healthz, readyz)\n", ops.Addr())
	}
	notifyReady(c.Options.Logger)
	sayMemcached(out, p)
	fmt.Fprintf(out, "ringcache: proxy serving %s, upstream %s\n", p.Addr(), strings.Join(c.Proxy.Upstream.Addrs, ","))
	<-ctx.Done()
	p.Unready()
	if ops != nil {
		<-time.After(proxyNotice)
		_ = ops.Close() // a successor may share its port
	}
	p.Drain(cmp.Or(c.Options.DrainTimeout, proxyGrace))
	return nil
}

func sayMemcached(out io.Writer, p *proxy.Proxy) {
	if addr := p.MemcachedAddr(); addr != "" {
		fmt.Fprintf(out, "ringcache: memcached protocol on %s\n", addr)
	}
}

// startProxy starts the proxy of a configuration: by itself, or beside the node at an address.
func startProxy(ctx context.Context, c *config.Config, node string, room server.Ledger, guard server.KeyGuard,
	self *inplace.Process) (p *proxy.Proxy, err error) {
	o, keys, alone := &c.Options, &c.Proxy, node == ""
	po := proxy.Options{Addr: o.Addr, Timeout: keys.Timeout, MissOnFailure: keys.OnFailure == "miss", MaxDedicated: keys.Links,
		ClientAuth: keys.Auth == "client", WholeProcess: alone, NearBytes: keys.NearBytes, MemcachedAddr: keys.Memcached,
		Split:             proxy.Splitting(keys.SplitTransactions),
		KeepAfterGap:      keys.OnMessageGap == "log",
		CountOwnOnly:      keys.PubSubCounts == "own",
		ClosePortFirst:    keys.ClosePortFirst,
		FailFast:          map[string]proxy.FailFast{"on": proxy.FailAfterTimeouts, "auto": proxy.FailAfterPause}[keys.FailFast],
		ReplicaReads:      keys.ReplicaReads,
		LaggingReplicas:   !keys.CurrentReplicas,
		Listener:          self.Listener(inplace.Proxy),
		MemcachedListener: self.Listener(inplace.Memcached),
		Server: server.Options{Password: o.Password, Users: o.Users, ACLFile: o.ACLFile, Unprotected: !(*setting.Values)(o).Protected(),
			MaxClients: o.MaxClients, MaxClientsPerAddress: o.MaxClientsPerAddress, MaxValue: o.MaxValue, OutputLimit: o.OutputLimit,
			BufferLimit: o.Buffers(), InFlight: keys.InFlight, Version: o.Version, Logger: o.Logger,
			Ledger: room, KeyGuard: guard, IO: o.IO, Loops: o.Loops, HoldProcessor: o.HoldProcessors, BesideNode: !alone, IdleTimeout: o.IdleTimeout}}
	if po.Server.TLS, err = proxyTLS(ctx, o); err != nil {
		return nil, err
	}
	if po.Upstream, err = upstreamOf("upstream", keys.Upstream); err != nil {
		return nil, err
	}
	if len(keys.Old.Addrs) > 0 {
		old, err := upstreamOf("old", keys.Old)
		if err != nil {
			return nil, err
		}
		po.Old = &old
		po.Plan = cutover.New(keys.Step, po.CommandTimeout()).Remember(old.Addrs, o.Logger)
		o.Logger.Info("the proxy is moving from an old cache", "old", strings.Join(old.Addrs, ","), "step", keys.Step)
	}
	if !alone {
		po.Addr = keys.Addr
		po.Server.IdleTimeout = keys.IdleTimeout
	}
	if u := &po.Upstream; len(u.Addrs) == 0 {
		u.Addrs, u.Password = []string{node}, cmp.Or(u.Password, o.Password)
		if po.Server.TLS != nil && u.Dialer == nil {
			u.Dialer = po.Server.TLS.Dialer(new(net.Dialer))
		}
	}
	// Nodes without a password admit a proxy of another machine by the cluster secret. The proxy's own clients gain nothing by it.
	po.Upstream.Dialer = respclient.ProveSecret(po.Upstream.Dialer, o.ClusterSecret, po.Upstream.Username, po.Upstream.Password)
	p, err = proxy.Start(po)
	return p, startError(err)
}

// proxyTLS reads the listener's certificate, if there is one, and again on SIGHUP.
func proxyTLS(ctx context.Context, o *ringcache.Options) (*certs.Store, error) {
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	if o.TLSCert == "" {
		return nil, nil
	}
	t, err := certs.Load(certs.Files{Cert: o.TLSCert, Key: o.TLSKey, CA: o.TLSCA, ClientCert: o.TLSClientCert, ClientKey: o.TLSClientKey,
		AuthClients: o.TLSAuthClients}, nil, o.Logger)
	if err != nil {
		return nil, err
	}
	go t.WatchExpiry(ctx.Done()) // ends with ctx
	go func() {                  // ends with the process
		for range reload {
			if err := t.Reload(); err != nil {
				o.Logger.Error("TLS files are not used", "err", err)
			}
		}
	}()
	return t, nil
}

// upstreamOf turns the keys that begin with name into an upstream.
func upstreamOf(name string, u setting.Upstream) (proxy.Upstream, error) {
	up := proxy.Upstream{Addrs: u.Addrs, Username: u.Username, Password: u.Password}
	access := accessFlags{tls: u.TLS || u.TLSCA+u.TLSCert+u.TLSName != "", tlsCA: u.TLSCA, tlsCert: u.TLSCert, tlsKey: u.TLSKey, tlsName: u.TLSName}
	first, err := access.dialer()
	if err != nil {
		return up, usage(fmt.Errorf("%s-tls: %s", name, strings.ReplaceAll(err.Error(), "--tls", name+"-tls")))
	}
	if first != nil {
		up.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			if current, err := access.dialer(); err == nil { // the files may have been renewed
				return current(ctx, addr)
			}
			return first(ctx, addr)
		}
	}
	return up, nil
}

// valueLimit is a node's max-value, which an operator may change.
type valueLimit interface{ FollowMaxValue(set func(bytes int)) }

// holdBeside gives the loops of a built-in proxy processors of their own, if the node's have theirs. Without one, a loop hands its
// processor over for each wait, and cannot tell its load, so all would work. Whoever sets GOMAXPROCS and loops gets both as given.
func holdBeside(c *config.Config, node *ringcache.Options) (forProxy *config.Config) {
	if c.Proxy.Addr == "" || !node.HoldProcessors {
		return c
	}

	if os.Getenv("GOMAXPROCS") == "" || c.Options.Loops == 0 {
		runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 2*node.Loops+1))
	}

	own := *c
	own.Options.Loops = node.Loops
	own.Options.HoldProcessors = runtime.GOMAXPROCS(0) > 2*node.Loops

	return &own
}

// proxyBeside starts the proxy of proxy-addr, if there is one. stop drains it.
func proxyBeside(ctx context.Context, out io.Writer, c *config.Config, node *node.Instance, limit valueLimit, room server.Ledger,
	guard server.KeyGuard, ops *adminhttp.Server, self *inplace.Process) (p *proxy.Proxy, stop func(), err error) {
	if c.Proxy.Addr == "" {
		return nil, func() {}, nil
	}
	host, port, _ := net.SplitHostPort(node.Addr())
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	p, err = startProxy(ctx, c, net.JoinHostPort(host, port), room, guard, self)
	if err != nil {
		return nil, nil, errors.Join(err, shutdown(node, ringcache.DefaultDrainLimit))
	}
	limit.FollowMaxValue(p.AdmitValues)
	if ops != nil {
		ops.AttachProxy(p)
	}
	sayMemcached(out, p)
	fmt.Fprintf(out, "ringcache: proxy on %s\n", p.Addr())
	return p, sync.OnceFunc(func() {
		p.Unready()
		if ops != nil && ctx.Err() != nil {
			<-time.After(proxyNotice)
		}
		p.Drain(proxyGrace)
	}), nil
}
