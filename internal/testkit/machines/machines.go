package machines

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// zones is how many the machines stand in. Machine m is in zone m % zones.
const zones = 3

// The secrets of machines on a Network.
const (
	Password      = "the-password-of-this-drill"
	clusterSecret = "the-cluster-secret-of-this-drill"
)

// Layout describes machines of equal size, and the product that runs on them.
type Layout struct {
	Binary   string   // ringcache, or valkey-server
	Flags    []string // further flags of each server
	Env      []string // further variables of each server, as NAME=value
	Machines int
	Replicas int
	Memory   int64 // bytes on each machine, for entries and their copies
	Single   bool  // the one machine has a server that is no member of a cluster
	// Unsharded gives ring-cache that placement: one machine is the primary.
	Unsharded bool

	// Networked puts the machines on a Network, for which see Isolate. Their servers then want Password.
	Networked bool
	RoundTrip time.Duration // of that Network
	// Files is the folder with the production files of ring-cache. Without it, its nodes start from flags.
	Files string
	// Logs is a folder for all that the processes print. Without it, only the end is kept.
	Logs string

	// Patience bounds each wait for ring-cache to settle. The next step is then taken all the same, and
	// Impatient is told why. Without them a wait fails after MoveLimit.
	Patience  time.Duration
	Impatient func(error)
}

// Cluster is the machines of one product.
type Cluster struct {
	Operator

	layout  Layout
	set     *nodeSet
	launch  func(context.Context, node) error
	placed  [][]node       // by machine, whether they run or not
	members []int          // the machines that have not been drained
	thaws   map[int]func() // by machine: what ends the fault Freeze
	pinned  map[int]bool   // the machines for which Prepare has pinned the neighbours
	proxies map[int]*machineProxy
}

// startMachines places perMachine nodes on each machine, and has form make a cluster of them.
func startMachines(ctx context.Context, l Layout, perMachine int, form func(*Cluster) error) (*Cluster, error) {
	// Each server runs in a directory of its own.
	binary, err := exec.LookPath(l.Binary)
	if err != nil {
		return nil, err
	}
	if l.Binary, err = filepath.Abs(binary); err != nil {
		return nil, err
	}
	if l.Files != "" {
		if l.Files, err = filepath.Abs(l.Files); err != nil {
			return nil, err
		}
	}

	set, err := newNodeSet(ctx, l)
	if err != nil {
		return nil, err
	}

	m := &Cluster{layout: l, set: set, thaws: map[int]func(){}, pinned: map[int]bool{}, proxies: map[int]*machineProxy{}}
	for range l.Machines {
		if _, err := m.addMachine(ctx, perMachine); err != nil {
			m.Close()
			return nil, err
		}
	}

	if err := form(m); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// Start starts the processes of a machine that is down, with their addresses and directories.
func (m *Cluster) Start(ctx context.Context, machine int) error {
	return together(m.placed[machine], func(n node) error { return m.launch(ctx, n) })
}

// Kill ends all processes of a machine with SIGKILL, at the same time.
func (m *Cluster) Kill(machine int) {
	_ = together(m.running(machine), func(n *node) error {
		m.set.kill(n)
		return nil
	})
}

func (m *Cluster) running(machine int) []*node {
	return slices.DeleteFunc(m.set.nodes(), func(n *node) bool { return n.machine != machine })
}

// Members returns the numbers of the machines that have not been drained, oldest first.
func (m *Cluster) Members() []int { return slices.Clone(m.members) }

// Next returns the member after a machine. It holds replicas of that machine's keys.
func (m *Cluster) Next(machine int) int {
	return m.members[(slices.Index(m.members, machine)+1)%len(m.members)]
}

// AwaitOwner waits until the next member shows a machine with slots, or with none.
func (m *Cluster) AwaitOwner(ctx context.Context, machine int, wanted bool, limit time.Duration) error {
	return proc.PollEach(ctx, askEvery, limit, func(ctx context.Context) error {
		owners, err := m.set.ask.Slots(ctx, m.placed[m.Next(machine)][0].addr)
		owns := slices.ContainsFunc(m.placed[machine], func(n node) bool { return slices.Contains(owners, n.addr) })
		if err == nil && owns != wanted {
			return fmt.Errorf("machine %d owns slots: %v", machine, owns)
		}
		return err
	})
}

// Addrs returns the addresses of the running servers, and is safe for concurrent use.
func (m *Cluster) Addrs() []string { return m.set.addrs() }

// Addr returns the address of a machine's first server, whether it runs or not.
func (m *Cluster) Addr(machine int) string { return m.placed[machine][0].addr }

// OnRunning calls do on each machine of a Network that has a running server; see Network.Within. It is safe for concurrent use.
func (m *Cluster) OnRunning(do func() error) error {
	visited := map[int]bool{}
	for _, n := range m.set.nodes() {
		if visited[n.machine] {
			continue
		}
		visited[n.machine] = true

		if err := m.set.network.Within(n.machine, do); err != nil {
			return err
		}
	}

	return nil
}

// Within is Network.Within. It is safe for concurrent use.
func (m *Cluster) Within(machine int, do func() error) error {
	return m.set.network.Within(machine, do)
}

// Owners returns the slot table.
func (m *Cluster) Owners(ctx context.Context) (fleet.SlotTable, error) {
	return m.set.ask.Slots(ctx, m.Addrs()[0])
}

// Primary returns the machine that has the keys of an unsharded cluster, or of a Watched one, once that has settled.
func (m *Cluster) Primary(ctx context.Context) (int, error) {
	servers, err := m.Servers(ctx)
	if err != nil {
		return 0, err
	}

	servers = slices.DeleteFunc(servers, func(s Server) bool { return s.Info["role"] != "master" })
	if len(servers) != 1 {
		return 0, fmt.Errorf("%d servers say that they are the primary", len(servers))
	}

	return slices.IndexFunc(m.placed, func(nodes []node) bool { return nodes[0].addr == servers[0].Addr }), nil
}

// PIDs returns the process IDs of the running servers.
func (m *Cluster) PIDs() (pids []int) {
	for _, n := range m.set.nodes() {
		pids = append(pids, n.proc.PID())
	}

	return pids
}

// Deaths counts how often a server has declared another one dead.
func (m *Cluster) Deaths() int { return m.set.deaths() }

// Server is what a running server says about itself.
type Server struct {
	Addr string            `json:"addr"`
	Info map[string]string `json:"info"`
	Log  string            `json:"log"` // the end of its output
}

// Servers asks every running server. It fails if one has ended by itself.
func (m *Cluster) Servers(ctx context.Context) (servers []Server, err error) {
	for _, n := range m.set.nodes() {
		var info map[string]string
		// The first question after a restart may meet a connection to the process before.
		for range 2 {
			if info, err = m.info(ctx, n.addr); err == nil {
				break
			}
		}
		if err != nil {
			log := n.proc.Log()
			return nil, fmt.Errorf("%w; it printed last: %s", err, log[max(0, len(log)-1000):])
		}
		servers = append(servers, Server{Addr: n.addr, Info: info, Log: n.proc.Log()})
	}
	return servers, nil
}

func (m *Cluster) info(ctx context.Context, addr string) (map[string]string, error) {
	reply, err := m.set.ask.Do(ctx, addr, "INFO")
	return fleet.Fields(reply.Text()), err
}

// Close ends all processes and removes their directories.
func (m *Cluster) Close() { m.set.close() }
