package dispatch

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/node/scriptshare"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/storage/notify"
)

// Parts are all that a Dispatcher knows of its node. None of them is the node, and none can replace the View or stop
// the node. Those that could are narrowed to a function or an interface here.
type Parts struct {
	Engine *engine.Engine
	Clock  *selfcheck.Clock

	Settings  Settings
	Env       Env
	Guards    Guards
	Cluster   Cluster
	Observers Observers
	Services  Services
}

// Settings are the node's that a request depends on.
type Settings struct {
	Single       bool
	Databases    int
	RefreshHints string
}

// Env is passed on to the handlers; exec.Call explains it.
type Env struct {
	Scripts    exec.Scripts
	ScriptHost *exec.ScriptHost
	Messages   exec.Messages
	Fields     exec.FieldTimer
}

// Guards are what may refuse or delay a request. Each is asked for nearly every one, and answers with an atomic load
// while it has no objection.
type Guards struct {
	// Stopping tells whether the whole cluster is stopping, so that nothing may be written.
	Stopping func() bool
	// Gate holds requests after this process has stood still.
	Gate *replacement.Gate
	// ReplacedWithin decides on a write from before a standstill; see server.Replaceable.
	ReplacedWithin func(ctx context.Context, d time.Duration) bool
	// StartOfAll is set while the nodes start after a stop of all. It is only read here.
	StartOfAll *atomic.Pointer[handoff.Start]
	// Blindness has the slots that this node serves in a minority, without any copy. It is only read here.
	Blindness *handoff.Blindness
	// Imports knows the slots whose keys may still be at a previous owner, and fetches those.
	Imports *transfer.Transfer
	// Rules are the stampede rules.
	Rules *protect.Service
}

// Cluster is what a request needs if its slot, or its script, is not on this node.
type Cluster struct {
	// Routes returns the present ones.
	Routes func() *Routes
	// HasLeft tells whether a node has left the View, and is not back.
	HasLeft  func(topology.NodeID) bool
	Barrier  Barrier
	Replicas Replicas
	Conns    Conns
	// Scripts is nil if they are not shared.
	Scripts *scriptshare.Service
}

// Barrier is the part of handoff.Runner that neither takes a slot nor gives one up.
type Barrier interface {
	Changed() <-chan struct{}
	Stepping() bool
	StandInFor(slot uint16) (topology.NodeID, bool)
	Copies() *handoff.Copies

	// A flush also concerns what this node keeps for others.
	Flushed()
	FlushingDB(db engine.DB)
	PauseStreams()
}

// Replicas is the part of replica.Receiver that tells how old the copies on this node are.
type Replicas interface {
	CurrentWithin(of handoff.Peer, age int64) bool
	SealedBy(of handoff.Peer) bool
	SealedWithin(from topology.NodeID, age int64) bool
}

// Conns is the part of peer.Conns that carries a forwarded command.
type Conns interface {
	CallAt(ctx context.Context, lane peer.Lane, to topology.NodeID, addr string, command []byte) (resp.Value, error)
}

// Observers hear what requests do. They refuse and delay none. A Session is nil for a call that has none.
type Observers struct {
	Tracking *notify.Notifier
	Detector *hotkey.Detector
	HotKeys  HotKeys
	Links    Links
	// Commands hears of those within a transaction. The server reports all others.
	Commands Commands

	// Record is told of flushes.
	Record func(event.Event)
	// Redirected follows a MOVED, with the hash of the View.
	Redirected func(s Session, view uint64)
	// Keyless precedes a script or transaction without keys, which may publish.
	Keyless func(s Session)
	// ValueRefused follows a write above max-value. A slot may be locked.
	ValueRefused func(s Session, db dbkey.DB, key string, size int64)
}

// HotKeys is the part of hotspot.Service that knows single keys.
type HotKeys interface {
	Record(key string, weight uint32, size int, took time.Duration)
	Frequency(key string) int64
	Copied(key string) bool
	Copy(key []byte) (hotkey.Copy, bool)
}

// Links is the part of crossdc.Service that samples reads.
type Links interface {
	Sampling() bool
	Picks() bool
	Read(key []byte, hit bool)
}

// Commands is the part of introspect.Recorder that counts them.
type Commands interface {
	Ran(s Session, cmd *command.Command, args [][]byte, reply []byte, took time.Duration)
	Failed(cmd *command.Command, executed bool, reply []byte) (redirected bool)
}

// Services answer the commands that are not those of package exec.
type Services struct {
	Execute service.LoopHandler
	// Queued answers PUBLISH, SPUBLISH and WAIT in a transaction. A slot may be locked, so it must not wait.
	Queued service.Handler
	// Closed is told of each session that ends.
	Closed func(s Session)
}
