package dispatch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/stats"
)

// ServeWait is how long a request waits for its slot, or for its keys, before it is answered with TRYAGAIN.
const ServeWait = time.Second

// Dispatcher takes the commands of one node to its engine. It is the larger part of a server.Handler.
type Dispatcher struct {
	ctx       context.Context // ends with the node
	eng       *engine.Engine
	clock     *selfcheck.Clock
	settings  Settings
	env       Env
	guards    Guards
	cluster   Cluster
	observers Observers
	services  Services

	calls sync.Pool    // of *exec.Call
	spans sync.Pool    // of *engine.Span
	long  atomic.Int32 // scripts, transactions and long commands that hold a slot, or are about to

	watches      struct{ sessions, keys, bytes atomic.Int64 }
	unwatching   sync.WaitGroup // see unwatch
	refreshHints refreshHints
	copyReads    copyReads
}

// New returns the Dispatcher of a node that lives until ctx ends.
func New(ctx context.Context, p Parts) *Dispatcher {
	d := &Dispatcher{ctx: ctx, eng: p.Engine, clock: p.Clock, settings: p.Settings, env: p.Env,
		guards: p.Guards, cluster: p.Cluster, observers: p.Observers, services: p.Services}
	d.spans.New = func() any { return d.eng.NewSpan(d.eng.Sharding.Slot) }
	d.calls.New = func() any { return &exec.Call{Space: new(exec.Space)} }

	return d
}

// Register implements service.Service, for the commands that reach entries but have no handler in package exec.
func (d *Dispatcher) Register(r *service.Registry) {
	r.MemberLoopCommand(d.forwarded, command.RCForward)
	r.LoopCommand(d.hotCopy, command.HotKeysCopy)
	r.LoopCommand(d.watch, command.Watch)
	r.LoopCommand(func(s Session, _ *command.Command, _ [][]byte, w *resp.Writer, _ bool) bool {
		d.unwatch(s)
		w.Simple("OK")
		return true
	}, command.Unwatch)

	r.Hook(service.Hooks{
		SessionClosed: func(s Session) {
			d.Forget(s)
			d.observers.Tracking.Closed(s.ID())
		},
		Figures: func(st *stats.Node, _ info.Selection) {
			st.Clients.Watching = d.watches.sessions.Load()
			st.Clients.WatchedKeys = d.watches.keys.Load()
		},
		Stop: d.unwatching.Wait,
	})
}

// HeldForLong tells whether a script, a transaction or a long command may be holding a slot. Whoever must not block
// then does not wait for a lock.
func (d *Dispatcher) HeldForLong() bool { return d.long.Load() > 0 }
