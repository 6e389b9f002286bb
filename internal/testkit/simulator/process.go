package simulator

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// How a process ends.
const (
	endTerm       = "SIGTERM"
	endDrain      = "cluster drain"
	endSave       = "SHUTDOWN SAVE"
	endKeep       = "cluster stop --keep"
	endDiscard    = "cluster stop"
	endCrash      = "crash"
	endSuperseded = "superseded"
)

// process is one run of a node.
type process struct {
	machine *machine
	host    string
	dir     string // "" without one
	memory  int64
	clock   time.Duration
	trial   bool

	startedLate bool // with seedsLate

	born    time.Time
	node    *node.Node
	server  *server.Server
	cancel  context.CancelFunc // ends its search for the cluster
	stopped atomic.Int64       // when it was frozen, in Unix nanoseconds; 0: it runs
	late    atomic.Int64       // by how many nanoseconds its Asks are delayed
	lag     atomic.Int64       // by how many nanoseconds its copies are delayed
	lagsTo  atomic.Value       // see delayCopies

	wakesAfter atomic.Int64 // so many readings of its clock, if that is positive: strand_pass.go

	losesAgreement atomic.Bool // see trip
	lostAgreement  atomic.Bool
	lagsInAll      atomic.Bool // not only in its copies

	importsLate atomic.Bool // see absence.upset

	killed chan struct{} // closed when it has crashed
	done   chan struct{} // closed when it has ended

	keepsPort atomic.Bool // it restarts in place

	// world.mu guards the rest.
	started  bool
	ending   string    // "" until it is told to
	told     time.Time // when that was, unless it has crashed
	closing  bool      // from here on its memory is not looked at
	ended    time.Time
	diskFull bool
	standing

	backlog    time.Time // until when a lag may hold the copies of that job up
	replicated bool      // see noteStopOrder
	toldAlone  bool      // see noteLoneStop
}

func (p *process) String() string { return p.host }

func (p *process) addr() string { return net.JoinHostPort(p.host, "7001") }

func (p *process) frozen() bool { return p.stopped.Load() != 0 }

// sweep removes expired entries that nobody asks for. A real node has a goroutine for that. w.mu is held.
func (p *process) sweep() {
	if !p.closing && !p.frozen() {
		p.node.Engine().Sweep()
	}
}

// open starts a process on a machine. It joins its cluster in the background.
func (w *world) open(m *machine) *process { return w.openWith(m, nil) }

// openWith is open for a process that may inherit from the previous one.
func (w *world) openWith(m *machine, inherited *node.Inherited) *process {
	w.mu.Lock()
	w.opened++
	m.used = true
	p := &process{machine: m, host: m.host, memory: m.memory, clock: m.clock, trial: m.seeds == seedsTrial, born: time.Now(), startedLate: m.seeds == seedsLate,
		killed: make(chan struct{}), done: make(chan struct{})}
	o := w.options(p)
	o.Inherited = inherited
	w.mu.Unlock()
	w.connectSites(p)

	var err error
	if p.node, err = node.Open(o); err != nil {
		w.tb.Fatalf("%s: %v", w.act, err)
	}
	listener := clockedListener{w.listenerOf(p, inherited), p}
	release := func() {}
	p.server, err = server.New(server.Options{Listener: listener, Handler: p.node, Logger: o.Logger, Now: p.now})
	if err == nil {
		p.node.Attach(p.server)
		if inherited != nil {
			release = p.server.HoldClients(setting.DefaultJoinTimeout)
		}
		err = p.server.Start()
	}
	if err != nil {
		w.tb.Fatalf("%s: %v", w.act, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel

	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteStart(p)
	m.process, m.file = p, nil
	w.started.Notify()
	w.tasks.Go(func() { // ends when the node has joined, or with ctx
		err := p.node.Start(ctx)
		release()
		w.mu.Lock()
		defer w.mu.Unlock()
		p.started = err == nil
		if err != nil && p.ending == "" {
			w.report("unsettled", "%s cannot start: %v", p, err)
		}
	})
	return p
}

// options are those of `ringcache serve`. w.mu is held.
func (w *world) options(p *process) node.Options {
	m := p.machine
	o := node.Options{Host: p.host, Port: 7001, Dialer: w.dialer(p), Now: p.now, StartMembership: w.gossip.Start(p.host),
		Engine:     engine.Options{NoBackground: true, Seed: w.opened},
		OnShutdown: func(reason string) { w.shutDown(p, reason) },
		Values: setting.Values{ClusterName: m.site.name, MaxMemory: m.memory, Weight: m.weight, KeepJoining: true,
			Zone: m.zone, WarmRate: w.warmRate, ClusterSecret: secretOf(m.site.secret), Logger: w.logger(p)}}
	if m.seeds != seedsNone && (m.seeds != seedsTrial || len(m.sought()) > 1) {
		o.Discovery, o.Seeds, o.Seeded = discovery{w, m}, m.sought(), true
	}
	if w.linkable {
		o.LinkSecret = "the secret of the link"
	}
	o.Scripts = lua.New(nil)
	w.newerOptions(&o, m)
	if !m.dir {
		o.ID = idOf(m.host)
		return o
	}
	p.dir, o.DataDir = w.dirOf(m), w.dirOf(m)
	if err := os.Mkdir(p.dir, 0o755); err == nil {
		w.must(os.WriteFile(filepath.Join(p.dir, "node.id"), []byte(idOf(m.name).String()), 0o644))
	}
	return o
}

func (w *world) must(err error) {
	if err != nil {
		w.tb.Errorf("%s: %v", w.act, err)
	}
}

func (w *world) logger(p *process) *slog.Logger {
	if w.trace == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(w.trace, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		switch a.Key {
		case slog.TimeKey:
			return slog.String("at", w.stamp(time.Now())+"/"+p.host)
		case "node", "file":
			return slog.Attr{}
		}
		return a
	}}))
}

