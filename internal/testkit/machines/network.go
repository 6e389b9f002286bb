package machines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// ownHost is the number of the caller's address on a Network. Machines have the numbers from 1.
	ownHost = 254
	// fewMachines is how many find each other by ARP. All namespaces share one table of 1,024 entries, against which
	// permanent ones do not count.
	fewMachines = 16
	// wireMTU makes frames large where this process must copy each.
	wireMTU = 65000
	// scriptLimit bounds one change of a Network.
	scriptLimit = time.Minute
)

// Isolated returns a Spec that runs a program in an empty network namespace, in which it may call NewNetwork.
// A caller without the right to make one, as in a container, becomes root in a user namespace.
func Isolated(ctx context.Context, program string, args ...string) (proc.Spec, error) {
	var failures []error
	for _, flags := range [][]string{{"--net"}, {"--user", "--map-root-user", "--net"}} {
		out, err := proc.Output(ctx, "unshare", slices.Concat(flags, []string{"ip", "link", "set", "lo", "up"})...)
		if err == nil {
			return proc.Spec{Binary: "unshare", Args: slices.Concat(flags, []string{program}, args), NoWait: true}, nil
		}
		failures = append(failures, fmt.Errorf("unshare %s: %w: %s", strings.Join(flags, " "), err, out))
	}

	return proc.Spec{}, fmt.Errorf("a network namespace cannot be made here; it needs Linux, unshare and ip: %w", errors.Join(failures...))
}

// Network is machines with network stacks of their own, on one switch with the calling process. Unlike a proxy
// between processes, it shows what the kernels do in a cut: connections stay open, and resume afterwards.
//
// The namespaces have no names, so they vanish with their processes. A Network belongs to one goroutine, except for Within.
type Network struct {
	roundTrip time.Duration
	holders   proc.Group // one idle process for each machine, which keeps its namespace while its server is down

	wires    sync.WaitGroup
	wiresCtx context.Context
	cutWires context.CancelFunc

	mu     sync.Mutex // Connect holds it to append, and Within to read
	spaces []string   // the paths of the namespaces
}

// isIsolated tells whether this process has a network namespace that nobody uses.
func isIsolated() bool {
	addrs, err := net.InterfaceAddrs()

	return err == nil && len(addrs) == 0
}

// NewNetwork makes a switch without machines. If roundTrip is not 0, every connection with a machine gets it. Close must follow.
func NewNetwork(ctx context.Context, roundTrip time.Duration) (*Network, error) {
	// The addresses of the production files may belong to somebody in any network but an empty one.
	if !isIsolated() {
		return nil, errors.New("machines need an empty network namespace: call Isolate, or start this program through Isolated")
	}

	n := &Network{roundTrip: roundTrip}
	n.wiresCtx, n.cutWires = context.WithCancel(context.WithoutCancel(ctx))

	err := script(ctx, nil, `ip link set lo up
		ip link add eth0 address %s type bridge
		ip addr add %s/24 dev eth0
		ip link set eth0 up`, hardwareAddr(ownHost), hostAddr(ownHost))
	if err != nil {
		n.Close()
		return nil, err
	}

	return n, nil
}

// Connect adds a machine, which gets the next number.
func (n *Network) Connect(ctx context.Context) error {
	machine := len(n.spaces)
	if machine+1 >= ownHost {
		return fmt.Errorf("a network has room for %d machines", ownHost-1)
	}

	idle := proc.Spec{Binary: "unshare", Args: []string{"--net", "sh", "-c", "echo ready; exec sleep infinity"}, NoWait: true}
	holder, err := n.holders.Start(ctx, idle)
	if err != nil {
		return err
	}

	err = proc.Poll(ctx, scriptLimit, func(context.Context) error {
		if said := holder.Log(); said != "ready\n" {
			return fmt.Errorf("machine %d has no namespace: %q", machine, said)
		}
		return nil
	})
	if err != nil {
		return err
	}

	n.mu.Lock()
	n.spaces = append(n.spaces, fmt.Sprintf("/proc/%d/ns/net", holder.PID()))
	n.mu.Unlock()

	if err := n.plugIn(ctx, machine, holder.PID()); err != nil {
		return err
	}

	err = script(ctx, n.enter(machine), `ip link set lo up
		ip addr add %s/24 dev eth0
		ip link set eth0 up`, Host(machine))
	if err != nil || machine < fewMachines {
		return err
	}

	return n.PinNeighbours(ctx, machine, true)
}

