package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/notify"
	"github.com/ringcache/ringcache/internal/transport/certs"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// InstanceOptions are the user's settings, and what the program around the node adds. The library gives only the first two.
type InstanceOptions struct {
	Values  setting.Values // as the user gave them, without defaults
	Release string         // the version of ring-cache

	// Listeners are sockets that the program has opened. The first takes the place of Values.Addr.
	Listeners []net.Listener
	// PolicyName is what the configuration calls Values.Eviction; "": custom.
	PolicyName string

	// See Options for these.
	Program   Program
	StandIn   StandIn
	SeedWatch SeedWatch
}

// OpenInstance starts a node, and returns once it serves. ctx ends the search for its cluster, and nothing else.
func OpenInstance(ctx context.Context, given InstanceOptions) (*Instance, error) {
	v := given.Values.WithDefaults()
	if err := errors.Join(v.Validate(), v.ValidatePlacement()); err != nil {
		return nil, err
	}
	if v.Addr != "" {
		v.MaxClients = server.OpenFiles().Clients(v.MaxClients, v.Logger)
	}

	r := &Instance{done: make(chan struct{}), joining: newJoining(&v)}
	o := given.nodeOptions(v)
	o.OnShutdown = func(string) { r.shutDown(v.DrainLimit()) }
	if err := r.chooseDialers(&o); err != nil {
		return nil, err
	}

	ln, err := o.openPort(ctx, given.Listeners)
	if err != nil {
		return nil, err
	}
	if ln != nil {
		o.RefuseClients = func() (func(), error) { return server.ServeLoading(r.serverOptions(&o, ln)) }
	}

	r.n, err = Open(o)
	if err != nil && ln != nil {
		err = errors.Join(err, ln.Close())
	}
	if err != nil {
		return nil, err
	}

	if ln != nil {
		if err := r.attachServer(&o, ln, given.Listeners); err != nil {
			return nil, errors.Join(err, ln.Close(), r.n.Close())
		}
	}
	if err := r.start(ctx, &o, v.Discovery); err != nil {
		return nil, errors.Join(err, r.Close())
	}

	return r, nil
}

// nodeOptions completes v, which has its defaults, as far as that needs no socket.
func (given *InstanceOptions) nodeOptions(v setting.Values) Options {
	o := Options{Values: v, Release: given.Release, Program: given.Program, StandIn: given.StandIn, SeedWatch: given.SeedWatch}
	o.Engine.CustomName = given.PolicyName
	o.KeepJoining = v.KeepJoining || v.StartWhileDown
	o.StepsByBytes = given.Values.JoinSteps == 0

	if len(v.Seeds) > 0 {
		o.Discovery = allSeeds{fixed: slices.Clone(v.Seeds), more: v.Discovery}
	}
	o.Seeded = o.Discovery != nil
	o.Discovers = v.Discovery != nil

	if given.Program != nil {
		o.Inherited = given.Program.Inherited()
	}

	return o
}

// chooseDialers also loads the certificates.
func (r *Instance) chooseDialers(o *Options) (err error) {
	dialer := &net.Dialer{}
	o.PlainDialer = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	if ip := net.ParseIP(o.SourceAddr); ip != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: ip}
		o.Dialer = o.PlainDialer
	}
	if o.TLSCert == "" || o.Addr == "" {
		return nil
	}

	files := certs.Files{Cert: o.TLSCert, Key: o.TLSKey, CA: o.TLSCA, ClientCert: o.TLSClientCert, ClientKey: o.TLSClientKey, AuthClients: o.TLSAuthClients}
	r.tls, err = certs.Load(files, nil, o.Logger)
	if err != nil {
		return err
	}
	o.Dialer = r.tls.Dialer(dialer)

	return nil
}

// openPort returns the listener for clients and members, or nil if the node has no address. It fills in what is advertised.
func (o *Options) openPort(ctx context.Context, opened []net.Listener) (ln net.Listener, err error) {
	switch from := o.Inherited; {
	case o.Addr == "":
		return nil, nil
	case from != nil:
		o.Host = from.Host
		o.Port = from.Port
		o.Membership.Bind = o.gossipBind(from.Listener)
		o.Membership.Sockets = from.Gossip
		o.Membership.Advertise = from.GossipIP
		return from.Listener, nil
	case len(opened) > 0:
		ln = opened[0]
	default:
		if ln, err = o.listen(); err != nil {
			return nil, err
		}
	}

	if ln.Addr().Network() == "unix" { // there is no port to advertise
		o.Host = topology.SocketHost(ln.Addr().String())
		return ln, nil
	}

	o.Host, o.Port, err = o.advertised(ctx, ln)
	if err != nil {
		return nil, errors.Join(err, ln.Close())
	}

	o.Membership.Bind = o.gossipBind(ln)
	if net.ParseIP(o.Host) != nil || o.Advertise != "" {
		o.Membership.Advertise = o.Host
	}

	return ln, nil
}

// attachServer puts a server in front of the open node. It accepts nobody yet.
func (r *Instance) attachServer(o *Options, ln net.Listener, opened []net.Listener) (err error) {
	front := r.serverOptions(o, ln)
	if len(opened) > 1 {
		front.MoreListeners = opened[1:]
	}
	front.Handler = r.n
	front.Denied = func(remote net.Addr) { r.n.Record(event.New(event.Denied, remote)) }
	front.Unsupported = func(u server.Unsupported) { r.n.Record(event.New(event.Unsupported, u.Command, u.Reason, u.Client)) }

	r.srv, err = server.New(front)
	if err != nil {
		return err
	}
	r.n.Attach(r.srv)
	if r.tls != nil && !o.Single && o.Port != 0 { // nobody is sent to a single node
		r.tls.Advertise(o.Host)
	}

	events, _ := notify.ParseEvents(o.KeyspaceEvents) // validated
	r.n.Notifier().SetEvents(events)
	if r.tls != nil {
		r.wg.Go(func() { r.tls.WatchExpiry(r.done) }) // ends at Close
	}

	return nil
}

// start lets clients in, lists the node in the user's discovery, and joins the cluster.
func (r *Instance) start(ctx context.Context, o *Options, discovery Discovery) error {
	if r.srv == nil {
		return r.join(ctx)
	}

	// After a restart in place clients are waiting already, and those of a single Redis do not know
	// TRYAGAIN. Neither must see a node without slots.
	if o.Inherited != nil || o.Single {
		defer r.srv.HoldClients(o.JoinTimeout)()
	}
	if err := r.srv.Start(); err != nil {
		return err
	}
	r.reg = register(discovery, net.JoinHostPort(o.Host, strconv.Itoa(int(o.Port))), o.Logger)

	return r.join(ctx)
}

// serverOptions returns those that need no open node.
func (r *Instance) serverOptions(o *Options, ln net.Listener) server.Options {
	return server.Options{Listener: ln, Password: o.Password, Users: o.Users, ACLFile: o.ACLFile,
		Unprotected: !o.Protected(), HasSecret: o.ClusterSecret != "", Disabled: o.StandIn.Disabled, IdleTimeout: o.IdleTimeout,
		MaxClients: o.MaxClients, MaxClientsPerAddress: o.MaxClientsPerAddress, PeerReserve: min(membership.MaxPeers, server.OpenFiles().PeerReserve()),
		MaxValue: o.MaxValue, OutputLimit: o.OutputLimit, BufferLimit: o.BufferLimit, Zone: o.Zone, Single: o.Single, Version: o.Version, Logger: o.Logger,
		IO: o.IO, Loops: o.Loops, HoldProcessor: o.HoldProcessors, BatchDelay: o.BatchDelay, TLS: r.tls}
}