// shutDown is called by a node that wants to end.
func (w *world) shutDown(p *process, reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case strings.HasPrefix(reason, endSuperseded):
		p.machine.site.crashes = append(p.machine.site.crashes, time.Now()) // it has no time for its copies
		w.noteExit(p)
		w.endInOrder(p, endSuperseded)
	case reason == "RING STOP":
		w.endInOrder(p, p.machine.site.stopping)
	case p.node.Staying():
		w.endInOrder(p, endSave)
	default:
		w.endInOrder(p, endDrain)
	}
}

// endInOrder ends a process in the background, as ringcache.Node.Drain does. w.mu is held.
func (w *world) endInOrder(p *process, how string) {
	if p.ending != "" {
		return
	}
	w.noteStopOrder(p)
	p.ending, p.told = how, time.Now()
	p.toldAlone = p.started && (p.node.View().Len() == 1)
	w.noteMove(p)
	started := p.started
	limit := cmp.Or(w.drainLimit, setting.DefaultDrainLimit)
	w.tasks.Go(func() { // ends with the drain, or when the process is killed
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		p.cancel()
		if started {
			_ = p.node.Drain(ctx) // what it could not hand over is judged by what is left
		}
		if !p.node.Staying() {
			w.drainSessions(p)
		}
		if !w.beginClose(p) {
			return
		}
		err := p.node.Close()
		w.drainSessions(p)
		w.endOf(p, err)
	})
}

func (w *world) drainSessions(p *process) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = p.server.Drain(ctx) // peers that do not hang up are cut off
}

// beginClose has a last look at a process's memory; false if it is being closed already.
func (w *world) beginClose(p *process) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.closing {
		return false
	}
	w.noteClose(p)
	p.closing = true
	return true
}

// kill ends processes at one moment and without a word.
func (w *world) kill(victims []*process) {
	var struck []*process
	for _, p := range victims {
		if w.strike(p) {
			struck = append(struck, p)
		}
	}

	for _, p := range struck {
		w.tasks.Go(func() { w.bury(p) }) // ends with the process
	}
	for _, p := range victims {
		<-p.done
	}
}

// strike takes a process off the network; false if it is being closed already.
func (w *world) strike(p *process) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.closing {
		return false
	}

	if !p.trial {
		w.observe()
		w.countCopies(p)
		w.noteExit(p)
	}
	p.ending = endCrash
	w.noteClose(p)
	p.closing = true

	// Whatever Close still sends is lost, as the network forgets the name.
	w.net.Silence(p.host, true)
	w.gossip.Kill(p.host)
	w.net.Kill(p.host)
	close(p.killed)
	return true
}

// bury closes a process that has crashed, and leaves its directory as it was at that moment.
func (w *world) bury(p *process) {
	p.cancel()
	if p.dir != "" {
		w.must(copyDir(p.dir, p.dir+".crash"))
	}
	p.node.ForgetEntries()
	_ = errors.Join(p.server.Close(), p.node.Close()) // a crash reports nothing
	if p.dir != "" {
		w.must(errors.Join(os.RemoveAll(p.dir), os.Rename(p.dir+".crash", p.dir)))
	}
	w.net.Silence(p.host, false)
	w.endOf(p, nil)
}

// endOf follows the end of a process. err is what its Close returned.
func (w *world) endOf(p *process, err error) {
	_ = p.server.Close() // mostly closed already
	w.gossip.Kill(p.host)
	if !p.keepsPort.Load() {
		w.net.Kill(p.host)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checkStates(p)
	w.note("END %s by %s: %v", p, p.ending, err)
	p.ended = time.Now()
	p.machine.process, p.machine.last = nil, p
	w.noteEnd(p, err)
	close(p.done)
}
