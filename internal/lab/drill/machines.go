package drill

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// Zones is how many zones the machines of a Layout stand in. Machine m is in zone m % Zones.
const Zones = 3

// Layout describes machines of equal size, and the product that runs on them.
type Layout struct {
	Binary   string   // ringcache, or valkey-server
	Flags    []string // further flags of each server
	Machines int
	Replicas int
	Memory   int64 // bytes on each machine, for entries and their copies
	TLS      bool  // with a self-signed certificate

	// Patience bounds each wait for ring-cache to settle. The next step is then taken all the same, and
	// Impatient is told why. Without them a wait fails after MoveLimit.
	Patience  time.Duration
	Impatient func(error)
}

// Machines is a cluster whose processes are grouped by the machine that they would run on, so that
// one fault takes the same share from products with different numbers of processes. It is for drills
// that bring their own load, and is not safe for concurrent use.
type Machines struct {
	Operator

	layout    Layout
	host      string
	cert, key string // files; "" without TLS
	set       *nodeSet
	restart   func(context.Context, *node) error
	placed    [][]node // by machine, whether they run or not
	members   []int    // the machines that have not been drained
}

// startMachines places perMachine nodes on each machine, and has form make a cluster of them.
func startMachines(l Layout, perMachine int, form func(*Machines) error) (*Machines, error) {
	memory := strconv.FormatInt(l.Memory/int64(perMachine), 10)
	set, err := newNodeSet(&Options{Replicas: l.Replicas, MaxMemory: memory, Full: true})
	if err != nil {
		return nil, err
	}

	m := &Machines{layout: l, host: ownHost(), set: set}
	if err := m.useTLS(); err != nil {
		m.Close()
		return nil, err
	}
	for range l.Machines {
		if _, err := m.addMachine(perMachine); err != nil {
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

func (m *Machines) useTLS() error {
	if !m.layout.TLS {
		return nil
	}
	if err := fleet.WriteCertificate(m.set.root); err != nil {
		return err
	}

	m.cert = filepath.Join(m.set.root, "cert.pem")
	m.key = filepath.Join(m.set.root, "key.pem")

	return m.set.ask.UseTLS(m.cert, m.key)
}

// StartRing starts one node of ring-cache on each machine, all at once, and waits until they have settled.
func StartRing(ctx context.Context, l Layout) (*Machines, error) {
	return startMachines(l, 1, func(m *Machines) error {
		cluster := &ringSystem{nodeSet: m.set, binary: l.Binary}
		m.restart = cluster.restart
		operator := ringOperator{m, cluster}
		m.Operator = operator

		var seeds []string
		for _, nodes := range m.placed[:min(Zones, l.Machines)] {
			seeds = append(seeds, nodes[0].addr)
		}

		err := together(m.members, func(machine int) error {
			_, err := cluster.launch(ctx, operator.configure(machine), seeds)
			return err
		})
		if err != nil {
			return err
		}
		return operator.Settle(ctx)
	})
}

// Start starts the processes of a machine that is down, with their addresses and directories.
func (m *Machines) Start(ctx context.Context, machine int) error {
	return together(m.placed[machine], func(n node) error { return m.restart(ctx, &n) })
}

// Kill ends all processes of a machine with SIGKILL, at the same time.
func (m *Machines) Kill(machine int) {
	_ = together(m.running(machine), func(n *node) error {
		m.set.kill(n)
		return nil
	})
}

func (m *Machines) running(machine int) []*node {
	return slices.DeleteFunc(m.set.nodes(), func(n *node) bool { return n.machine != machine })
}

// Members returns the numbers of the machines that have not been drained, oldest first.
func (m *Machines) Members() []int { return slices.Clone(m.members) }

// Next returns the member after a machine. It holds replicas of that machine's keys.
func (m *Machines) Next(machine int) int {
	return m.members[(slices.Index(m.members, machine)+1)%len(m.members)]
}

// AwaitOwner waits until the next member shows a machine with slots, or with none.
func (m *Machines) AwaitOwner(ctx context.Context, machine int, wanted bool, limit time.Duration) error {
	return proc.PollEach(ctx, askEvery, limit, func(ctx context.Context) error {
		owners, err := m.set.ask.Slots(ctx, m.placed[m.Next(machine)][0].addr)
		owns := slices.ContainsFunc(m.placed[machine], func(n node) bool { return slices.Contains(owners, n.addr) })
		if err == nil && owns != wanted {
			return fmt.Errorf("machine %d owns slots: %v", machine, owns)
		}
		return err
	})
}

// Addrs returns the addresses of the running servers, and is safe for concurrent use. They share a
// host, from which they also connect to each other.
func (m *Machines) Addrs() []string { return m.set.addrs() }

// Owners returns the slot table.
func (m *Machines) Owners(ctx context.Context) (fleet.SlotTable, error) { return m.set.owners(ctx) }

// Deaths counts how often a server has declared another one dead.
func (m *Machines) Deaths() int { return m.set.deaths() }

// Server is what a running server says about itself.
type Server struct {
	Addr string            `json:"addr"`
	Info map[string]string `json:"info"`
	Log  string            `json:"log"` // the end of its output
}

// Servers asks every running server. It fails if one has ended by itself.
func (m *Machines) Servers(ctx context.Context) (servers []Server, err error) {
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

func (m *Machines) info(ctx context.Context, addr string) (map[string]string, error) {
	reply, err := m.set.ask.Do(ctx, addr, "INFO")
	return fleet.Fields(reply.Text()), err
}

// Close ends all processes and removes their directories.
func (m *Machines) Close() { m.set.close() }
