// Package proxy owns one address in front of a cluster, or of a single server, for clients that do
// not speak the cluster protocol. It keeps nothing that matters, and never decides who owns a slot.
//
// It is the Handler of a server. Each event loop has a loop: its connections, and one lock that guards
// them together with the requests and clients of that loop. Commands that take several rounds or a
// connection of their own run on a goroutine per client. DESIGN.md says which file does what.
package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"log/slog"
	"net"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Options configures a Proxy. Zero values take the defaults named here.
type Options struct {
	// Addr is the address to listen on. Other processes may listen there too.
	Addr string
	// Server has the users, limits and transport. The proxy adds the listener and the hooks.
	Server   server.Options
	Upstream Upstream
	// Old and Plan are set together, while the data moves from Old to Upstream.
	Old  *Upstream
	Plan Plan
	// Timeout is the deadline of a command, from its arrival. CommandTimeout has the default.
	Timeout time.Duration
	// MissOnFailure makes MGET answer null for keys whose node fails.
	MissOnFailure bool
	// FailFast says from when on the commands for a silent node fail without a wait.
	FailFast FailFast
	// ReplicaReads lets a replica answer reads while their owner is silent.
	ReplicaReads bool
	// LaggingReplicas lets it answer for a slow owner even if it was behind before the silence.
	LaggingReplicas bool
	// Split says which transactions across slots run slot by slot. Default SplitWrites.
	Split Splitting
	// KeepAfterGap leaves the subscribers connected that may have missed a message.
	KeepAfterGap bool
	// CountOwnOnly makes PUBSUB answer for this proxy alone, which then counts as one subscriber at other proxies.
	CountOwnOnly bool
	// ClosePortFirst makes Drain refuse new connections at once, because clients have other addresses.
	ClosePortFirst bool
	// MaxDedicated bounds the connections that clients have to themselves, and likewise the clients
	// that have connections for CLIENT TRACKING. Default 1,024.
	MaxDedicated int
	// ClientAuth makes clients sign in as users of Upstream, and run their commands as those.
	ClientAuth bool
	// NearBytes is the memory for values of hot keys; 0: none. It excludes Old and ClientAuth.
	NearBytes int
	// MemcachedAddr is a second address to listen on, for memcached's clients.
	MemcachedAddr string
	// Listener and MemcachedListener are set if the ports of Addr and MemcachedAddr are open already.
	Listener, MemcachedListener net.Listener
	// WholeProcess lets the proxy return memory to the system when it falls idle.
	WholeProcess bool

	listen func(addr string) net.Listener // replaces TCP, for tests in virtual time
}

const (
	// A paused client holds little memory, so it may take long to read.
	writeTimeout = 5 * time.Minute
	// When memory runs out it has only this part of that time.
	shedShare = 60
	// tidyEvery is how often idle buffers and connections are given back.
	tidyEvery = time.Second
	// idleHeap is how much heap an idle process keeps without returning it.
	idleHeap = 8 << 20
)

