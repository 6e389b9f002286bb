// Package inplace owns the process's part of a restart in place: asking the next binary whether it
// would start (check.go, verdict.go), executing it (restart.go), and taking over the listening
// sockets of the previous one (this file). ADR 7 has the reasons.
//
// It never executes anything but the path that the process was started from, with the same arguments.
package inplace

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const (
	// format numbers the question, the verdict and the inheritance, which pass between two releases.
	// Fields may be added without raising it.
	format = 1
	// variable is where the environment has the inheritance.
	variable = "RINGCACHE_INHERITANCE"
	// runningBinary is this very program, even if its file was replaced.
	runningBinary = "/proc/self/exe"
)

// The roles of sockets.
const (
	Admin     = "admin"
	Proxy     = "proxy"
	Memcached = "memcached"

	data          = "data"
	gossipStreams = "gossip-tcp"
	gossipPackets = "gossip-udp"
)

// inheritance is what a process tells the binary that it executes.
type inheritance struct {
	PID     int            `json:"pid"`
	Binary  string         `json:"binary"`
	Sockets map[string]int `json:"sockets"` // descriptors by role
	Host    string         `json:"host"`    // these three as they were advertised
	Port    uint16         `json:"port"`
	Gossip  string         `json:"gossip"`
	Members []string       `json:"members"`
	Paused  time.Time      `json:"paused"` // since when clients wait
	Fault   string         `json:"fault"`

	HandedOver bool `json:"handed_over,omitempty"` // see node.Inherited
}

// Serving is what a process runs.
type Serving struct {
	Config  *config.Config
	Parts   *node.Parts
	Clients []net.Listener // of the node, the data port first
	Proxy   *proxy.Proxy   // may be nil
	Admin   string         // the address of the admin listener, if there is one
}

// Process implements node.Program.
type Process struct {
	version string
	binary  string

	from      inheritance // zero after an ordinary start
	listeners map[string]net.Listener
	packets   net.PacketConn

	serving atomic.Pointer[Serving]
	users   string        // their digest at the start; set before serving
	pause   time.Duration // set before serving

	// The node calls Check and Restart one at a time, and neither once a restart has begun.
	checked  os.FileInfo // of the binary
	held     map[string]int
	handOver bool // the restart that was ordered begins with a drain
	ordered  chan struct{}
}

// Open takes over what a previous binary has left to this process, if anything. It must be called
// before the configuration is read from the environment.
func Open(version string) (*Process, error) {
	p := &Process{version: version, listeners: map[string]net.Listener{}, ordered: make(chan struct{})}
	text := os.Getenv(variable)
	if text == "" {
		p.binary = startedFrom()
		return p, nil
	}

	if json.Unmarshal([]byte(text), &p.from) != nil || p.from.PID != os.Getpid() {
		return nil, fmt.Errorf("%s was not set by a restart in place of this process: unset it", variable)
	}
	p.binary = p.from.Binary

	for role, fd := range p.from.Sockets {
		if err := p.adopt(role, fd); err != nil {
			return nil, fmt.Errorf("the inherited %s socket: %w", role, err)
		}
	}
	return p, os.Unsetenv(variable)
}

// startedFrom returns the path by which the program was started. Symbolic links are not resolved,
// since an upgrade may consist of changing one.
func startedFrom() string {
	resolved, _ := os.Executable() // without one, Check refuses
	path, err := exec.LookPath(os.Args[0])
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		return resolved
	}

	// The first argument is whatever the parent liked, and need not name this program.
	running, err := os.Stat(resolved)
	if err != nil || !unchanged(path, running) {
		return resolved
	}
	return path
}

// unchanged reports whether a path still leads to a file as it was.
func unchanged(path string, was os.FileInfo) bool {
	now, err := os.Stat(path)
	return err == nil && os.SameFile(was, now) && now.Size() == was.Size() && now.ModTime().Equal(was.ModTime())
}

func (p *Process) adopt(role string, fd int) (err error) {
	file := os.NewFile(uintptr(fd), role)
	defer file.Close() // package net has a duplicate

	if role == gossipPackets {
		p.packets, err = net.FilePacketConn(file)
		return err
	}
	p.listeners[role], err = net.FileListener(file)
	return err
}

// Listener returns the inherited listener of a role, or nil. So does a nil Process.
func (p *Process) Listener(role string) net.Listener {
	if p == nil {
		return nil
	}
	return p.listeners[role]
}

// ClientListeners returns the inherited Serving.Clients, if any.
func (p *Process) ClientListeners() (all []net.Listener) {
	for p.listeners[clientRole(len(all))] != nil {
		all = append(all, p.listeners[clientRole(len(all))])
	}
	return all
}

// clientRole names one of Serving.Clients.
func clientRole(index int) string {
	if index == 0 {
		return data
	}
	return fmt.Sprint(data, "-", index)
}

// Binary is the path that the process was started from.
func (p *Process) Binary() string { return p.binary }

// Inherited implements node.Program.
func (p *Process) Inherited() *node.Inherited {
	if p.listeners[data] == nil {
		return nil
	}

	inherited := &node.Inherited{Listener: p.listeners[data], Host: p.from.Host, Port: p.from.Port, Members: p.from.Members}
	inherited.HandedOver = p.from.HandedOver
	if streams := p.listeners[gossipStreams]; streams != nil {
		inherited.Gossip = &membership.Sockets{Streams: streams, Packets: p.packets}
		inherited.GossipIP, _, _ = net.SplitHostPort(p.from.Gossip)
	}
	return inherited
}

// Started says that everything in the process serves. From then on it can be restarted.
func (p *Process) Started(s Serving) {
	p.users = digest(s.Parts.Server.Users().Lines()...)
	if p.from.PID != 0 {
		p.pause = max(time.Since(p.from.Paused), time.Millisecond)
		s.Config.Options.Logger.Info("restarted in place", "version", p.version, "pause", p.pause.Round(time.Millisecond).String())
	}

	p.serving.Store(&s)
}

// Status implements node.Program. The pause is 0 until everything serves.
func (p *Process) Status() controlapi.RestartStatus {
	status := controlapi.RestartStatus{Version: p.version, InPlace: p.from.PID != 0, Fault: p.from.Fault}
	if p.serving.Load() != nil {
		status.PauseMS = p.pause.Milliseconds()
	}

	return status
}
