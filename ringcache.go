package ringcache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/buildinfo"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/notify"
	"github.com/ringcache/ringcache/internal/transport/certs"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/stats"
)

// SessionTimeout is how long Drain lets sessions finish once the slots are handed
// over.
const SessionTimeout = 10 * time.Second

// shutdownSessions is SessionTimeout after the command SHUTDOWN, or after another
// process took over the node's ID.
const shutdownSessions = 5 * time.Second

// Node is a running node. All methods are safe for concurrent use.
type Node struct {
	n    *node.Node
	srv  *server.Server // nil without a listener
	tls  *certs.Store   // nil without TLS
	reg  *registration  // nil without a Registrar
	done chan struct{}
	wg   sync.WaitGroup

	groups  groupClient
	joining *joining // nil without StartWhileDown

	closing  sync.Once
	closeErr error
}

// Open starts a node and returns once it serves: it has then joined the cluster of its
// seeds, or started a new one. If the cluster holds data, the node takes its slots in
// steps (Options.JoinSteps). Open returns after the first step, or after two seconds if
// another node has to finish joining or leaving first.
//
// Errors wrap ErrConfig (listing all faults), ErrNoSeed, ErrMismatch or ErrAuth, or say
// that the address is in use. Close the node when you are done.
func Open(o Options) (*Node, error) { return OpenContext(context.Background(), o) }

// OpenContext is Open that stops looking for the cluster when ctx ends. The node
// that it returns does not depend on ctx.
func OpenContext(ctx context.Context, o Options) (*Node, error) {
	stepsByBytes := o.JoinSteps == 0
	o = Options(setting.Values(o).WithDefaults())
	if err := errors.Join(setting.Values(o).Validate(), o.validatePlacement()); err != nil {
		return nil, err
	}
	if o.Addr != "" {
		o.MaxClients = server.OpenFiles().Clients(o.MaxClients, o.Logger)
	}
	r := &Node{done: make(chan struct{}), joining: newJoining(o)}
	no := r.nodeOptions(o)
	no.KeepJoining = o.KeepJoining || o.StartWhileDown
	no.StepsByBytes = stepsByBytes
	dialer := &net.Dialer{}
	no.PlainDialer = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	if ip := net.ParseIP(o.SourceAddr); ip != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: ip}
		no.Dialer = no.PlainDialer
	}
	if o.TLSCert != "" && o.Addr != "" {
		var err error
		if r.tls, err = certs.Load(certs.Files{Cert: o.TLSCert, Key: o.TLSKey, CA: o.TLSCA, ClientCert: o.TLSClientCert, ClientKey: o.TLSClientKey,
			AuthClients: o.TLSAuthClients}, nil, o.Logger); err != nil {
			return nil, err
		}
		no.Dialer = r.tls.Dialer(dialer)
	}
	if o.Addr == "" {
		return r.start(ctx, no, nil, o)
	}
	no.UseProgram(ctx)
	if from := no.Inherited; from != nil {
		no.Host = from.Host
		no.Port = from.Port
		no.Membership.Bind = o.gossipBind(from.Listener)
		no.Membership.Sockets = from.Gossip
		no.Membership.Advertise = from.GossipIP
		return r.start(ctx, no, from.Listener, o)
	}
	ln, err := o.listen(ctx)
	if err != nil {
		return nil, err
	}
	if ln.Addr().Network() == "unix" { // there is no port to advertise
		no.Host = topology.SocketHost(ln.Addr().String())
		return r.start(ctx, no, ln, o)
	}
	if no.Host, no.Port, err = o.advertised(ctx, ln, no.Discovery); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	no.Membership.Bind = o.gossipBind(ln)
	if host := no.Host; net.ParseIP(host) != nil || o.Advertise != "" {
		no.Membership.Advertise = host
	}
	return r.start(ctx, no, ln, o)
}

// nodeOptions adds to the options what only this package knows.
func (r *Node) nodeOptions(o Options) node.Options {
	v := setting.Values(o)
	if len(o.Seeds) > 0 {
		v.Discovery = seeds{fixed: append([]string(nil), o.Seeds...), more: o.Discovery}
	}
	return node.Options{
		Values: v, Seeded: v.Discovery != nil, Discovers: o.Discovery != nil,
		Release: buildinfo.Version(Version()),
		OnShutdown: func(string) {
			// In good order: the reply of the session that asked, and those
			// before it, must still be flushed.
			ctx, cancel := context.WithTimeout(context.Background(), v.DrainLimit()+shutdownSessions)
			defer cancel()
			// What fails is reported to whoever calls Close again.
			_ = r.drain(ctx, shutdownSessions)
		},
	}
}