// Proxy is a running proxy. Its methods may be called from any goroutine.
type Proxy struct {
	o       Options
	log     *slog.Logger
	started time.Time
	srv     *server.Server
	loops   []*loopState
	sides   []*upstream // by Side

	nodeWait time.Duration // see timeouts.go

	near       *nearcache.Cache // nil without Options.NearBytes
	nearRouter *respclient.Router
	replicas   *replicaReads // nil without Options.ReplicaReads

	requests, splits sync.Pool
	catalog          atomic.Pointer[catalog]
	own              *account
	accounts         accounts
	dedicated        connPool
	params           map[string]param
	miss, draining   atomic.Bool
	splitMode        atomic.Value // Splitting
	blocked          atomic.Int64 // clients in a blocking command
	trackers         atomic.Int64 // clients that have connections for CLIENT TRACKING
	untracked        atomic.Int64 // see request.disown
	binary           binaryClients
	protect          protectState
	unreported       chan server.Unsupported
	rejected         failedHandshakes
	large            largeReads
	publishing       publishingScripts
	lastUse          atomic.Pointer[use] // as of the last tidy

	ownCountsLogged, discardLogged sync.Once

	ctx  context.Context // ends with Close
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// loopState is what the sessions of one event loop share. The lock of the Mux guards all of it.
type loopState struct {
	*respclient.Mux
	index   int
	keys    []int  // scratch space
	merging int    // bytes that split commands have collected
	value   []byte // scratch space for the near cache, like parser
	parser  resp.Parser
	stats   loopStats

	trackers map[*tracker]struct{} // those that have connections, or should have

	lines   map[lineKey]*line // waits.go
	waiting int
}

// Start asks the upstream what it is, and then listens. An upstream that does not answer is no
// error: the proxy is not ready until it does.
func Start(o Options) (_ *Proxy, err error) {
	s := &o.Server
	nodeWait := o.nodeWait()
	o.Timeout = o.CommandTimeout()
	o.MaxDedicated = cmp.Or(o.MaxDedicated, 1024)
	s.Loops = cmp.Or(s.Loops, min(runtime.GOMAXPROCS(0), runtime.NumCPU(), server.MaxLoops))
	s.WriteTimeout = cmp.Or(s.WriteTimeout, writeTimeout)
	p := &Proxy{started: time.Now(), nodeWait: nodeWait}
	p.protect.open()
	p.large.seed = maphash.MakeSeed()
	p.lastUse.Store(&use{at: p.started})
	p.unreported = make(chan server.Unsupported, maxUnreported)
	s.Unsupported = p.queueUnsupported
	s.Handler, s.Relay, s.Single = handler{p}, handler{p}, true
	if o.ClientAuth {
		s.Login, s.Unprotected = p.login, true
	}
	clock := s.Now
	if o.Server, err = s.WithDefaults(); err != nil {
		return nil, err
	}
	s.Now = clock // without one, the server reads its own faster
	p.o, p.log, p.dedicated.taken = o, s.Logger, make(chan struct{}, o.MaxDedicated)
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.catalog.Store(new(catalog))
	p.miss.Store(o.MissOnFailure)
	p.splitMode.Store(cmp.Or(o.Split, SplitWrites))
	if o.ReplicaReads {
		p.replicas = &replicaReads{onlyCurrent: !o.LaggingReplicas}
	}
	p.params = p.newParams()
	if o.Plan != nil {
		p.addPlanParams()
	}
	for i := range s.Loops {
		adopt := func(conn net.Conn, ready func()) io.ReadWriteCloser { return p.srv.Adopt(i, conn, ready) }
		p.loops = append(p.loops, &loopState{Mux: respclient.NewMux(adopt, p.started), index: i, trackers: map[*tracker]struct{}{}})
	}
	early := p.listenEarly()
	if err = p.connect(); err == nil {
		err = p.listen()
	}
	if err != nil {
		if early != nil {
			early.Close()
		}
		p.Close()
		return nil, err
	}
	for _, u := range p.sides {
		p.wg.Go(u.watch) // these end with p.ctx
		p.wg.Go(u.subs.run)
		p.wg.Go(u.keepScripts)
	}
	p.wg.Go(p.tidy)
	p.wg.Go(p.reportUnsupported)
	p.wg.Go(p.reportFailures)
	p.wg.Go(p.reportRejections)
	p.wg.Go(p.reportHandshakes)
	if o.ClientAuth {
		p.wg.Go(p.recheckUsers)
	}
	p.wg.Go(func() { p.srv.ShedStalled(p.ctx, s.WriteTimeout/shedShare) })
	if o.Plan != nil {
		p.wg.Go(func() { o.Plan.Retry(p.ctx, p.ownDo()) }) // ends with p.ctx
	}
	return p, nil
}

// AdmitValues lets values of up to so many bytes pass, and in any case those that the options allow.
// Calls must not overlap.
func (p *Proxy) AdmitValues(bytes int) { p.srv.FollowMaxValue(max(bytes, p.o.Server.MaxValue)) }

func (p *Proxy) connect() (err error) {
	for side, o := range []*Upstream{&p.o.Upstream, p.o.Old} {
		if o == nil {
			break
		}
		o.Dialer = p.rejected.watch(Side(side), o.Dialer)
		u, err := newUpstream(p, Side(side), *o)
		if err != nil {
			return err
		}
		p.sides = append(p.sides, u)
		if err := u.check(); errors.Is(err, errs.ErrAuth) {
			name := [...]string{New: "upstream", Old: "old"}[side]
			return fmt.Errorf("%s: %w (check %[1]s-username and %[1]s-password)", name, err)
		}
	}
	p.own, err = p.newAccount(credentials{user: p.o.Upstream.Username, password: p.o.Upstream.Password})
	switch {
	case err != nil:
	case p.o.Plan != nil:
		p.syncPlan()
	case p.o.NearBytes > 0:
		err = p.openNear()
	}
	return err
}

// listenEarly opens a free port before the upstream is asked, which takes seconds if a node is silent. Clients
// then wait instead of being refused. A predecessor's port is left to it until this proxy can serve.
func (p *Proxy) listenEarly() net.Listener {
	if p.o.Listener != nil || p.o.listen != nil || slices.Contains(p.o.Upstream.Addrs, p.o.Addr) || !isFree(p.o.Addr) {
		return nil
	}

	p.o.Listener, _ = server.ListenShared(p.o.Addr) // listen tries again, and reports the failure
	return p.o.Listener
}

func isFree(addr string) bool {
	ln, err := net.Listen("tcp", addr)
	return err == nil && ln.Close() == nil
}

func (p *Proxy) listen() (err error) {
	s := &p.o.Server
	if s.Listener, err = p.listenOn(p.o.Addr, p.o.Listener); err != nil {
		return err
	}
	if err = p.listenMemcached(); err == nil {
		p.srv, err = server.New(*s)
	}
	if err != nil {
		if s.DialectListener != nil {
			s.DialectListener.Close()
		}
		return errors.Join(err, s.Listener.Close())
	}
	s.MaxClients = p.srv.SetMaxClients(s.MaxClients)
	return p.srv.Start()
}

func (p *Proxy) listenOn(addr string, open net.Listener) (net.Listener, error) {
	if open != nil {
		return open, nil
	}
	if p.o.listen != nil {
		return p.o.listen(addr), nil
	}
	if alone, err := net.Listen("tcp", addr); err == nil {
		alone.Close()
	} else if errors.Is(err, syscall.EADDRINUSE) {
		p.log.Warn("another process listens on this port; if it is a proxy, the two share the clients until one stops", "addr", addr)
	}
	ln, err := server.ListenShared(addr)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s for the proxy: %w; stop what uses the port or choose another", addr, err)
	}
	return ln, nil
}