// plugIn makes a port of the switch, whose other end is eth0 in the namespace of a process.
func (n *Network) plugIn(ctx context.Context, machine, pid int) error {
	if n.roundTrip == 0 {
		return script(ctx, nil, `ip link add port%d type veth peer name eth0 address %s netns %d
			ip link set port%[1]d master eth0 up`, machine, hardwareAddr(machine+1), pid)
	}

	w, err := newWire(fmt.Sprint("port", machine), "far", n.roundTrip/2)
	if err != nil {
		return err
	}
	n.wires.Go(func() { w.run(n.wiresCtx) }) // ends with Close

	return script(ctx, nil, `ip link set far netns %[3]d name eth0 address %[2]s mtu %[4]d txqueuelen 8192
		ip link set port%[1]d mtu %[4]d txqueuelen 8192 master eth0 up`, machine, hardwareAddr(machine+1), pid, wireMTU)
}

// Host returns the IP address of a machine on a Network. Machine 0 has 10.0.0.1.
func Host(machine int) string { return hostAddr(machine + 1) }

func hostAddr(number int) string { return fmt.Sprint("10.0.0.", number) }

func hardwareAddr(number int) string { return fmt.Sprintf("02:00:00:00:00:%02x", number) }

// On returns a Spec that runs the same program on a machine. The process is still the program's own, so signals reach it.
func (n *Network) On(machine int, s proc.Spec) proc.Spec {
	words := slices.Concat(n.enter(machine), []string{s.Binary}, s.Args)
	s.Binary = words[0]
	s.Args = words[1:]

	return s
}

// Within calls do on a machine: the sockets that its goroutine opens are that machine's for good.
func (n *Network) Within(machine int, do func() error) error {
	n.mu.Lock()
	space := n.spaces[machine]
	n.mu.Unlock()

	return within(space, do)
}

func (n *Network) enter(machine int) []string {
	return []string{"nsenter", "--net=" + n.spaces[machine]}
}

// SetLink takes a machine's link down or up. While it is down, the machine's own sends fail at once, and
// the others get "no route to host" when their ARP entries for it have run out.
func (n *Network) SetLink(ctx context.Context, machine int, up bool) error {
	state := "down"
	if up {
		state = "up"
	}

	return script(ctx, n.enter(machine), "ip link set eth0 %s", state)
}

// Narrow limits a machine's link to so many Mbit/s in both directions, with a queue of 10 ms.
func (n *Network) Narrow(ctx context.Context, machine, megabits int) error {
	const limit = "tc qdisc replace dev %s root tbf rate %dmbit burst 128kb latency 10ms"

	return errors.Join(
		script(ctx, nil, limit, fmt.Sprint("port", machine), megabits),
		script(ctx, n.enter(machine), limit, "eth0", megabits),
	)
}

// SetForwarding has the switch pass or drop all packets from and to a machine. Its link stays up.
// After PinNeighbours, nobody gets any error, as behind a firewall.
func (n *Network) SetForwarding(ctx context.Context, machine int, on bool) error {
	if on {
		return script(ctx, nil, "ip link set port%d master eth0", machine)
	}

	return script(ctx, nil, "ip link set port%d nomaster", machine)
}

// PinNeighbours makes the ARP entries between a machine and all others permanent, or lets them age again.
// It takes several commands, so it is no part of SetForwarding, whose instant a caller may want to know.
func (n *Network) PinNeighbours(ctx context.Context, machine int, pinned bool) error {
	state := "stale"
	if pinned {
		state = "permanent"
	}

	pin := func(where []string, number int) error {
		return script(ctx, where, "ip neigh replace %s lladdr %s dev eth0 nud %s", hostAddr(number), hardwareAddr(number), state)
	}

	failures := []error{pin(nil, machine+1), pin(n.enter(machine), ownHost)}
	for other := range n.spaces {
		if other != machine {
			failures = append(failures, pin(n.enter(other), machine+1), pin(n.enter(machine), other+1))
		}
	}

	return errors.Join(failures...)
}

// Close leaves the caller's namespace empty again. Those of the machines vanish when what it has started there has ended.
func (n *Network) Close() {
	n.cutWires()
	n.wires.Wait()

	// The kernel removes a namespace with its links some time after its last process. A next Network needs their names now.
	for machine := range n.spaces {
		_ = script(context.Background(), nil, "ip link del port%d", machine) // the ends of wires are gone already
	}
	n.holders.Close()

	_ = script(context.Background(), nil, `ip addr flush dev lo
		ip link set lo down
		ip link del eth0`)
}

// script runs shell commands, on a machine if enter leads to one, and stops at the first that fails.
func script(ctx context.Context, enter []string, format string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, scriptLimit)
	defer cancel()

	text := fmt.Sprintf(format, args...)
	words := slices.Concat(enter, []string{"sh", "-ec", text})
	if out, err := proc.Output(ctx, words[0], words[1:]...); err != nil {
		return fmt.Errorf("%s: %w: %s", text, err, out)
	}

	return nil
}