// start opens node and server, in this order, and joins the cluster.
func (r *Node) start(ctx context.Context, no node.Options, ln net.Listener, o Options) (*Node, error) {
	if ln != nil {
		no.RefuseClients = func() (func(), error) { return server.ServeLoading(r.serverOptions(&no, ln, o)) }
	}

	var err error
	if r.n, err = node.Open(no); err != nil {
		if ln != nil {
			err = errors.Join(err, ln.Close())
		}
		return nil, err
	}
	if ln != nil {
		so := r.serverOptions(&no, ln, o)
		_, so.MoreListeners = server.ListenersOf(ctx)
		so.Handler = r.n
		so.Denied = func(remote net.Addr) { r.n.Record(event.New(event.Denied, remote)) }
		so.Unsupported = func(u server.Unsupported) { r.n.Record(event.New(event.Unsupported, u.Command, u.Reason, u.Client)) }
		r.srv, err = server.New(so)
		if err != nil {
			return nil, errors.Join(err, ln.Close(), r.n.Close())
		}
		r.n.Attach(r.srv)
		r.n.ShareParts(ctx, r.srv)
		events, _ := notify.ParseEvents(o.KeyspaceEvents) // validated
		r.n.Notifier().SetEvents(events)
		if r.tls != nil {
			r.wg.Go(func() { r.tls.WatchExpiry(r.done) }) // ends at Close
		}
		// After a restart in place clients are waiting already, and those of a single Redis do not know
		// TRYAGAIN. Neither must see a node without slots.
		if no.Inherited != nil || o.Single {
			defer r.srv.HoldClients(o.JoinTimeout)()
		}
		if err := r.srv.Start(); err != nil {
			return nil, errors.Join(err, r.Close())
		}
		r.reg = register(o.Discovery, net.JoinHostPort(no.Host, strconv.Itoa(int(no.Port))), o.Logger)
	}
	if err := r.join(ctx, o); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// serverOptions returns those that need no open node.
func (r *Node) serverOptions(no *node.Options, ln net.Listener, o Options) server.Options {
	return server.Options{Listener: ln, Password: o.Password, Users: o.Users, ACLFile: o.ACLFile,
		Unprotected: !no.Protected(), Disabled: no.StandIn.Disabled, IdleTimeout: o.IdleTimeout,
		MaxClients: o.MaxClients, MaxClientsPerAddress: o.MaxClientsPerAddress, PeerReserve: min(membership.MaxPeers, server.OpenFiles().PeerReserve()), MaxValue: o.MaxValue, OutputLimit: o.OutputLimit,
		BufferLimit: o.BufferLimit, Zone: o.Zone, Single: o.Single, Version: o.Version, Logger: o.Logger,
		IO: o.IO, Loops: o.Loops, HoldProcessor: o.HoldProcessors, BatchDelay: o.BatchDelay, TLS: r.tls}
}

// Addr is the address that the node listens on, "" without a listener.
func (r *Node) Addr() string {
	if r.srv == nil {
		return ""
	}
	return r.srv.Addr().String()
}

// ReloadTLS reads the files of Options.TLSCert, TLSKey and TLSCA again, for the
// connections that follow. On an error, what was read before stays in force.
func (r *Node) ReloadTLS() error {
	if r.tls == nil {
		return nil
	}
	return r.tls.Reload()
}

// IO is how the node serves connections: "std", "epoll" or "uring"; "" without a
// listener.
func (r *Node) IO() string {
	if r.srv == nil {
		return ""
	}
	return r.srv.IO()
}

// Info is the text of the command INFO with every section, CRLF between lines;
// ClusterInfo that of CLUSTER INFO. Their cost does not depend on keys or clients.
func (r *Node) Info() string        { return r.n.Info() }
func (r *Node) ClusterInfo() string { return r.n.Introspect().ClusterInfo() }

// Stats returns the figures of the node: those of Info and ClusterInfo, as values.
func (r *Node) Stats() stats.Node { return r.n.Introspect().Stats() }

// Ready returns nil while the node serves, otherwise why it does not: it waits
// for its turn to join, is draining, closed, or superseded by another process with
// its ID. A node is ready from the first step of its join.
func (r *Node) Ready() error { return cmp.Or(r.joining.failure(), r.n.Ready()) }

// Replicated returns nil once the cluster's copies (Options.Replicas) have been
// complete since this node started, so that a rolling restart may go on; otherwise
// what is missing. Until then it asks all members, which takes up to a second. It
// returns nil without replicas, and after Options.JoinTime.
func (r *Node) Replicated() error { return r.n.Replicated() }

// ID is the node's ID, 40 hex digits.
func (r *Node) ID() string { return r.n.ID().String() }

// Done is closed when the node has been closed: by Close, by the command
// SHUTDOWN, or because another process took over its ID.
func (r *Node) Done() <-chan struct{} { return r.done }

// Drain leaves the cluster gracefully and closes the node. The other members take over its
// slots and entries within Options.DrainTimeout, then connections get SessionTimeout to
// finish. While Redis clients still ask for its former slots, the node first redirects them, usually for
// a few seconds, for a minute at most, and within both DrainTimeout and ctx.
// If ctx ends first, the rest is cut off and the error says so. A node that is
// alone saves its entries for the next start, see Options.WarmDir.
func (r *Node) Drain(ctx context.Context) error { return r.drain(ctx, SessionTimeout) }

func (r *Node) drain(ctx context.Context, sessions time.Duration) error {
	r.joining.end()
	r.reg.end()
	r.n.DrainGroups(ctx)
	err := r.n.Drain(ctx)
	if r.n.Staying() {
		// The entries are written while the port still answers, lest the others
		// take this node for dead before it is back.
		err = errors.Join(err, r.n.Close())
	}
	if r.srv != nil {
		last, cancel := context.WithTimeout(ctx, sessions)
		defer cancel()
		err = errors.Join(err, r.srv.Drain(last))
	}
	if err != nil {
		err = fmt.Errorf("drain: %w", err)
	}
	return errors.Join(err, r.Close())
}

// Close stops the node at once, without telling the other members. With Options.WarmDir
// it saves the entries for the next start. It waits for all goroutines of the node and
// may be called more than once. Groups first get up to 5 s for invalidations that have failed or are
// delayed. If that was not enough, the error matches ErrDeleteLost for a group that has MaxStale or
// InvalidateAgain or was ever flushed; other groups log the loss.
func (r *Node) Close() error {
	r.closing.Do(func() {
		r.joining.end()
		r.reg.end()
		lost := r.n.CloseGroups()
		var err error
		if r.srv != nil {
			// Closed already by Drain is no failure.
			if err = r.srv.Close(); errors.Is(err, ErrClosed) {
				err = nil
			}
		}
		r.closeErr = errors.Join(lost, err, r.n.Close())
		close(r.done)
		r.wg.Wait()
	})
	return r.closeErr
}
