// Package introspect owns the answers to Redis's tools: INFO (stats.go), CONFIG
// (config.go), CLUSTER (cluster.go, topology.go, slotstats.go), SLOWLOG, COMMANDLOG and
// LATENCY (logs.go), MEMORY and DEBUG, and the counters behind them (recorder.go).
//
// It never changes a View or an entry, and starts no goroutines. Any goroutine may
// call it.
package introspect

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/storage/notify"
	"github.com/ringcache/ringcache/internal/transport/acl"
	"github.com/ringcache/ringcache/stats"
)

// Node is what the service asks of the node around it.
type Node interface {
	// Topology is the current View with the health of its members.
	Topology() *Topology
	// FillStats adds the figures that the node keeps itself, at least for these sections.
	FillStats(st *stats.Node, want info.Selection)
	// Linked lists the addresses to which the node has links.
	Linked() []string
	// Meet contacts another node in the background; false if this one is standalone.
	Meet(addr string) bool
	// Record records an event about the node.
	Record(event.Event)
	// SetMaxValue changes max-value on all members.
	SetMaxValue(bytes int) error
}

// Server is the server in front of the node.
type Server interface {
	Stats() stats.Sessions
	ResetStats()
	Refusals() []stats.Refusal
	Users() *acl.Users
	SetPassword(password string)
	SetMaxClients(n int) (effective int)
	// SetNotable sets the duration and the sizes from which commands are reported to
	// the Recorder (negative: never), and whether each command is timed by itself.
	SetNotable(slow time.Duration, request, reply int64, each bool)
}

// Options are the parts of a node that the service reads and configures.
type Options struct {
	setting.Values // as at the start
	ID             topology.NodeID
	Port           int               // advertised
	Release        string            // the version of ring-cache
	Params         map[string]string // further answers to CONFIG GET
	Save           string            // Redis's save points; "" unless they decide whether the entries are kept

	Node       Node
	Engine     *engine.Engine
	Notifier   *notify.Notifier
	ScriptHost *exec.ScriptHost
	Detector   *hotkey.Detector
	Transfer   *transfer.Transfer

	Now    func() time.Time
	Done   <-chan struct{} // ends DEBUG SLEEP
	Logger *slog.Logger
}

// Service answers the commands of Redis's tools for one node.
type Service struct {
	o       Options
	rec     *Recorder
	server  Server // nil without one
	started time.Time
	config  config
	peak    atomic.Int64 // of used memory
	purged  atomic.Int64 // when MEMORY PURGE last ran the collector, in ms
}

// New returns the service of a node, and the Recorder that feeds it.
func New(o Options) (*Service, *Recorder) {
	o.Diagnostics = o.Diagnostics.WithDefaults()
	s := &Service{o: o, rec: newRecorder(o.Diagnostics, o.Engine.Sharding, o.Now), started: o.Now()}
	s.openConfig()
	return s, s.rec
}

// Attach names the server in front of the node, before that executes commands.
func (s *Service) Attach(server Server) {
	s.server = server
	s.config.firstUsers = server.Users().Lines()
	s.rec.configure(server)
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	r.Command(s.Execute, command.Info, command.Config, command.Cluster, command.SlowLog, command.CommandLog,
		command.Latency, command.Memory, command.Debug, command.HotKeys, command.Role)
	r.LoopCommand(s.table, command.ClusterSlots, command.ClusterShards, command.ClusterNodes)
	r.Hook(service.Hooks{SlotGained: s.rec.ResetSlot})
}

// Execute appends the reply to one of the commands that Register names.
func (s *Service) Execute(c service.Caller, cmd *command.Command, args [][]byte, w *resp.Writer) {
	switch cmp.Or(cmd.Parent, cmd).ID {
	case command.Info:
		w.Verbatim("txt", s.Info(texts(args[1:])...))
	case command.Config:
		s.configCommand(c, cmd, args, w)
	case command.Cluster:
		if s.o.Single && !native(c) && !c.ReadOnly() { // the SDK always routes by slots, and asks after READONLY
			w.Error("ERR This instance has cluster support disabled")
			break
		}
		s.cluster(c, cmd, args, w)
	case command.SlowLog, command.CommandLog:
		s.logCommand(c, cmd, args, w)
	case command.Latency:
		s.latencyCommand(cmd, args, w)
	case command.Memory:
		if !s.memoryCommand(cmd, w) {
			service.NotServed(cmd, w)
		}
	case command.Debug:
		s.debug(c, args, w)
	case command.HotKeys: // package hotspot answers the other subcommands
		help(w, cmd.Parent.HelpLines())
	case command.Role:
		role(w)
	}
}

// role answers ROLE: an owner without replicas.
func role(w *resp.Writer) {
	w.Array(3)
	w.BulkString("master")
	w.Int(0)
	w.Array(0)
}

func help(w *resp.Writer, lines []string) {
	w.Array(len(lines))
	for _, l := range lines {
		w.Simple(l)
	}
}

func texts(args [][]byte) (out []string) {
	for _, a := range args {
		out = append(out, string(a))
	}
	return out
}

// writeMap writes names and values in turn as a map.
func writeMap(w *resp.Writer, pairs ...any) {
	w.Map(len(pairs) / 2)
	for _, v := range pairs {
		writeValue(w, v)
	}
}

func writeValue(w *resp.Writer, value any) {
	switch v := value.(type) {
	case int:
		w.Int(int64(v))
	case int64:
		w.Int(v)
	case float64:
		w.Double(v)
	default:
		w.BulkString(fmt.Sprint(v))
	}
}