// Addr returns the address that the proxy listens on.
func (p *Proxy) Addr() string { return p.srv.Addr().String() }

// Ready returns nil while new clients should come here, otherwise why they should not.
func (p *Proxy) Ready() error {
	if p.draining.Load() {
		return errors.New("the proxy is draining")
	}
	first, _ := p.route()
	if p.o.Plan != nil {
		return cmp.Or(p.o.Plan.Ready(), first.health())
	}
	return first.health()
}

// Close cuts all clients off and waits for every goroutine. It may be called again.
func (p *Proxy) Close() {
	p.stop()
	if p.srv != nil {
		_ = p.srv.Close() // it fails only if it is closed
	}
	for _, l := range p.loops {
		l.Close()
	}
	p.wg.Wait()
	if p.near != nil {
		p.near.Close()
		p.nearRouter.Close()
	}
	p.dedicated.closeIdle(0)
	p.closeAccounts()
	for _, u := range p.sides {
		u.close()
	}
}

// tidy gives back what is no longer needed.
func (p *Proxy) tidy() {
	const idleCommands, idleTicks = 100, 3 // health checks and monitoring do not count as load
	var commands, kept uint64
	idle, was := 0, p.srv.Stats()
	await.Every(p.ctx, tidyEvery, func() {
		for _, l := range p.loops {
			l.Lock()
			l.Trim()
			p.tendTrackers(l)
			l.Unlock()
		}
		p.dedicated.closeIdle(dedicatedIdle)
		st := p.srv.Stats()
		p.noteUse(st.Commands, st.Total)
		idle++
		if st.Commands > commands+idleCommands {
			idle = 0
		}
		commands = st.Commands
		if idle%idleTicks == idleTicks-1 && p.o.WholeProcess {
			if st.BufferBytes < was.BufferBytes || st.Connected < was.Connected/2 {
				kept = 0 // what was in use then is garbage now
			}
			kept, was = releaseMemory(kept), st
		}
	})
}

// releaseMemory returns garbage to the system if the heap has grown since it last kept that many
// bytes. An idle process would not collect it for minutes.
func releaseMemory(kept uint64) uint64 {
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapSys - m.HeapReleased
	}
	if now := heap(); now < kept+idleHeap {
		return min(now, kept)
	}
	runtime.GC() // pooled objects survive one collection
	debug.FreeOSMemory()
	return heap()
}
